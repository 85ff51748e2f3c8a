/** The module of a worker whose attempts write, fail and hang as their plan says. Each returns what it has written. */
import { setTimeout as sleep } from "node:timers/promises";

import { durable, task, type OpenStream } from "@baton/sdk";

export interface AttemptPlan {
  /** The stream of each chunk. */
  readonly streams: readonly string[];
  readonly end: "return" | "throw" | "hang";
}

/** The attempts in the worker that is killed, and those in its successor. Further ones write nothing. */
export type SourcePlan = readonly [readonly AttemptPlan[], readonly AttemptPlan[]];

const life = process.env["IS_DOOMED"] === undefined ? 1 : 0;
const options = { maxAttempts: 10, retry: { baseMs: 1 } };

async function write(plan: SourcePlan, attempt: number, open: OpenStream): Promise<string[]> {
  const { streams = [], end } = plan[life][attempt - 1] ?? {};
  const written: string[] = [];
  for (const [index, name] of streams.entries()) {
    written.push(`${name} ${life} ${attempt} ${index}`);
    void open(name).write(written.at(-1));
    if (index % 2 === 1) await sleep(10);
  }
  if (end === "throw") throw new Error("planned");
  if (end === "hang" && life === 0) await new Promise(() => undefined);
  return written;
}

export const writer = task({
  ...{ name: "writer", ...options },
  run: (plan: SourcePlan, ctx) => write(plan, ctx.job.failureCount + 1, ctx.stream),
});

export const writers = durable({
  name: "writers",
  run: (plans: readonly SourcePlan[], ctx) =>
    Promise.all(
      plans.map((plan, index) =>
        index === 1
          ? ctx.call("s1", writer, plan)
          : ctx.step(`s${index}`, (step) => write(plan, step.attempt, step.stream), options),
      ),
    ),
});
