/** The limits that a task's definition can declare. */
import { toView, withoutAbsent } from "../base/view.ts";
import type { JobLimit as WireLimit } from "../gen/baton/v1/limit.ts";
import type { Durations } from "../time/duration.ts";

export interface JobRate {
  readonly count: number;
  readonly perMs: number;
  /** How many jobs may start at once after an idle period. @default 1 */
  readonly burst?: number | undefined;
  /** Uses fixed windows of `perMs`, aligned to the UTC clock. Jobs may start at any time in a window. @default evenly spaced starts */
  readonly isWindowed?: boolean | undefined;
}

/** The settings of a circuit breaker. See docs/limits.md#circuit-breakers. */
export interface Breaker extends Durations<"probe" | "probeMax" | "giveUp"> {
  /** Consecutive failures that trip the breaker. @default 5 */
  readonly failures?: number | undefined;
  /** The wait before the first probe. It doubles after each failed probe. @default 5 seconds */
  readonly probeMs?: number | undefined;
  /** The longest wait between two probes. @default 5 minutes */
  readonly probeMaxMs?: number | undefined;
  /** Once the breaker has been tripped for this long, a failed probe uses up an attempt. @default 24 hours */
  readonly giveUpMs?: number | undefined;
}

/** What happens to a new job at the limit. `drop`: it ends at once as cancelled. `replace`: the oldest one is cancelled. */
export type WhenFull = "wait" | "refuse" | "drop" | "replace";

/** A limit of the jobs of one task. */
export interface TaskLimit {
  /** Needed where a task has several limits. @default "limit" */
  readonly name?: string | undefined;
  /**
   * A template such as `${input.customerId}`, of `input`, `tags`, `queue` and `task`. Jobs with one value share the permits. A
   * submit without a value is refused. With `${input.customerId?}`, such a job is accepted, and is not limited. @default all jobs share them
   */
  readonly key?: string | undefined;
  /** How many jobs with one key may run at the same time. With `permits`, it is the number of permits. @default any number */
  readonly count?: number | undefined;
  /** How many jobs with one key may start in a period. Starts are evenly spaced, except for a burst. @default any number */
  readonly rate?: JobRate | undefined;
  /** While the attempts of a key keep failing, its jobs wait and keep their attempts. One job probes at growing intervals. */
  readonly breaker?: Breaker | boolean | undefined;
  /** How many permits a job takes of `count` and of `rate`: a number, or a template that gives one. @default 1 */
  readonly permits?: number | string | undefined;
  /** Keys share their queue by weight: a number from 1 to 1,000, or a template that gives one. @default first come, first served */
  readonly weight?: number | string | undefined;
  /**
   * What happens to a new job when the unfinished ones with its key take the whole count. `refuse`: submitting it fails with
   * `job_limit_reached`. @default "wait"
   */
  readonly whenFull?: WhenFull | undefined;
  /**
   * The jobs of a key run one at a time, in the order in which they were accepted, also through retries. Once a limit is ordered, only an
   * explicit `false` turns that off. See docs/ordering.md.
   */
  readonly ordered?: boolean | undefined;
  /** With `ordered`: whether a dead job blocks its key until it is redriven or skipped. @default "block" */
  readonly whenDead?: "block" | "skip" | undefined;
  /** With `ordered`: limits with the same `sharedAs`, also those of other tasks, share one order for each key. */
  readonly sharedAs?: string | undefined;
  /** What `count` and `rate` count for a batch handler. @default "items" */
  readonly counts?: "items" | "batches" | undefined;
}

export function toTaskLimit({
  task: _task,
  updatedAt: _updatedAt,
  keys: _keys,
  ...limit
}: WireLimit): TaskLimit {
  return withChoices(toView(limit, "queue", "key", "permits", "weight"));
}

type Choice = "whenFull" | "ordered" | "whenDead" | "counts" | "sharedAs" | "breaker";

/** Narrows the wire's strings to their union types. `whenFull`, `whenDead` and `counts` are unset if they have their defaults. */
export function withChoices<Limit extends Pick<WireLimit, Choice>>({
  whenFull,
  ordered,
  whenDead,
  counts,
  sharedAs,
  breaker,
  ...limit
}: Limit): Omit<Limit, Choice> &
  Pick<TaskLimit, Choice> & { readonly breaker?: Breaker | undefined } {
  return {
    ...limit,
    whenFull: (["refuse", "drop", "replace"] as const).find((choice) => choice === whenFull),
    ...(ordered !== undefined && { ordered }),
    ...(sharedAs !== undefined && { sharedAs }),
    ...(breaker !== undefined && { breaker: withoutAbsent(breaker) }),
    ...(whenDead === "skip" && { whenDead: "skip" as const }),
    ...(counts === "batches" && { counts: "batches" as const }),
  };
}
