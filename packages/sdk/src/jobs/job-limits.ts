/** The part of the client that is about limits of jobs. */
import { toView, withoutAbsent, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/limit.ts";
import type { Calls } from "../transport/services.ts";
import { checkLimit } from "./check-limit.ts";
import { refuseEmpty } from "./filter.ts";
import { withChoices, type Breaker, type TaskLimit } from "./task-limit.ts";
import { toWireLimit } from "./wire-limit.ts";

/** A limit of jobs. */
export interface JobLimit extends TaskLimit {
  readonly name: string;
  /** Only for jobs of this queue. */
  readonly queue?: string | undefined;
  /** Only for jobs of this task. */
  readonly task?: string | undefined;
}

/** A limit, and how much of it is used. */
export interface JobLimitView extends JobLimit, Omit<View<wire.JobLimit>, keyof JobLimit | "keys"> {
  /** The keys that are blocked, and those with the most permits in use. */
  readonly keys: readonly Readonly<wire.LimitKey>[];
  readonly permits: string;
  readonly breaker?: Breaker | undefined;
}

/** One key of a limit of steps, and how much of it is used. */
export interface StepLimitUse extends View<wire.StepLimitUse> {}

/** A key whose attempts keep failing, so that its jobs or steps wait. */
export interface TrippedBreaker extends View<wire.TrippedBreaker> {
  readonly trippedAt: Date;
  readonly nextProbeAt: Date;
}

/** Limits of how many jobs run at the same time. */
export interface JobLimits {
  list(): Promise<readonly JobLimitView[]>;
  /** The limits that steps of functions hold or wait for now: the 100 keys with the most waiting steps. */
  listSteps(): Promise<readonly StepLimitUse[]>;
  /** The keys of jobs and steps whose circuit breakers have tripped, the oldest first. */
  listBreakers(): Promise<readonly TrippedBreaker[]>;
  /** Resets a tripped breaker, so that the work of its key starts at once. @throws BatonError limit_not_found */
  resetBreaker(limit: string, key?: string): Promise<void>;
  /** Creates or replaces a limit. */
  set(limit: JobLimit): Promise<JobLimitView>;
  /** Deletes a limit, which releases the jobs that wait for it. @throws BatonError limit_not_found */
  delete(name: string): Promise<void>;
  /** Unblocks the keys of ordered limits that a dead job blocks. The job stays dead. @throws BatonError job_not_found, job_not_dead */
  skip(jobId: string): Promise<{ readonly wasBlocking: boolean }>;
}

export function makeJobLimits({ services: { limits }, ask }: Calls): JobLimits {
  return {
    list: async () => (await ask(limits.list, {})).limits.map(toLimit),
    listSteps: async () => (await ask(limits.listSteps, {})).limits.map((one) => toView(one)),
    listBreakers: async () => (await ask(limits.listBreakers, {})).breakers.map(toBreaker),
    resetBreaker: async (name, key = "") => void (await ask(limits.resetBreaker, { name, key })),
    set: async (limit) => {
      checkLimit(limit);
      // The message cannot tell an empty text from none, so an unset variable would give the limit to all jobs of the namespace.
      refuseEmpty({ queue: limit.queue, task: limit.task, key: limit.key }, "limit");
      return toLimit(await ask(limits.put, toWireLimit(limit)));
    },
    delete: async (name) => void (await ask(limits.delete, { name })),
    skip: (jobId) => ask(limits.skip, { jobId }),
  };
}

function toLimit(limit: wire.JobLimit): JobLimitView {
  const view = toView(limit, "queue", "task", "key", "weight");
  const keys = limit.keys.map((key) => withoutAbsent(key));
  return { ...withChoices(view), keys, permits: limit.permits || "1" };
}

function toBreaker(breaker: wire.TrippedBreaker): TrippedBreaker {
  const { trippedAt = new Date(0), nextProbeAt = trippedAt } = breaker;
  return { ...toView(breaker), trippedAt, nextProbeAt };
}
