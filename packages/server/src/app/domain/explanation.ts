/** Says why a job, a run or a queue does not go on, and when it will. */
import { Type } from "typebox";

import { commandText } from "../../base/shell/command-line.ts";
import { RelatedEvent } from "../../app-events/domain/app-event.ts";
import { instant, optional, refTo, resource, withDefault, type View } from "../../base/schema.ts";
import { AttemptBatch } from "../../engine/lease/domain/batch-view.ts";
import {
  forecastDrain,
  forecastStart,
  paceOf,
  type Forecast,
  type Moment,
} from "../../engine/diagnosis/domain/forecast.ts";
import {
  waitReasonsOf,
  limitWaitReason,
  pauseWaitReason,
  type LaneFacts,
  type LimitFacts,
} from "../../engine/diagnosis/domain/wait-reasons.ts";
import { mayHaveWorked } from "../../engine/jobs/domain/at-most-once.ts";
import type { Pause } from "../../engine/pauses/domain/pause.ts";
import type { JobView } from "../../engine/jobs/domain/job-view.ts";
import { RiskSchema } from "../../engine/risks/domain/risk-view.ts";
import type { RunView, StepView } from "../../workflows/runs/domain/run-view.ts";
import { WaitReasonSchema, type WaitReason } from "../../engine/jobs/domain/wait-reason-view.ts";

export const EXPLAINED_KINDS = ["job", "run", "queue"] as const;

/** A {@link Forecast} with instants. */
export type ForecastView =
  | {
      readonly kind: "known";
      readonly at: Date;
      /** With 95 % probability, as long as nothing changes. */
      readonly earliestAt: Date;
      /** Absent: there is no telling. */
      readonly latestAt: Date | undefined;
    }
  | { readonly kind: "unknown"; readonly reason: string };

const Starter = resource(
  {
    kind: Type.Enum(["schedule", "webhook"], { type: "string" }),
    name: optional(Type.String({ description: "Absent: the schedule was deleted." })),
    deliveryId: optional(Type.String({ description: "The sender's id of a webhook's delivery." })),
  },
  {
    description:
      "The schedule or webhook that has started the job or run. Needs schedules:read or webhooks:read. An app event is in events.",
  },
);
export type StarterView = View<typeof Starter>;

const rate = (description: string) => optional(Type.Number({ description }));
export const ExplanationSchema = resource(
  {
    kind: Type.Enum(EXPLAINED_KINDS, { type: "string" }),
    name: Type.String({ description: "Job id, run id or queue name." }),
    summary: Type.String(),
    holds: Type.Array(refTo(WaitReasonSchema), { description: "All wait reasons." }),
    risks: withDefault(
      Type.Array(refTo(RiskSchema), { description: "What about the job or run needs a person." }),
      [],
    ),
    starter: optional(Starter),
    events: withDefault(
      Type.Array(RelatedEvent, {
        description:
          "The first and the latest 19 app events of the job or run. Empty without app_events:read for all tasks.",
      }),
      [],
    ),
    batches: withDefault(
      Type.Array(AttemptBatch, { description: "Of the job's latest 20 attempts, oldest first." }),
      [],
    ),
    waitingCount: optional(
      Type.Integer({
        description: "Jobs that wait in the queue, or that start before the job.",
      }),
    ),
    forecast: optional(
      resource(
        {
          at: optional(instant()),
          earliestAt: optional(instant()),
          latestAt: optional(instant()),
          reason: optional(Type.String({ description: "Why there is no forecast." })),
        },
        {
          description: "Estimated job start or queue drain time, with a 95 % confidence interval.",
        },
      ),
    ),
    startedPerSecond: rate("Recent start rate of the queue."),
    arrivedPerSecond: rate("Recent arrival rate of the queue."),
  },
  { $id: "Explanation" },
);

export interface Explanation extends Omit<View<typeof ExplanationSchema>, "forecast"> {
  /** Absent: it does not wait. */
  readonly forecast?: ForecastView | undefined;
}

/** What a queue does, as far as a job in it depends on that. */
export interface QueueFacts {
  readonly aheadCount: number;
  readonly moments: readonly Moment[];
}

/** @param lane absent: it could not be read, or the job does not wait */
export function explainJob(
  namespace: string,
  job: JobView,
  lane: LaneFacts | undefined,
  queue: QueueFacts,
  nowMs: number,
): Explanation {
  const about = { kind: "job", name: job.id } as const;
  if (job.state !== "queued" && job.state !== "scheduled" && job.state !== "waiting") {
    return { ...about, summary: endText(job, namespace), holds: [] };
  }
  const holds = lane === undefined ? [] : allHolds(job, lane, namespace);
  const waitingCount = job.state === "queued" ? queue.aheadCount : undefined;
  const forecast = inTime(startOf(job, holds, queue, nowMs), nowMs);
  const summary =
    holds.length === 0
      ? "The job is not blocked and is about to start."
      : `The job waits, for ${holds.length === 1 ? "one reason" : `${holds.length} reasons`}.`;
  return { ...about, summary, holds, waitingCount, forecast };
}

/** Without the error, which can quote payloads. */
export function explainSetAside(kind: "job" | "run", name: string): Explanation {
  const summary = `The ${kind} is quarantined: the server fails to process it, and retries. To see the error, run: baton doctor`;
  return { kind, name, summary, holds: [] };
}

/** Also what will hold a scheduled job when its time has come. */
function allHolds(job: JobView, lane: LaneFacts, namespace: string): readonly WaitReason[] {
  const now = waitReasonsOf(job, lane, namespace);
  if (job.state !== "scheduled") return now;
  const then = waitReasonsOf({ ...job, state: "queued" }, lane, namespace);
  return [...now, ...then.filter(({ kind }) => kind !== "slots_busy")];
}

/** By error code: deaths that a redrive alone would repeat, or make worse. */
const DEATHS: ReadonlyMap<string, string> = new Map([
  ["in_doubt", "it may have had its effect, and is not idempotent. First check that it had none."],
  [
    "lost_too_often",
    "its worker crashed whenever it ran. Fix the handler, or give its task the option isolate.",
  ],
  [
    "event_loop_blocked",
    "it blocked the event loop of its worker. Give its task the option isolate.",
  ],
]);

function endText({ id, state, worker, attempt, error, runId }: JobView, namespace: string): string {
  // A run refuses the redrive of a job whose failure it has caught or undone.
  const next =
    runId === undefined
      ? `Run it again: ${commandText({ name: "dlq redrive", operands: [id] }, namespace)}`
      : `See its run: ${commandText({ name: "explain", operands: [runId] }, namespace)}`;
  const death = mayHaveWorked(error?.code)
    ? "its result is lost, so it may have had its effect. First check that it had none."
    : "it used all its attempts, or failed permanently.";
  switch (state) {
    case "running":
      return `The job runs${worker === undefined ? "" : ` on the worker "${worker}"`}${attempt > 1 ? `, in attempt ${attempt}` : ""}.`;
    case "succeeded":
      return "The job has succeeded.";
    case "cancelled":
      return "The job was cancelled.";
    case "dead":
      return `The job is dead: ${DEATHS.get(error?.code ?? "") ?? death} ${next}`;
    case "waiting":
    case "queued":
    case "scheduled":
      return "The job waits.";
  }
}

function startOf(
  job: JobView,
  holds: readonly WaitReason[],
  queue: QueueFacts,
  nowMs: number,
): Forecast {
  const blocking = holds.filter(({ kind }) => kind !== "slots_busy" && !TIMED.has(kind));
  if (blocking.length > 0) return blockedForecast(blocking);
  if (job.state === "scheduled") {
    const inMs = Math.max(0, (job.runAt?.getTime() ?? nowMs) - nowMs);
    return { kind: "known", inMs, earliestInMs: inMs, latestInMs: undefined };
  }
  if (holds.length === 0) return { kind: "known", inMs: 0, earliestInMs: 0, latestInMs: undefined };
  return forecastStart(queue.moments, queue.aheadCount);
}

function inTime(forecast: Forecast, nowMs: number): ForecastView {
  if (forecast.kind === "unknown") return forecast;
  const at = (inMs: number): Date => new Date(nowMs + Math.min(inMs, FORECAST_MS_MAX));
  const { inMs, earliestInMs, latestInMs } = forecast;
  return {
    kind: "known",
    at: at(inMs),
    earliestAt: at(earliestInMs),
    latestAt: latestInMs === undefined ? undefined : at(latestInMs),
  };
}

/** A hundred years: `Date` ends. */
const FORECAST_MS_MAX = 100 * 365 * 86_400_000;

const TIMED: ReadonlySet<string> = new Set(["scheduled", "retry_delayed"]);
const AWAITS_OTHERS: ReadonlySet<string> = new Set([
  "crash_suspected",
  "turn_awaited",
  "limit_reached",
]);

function blockedForecast(holds: readonly WaitReason[]): Forecast {
  if (holds.every(({ kind }) => AWAITS_OTHERS.has(kind))) {
    return { kind: "unknown", reason: "Not known: it depends on when other jobs end." };
  }
  if (holds.every(({ kind }) => kind === "batch_filling")) {
    return { kind: "unknown", reason: "When its batch is full or has waited." };
  }
  const ends = holds.map(({ until }) => until?.getTime());
  const last = Math.max(...ends.map((end) => end ?? Number.POSITIVE_INFINITY));
  const reason = Number.isFinite(last)
    ? `Not before ${new Date(last).toISOString()}, when the last pause ends.`
    : "Not known: it is blocked indefinitely.";
  return { kind: "unknown", reason };
}

/** A task whose jobs wait in a queue. */
export interface WaitingTask {
  readonly task: string;
  readonly count: number;
  /** Absent: they could not be read. */
  readonly lane: LaneFacts | undefined;
}

/** Of those that jobs of a queue wait for. */
const KEYS_SHOWN_MAX = 5;

export function explainQueue(
  namespace: string,
  name: string,
  { pauses, limits }: { readonly pauses: readonly Pause[]; readonly limits: readonly LimitFacts[] },
  waiting: readonly WaitingTask[],
  moments: readonly Moment[],
  nowMs: number,
): Explanation {
  const waitingCount = waiting.reduce((sum, { count }) => sum + count, 0);
  const holds = new Map<string, WaitReason>();
  for (const hold of pauses.map((one) => pauseWaitReason(one, namespace)))
    holds.set(hold.message, hold);
  for (const hold of limits.slice(0, KEYS_SHOWN_MAX).map((one) => limitWaitReason(one, namespace)))
    holds.set(hold.message, hold);
  for (const { task, lane } of waiting) {
    if (lane === undefined) continue;
    const job = { task, queue: name, state: "queued", attempt: 0, createdAt: EVER } as const;
    for (const hold of waitReasonsOf(job, lane, namespace)) holds.set(hold.message, hold);
  }
  const all = [...holds.values()];
  const blocking = all.filter(({ kind }) => kind !== "slots_busy");
  // The count lacks the jobs that wait for limits.
  const isLimited = limits.length > 0;
  const isBlocked = (waiting.length > 0 || isLimited) && blocking.length > 0;
  const summary =
    waitingCount === 0
      ? `${isLimited ? "Jobs wait for limits" : "Nothing waits"} in the queue "${name}".`
      : `${waitingCount.toLocaleString("en-US")} ${waitingCount === 1 ? "job waits" : "jobs wait"} in the queue "${name}".`;
  return {
    kind: "queue",
    name,
    summary,
    holds: all.map((hold) => ({ ...hold, since: hold.since === EVER ? undefined : hold.since })),
    waitingCount,
    forecast: inTime(
      isBlocked ? blockedForecast(blocking) : forecastDrain(moments, waitingCount),
      nowMs,
    ),
    ...paceOf(moments),
  };
}

/** Since before all that holds a queue. */
const EVER = new Date(0);

/** What a run waits for besides its steps. */
export interface RunFacts {
  /** Of its workflow. */
  readonly pauses: readonly Pause[];
  /** Why the jobs of its steps wait, by the ids of the jobs. */
  readonly jobHolds: ReadonlyMap<string, readonly WaitReason[]>;
  /** The names of the signals and messages that have arrived, and that no step has read. */
  readonly unreadNames?: readonly string[];
}

export function explainRun(
  namespace: string,
  run: RunView,
  { pauses, jobHolds, unreadNames = [] }: RunFacts,
): Explanation {
  const about = { kind: "run", name: run.id } as const;
  if (run.state !== "running") {
    const error = run.error === undefined ? "" : `: ${run.error.message}`;
    return { ...about, summary: `The run has ${RUN_ENDS[run.state]}${error}.`, holds: [] };
  }
  const holds: WaitReason[] = pauses.map((one) => pauseWaitReason(one, namespace));
  if (run.pause !== undefined)
    holds.push(pauseWaitReason({ kind: "run", name: run.id, ...run.pause }, namespace));
  if (run.isWaiting) {
    holds.push({
      kind: "run_limit_reached",
      message: `The run waits until another one with the limit key "${run.limitKey}" ends.`,
      since: run.startedAt,
    });
  }
  if (run.startsAt !== undefined) {
    const message = `The run is delayed until ${run.startsAt.toISOString()}.`;
    holds.push({ kind: "time_awaited", message, since: run.startedAt, until: run.startsAt });
  }
  const active = run.steps.filter(({ state }) => state === "running");
  holds.push(...active.flatMap((step) => stepHolds(namespace, run, step, jobHolds, unreadNames)));
  const working = active.filter((step) => stepHolds(namespace, run, step, jobHolds).length === 0);
  const names = working.slice(0, STEPS_SHOWN_MAX).map((step) => `"${step.name}"`);
  const more = working.length > STEPS_SHOWN_MAX ? ", …" : "";
  const summary =
    working.length > 0
      ? `The run is in progress: ${names.join(", ")}${more} ${working.length === 1 ? "runs" : "run"}.`
      : holds.length > 0
        ? "The run waits."
        : "The run is not blocked; its next step is about to start.";
  return { ...about, summary, holds };
}

const RUN_ENDS = { succeeded: "succeeded", failed: "failed", cancelled: "been cancelled" } as const;
const STEPS_SHOWN_MAX = 5;

function stepHolds(
  namespace: string,
  run: RunView,
  { name, kind, jobId, signal, dueAt, startedAt: since, childId, waitsFor }: StepView,
  jobHolds: ReadonlyMap<string, readonly WaitReason[]>,
  unreadNames: readonly string[] = [],
): readonly WaitReason[] {
  const step = `The step "${name}"`;
  switch (kind) {
    case "approval": {
      const command = commandText({ name: "runs approve", operands: [run.id, name] }, namespace);
      const message = `${step} is awaiting approval, in the dashboard or by its approval link. Approve it: ${command}`;
      return [{ kind: "approval_awaited", message, since, until: dueAt, command }];
    }
    case "wait": {
      if (waitsFor !== undefined) {
        const message = `${step} waits for ${waitsFor}.`;
        return [{ kind: "run_awaited", message, since, until: dueAt }];
      }
      if (signal === undefined) {
        const end = dueAt === undefined ? "" : ` until ${dueAt.toISOString()}`;
        return [{ kind: "time_awaited", message: `${step} waits${end}.`, since, until: dueAt }];
      }
      const command = commandText({ name: "runs signal", operands: [run.id, signal] }, namespace);
      // A sender that has misspelt the name gets no error, because a later step may wait for that name.
      const others = unreadNames.filter((one) => one !== signal).slice(0, STEPS_SHOWN_MAX);
      const unread =
        others.length === 0
          ? ""
          : ` The run has unread signals with other names: ${others.map((one) => JSON.stringify(one)).join(", ")}. Check the sender's spelling.`;
      const message = `${step} waits for the signal "${signal}".${unread} Send it: ${command}`;
      return [{ kind: "signal_awaited", message, since, until: dueAt, command }];
    }
    case "run": {
      if (childId === undefined) return [];
      const command = commandText({ name: "explain", operands: [childId] }, namespace);
      const message = `${step} waits for its child run. For details: ${command}`;
      return [{ kind: "run_awaited", message, since, command }];
    }
    case "job":
      return (jobHolds.get(jobId ?? "") ?? []).map((hold) => ({
        ...hold,
        message: `${step} waits. ${hold.message}`,
      }));
    case "step":
      if (waitsFor !== undefined)
        return [{ kind: "limit_reached", message: `${step} waits for ${waitsFor}.`, since }];
      if (dueAt === undefined) return [];
      return [
        {
          kind: "time_awaited",
          message: `${step} has failed, and is retried at ${dueAt.toISOString()}.`,
          since,
          until: dueAt,
        },
      ];
    case "each":
    case "group":
    case "switch":
    case "loop":
    case "set":
    case "end":
    case "pass":
      return [];
  }
}
