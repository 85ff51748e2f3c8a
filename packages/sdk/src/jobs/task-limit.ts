/** The limits that a task's definition can declare. */
import { toView } from "../base/view.ts";
import type { JobLimit as WireLimit } from "../gen/baton/v1/limit.ts";

export interface JobRate {
  readonly count: number;
  readonly perMs: number;
  /** How many jobs may start at once after an idle period. @default 1 */
  readonly burst?: number | undefined;
  /** Uses fixed windows of `perMs`, aligned to the UTC clock. Jobs may start at any time in a window. @default evenly spaced starts */
  readonly isWindowed?: boolean | undefined;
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
  /** How many permits a job takes: a number, or a template that gives one. @default 1 */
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

export function toWireLimit(
  limit: TaskLimit & { readonly queue?: string | undefined; readonly task?: string | undefined },
): WireLimit {
  const {
    name = "limit",
    queue = "",
    task = "",
    key = "",
    count,
    rate,
    permits = "",
    weight = "",
    whenFull = "",
  } = limit;
  const updatedAt = undefined;
  return {
    name,
    queue,
    task,
    key,
    count,
    rate: rate && {
      burst: undefined,
      ...rate,
      // Untyped code can omit `perMs`. The server refuses 0 with a message, whereas `undefined` would make a worker reconnect for ever.
      perMs: rate.perMs ?? 0,
      isWindowed: rate.isWindowed ?? false,
    },
    permits: String(permits),
    weight: String(weight),
    whenFull,
    ordered: limit.ordered,
    whenDead: limit.whenDead,
    counts: limit.counts,
    sharedAs: limit.sharedAs,
    updatedAt,
    keys: [],
  };
}

export function toTaskLimit({
  task: _task,
  updatedAt: _updatedAt,
  keys: _keys,
  ...limit
}: WireLimit): TaskLimit {
  return withChoices(toView(limit, "queue", "key", "permits", "weight"));
}

type Choice = "whenFull" | "ordered" | "whenDead" | "counts" | "sharedAs";

/** Narrows the wire's strings to their union types. `whenFull`, `whenDead` and `counts` are unset if they have their defaults. */
export function withChoices<Limit extends Pick<WireLimit, Choice>>({
  whenFull,
  ordered,
  whenDead,
  counts,
  sharedAs,
  ...limit
}: Limit): Omit<Limit, Choice> & Pick<TaskLimit, Choice> {
  return {
    ...limit,
    whenFull: (["refuse", "drop", "replace"] as const).find((choice) => choice === whenFull),
    ...(ordered !== undefined && { ordered }),
    ...(sharedAs !== undefined && { sharedAs }),
    ...(whenDead === "skip" && { whenDead: "skip" as const }),
    ...(counts === "batches" && { counts: "batches" as const }),
  };
}
