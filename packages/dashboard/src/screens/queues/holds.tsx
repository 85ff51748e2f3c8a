/** Why something does not run: every reason, what ends it, and when it will start. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { NAMESPACE } from "../../api/client.ts";
import { explanation, type PauseTarget } from "../../api/queries.ts";
import type { Explanation, Hold, Job, Run } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Copy } from "../../parts/copy.tsx";
import { Note } from "../../parts/note.tsx";
import { ExactTime, Time } from "../../parts/time.tsx";
import { isMismatchPause } from "./mismatch-pause.ts";
import { ResumeButton } from "./resume-button.tsx";
import styles from "./holds.module.css";

/** What the reasons are about: the names of what can be resumed. */
export interface Held {
  readonly queue?: string;
  readonly task?: string;
  readonly workflow?: string;
  readonly run?: string;
  /** When a job starts by itself. */
  readonly runAt?: string | null;
}

interface HoldListProps {
  readonly title: string;
  readonly held: Held;
  readonly holds: readonly Hold[];
  readonly forecast?: Explanation["forecast"] | undefined;
  readonly kind?: Explanation["kind"];
}

export function HoldList({ title, held, holds, forecast = null, kind = "job" }: HoldListProps) {
  if (holds.length === 0) return null;
  return (
    <Note look="warning" title={title}>
      <ul className={styles.holds}>
        {holds.map((hold) => (
          <li key={hold.message}>
            <span className={styles.text}>
              <HoldText held={held} hold={hold} />
            </span>
            <Ending hold={hold} held={held} />
          </li>
        ))}
      </ul>
      {/* There is no time to show while a person has to act first. */}
      {holds.every((hold) => hold.kind === "slots_busy") && (
        <Forecast kind={kind} forecast={forecast} />
      )}
    </Note>
  );
}

/** Everything that keeps a job from running, and when it is expected to start. */
export function JobHolds({ job }: { readonly job: Job }) {
  const isWaiting = job.holds.length > 0;
  const { data } = useQuery({ ...explanation("jobs", job.id), enabled: isWaiting });
  return (
    <HoldList
      title="Why this job is not running"
      held={job}
      // Of a scheduled job also what will hold it then.
      holds={(isWaiting ? data?.holds : undefined) ?? job.holds}
      forecast={job.state === "queued" ? data?.forecast : undefined}
    />
  );
}

interface RunHoldsProps {
  readonly run: Run;
  /** A kind that is no news for this run, and is left out. */
  readonly usual?: Hold["kind"] | undefined;
}

/** Why a run does not go on, except for what the page of the run says elsewhere. */
export function RunHolds({ run, usual }: RunHoldsProps) {
  const isOn = run.state === "running" && run.pause === null && !run.isWaiting;
  const { data } = useQuery({ ...explanation("runs", run.id), enabled: isOn });
  const holds =
    data?.holds.filter(({ kind }) => kind !== "approval_awaited" && kind !== usual) ?? [];
  return (
    <HoldList
      title="Wait reasons"
      held={{ run: run.id, workflow: run.workflow }}
      holds={isOn ? holds : []}
    />
  );
}

/** Kinds that the time lifts. */
const TIMED: readonly string[] = ["scheduled", "retry_delayed"];

interface HoldTextProps {
  readonly held: Held;
  readonly hold: Hold;
}

function HoldText({ held: { runAt = null }, hold }: HoldTextProps) {
  const { kind, until } = hold;
  if (runAt !== null && TIMED.includes(kind)) {
    return (
      <>
        {kind === "scheduled" ? "Starts" : "Tries again"} <Time at={runAt} />
      </>
    );
  }
  return (
    <>
      <Reason hold={hold} />
      {until !== null && (
        <>
          {" "}
          It ends <Time at={until} />.
        </>
      )}
      {LIMITED.includes(kind) && (
        <Link to="/limits" className={styles.link}>
          Open the limits
        </Link>
      )}
    </>
  );
}

/** Kinds whose limit can be changed on the page of limits. */
const LIMITED: readonly string[] = ["limit_reached", "rate_limited", "breaker_tripped"];

/** The message, with a link to what comes first in an ordered key. */
function Reason({ hold }: { readonly hold: Hold }) {
  const { jobId, event, eventId } = hold.blocker ?? {};
  const text = reasonOf(hold);
  return (
    <>
      {visibleText(jobId ? text.replaceAll(jobId, jobId.slice(-8)) : text)}
      {jobId && (
        <Link to="/jobs/$id" params={{ id: jobId }} className={styles.link}>
          Open the job that comes first
        </Link>
      )}
      {event && eventId && (
        <Link to="/app-events/event" search={{ name: event, id: eventId }} className={styles.link}>
          Open the app event
        </Link>
      )}
    </>
  );
}

/** Why a job waits, in a few words, for a row of a list. A newer server may know more kinds. */
const SHORT_REASONS: Readonly<Record<string, string>> = {
  namespace_paused: "Everything is paused",
  queue_paused: "Its queue is paused",
  task_paused: "Its task is paused",
  workers_paused: "Its workers are paused",
  key_paused: "Its key is paused",
  no_worker: "No worker has its task",
  queue_not_served: "No worker takes its queue",
  labels_missing: "No worker has its labels",
  code_version_missing: "No worker has its code version",
  slots_missing: "No worker has enough slots",
  time_missing: "No worker has enough time",
  slots_busy: "All slots are busy",
  batch_filling: "It waits for its batch to fill",
  crash_suspected: "It is isolated after worker crashes",
  limit_reached: "Its limit is reached",
  rate_limited: "Its rate limit is reached",
  breaker_tripped: "Its circuit breaker has tripped",
  turn_awaited: "An earlier job of its key comes first",
  key_blocked: "A dead job blocks its key",
};

export function ShortHoldText({ held, hold }: HoldTextProps) {
  return SHORT_REASONS[hold.kind] ?? <HoldText held={held} hold={hold} />;
}

/** The message without the command, which stands beside it, and without the instant, which is shown in the user's zone. */
function reasonOf({ message, command, until }: Hold): string {
  const text = until === null ? message : message.replace(` until ${until}`, "");
  if (command === null || !text.endsWith(command)) return text;
  const end = text.slice(0, -command.length).lastIndexOf(". ");
  return end === -1 ? text : text.slice(0, end + 1);
}

/** What ends a hold: a button where the dashboard can do it, else the command. */
function Ending({ hold, held }: HoldTextProps) {
  const target = targetOf(hold, held);
  if (target !== undefined) return <ResumeButton {...target} />;
  if (hold.command === null) return null;
  return (
    <span className={styles.command}>
      <code>{visibleText(hold.command)}</code>
      <Copy text={hold.command} what="command" />
    </span>
  );
}

function targetOf(hold: Hold, held: Held): PauseTarget | undefined {
  const { kind } = hold;
  const { queue, task, workflow, run } = held;
  if (kind === "namespace_paused") return { kind: "namespace", name: NAMESPACE ?? "default" };
  if (kind === "queue_paused" && queue !== undefined) return { kind: "queue", name: queue };
  if (kind === "task_paused" && task !== undefined) return { kind: "task", name: task };
  if (kind === "workflow_paused" && workflow !== undefined) {
    return { kind: "workflow", name: workflow };
  }
  if (kind === "run_paused" && run !== undefined && !isMismatchPause(hold))
    return { kind: "run", name: run };
  return undefined;
}

interface ForecastProps {
  readonly kind: Explanation["kind"];
  readonly forecast: Explanation["forecast"];
}

/** When a job starts, or when a queue is empty, with the range in which that most likely is. */
export function Forecast({ kind, forecast }: ForecastProps) {
  if (forecast === null) return null;
  const { at, earliestAt, latestAt, reason } = forecast;
  const what = kind === "queue" ? "Empty" : "Expected to start";
  if (at === null) {
    return reason === null ? null : <p className={styles.forecast}>{`${what}: ${reason}`}</p>;
  }
  return (
    <p className={styles.forecast}>
      {what}{" "}
      <strong>
        <Time at={at} />
      </strong>
      {earliestAt !== null && latestAt !== null && (
        <>
          , between <ExactTime at={earliestAt} /> and <ExactTime at={latestAt} />
        </>
      )}
    </p>
  );
}
