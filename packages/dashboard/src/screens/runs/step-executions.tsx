import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useEffect } from "react";

import { executions } from "../../api/run-triage.ts";
import type { RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { ShowMore } from "../../parts/list-table.tsx";
import { StateIcon } from "../../parts/state-mark.tsx";
import { Took } from "../../parts/time.tsx";
import styles from "./run-panel.module.css";

/** Every iteration, branch and repetition of a step. Nothing when it has run once. */
export function StepExecutions({
  runId,
  step,
}: {
  readonly runId: string;
  readonly step: RunStep;
}) {
  const query = useInfiniteQuery(executions(runId, step.name));
  const { refetch } = query;
  useEffect(() => void refetch(), [step.state, refetch]);
  const all = query.data?.pages.flatMap(({ items }) => items) ?? [];
  if (all.length < 2 && step.branches === null) return null;
  return (
    <section className={styles.part}>
      <h2>Executions</h2>
      <ol className={styles.executions} aria-label="Executions" tabIndex={0}>
        {all.map(
          ({ iteration, branch, state, jobId, childId, startedAt, finishedAt, error }, index) => {
            const places = [
              iteration !== null && `iteration ${iteration}`,
              branch !== null && `branch ${numberText(branch + 1)}`,
            ];
            const name = places.filter(Boolean).join(", ") || `execution ${index + 1}`;
            const id = jobId ?? childId;
            return (
              <li key={id ?? index} title={visibleText(error ?? "")}>
                <StateIcon state={state} />
                {id === null ? (
                  <span>{name}</span>
                ) : (
                  <Link to={jobId === null ? "/runs/$id" : "/jobs/$id"} params={{ id }}>
                    {name}
                  </Link>
                )}
                <span>
                  <Took from={startedAt} to={finishedAt} />
                </span>
              </li>
            );
          },
        )}
      </ol>
      <ShowMore query={query} />
    </section>
  );
}
