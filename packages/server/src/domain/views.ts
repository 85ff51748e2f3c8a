/** What the API shows: plain shapes that every door translates into its own. Instants are `Date`, payloads text. */
import type { Hold } from "./holds.ts";
import type { JobError, JobState, Outcome } from "./job.ts";
import type { Labels } from "./wants.ts";
import type { RetryPolicy } from "./retry.ts";
import type { WhenFull } from "./when-full.ts";

/** A job as callers see it. */
export interface JobView {
  readonly id: string;
  readonly task: string;
  readonly queue: string;
  /** What it wants of workers, see wants.ts. Absent: nothing. */
  readonly wants?: string | undefined;
  readonly state: JobState;
  readonly priority: number;
  readonly attempt: number;
  readonly maxAttempts: number;
  readonly failureCount: number;
  /** Absent where payloads were not asked for. */
  readonly input?: string | undefined;
  /** Absent: application/json. Otherwise `input` is base64. */
  readonly inputContentType?: string | undefined;
  /** JSON text. */
  readonly result?: string | undefined;
  readonly error?: JobError | undefined;
  readonly tags: readonly string[];
  readonly createdAt: Date;
  readonly runAt?: Date | undefined;
  readonly startedAt?: Date | undefined;
  readonly finishedAt?: Date | undefined;
  /** JSON text. */
  readonly progress?: string | undefined;
  readonly cancelRequestedAt?: Date | undefined;
  readonly cancelReason?: string | undefined;
  readonly uniqueKey?: string | undefined;
  readonly worker?: string | undefined;
  /** Per-attempt limit that the job itself asked for. */
  readonly attemptTimeoutMs?: number | undefined;
  /** The run that it belongs to. */
  readonly runId?: string | undefined;
  /** The step of that run. Absent in lists. */
  readonly step?: { readonly name: string; readonly branch: number | undefined } | undefined;
  /** Why it does not run. Absent where it was not asked, or when it does not wait. */
  readonly holds?: readonly Hold[] | undefined;
}

/** One try of a job, as kept for ever or until retention. */
export interface AttemptView {
  readonly attempt: number;
  /** Absent while it runs. */
  readonly outcome?: Outcome | undefined;
  readonly worker?: string | undefined;
  readonly leasedAt?: Date | undefined;
  readonly startedAt?: Date | undefined;
  readonly finishedAt?: Date | undefined;
  readonly error?: JobError | undefined;
}

/** All given conditions must hold. */
export interface JobFilter {
  readonly states?: readonly JobState[] | undefined;
  readonly queue?: string | undefined;
  readonly task?: string | undefined;
  readonly tag?: string | undefined;
  readonly createdAfter?: Date | undefined;
  readonly createdBefore?: Date | undefined;
  /** Any of these. */
  readonly jobIds?: readonly string[] | undefined;
  /** The first characters of the id, at least 8. */
  readonly idPrefix?: string | undefined;
  /** Code of the latest error. */
  readonly errorCode?: string | undefined;
  readonly finishedAfter?: Date | undefined;
  readonly finishedBefore?: Date | undefined;
}

/** Jobs of a filter by state. */
export interface JobCounts {
  readonly counts: Readonly<Record<JobState, number>>;
  /** More jobs match than are counted. */
  readonly isPartial: boolean;
}

/** Dead jobs of one task with one error code. */
export interface ErrorGroupView {
  readonly task: string;
  readonly code: string;
  readonly count: number;
  /** When the first and the latest of them died. */
  readonly firstAt: Date;
  readonly lastAt: Date;
  /** Message and id of the latest. */
  readonly message: string;
  readonly jobId: string;
}

export interface ErrorGroups {
  /** The largest first. */
  readonly groups: readonly ErrorGroupView[];
  /** More jobs match than were grouped: only the latest were. */
  readonly isPartial: boolean;
}

/** One page of a list; `nextCursor` is absent on the last page. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly nextCursor?: string | undefined;
  /** The search was cut short: older jobs were not looked at yet. The next page goes on from there. */
  readonly searchedBackTo?: Date | undefined;
}

export interface LogLineView {
  readonly attempt: number;
  readonly at: Date;
  readonly level: LogLevel;
  readonly message: string;
  /** JSON object as text. */
  readonly fields?: string | undefined;
}

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface QueueView {
  readonly name: string;
  readonly isPaused: boolean;
  readonly pausedAt?: Date | undefined;
  readonly pauseReason?: string | undefined;
  /** Exact up to 10,000, then 10,000. */
  readonly queuedCount: number;
  /** Jobs that wait for a limit. */
  readonly waitingCount: number;
  readonly scheduledCount: number;
  readonly runningCount: number;
  readonly oldestQueuedAt?: Date | undefined;
}

/** A namespace in a few numbers. */
export interface SummaryView {
  /** Of the latest event: when it is another one, some job has changed. */
  readonly sequence: number;
  readonly queues: readonly QueueView[];
}

/** active, paused (is given no jobs), draining (wants no more jobs), detached (no connection, lease not over), gone. */
export const WORKER_STATES = ["active", "paused", "draining", "detached", "gone"] as const;
export type WorkerState = (typeof WORKER_STATES)[number];

/**
 * What became of a worker: suspected (its connection is gone, its lease is not over), failed (its jobs were taken back), recovered
 * (back for less than a minute), left (it said goodbye).
 */
export const WORKER_HEALTH = ["active", "suspected", "failed", "recovered", "left"] as const;
export type WorkerHealth = (typeof WORKER_HEALTH)[number];

export interface WorkerView {
  readonly id: string;
  readonly name: string;
  readonly state: WorkerState;
  readonly health: WorkerHealth;
  readonly server: string;
  readonly host: string;
  readonly pid: number;
  readonly sdk: string;
  readonly slots: number;
  readonly runningCount: number;
  /** Slots that its jobs take. */
  readonly busySlots: number;
  readonly tasks: readonly string[];
  readonly queues: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly connectedAt: Date;
  readonly seenAt: Date;
}

/** A secret without its value, which never leaves the server but to workers. */
export interface SecretView {
  readonly name: string;
  /** Only jobs of these tasks get the value. Empty: all tasks, and channels. */
  readonly tasks: readonly string[];
  /** Only when the value is set: why it is risky. */
  readonly warning?: string | undefined;
  readonly updatedAt: Date;
  readonly updatedBy: string;
}

export interface NamespaceView {
  readonly name: string;
  readonly createdAt: Date;
}

export const DOOR_RECORD_KINDS = [
  "event_handler",
  "schema",
  "environment",
  "tags",
  "worker",
] as const;

export interface DoorRecordKey {
  readonly kind: (typeof DOOR_RECORD_KINDS)[number];
  readonly name: string;
  readonly version: number;
}

/** What a client of a compatibility door keeps on the server. */
export interface DoorRecord extends DoorRecordKey {
  readonly value: unknown;
  readonly createdAt: Date;
  readonly updatedAt: Date;
  readonly createdBy: string;
  readonly updatedBy: string;
}

export interface ServerView {
  readonly id: string;
  readonly name: string;
  readonly version: string;
  readonly startedAt: Date;
  readonly renewedAt: Date;
  readonly workerCount: number;
  readonly isAlive: boolean;
  /** Of its leadership: grows whenever another server leads. Absent: another one leads. */
  readonly term?: number | undefined;
  /** It takes no workers, and does not lead. */
  readonly isDraining: boolean;
  /** `host:port` of its gRPC. Absent: it has just started. */
  readonly grpcAddress?: string | undefined;
  /** Of its HTTP, with the scheme. */
  readonly httpAddress?: string | undefined;
  /** By how much its clock is ahead of the database's; negative when it is behind. */
  readonly clockAheadMs: number;
}

/** A server or worker that was not let into the cluster. */
export interface NewRefusal {
  readonly name: string;
  /** Of the error. */
  readonly code: string;
  readonly message: string;
}

export interface RefusalView extends NewRefusal {
  readonly kind: "server" | "worker";
  readonly count: number;
  readonly lastAt: Date;
}

/** At most so many starts in a time, at equal distances but for a burst. */
export interface JobRate {
  readonly count: number;
  readonly perMs: number;
  /** Starts at once, after a rest. @default 1 */
  readonly burst?: number | undefined;
  /** Counts anew at each full `perMs` of the UTC clock, and lets jobs start at any time in between. */
  readonly isWindowed?: boolean | undefined;
}

/** At most so many jobs with one key run at the same time. See job-limit.ts. */
export interface JobLimit {
  readonly name: string;
  /** Only for jobs of this queue. */
  readonly queue?: string | undefined;
  /** Only for jobs of this task. */
  readonly task?: string | undefined;
  /**
   * A template such as `${input.customerId}`: jobs with one value share the permits. A job without a value has no limit by
   * this one. Absent: all jobs share them.
   */
  readonly key?: string | undefined;
  /** Permits of each key. Absent: only the rate counts. */
  readonly count?: number | undefined;
  /** How many jobs with one key start in a time. */
  readonly rate?: JobRate | undefined;
  /** How many a job takes: a number, or a template that gives one. @default "1" */
  readonly permits?: string | undefined;
  /** Its keys share their queue by weight: a number, or a template that gives one. Absent: first come, first served. */
  readonly weight?: string | undefined;
  /** What happens to a new job when the unfinished ones with its key take all permits. @default "wait" */
  readonly whenFull?: WhenFull | undefined;
  readonly updatedAt?: Date | undefined;
}

/** A limit, and how much of it is used. */
export interface JobLimitView extends JobLimit {
  /** The keys with the most permits in use. */
  readonly keys: readonly { readonly key: string; readonly inUse: number }[];
}

/** What a task is to the server. Absent values are the defaults of limits.ts. Durations are milliseconds. */
export interface TaskDefinition {
  readonly name: string;
  readonly description?: string | undefined;
  /** Where its jobs go that name no queue. */
  readonly queue?: string | undefined;
  readonly maxAttempts?: number | undefined;
  readonly retry?: RetryPolicy | undefined;
  readonly attemptTimeoutMs?: number | undefined;
  readonly queueTimeoutMs?: number | undefined;
  readonly deadlineMs?: number | undefined;
  readonly heartbeatTimeoutMs?: number | undefined;
  readonly cancelGraceMs?: number | undefined;
  /** Which workers run its jobs, see wants.ts. */
  readonly requires?: Labels | undefined;
  readonly prefers?: Labels | undefined;
  readonly slots?: number | undefined;
  /** Channels that are told when its jobs are dead, and rules that hold for it, too. */
  readonly notify?: readonly string[] | undefined;
  /** JSON Schema as JSON text. */
  readonly inputSchema?: string | undefined;
  /** Their names differ within the task. */
  readonly limits?: readonly JobLimit[] | undefined;
  /** The definition that this one was translated from, as a compatibility door took it. */
  readonly origin?: object | undefined;
  readonly updatedAt?: Date | undefined;
}

/** A change of a job's state, as watchers of a filter see it. */
export interface JobEventView {
  /** Watch after this to miss nothing that followed; the events of one batch may come again. */
  readonly sequence: number;
  readonly at: Date;
  readonly jobId: string;
  readonly task: string;
  readonly queue: string;
  readonly state: JobState;
  readonly attempt: number;
}

/** Jobs that came and ended within a step of time that begins `at`. */
export interface JobFlow {
  readonly at: Date;
  readonly submitted: number;
  readonly succeeded: number;
  readonly dead: number;
  readonly cancelled: number;
}

export interface JobHistory {
  readonly stepMs: number;
  /** Oldest first; steps in which nothing happened are left out. */
  readonly items: readonly JobFlow[];
}
