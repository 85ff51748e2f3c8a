/** The `beforeTick` hooks of all plugins as one. Each sees the changes of those before it. */
import { Fatal, type DueTick } from "@baton/sdk";
import { z } from "zod";

import { isJsonObject, readJson } from "../base/json/exact-json.ts";
import { checkSpec } from "../engine/jobs/domain/check-spec.ts";
import type { JobTarget } from "../engine/jobs/domain/job-target.ts";
import type { TickHook } from "../schedules/dispatch/tick-gate.ts";
import type { RunningPlugin } from "./running-plugin.ts";

const Skip = z.strictObject({ skip: z.string().min(1) });
/** Strict, so that a misspelt `skip` does not permit the tick. */
const Change = z.strictObject({
  input: z.unknown().optional(),
  queue: z.string().optional(),
  priority: z.number().optional(),
  tags: z.array(z.string()).optional(),
});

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
          applied(job, due, await plugin.extensions.beforeTick?.(due, { signal }));
        const answer = await plugin.call("beforeTick", ask, stopping);
        if (typeof answer === "string") throw plugin.error("beforeTick", new Fatal(answer));
        job = answer;
      }
      return job;
    },
  };
}

/** @param due as the hook has left it @returns the changed job, or why the tick is skipped */
function applied(job: JobTarget, due: DueTick, returned: unknown): JobTarget | string {
  const rule = 'it must return nothing, { skip: "reason" } or { input, queue, priority, tags }';
  if (!isJsonObject(returned ?? {})) throw new Error(rule);
  // A hook may return the whole tick with its changes.
  const news = Object.entries(returned ?? {}).filter(
    ([name, value]) => value !== undefined && value !== Reflect.get(due, name),
  );
  const inPlace = { queue: due.queue, priority: due.priority, tags: due.tags };
  const verdict = Object.fromEntries(news);
  const { data, error } =
    "skip" in verdict ? Skip.safeParse(verdict) : Change.safeParse({ ...inPlace, ...verdict });
  if (data === undefined) {
    const texts = error.issues.map(({ path, message }) => [...path, message].join(": "));
    throw new Error(`${rule}. ${texts.join("; ")}`);
  }
  if ("skip" in data) return data.skip;
  const { input = due.input, queue, priority, tags } = data;
  const text = JSON.stringify(input);
  const isSame = text === JSON.stringify(readJson(job.input));
  const changed = { ...job, input: isSame ? job.input : text, queue, priority, tags };
  const problem = checkSpec(changed);
  if (problem !== undefined) throw new Error(problem.message);
  return changed;
}
