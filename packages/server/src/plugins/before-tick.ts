/** The `beforeTick` hooks of all plugins as one. Each sees the changes of those before it. */
import { Fatal } from "@baton/sdk";
import { z } from "zod";

import { readJson } from "../base/json/exact-json.ts";
import { checkSpec } from "../engine/domain/check-spec.ts";
import type { JobTarget } from "../engine/domain/job-target.ts";
import type { TickHook } from "../schedules/dispatch/tick-gate.ts";
import type { RunningPlugin } from "./running-plugin.ts";

/** Strict, so that `false` or a misspelt `skip` does not permit the tick. */
const Verdict = z
  .union([
    z.strictObject({ skip: z.string().min(1) }),
    z.strictObject({
      input: z.unknown().optional(),
      queue: z.string().optional(),
      priority: z.number().optional(),
      tags: z.array(z.string()).optional(),
    }),
  ])
  .optional();

/** @returns undefined without such hooks */
export function beforeTick(all: readonly RunningPlugin[]): TickHook | undefined {
  const plugins = all.filter(({ extensions }) => extensions.beforeTick !== undefined);
  if (plugins.length === 0) return undefined;
  return {
    plugins: plugins.map(({ name }) => name),
    timeoutMs: plugins.reduce((sum, { definition }) => sum + definition.timeoutMs, 0),
    ask: async (tick, given, stopping) => {
      let job = given;
      for (const plugin of plugins) {
        const { task, queue, priority, tags } = job;
        const due = {
          ...tick,
          task,
          queue,
          priority,
          tags: [...(tags ?? [])],
          input: readJson(job.input),
        };
        const ask = async (signal: AbortSignal): Promise<JobTarget | string> =>
          applied(job, await plugin.extensions.beforeTick?.(due, { signal }));
        const answer = await plugin.call("beforeTick", ask, stopping);
        if (typeof answer === "string") throw plugin.error("beforeTick", new Fatal(answer));
        job = answer;
      }
      return job;
    },
  };
}

/** @returns the changed job, or why the tick is skipped */
function applied(job: JobTarget, returned: unknown): JobTarget | string {
  const { success, data: verdict } = Verdict.safeParse(returned);
  if (!success) {
    throw new Error(
      `it must return nothing, { skip: "reason" } or { input, queue, priority, tags }`,
    );
  }
  if (verdict === undefined) return job;
  if ("skip" in verdict) return verdict.skip;
  const { queue = job.queue, priority = job.priority, tags = job.tags } = verdict;
  const input = verdict.input === undefined ? job.input : JSON.stringify(verdict.input);
  const changed = { ...job, input, queue, priority, tags };
  const problem = checkSpec(changed);
  if (problem !== undefined) throw new Error(problem.message);
  return changed;
}
