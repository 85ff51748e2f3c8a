/** The part of the client that is about limits of jobs. */
import type * as wire from "./gen/baton/v1/limit.ts";
import { toWhenFull, toWireLimit, type TaskLimit } from "./task-limit.ts";
import type { Calls } from "./services.ts";

/** A limit of jobs. */
export interface JobLimit extends TaskLimit {
  readonly name: string;
  /** Only for jobs of this queue. */
  readonly queue?: string | undefined;
  /** Only for jobs of this task. */
  readonly task?: string | undefined;
}

export interface JobLimitView extends JobLimit {
  readonly permits: string;
  readonly updatedAt: Date | undefined;
  /** The keys with the most permits in use. */
  readonly keys: readonly { readonly key: string; readonly inUse: number }[];
}

/** Limits of how many jobs run at the same time. */
export interface JobLimits {
  list(): Promise<readonly JobLimitView[]>;
  /** Creates or replaces a limit. */
  set(limit: JobLimit): Promise<JobLimitView>;
  /** Jobs that wait for it go on. @throws BatonError limit_not_found */
  delete(name: string): Promise<void>;
}

export function makeJobLimits({ services: { limits }, ask }: Calls): JobLimits {
  return {
    list: async () => (await ask(limits.list, {})).limits.map(toView),
    set: async (limit) => toView(await ask(limits.put, toWireLimit(limit))),
    delete: async (name) => void (await ask(limits.delete, { name })),
  };
}

function toView({
  queue,
  task,
  key,
  permits,
  weight,
  whenFull,
  ...limit
}: wire.JobLimit): JobLimitView {
  return {
    ...limit,
    queue: queue || undefined,
    task: task || undefined,
    key: key || undefined,
    permits: permits || "1",
    weight: weight || undefined,
    whenFull: toWhenFull(whenFull),
  };
}
