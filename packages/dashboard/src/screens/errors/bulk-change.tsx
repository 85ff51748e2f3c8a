import { useQuery, useQueryClient } from "@tanstack/react-query";
import { Link, useParams } from "@tanstack/react-router";
import { CircleStop } from "lucide-react";
import { useEffect } from "react";
import { bulkChange, jobFilterOf, stopBulkChange } from "../../api/bulk-change.ts";
import { Refusal } from "../../api/client.ts";
import { namedJobs, SHOWN_ROWS_MAX } from "../../api/job-list.ts";
import { forgetLeftScreens } from "../../api/use-change.ts";
import type { BulkChangeWithJobs } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { ChangeButton } from "../../parts/change-button.tsx";
import { counted, numberText } from "../../parts/count-text.ts";
import { Table } from "../../parts/list-table.tsx";
import { Fault, Note } from "../../parts/note.tsx";
import { FactList, Page, Section, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { durationText } from "../../parts/time-text.ts";
import { ExactTime, Took } from "../../parts/time.tsx";
import { UnknownId } from "../jobs/unknown-id.tsx";
import { BULK_DONE, BULK_TITLES } from "./bulk-words.ts";
import styles from "./bulk-change.module.css";
import { FilterWords } from "../jobs/filter-words.tsx";
import { JobTable } from "../jobs/job-table.tsx";
import { EraseButton } from "./erase-button.tsx";

/** One change of many jobs: what was chosen, how far it is, and what became of the jobs. */
export function BulkChangeScreen() {
  const { id } = useParams({ from: "/bulk/$id" });
  const { data, error } = useQuery(bulkChange(id));
  const client = useQueryClient();
  const changedCount = data?.changedCount;
  useEffect(() => forgetLeftScreens(client), [client, changedCount]);
  if (error instanceof Refusal && error.status === 404) return <UnknownId id={id} what="change" />;
  if (data === undefined) return <Unread title="Bulk change" error={error} />;
  return (
    <Page
      title={`${BULK_TITLES[data.kind]}${data.isDryRun === true ? " (dry run)" : ""}`}
      above={<Link to="/bulk">Bulk changes</Link>}
      beside={<StateMark state={data.state} />}
      actions={
        data.state === "running" ? (
          <StopButton id={id} />
        ) : (
          data.isDryRun === true && <EraseButton checkedTag={data.filter.tag ?? ""} />
        )
      }
    >
      {data.error !== null && (
        <Note look="bad" title="The change has stopped with an error">
          <p>{visibleText(data.error)}</p>
        </Note>
      )}
      <Progress change={data} />
      <Facts change={data} />
      <Section title="Filter">
        <FilterWords filter={jobFilterOf(data)} />
      </Section>
      <Skipped change={data} />
      {data.kind === "erase" ? (
        <Section title="Where copies can remain">
          <ul className={styles.places}>
            {data.outOfReach.map((place) => (
              <li key={place}>{place}</li>
            ))}
          </ul>
        </Section>
      ) : (
        <Changed change={data} />
      )}
    </Page>
  );
}

function StopButton({ id }: { readonly id: string }) {
  return (
    <ChangeButton
      needs="jobs:change"
      aria-keyshortcuts="c"
      faultTitle="The change was not stopped"
      onPress={(send) => stopBulkChange(send, id)}
    >
      <CircleStop size={16} aria-hidden="true" />
      Stop
    </ChangeButton>
  );
}

function Progress({ change }: { readonly change: BulkChangeWithJobs }) {
  const { kind, state, matchedCount, isPartial, changedCount, skippedCount } = change;
  const looked = changedCount + skippedCount;
  const isRunning = state === "running";
  const would = change.isDryRun === true && "would be ";
  return (
    <div role="status" className={styles.progress}>
      <p>
        <strong>{numberText(changedCount)}</strong> {would}
        {BULK_DONE[kind]}
        {isRunning &&
          ` of ${numberText(Math.max(matchedCount, looked))}${isPartial ? " or more" : ""}`}
        {skippedCount > 0 && (
          <span className={table.soft}>
            {" "}
            · {numberText(skippedCount)} {would}
            {kind === "erase" ? "kept" : "skipped"}
          </span>
        )}
      </p>
      {kind === "erase" && change.isDryRun !== true && skippedCount > 0 && (
        <Note look="warning" title={`The erasure has kept ${counted(skippedCount, "item")}`}>
          <p>Deal with each item below, and then erase the tag again.</p>
        </Note>
      )}
      {isRunning && (
        <progress
          aria-label="Progress"
          max={Math.max(matchedCount, looked, 1)}
          value={isPartial ? undefined : looked}
        />
      )}
    </div>
  );
}

function Facts({ change }: { readonly change: BulkChangeWithJobs }) {
  const { by, reason, createdAt, finishedAt } = change;
  const { delayMs = null, runAt = null, priority = null, queue = null } = change.change ?? {};
  const facts = {
    Start: runAt === null ? delayMs !== null && delayText(delayMs) : <ExactTime at={runAt} />,
    Priority: priority !== null && String(priority),
    "New queue": queue !== null && visibleText(queue),
    By: visibleText(by),
    Reason: reason !== null && visibleText(reason),
    Began: <ExactTime at={createdAt} />,
    Took: <Took from={createdAt} to={finishedAt} />,
  };
  return <FactList facts={facts} />;
}

function delayText(delayMs: number): string {
  return delayMs === 0 ? "now" : `after ${durationText(delayMs)}`;
}

const SKIP_WORDS: Readonly<Record<BulkChangeWithJobs["skipped"][number]["reason"], string>> = {
  changed_meanwhile: "The job's state changed before its turn came",
  step_of_run: "The job is a step of a run. Retry or cancel the run instead",
  unique_key_in_use: "Another unfinished job has its unique key",
  in_doubt: "The job may have had its effect. Check the effect, then use the job's own page",
  repaired: "A copy has taken over the job's work",
  past_deadline: "The job would reach its deadline before the new time",
  ordered: "Other ordered limits apply in the new queue",
  limit_reached: "A limit of the new queue refuses the job",
  system_queue: "The job is in the queue system, whose jobs only servers run",
  blocks_key: "The job blocks an ordered key. Redrive or skip the job first",
  hook_unfinished:
    "The job's failure hook has not finished. Delete the job when the hook has ended",
  unfinished: "It has not finished. Cancel it, or wait for its end",
  unresolved:
    "It has unresolved steps, or a message or signal that was not read. Handle that, and dismiss it",
  shared: "It also serves others. Check it, then use its own page",
  event_needed: "A delivery, a replay, or work that has not succeeded still needs the event",
  starter_kept: "The job or run that has started it can still run again, and would start it twice",
  needs_erasure: "Only an erasure of the tag deletes it",
  set_aside: "The change failed, and was quarantined. baton doctor shows the error",
};

function Skipped({ change }: { readonly change: BulkChangeWithJobs }) {
  const shown = change.skipped.slice(0, SHOWN_ROWS_MAX);
  if (shown.length === 0) return null;
  return (
    <Section
      title={change.kind === "erase" ? "Kept" : "Skipped"}
      beside={<More shown={shown.length} all={change.skippedCount} />}
    >
      <Table heads={[shown.some(({ kind }) => kind !== null) ? "Work" : "Job", "Why"]}>
        {shown.map(({ jobId, kind, name, reason }) => (
          <tr key={`${name} ${jobId}`} className={table.row}>
            <td>
              <Link
                {...(kind === "event"
                  ? { to: "/app-events/event", search: { name: name ?? "", id: jobId } }
                  : kind === "schedule" || kind === "undelivered"
                    ? { to: kind === "schedule" ? "/schedules" : "/" }
                    : { to: kind === "run" ? "/runs/$id" : "/jobs/$id", params: { id: jobId } })}
                className={table.rowLink}
                data-row
              >
                {kind !== null && `${kind} `}
                <code>{visibleText(name === null ? jobId : `${name} ${jobId}`)}</code>
              </Link>
            </td>
            <td className={table.soft}>{SKIP_WORDS[reason] ?? reason}</td>
          </tr>
        ))}
      </Table>
    </Section>
  );
}

/** The changed jobs as they are now: whether they have succeeded since. */
function Changed({ change }: { readonly change: BulkChangeWithJobs }) {
  const ids = change.changedIds.slice(0, SHOWN_ROWS_MAX);
  const { data, error } = useQuery(namedJobs(ids));
  if (error !== null && data === undefined) {
    return <Fault error={error} title="The changed jobs could not be read" />;
  }
  if (data === undefined || data.items.length === 0) return null;
  return (
    <Section
      title="Changed jobs, as they are now"
      beside={<More shown={data.items.length} all={change.changedCount} />}
    >
      <JobTable jobs={data.items} />
    </Section>
  );
}

function More({ shown, all }: { readonly shown: number; readonly all: number }) {
  if (shown >= all) return null;
  return (
    <span className={table.soft}>
      the first {numberText(shown)} of {numberText(all)}
    </span>
  );
}
