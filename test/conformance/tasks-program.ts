/** The tasks of the conformance suite in TypeScript. tasks_worker.py has the same. */
import { existsSync, writeSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import * as baton from "@baton/sdk";
import { z } from "zod";

import { BankFile } from "../../packages/torture/src/effects/bank-files.ts";

const [directory = "", options = "{}"] = process.argv.slice(2);

const ERRORS: Record<string, () => Error> = {
  error: () => new Error("boom"),
  fatal: () => new baton.Fatal("boom", { code: "declined" }),
  retry_after: () => new baton.RetryAfter("2s"),
  snooze: () => new baton.Snooze("3s"),
  rate_limited: () => new baton.RateLimited("4s"),
  cancelled: () => new baton.Cancelled(),
};

const acting = (name: string, abortOnLeaseExpiry?: boolean) =>
  baton.task({
    name,
    abortOnLeaseExpiry,
    input: z
      .object({
        log: z.string(),
        chunks: z.array(z.unknown()),
        wait: z.enum(["obey", "finish", "ignore"]),
        error: z.string(),
        result: z.unknown(),
        size: z.number(),
      })
      .partial(),
    async run({ log, chunks = [], wait, error = "", result, size }, ctx) {
      const { id, attempt } = ctx.job;
      writeSync(1, `start ${id} ${attempt}\n`);
      if (log !== undefined) {
        ctx.log.warn(log, { attempt });
        ctx.progress(log);
      }
      for (const chunk of chunks) await ctx.stream("out").write(chunk);
      const isOver = () =>
        wait === undefined ||
        existsSync(path.join(directory, id)) ||
        (wait !== "ignore" && ctx.signal.aborted);
      while (!isOver()) await sleep(10);
      if (wait === "obey") ctx.signal.throwIfAborted();
      if (ERRORS[error]) throw ERRORS[error]();
      return size === undefined ? result : "x".repeat(size);
    },
  });

const pay = baton.task({
  name: "pay",
  maxAttempts: 5,
  retry: { baseMs: 10 },
  input: z.object({ order: z.string(), failures: z.number(), note: z.string() }),
  async run({ order, failures, note }, ctx) {
    const { job, idempotencyKey: key } = ctx;
    const bank = new BankFile(directory, order);
    await ctx.stream("out").write(job.attempt);
    bank.book({ kind: "charge", id: order, key, scope: `${job.id} 1`, isUndoable: true });
    writeSync(1, `start ${job.id} ${job.attempt}\n`);
    await sleep(30);
    if (job.failureCount < failures) throw new Error("the response was lost");
    return { paid: [order], attempt: job.attempt, note };
  },
});

const { run, ...rest } = JSON.parse(options);
const tasks = [acting("act", true), acting("outlast"), pay];
await baton.createWorker({ tasks, ...rest }).run(run);
process.exit(0);
