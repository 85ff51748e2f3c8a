/**
 * Decides why a job does not run, and words each wait reason with its remedy. It has no I/O: dispatch/wait-reason-reader.ts collects the
 * facts. The reasons are shown with jobs, in `baton explain`, as the warning of a submit, and in the list of risks. A queued or parked job
 * gets a reason for each pause and each blocker, so that an operator sees them all at once. Of the limits that are merely full, only the
 * one that the job is parked for is shown. At most one reason comes from `workerReason`.
 *
 * A new kind of wait reason needs a member of `WAIT_REASON_KINDS`, a fact, and a case here.
 */
import { commandText, type CommandLine } from "../../../base/shell/command-line.ts";
import { cutText } from "../../../base/cut-text.ts";
import type { JobError, JobState } from "../../jobs/domain/job.ts";
import { blockerRepairs, type Blocker } from "../../ordering/domain/blocker.ts";
import { mayHaveWorked } from "../../jobs/domain/at-most-once.ts";
import {
  PAUSED_BY_BATON,
  resumeCommand,
  type Pausable,
  type Pause,
} from "../../pauses/domain/pause.ts";
import { RUNNING_QUOTA } from "../../limits/domain/running-quota.ts";
import type { BreakerState } from "../../limits/domain/breaker.ts";
import { resetCommand } from "../../limits/domain/reset-command.ts";
import type { JobLimit } from "../../limits/domain/limit-view.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";
import {
  MISSING_VERSION_REMEDY,
  missingVersionText,
  splitCodeVersions,
} from "../../jobs/domain/code-versions.ts";
import { missingTimeText, type TimeNeed, type WorkerTimes } from "../../jobs/domain/time-fit.ts";
import {
  SCHEMAS_LABEL,
  VALUES_LABEL,
  labelsText,
  type Labels,
  TEMPLATES_LABEL,
} from "../../jobs/domain/worker-selector.ts";
import { TICK_AWAITED } from "../../jobs/domain/job.ts";
import { MISMATCH_CODE, RISKS } from "../../risks/domain/risks.ts";
import type { WaitReasonKind, WaitReason } from "../../jobs/domain/wait-reason-view.ts";
import type { Route } from "../../queues/domain/version-routing.ts";

/** Accompanies the statement that jobs have no worker, while a server is drained. Their workers may be running, but unable to connect. */
const DRAIN_ADVICE =
  "A server is drained, which keeps out workers that reach no other server. `baton cluster` shows it, and `baton cluster undrain` ends the drain.";

/** What decides whether jobs of one task in one queue can start. Workers count while they are connected and take jobs. */
export interface LaneFacts {
  /** The pauses of the lane's queue, task and namespace. */
  readonly pauses: readonly Pause[];
  /** Workers that have the task and take jobs from the queue. */
  readonly workerCount: number;
  readonly slotCount: number;
  /** Free slots of the worker that has the most. */
  readonly freeSlotsMax: number;
  /** Queues of all workers that have the task. Empty: no worker has it. */
  readonly taskQueues: readonly string[];
  /** Labels that workers need for these jobs. Only those that have them count above. */
  readonly requires?: Labels | undefined;
  /** The version that gets these jobs, if their application has a share. Only the workers on the route count above. */
  readonly route?: Route | undefined;
  /** Slots that each of these jobs takes. Only workers that have them count above. Absent: 1. */
  readonly slots?: number | undefined;
  /** The slots of a larger job that waits in another lane, and for which a worker may keep its free slots. Absent: no such job waits. */
  readonly slotsKept?: number | undefined;
  /** Names of workers that would run these jobs, if they were not paused. */
  readonly pausedWorkers: readonly string[];
  /** When the last worker for these jobs was seen, if there was one lately. */
  readonly workerSeenAt: Date | undefined;
  /** The limits that keep this job waiting. */
  readonly limits?: readonly LimitFacts[] | undefined;
  /** Whether workers for these jobs are reserved for poison jobs, which they run or which wait for them. */
  readonly isReserved?: boolean | undefined;
  /** How often this job was lost with its worker, if it is a poison job. */
  readonly crashCount?: number | undefined;
  /** Whether a running server is draining or drained. */
  readonly hasDrain?: boolean | undefined;
  readonly batch?: TaskBatch | undefined;
  readonly times?: WorkerTimes | undefined;
  /** The time that this job needs, if its workers have deadlines. */
  readonly need?: TimeNeed | undefined;
}

/** A limit that is reached, or whose key is paused. */
export interface LimitFacts {
  readonly limit: string;
  /** "" when all jobs share the permits. */
  readonly key: string;
  /** The permits of each key. Null: the limit has only a rate. */
  readonly count: number | null;
  readonly definition?: Partial<JobLimit>;
  readonly rate?: JobLimit["rate"] | null;
  readonly inUse: number;
  readonly breaker?: BreakerState | null;
  /** When more jobs can start. Absent: when others end. */
  readonly opensAt: Date | null;
  /** A job that was cancelled or has timed out, but still runs and keeps its permit. */
  readonly overdue?: {
    readonly jobId: string;
    readonly task: string;
    readonly worker: string;
  } | null;
  /** The job's own key, if `key` stands for a member of a list in that. */
  readonly list?: string | null;
  readonly blocker?: Blocker | null;
  /** The kind of wait reason, if the blocker was removed because the caller may not see it. */
  readonly hiddenTurn?: "turn_awaited" | "key_blocked";
  /** The pause of this key, if it has one. */
  readonly pause?: Pause | undefined;
}

/** What a wait reason depends on in the job itself. */
export interface ExplainedJob {
  readonly task: string;
  readonly queue: string;
  readonly state: JobState;
  readonly attempt: number;
  readonly createdAt: Date;
  readonly runAt?: Date | undefined;
  readonly error?: JobError | undefined;
}

const ERROR_CHARACTERS_MAX = 200;
const KEY_SHOWN_MAX = 100;
const QUEUES_SHOWN_MAX = 5;

/** The reasons why a job does not run; none when it runs, has ended, or is about to start. A scheduled job gets only its time. */
export function waitReasonsOf(
  job: ExplainedJob,
  lane: LaneFacts,
  namespace: string,
): readonly WaitReason[] {
  if (job.state === "scheduled") return [timeReason(job)];
  if (job.state !== "queued" && job.state !== "waiting") return [];
  const pauses = lane.pauses.map((pause) => {
    const waitReason = pauseWaitReason(pause, namespace);
    return { ...waitReason, since: later(waitReason.since, job.createdAt) };
  });
  // A job in a shared order has a key of that order and one of its own limit, which name the same blocker. Each blocker is reported once,
  // or the user would read the same advice twice. A paused key is reported as its pause, without its blocker. So it is never dropped as a
  // repeat, which would hide the pause, and it does not count as the blocker's report, which would hide the blocker.
  const limits = (lane.limits ?? []).filter(
    ({ blocker, pause }, index, all) =>
      !blocker ||
      pause !== undefined ||
      index ===
        all.findIndex((one) => one.pause === undefined && one.blocker?.jobId === blocker.jobId),
  );
  const reasons = [
    ...limits.map((one) => limitWaitReason(one, namespace)),
    ...pauses,
    deadlineReason(lane),
    workerReason(job, lane, namespace),
  ];
  return reasons.filter((waitReason) => waitReason !== undefined);
}

function deadlineReason({ need, times }: LaneFacts): WaitReason | undefined {
  const message = need && times && missingTimeText(need, times);
  return message === undefined ? undefined : { kind: "time_missing", message };
}

function timeReason({ attempt, runAt, createdAt, error }: ExplainedJob): WaitReason {
  const at = runAt === undefined ? "later" : `at ${runAt.toISOString()}`;
  if (attempt === 0) {
    return {
      kind: "scheduled",
      message: `The job is scheduled to start ${at}.`,
      since: createdAt,
    };
  }
  if (error?.code === TICK_AWAITED.code) return { kind: "turn_awaited", message: error.message };
  if (error?.code === MISMATCH_CODE)
    return { kind: "retry_delayed", message: `${error.message} The next try is ${at}.` };
  const why =
    error === undefined
      ? ""
      : ` The latest error was ${cutText(`${error.code}: ${error.message}`, ERROR_CHARACTERS_MAX)}`;
  return { kind: "retry_delayed", message: `Attempt ${attempt + 1} starts ${at}.${why}` };
}

/** Removes the jobs of other tasks from the facts, so that a wait reason does not reveal their ids. @param tasks of a restricted caller */
export function limitWithin(
  tasks: ReadonlySet<string>,
  { blocker, overdue, ...facts }: LimitFacts,
): LimitFacts {
  const shown = { ...facts, overdue: overdue && tasks.has(overdue.task) ? overdue : null };
  if (!blocker) return shown;
  if (blocker.task !== null && tasks.has(blocker.task)) return { ...shown, blocker };
  return {
    ...shown,
    hiddenTurn: (blocker.state ?? "dead") === "dead" ? "key_blocked" : "turn_awaited",
  };
}

export function limitWaitReason(facts: LimitFacts, namespace: string): WaitReason {
  const { limit, key, count, inUse, opensAt, pause, overdue } = facts;
  if (pause !== undefined) return pauseWaitReason(pause, namespace);
  if (limit === RUNNING_QUOTA) {
    return {
      kind: "limit_reached",
      message:
        `The namespace's quota of running jobs is reached: ${inUse} of ${count} in use. ` +
        "The job starts when others end. An administrator of all namespaces can raise runningMax with PUT /api/v1/quota.",
    };
  }
  const ofKey = key === "" ? "" : ` for ${JSON.stringify(cutText(key, KEY_SHOWN_MAX))}`;
  const ofList = facts.list
    ? ` (the key ${cutText(facts.list, KEY_SHOWN_MAX)} is a list, which orders by each member; for one key of several parts, write "\${input.a}/\${input.b}")`
    : "";
  if (facts.breaker?.trip !== undefined) {
    const { atMs, probeAtMs } = facts.breaker.trip;
    const [since, until] = [new Date(atMs), new Date(probeAtMs)];
    const command = commandText(resetCommand(facts), namespace);
    const message =
      `The circuit breaker of the limit "${limit}" has tripped${ofKey}, because attempts keep failing. ` +
      `The next probe is due at ${until.toISOString()}. If the cause is fixed, resume at once: ${command}`;
    return { kind: "breaker_tripped", message, since, until, command };
  }
  const rule = `The limit "${limit}" keeps the order${ofKey}${ofList}`;
  if (facts.blocker) return blockerReason(rule, facts.blocker, namespace);
  if (facts.hiddenTurn) {
    const effect = facts.hiddenTurn === "key_blocked" ? "blocks it" : "comes first";
    const message = `${rule}, and another job ${effect}. A caller with access to all tasks can see which.`;
    return { kind: facts.hiddenTurn, message };
  }
  if (opensAt === null && count === null && facts.breaker?.concurrency !== undefined) {
    const message = `The limit "${limit}" resumes gradually${ofKey} after an outage. The job starts when others end.`;
    return { kind: "limit_reached", message };
  }
  if (opensAt !== null) {
    return {
      kind: "rate_limited",
      message: `The limit "${limit}" lets no more jobs start${ofKey} until ${opensAt.toISOString()}.`,
      until: opensAt,
    };
  }
  const command = commandText(
    { name: "limits set", operands: [limit, { blank: "count" }], flags: limitFlags(facts) },
    namespace,
  );
  const outlook = overdue
    ? `Job ${overdue.jobId} was cancelled or has timed out, but keeps its permit while its handler runs on the worker "${overdue.worker}". Stopping that worker ends it.`
    : "The job starts when others end.";
  return {
    kind: "limit_reached",
    message:
      `The limit "${limit}" is reached${ofKey}: ${inUse} of ${count} in use. ` +
      `${outlook} To raise the limit: ${command}`,
    command,
  };
}

/**
 * The flags that repeat a limit's definition. `limits set` replaces the whole limit, so a suggested command without them would make the
 * limit lose its key and apply to all jobs.
 */
function limitFlags({ definition = {}, rate }: LimitFacts): NonNullable<CommandLine["flags"]> {
  const { queue, task, key, permits, weight, ordered, counts, breaker } = definition;
  return {
    ...{ queue, task, key, permits, weight, ordered, counts },
    "when-full": definition.whenFull,
    "when-dead": definition.whenDead,
    "shared-as": definition.sharedAs,
    ...(breaker && {
      breaker: true,
      "breaker-failures": breaker.failures?.toString(),
      "breaker-probe": breaker.probeMs?.toString(),
      "breaker-probe-max": breaker.probeMaxMs?.toString(),
      "breaker-give-up": breaker.giveUpMs?.toString(),
    }),
    ...(rate && {
      rate: `${rate.count}/${rate.perMs}ms`,
      burst: rate.burst?.toString(),
      windowed: rate.isWindowed,
    }),
  };
}

/**
 * The reason for a job that waits behind the blocker of its ordered key. A live blocker ends by itself (`turn_awaited`). A dead or
 * deleted one needs an operator (`key_blocked`).
 */
function blockerReason(rule: string, blocker: Blocker, namespace: string): WaitReason {
  const { jobId, state, event, runId, runState } = blocker;
  const explain = (id: string): string =>
    commandText({ name: "explain", operands: [id] }, namespace);
  if (state !== "dead" && state !== null) {
    const message = `${rule}, and job ${jobId} comes first. It is ${state}: ${explain(jobId)}`;
    return { kind: "turn_awaited", message, blocker: { jobId } };
  }
  // The last repair goes on without the blocker. If there is another before it, that one runs the blocker again.
  const [first, last = first] = blockerRepairs(blocker);
  const [again, skip] = [commandText(first, namespace), commandText(last, namespace)];
  const what = event
    ? `quarantined app event ${event.name} ${JSON.stringify(event.id)}`
    : `dead job ${jobId}`;
  const blocked = (outlook: string, command = again): WaitReason => ({
    kind: "key_blocked",
    message: `${rule}, and the ${what} blocks it. ${outlook} go on without it: ${skip}`,
    command,
    blocker: event ? { event: event.name, eventId: event.id } : { jobId },
  });
  if (event) return blocked(`Fix the cause, and run "${again}". Or, to`);
  // Clients show `command` without the message's warning. Running this blocker again could repeat its effect, so `command` only explains
  // it.
  if (first !== last && mayHaveWorked(blocker.errorCode))
    return blocked(
      `It may have had its effect. Only if it had none, run "${again}". Or, to`,
      explain(jobId),
    );
  if (first !== last) return blocked(`Run it again with "${again}". Or, to`);
  if (!runId) return blocked("That job was deleted. To");
  if (runState !== "running") return blocked(`Its run ${runId} will not repeat it. To`);
  // The blocker's run is still live. Its compensation may wait for a key that this job's run blocks, and then neither run ends by itself.
  const why = explain(runId);
  return blocked(
    `Its run has not ended; "${why}" shows why. If two runs block each other, or to`,
    why,
  );
}

/** The wait reason for a pause. */
export function pauseWaitReason(pause: Pause, namespace: string): WaitReason {
  const { at, by, until } = pause;
  if (pause.kind === "run" && by === PAUSED_BY_BATON) {
    // It has no command, because after a resume the run would pause itself again. The reason comes last: it can end in a command.
    const advice = `The run "${pause.name}" has paused itself. If it asks about a step, answer with the command below. Otherwise deploy code that fits the run's history, and the run continues by itself.`;
    const message = pause.reason === undefined ? advice : `${advice}\n${pause.reason}`;
    return { kind: "run_paused", message, since: at, by };
  }
  const command = commandText(resumeCommand(pause), namespace);
  return {
    kind: KIND_OF_PAUSE[pause.kind],
    message: `${pauseText(pause)} Resume it: ${command}`,
    since: at,
    by: by === "" ? undefined : by,
    until,
    command,
  };
}

const KIND_OF_PAUSE = {
  namespace: "namespace_paused",
  queue: "queue_paused",
  task: "task_paused",
  worker: "workers_paused",
  key: "key_paused",
  workflow: "workflow_paused",
  run: "run_paused",
  schedule: "schedule_paused",
} as const satisfies Readonly<Record<Pausable["kind"], WaitReasonKind>>;

/** One sentence. Example: `The queue "mails" is paused by ada until 2026-11-22T18:00:00.000Z (relay down).` */
function pauseText({ kind, name, by, reason, until }: Pause): string {
  const who = by === "" ? "" : ` by ${by}`;
  const end = until === undefined ? "" : ` until ${until.toISOString()}`;
  const why = reason === undefined ? "" : ` (${reason})`;
  return `The ${kind} "${name}" is paused${who}${end}${why}.`;
}

/** The reason that lies with the workers, which mentions a drain if that may keep them out. */
function workerReason(
  job: ExplainedJob,
  lane: LaneFacts,
  namespace: string,
): WaitReason | undefined {
  const reason = workerShortage(job, lane, namespace);
  if (reason === undefined || lane.workerCount > 0 || lane.hasDrain !== true) return reason;
  if (reason.kind === "workers_paused") return reason;
  // The advice comes first, because many messages end with a command.
  return { ...reason, message: `${DRAIN_ADVICE} ${reason.message}` };
}

/**
 * What the workers lack. The first case that applies wins. Paused workers and missing versions come before "no worker has
 * the task", whose advice to start any worker would not help with them.
 */
function workerShortage(
  job: ExplainedJob,
  lane: LaneFacts,
  namespace: string,
): WaitReason | undefined {
  const { task, queue, createdAt } = job;
  const { slots = 1 } = lane;
  const since = later(lane.workerSeenAt, createdAt);
  const queues = queue === "default" ? undefined : queue;
  const startWith = (flags: CommandLine["flags"]): string =>
    commandText(
      { name: "worker", flags: { tasks: { blank: "file" }, queues, ...flags } },
      namespace,
    );
  const start = startWith({});
  const [paused] = lane.pausedWorkers;
  if (lane.workerCount === 0 && paused !== undefined) {
    const command = commandText(resumeCommand({ kind: "worker", name: paused }), namespace);
    const workers =
      lane.pausedWorkers.length === 1
        ? `The worker "${paused}" for this task is`
        : `All ${lane.pausedWorkers.length} workers for this task are`;
    return { kind: "workers_paused", message: `${workers} paused. Resume: ${command}`, command };
  }
  if (lane.workerCount === 0 && lane.route !== undefined) {
    const [source, version] = [lane.route.source, lane.route.version].map((one) =>
      JSON.stringify(one),
    );
    const message = `The job belongs to version ${version} of ${source}, which has no connected worker for it. Start one, or give its work to another version with "baton deployments promote".`;
    return { kind: "code_version_missing", message, since };
  }
  if (lane.workerCount === 0 && lane.requires?.[TEMPLATES_LABEL] !== undefined) {
    const { what, remedy } = RISKS[MISMATCH_CODE];
    const message = job.error?.code === MISMATCH_CODE ? job.error.message : `${what}. ${remedy}`;
    return { kind: "code_version_missing", message, since };
  }
  if (lane.workerCount === 0 && lane.requires?.[SCHEMAS_LABEL] !== undefined) {
    const message = "The job waits for a worker of the version whose input schema accepts it.";
    return { kind: "code_version_missing", message, since };
  }
  const { codeVersions, labels: others } = splitCodeVersions(lane.requires);
  const [version] = Object.values(codeVersions);
  if (lane.workerCount === 0 && version !== undefined) {
    const labels = labelsText(others);
    const needs = `${labels && ` and the labels ${labels}`}${slots === 1 ? "" : ` and ${slots} slots`}`;
    return {
      kind: "code_version_missing",
      message: `The run is pinned. ${missingVersionText(version)}${needs} for the queue "${queue}". ${MISSING_VERSION_REMEDY}`,
      since,
    };
  }
  if (lane.taskQueues.length === 0) {
    return {
      kind: "no_worker",
      message: `No connected worker has the task "${task}". Start one: ${start}`,
      since,
      command: start,
    };
  }
  // Labels and slots are blamed only if a worker with the task serves this queue. Otherwise the queue is what is missing, and the user
  // would be told that no worker has labels which a worker of another queue does have.
  if (lane.workerCount === 0 && lane.requires !== undefined && lane.taskQueues.includes(queue)) {
    const { [VALUES_LABEL]: readsValues, ...requires } = lane.requires;
    const labels = Object.entries(requires).map(
      ([name, value]) => `${name}=${value.replace(/^>=\s*/, "")}`,
    );
    const command = startWith({ label: labels, slots: slots !== 1 && String(slots) });
    const wanted = [
      readsValues !== undefined && "an SDK that reads large and encrypted values",
      labels.length > 0 && `the labels ${labelsText(requires)}`,
      slots !== 1 && `${slots} slots`,
    ]
      .filter(Boolean)
      .join(" and ");
    return {
      kind: "labels_missing",
      message: `No connected worker with the task "${task}" has ${wanted}. Start one: ${command}`,
      since,
      command,
    };
  }
  if (lane.workerCount === 0 && slots > 1 && lane.taskQueues.includes(queue)) {
    const command = startWith({ slots: String(slots) });
    return {
      kind: "slots_missing",
      message: `The job takes ${slots} slots of a worker, and no connected worker with the task "${task}" has them. Start one: ${command}`,
      since,
      command,
    };
  }
  if (lane.workerCount === 0) {
    const served = lane.taskQueues.slice(0, QUEUES_SHOWN_MAX).join(", ");
    const more = lane.taskQueues.length > QUEUES_SHOWN_MAX ? ", …" : "";
    return {
      kind: "queue_not_served",
      message:
        `Workers with the task "${task}" take no jobs from the queue "${queue}", only from ${served}${more}. ` +
        `Start one that does: ${start}`,
      since,
      command: start,
    };
  }
  if (lane.crashCount !== undefined) {
    return {
      kind: "crash_suspected",
      message:
        `The job was lost with its worker ${lane.crashCount} times. To find the job that crashes workers, such jobs run apart. ` +
        "It starts when a worker has finished enough other jobs. More workers make that faster.",
    };
  }
  const waitReason = slotReason(job, lane, namespace);
  if (waitReason?.kind !== "slots_busy") return waitReason;
  return {
    ...waitReason,
    slots: {
      needed: slots,
      freeMax: Math.max(0, lane.freeSlotsMax),
      workerCount: lane.workerCount,
    },
  };
}

/** The reason for a job that has suitable workers: their slots are busy, or the free ones are reserved for other jobs. */
function slotReason(job: ExplainedJob, lane: LaneFacts, namespace: string): WaitReason | undefined {
  const { slots = 1, slotsKept } = lane;
  const command = commandText({ name: "worker", flags: { slots: { blank: "n" } } }, namespace);
  const remedy = `Start more workers, or give them more slots: ${command}`;
  if (lane.freeSlotsMax >= slots) {
    if (lane.isReserved === true) {
      return {
        kind: "slots_busy",
        message:
          "Workers for this task are reserved for jobs that were lost with their workers repeatedly. " +
          "The job starts after those. More workers make that faster.",
      };
    }
    if (slotsKept === undefined) return batchReason(job, lane);
    return {
      kind: "slots_busy",
      message: `A job that takes ${slotsKept} slots waits too, and a worker keeps its free slots for that one. ${remedy}`,
      command,
    };
  }
  if (slots > 1) {
    return {
      kind: "slots_busy",
      message: `The job takes ${slots} slots of a worker, and no worker for this task has ${slots} free ones. ${remedy}`,
      command,
    };
  }
  const all = lane.slotCount === 1 ? "The only slot" : `All ${lane.slotCount} slots`;
  const workers = lane.workerCount === 1 ? "the worker" : `the ${lane.workerCount} workers`;
  return {
    kind: "slots_busy",
    message: `${all} of ${workers} for this task ${lane.slotCount === 1 ? "is" : "are"} busy. ${remedy}`,
    command,
  };
}

/** The reason for a job whose workers have free slots: its batch is still filling. Undefined means that the job is about to start. */
function batchReason(
  { state }: ExplainedJob,
  { batch, pauses }: LaneFacts,
): WaitReason | undefined {
  if (!batch?.waitMs || state !== "queued" || pauses.length > 0) return undefined;
  const jobs = `${batch.size} jobs${batch.key === undefined ? "" : " with its key"}`;
  return {
    kind: "batch_filling",
    message: `The job's batch starts when ${jobs} are ready, or when one has waited for ${batch.waitMs} ms.`,
  };
}

function later(one: Date | undefined, other: Date): Date {
  return one !== undefined && one > other ? one : other;
}
