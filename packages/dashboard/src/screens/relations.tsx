/** What a job or run is related to: what has started it, its app events, its batches, and what it blocks. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { batchText, deliveryText, starterText } from "../../../sdk/src/portable/relation-text.ts";
import { explanation } from "../api/queries.ts";
import type { Explanation } from "../gen/api.ts";
import { visibleText } from "../json/format-json.ts";
import { Fault } from "../parts/note.tsx";
import { StateMark } from "../parts/state-mark.tsx";
import { Time } from "../parts/time.tsx";
import { Risks } from "./risks/risk-list.tsx";
import { WorkLink } from "./work-link.tsx";
import styles from "./relations.module.css";

/** The page of a run has parts of its own for these. */
const SHOWN_ELSEWHERE = new Set([
  "step_unresolved",
  "runs_paused",
  "messages_unread",
  "repair_warned",
  "code_version_missing",
]);

export function Relations({ kind, id }: { readonly kind: "jobs" | "runs"; readonly id: string }) {
  const { data, error } = useQuery(explanation(kind, id));
  if (data === undefined)
    return error && <Fault error={error} title="Cannot read its app events, batches and risks" />;
  const { starter, events, risks } = data;
  return (
    <div className={styles.relations}>
      <Risks risks={risks.filter((risk) => !SHOWN_ELSEWHERE.has(risk.kind))} />
      {starter !== null && (
        <p className={styles.related}>
          {visibleText(starterText(starter))}{" "}
          {starter.name !== null && (
            <Link
              to={starter.kind === "webhook" ? "/webhooks/$name" : "/schedules/$name"}
              params={{ name: starter.name }}
            >
              {starter.name}
            </Link>
          )}
        </p>
      )}
      {events.length > 0 && (
        <ul className={styles.related} aria-label="App events">
          {events.map((event, index) => (
            <li key={index}>
              {visibleText(deliveryText(event))}{" "}
              <Link to="/app-events/event" search={{ name: event.name, id: event.id }}>
                {visibleText(event.name)}
              </Link>
              , <Time at={event.at} />
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}

export type Batch = Explanation["batches"][number];

export function BatchOfAttempt({ batch }: { readonly batch: Batch }) {
  const restCount = batch.size - 1 - batch.others.length;
  return (
    <div className={styles.related}>
      {batchText(batch)}
      {batch.others.length > 0 && (
        <ul className={styles.others}>
          <li>The others now:</li>
          {batch.others.map(({ jobId, state }) => (
            <li key={jobId}>
              <WorkLink jobId={jobId} runId={null} /> <StateMark state={state} />
            </li>
          ))}
          {restCount > 0 && <li>and {restCount} more</li>}
        </ul>
      )}
    </div>
  );
}
