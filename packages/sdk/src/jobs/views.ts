/** What the client shows: plain objects. Instants are `Date`, payloads are parsed JSON, absent is `undefined`. */
import type { BatchSettings } from "../batches/settings.ts";
import type { JobOptions } from "../gen/options.ts";
import type { RowsAt } from "./option-table.ts";
import type { View } from "../base/view.ts";
import type * as wire from "../wire.ts";
import type { TaskLimit } from "./task-limit.ts";
import type { Moment } from "../time/instant.ts";
import type { Duration } from "../time/duration.ts";

/** `succeeded`, `dead` and `cancelled` are final; a dead job can be redriven. */
export type JobState =
  | "waiting"
  | "scheduled"
  | "queued"
  | "running"
  | "succeeded"
  | "dead"
  | "cancelled";

/** How an attempt ended. */
export type AttemptOutcome =
  | "succeeded"
  | "retry"
  | "failed"
  | "snoozed"
  | "cancelled"
  | "timed_out"
  | "lost";

/** An error as kept with a job or an attempt. */
export interface JobError extends View<wire.JobError, "stack"> {}

/** A reason why a job does not run. */
export interface Hold extends View<wire.Hold, "by" | "command"> {}

/** One request to run one task with one input. */
export interface Job<Output = unknown> extends Omit<
  View<wire.Job, "inputContentType" | "cancelReason" | "uniqueKey" | "worker">,
  "input" | "result" | "progress" | "checkpoint" | "error" | "attempts" | "holds"
> {
  readonly state: JobState;
  /** Parsed JSON, or a Buffer when `inputContentType` is set. Absent in lists unless asked for. */
  readonly input: unknown;
  /** Present when succeeded; null when the handler returned nothing. Absent in lists unless asked for. */
  readonly result: Output | undefined;
  /** The latest that the handler reported. */
  readonly progress: unknown;
  /** What a handler has saved for later attempts. Absent in lists, and once the job has succeeded. */
  readonly checkpoint?: unknown;
  readonly error: JobError | undefined;
  readonly createdAt: Date;
  /** Oldest first; only from `getJob` and `handle.get`, otherwise empty. */
  readonly attempts: readonly Attempt[];
  /** Why a waiting job does not run. Lists of more than 100 jobs leave it out. */
  readonly holds: readonly Hold[];
}

/** One try of a job. */
export interface Attempt extends Omit<View<wire.Attempt, "outcome" | "worker">, "error"> {
  /** Absent while it runs. */
  readonly outcome: AttemptOutcome | undefined;
  readonly error: JobError | undefined;
}

/** All given conditions must hold. */
export interface JobFilter {
  /** Any of these. */
  readonly states?: readonly JobState[] | undefined;
  readonly queue?: string | undefined;
  readonly task?: string | undefined;
  readonly tag?: string | undefined;
  /** As text, these four bounds are RFC 3339, a date (midnight UTC), or an age such as `15m`. */
  readonly createdAfter?: Moment | Duration | undefined;
  readonly createdBefore?: Moment | Duration | undefined;
  /** Any of these, 1 to 10,000. */
  readonly jobIds?: readonly string[] | undefined;
  /** Code of the latest error, or the fingerprint of an error group. */
  readonly errorCode?: string | undefined;
  /** True: only unfinished jobs that have had a failed or lost attempt, in any state. False: only the others. */
  readonly isRetrying?: boolean | undefined;
  /** Only jobs with an attempt on a worker of this application version. */
  readonly version?: string | undefined;
  /** The two bounds of the finish time match only finished jobs. */
  readonly finishedAfter?: Moment | Duration | undefined;
  readonly finishedBefore?: Moment | Duration | undefined;
}

/** Jobs by state. */
export interface JobCounts {
  readonly counts: Readonly<Record<JobState, number>>;
  /** More than 1,000,000 jobs match, and counting stopped there. */
  readonly isPartial: boolean;
  /** With `includeKinds`: the same jobs by kind and task. */
  readonly kinds?: readonly JobKindCount[];
  /** With `includeKinds`: when the count began, by the database's clock. */
  readonly countedAt?: Date;
}

/** The jobs of one kind and task among those that were counted. */
export interface JobKindCount extends View<wire.JobKindCount> {}

/** Dead jobs of one task with one error code, whose messages differ only in numbers, ids and addresses. */
export interface ErrorGroup extends View<wire.ErrorGroup> {
  /** When the first and the latest of them died. */
  readonly firstAt: Date;
  readonly lastAt: Date;
}

export interface ErrorGroups {
  /** The largest first. */
  readonly groups: readonly ErrorGroup[];
  /** More than 100,000 dead jobs match; only the latest were grouped. */
  readonly isPartial: boolean;
}

/** A change of a job's state. */
export interface JobEvent {
  /** Pass the last one that you have handled as `afterSequence` to go on from there. */
  readonly sequence: number;
  readonly at: Date;
  readonly job: {
    readonly id: string;
    readonly task: string;
    readonly queue: string;
    readonly state: JobState;
    readonly attempt: number;
  };
}

export interface JobPage {
  /** Newest first. */
  readonly jobs: readonly Job[];
  /** Absent on the last page. */
  readonly nextCursor: string | undefined;
  /** Present if the search timed out: older jobs were not scanned. The next page continues from here. */
  readonly searchedBackTo?: Date | undefined;
}

export type LogLevel = "debug" | "info" | "warn" | "error";

export interface LogLine {
  readonly attempt: number;
  readonly at: Date;
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>> | undefined;
}

export interface QueueView extends View<wire.Queue, "pauseReason"> {}

/** What the server knows of a task. Absent values are the server's defaults. Durations are milliseconds. */
export interface TaskDefinition extends Pick<JobOptions, keyof RowsAt<"task">> {
  readonly name: string;
  readonly description?: string | undefined;
  /** Names of channels to notify when a job becomes dead, and of notification rules that apply to this task. */
  readonly notify?: readonly string[] | undefined;
  /** JSON Schema. */
  readonly inputSchema?: Readonly<Record<string, unknown>> | undefined;
  /** How many of its jobs run at the same time. */
  readonly limits?: readonly TaskLimit[] | undefined;
  /** The batch settings of the worker that connected last. Only workers set them. */
  readonly batch?: BatchSettings | undefined;
  /** Each dead job gets a job of the task `on-failure:<name>`. Only workers set it. */
  readonly hasFailureHook?: boolean | undefined;
  readonly updatedAt?: Date | undefined;
}

export interface WorkerView extends View<wire.Worker> {
  /** detached: no connection, but its lease is not over. */
  readonly state: "active" | "paused" | "draining" | "detached" | "gone";
  /**
   * suspected: the worker is disconnected, but its lease has not expired. failed: its jobs were reclaimed. recovered: it came back less
   * than a minute ago. left: it shut down cleanly.
   */
  readonly health: "active" | "suspected" | "failed" | "recovered" | "left";
}

export interface ServerView extends View<wire.Server, "term" | "grpcAddress" | "httpAddress"> {}

/** A server or worker that was not let into the cluster. */
export interface RefusalView extends View<wire.Refusal> {}

/** A background loop of one server. */
export interface LoopView extends View<wire.Loop> {}

/** A problem of an installation, and what to do about it. */
export interface Finding extends Omit<View<wire.Finding>, "kind" | "harm"> {
  /** The kind of the risks that this finding reports. */
  readonly kind?: string | undefined;
  /** The harm of the risks that this finding reports: `effects`, `stalled`, `failures` or `housekeeping`. */
  readonly harm?: string | undefined;
}

/** Work of one kind that needs a person, with its subjects and their repairs. */
export interface Risk extends View<wire.Risk> {}

/** An item that a background loop could not process. */
export interface SetAsideItem extends View<wire.SetAsideItem> {}

export interface Diagnosis {
  /** Errors first. Empty: no problem was found. */
  readonly findings: readonly Finding[];
  /** The subjects and repairs of the findings; at most 10 namespaces of each kind. */
  readonly risks: readonly Risk[];
  /** The latest first; at most 100 of each loop. */
  readonly setAside: readonly SetAsideItem[];
}

export interface NamespaceView extends View<wire.Namespace> {}

/** The quotas of a namespace. Absent: no quota. */
export interface Quota extends View<wire.Quota> {}

/** What a cancel by filter did. */
export interface CancelManyResult extends View<wire.CancelResponse> {}

/** What a redrive by filter did. */
export interface RedriveManyResult extends Omit<
  View<wire.RedriveResponse>,
  "inDoubtCount" | "repairedCount"
> {
  /** Matching jobs that stay dead because they are in doubt. Absent: none, or `hasMore` is true. */
  readonly inDoubtCount?: number;
  /** The same for jobs whose work a copy has taken over. */
  readonly repairedCount?: number;
}
