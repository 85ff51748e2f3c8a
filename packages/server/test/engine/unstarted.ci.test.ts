/** However a job was leased, it is as before when its worker returns it unstarted. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";

import { aBatchTask, echo } from "../batches/a-batch-task.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

const LIMITS = [
  [],
  [{ count: 9 }],
  [{ count: 9, counts: "batches" }],
  [{ key: "${input.n}", ordered: true }],
] as const;

describe("a job that a draining worker returns", () => {
  const baton = new TestedBaton();

  for (const kind of ["single", "batched"])
    for (const limits of LIMITS)
      it(`has its queue timeout, and no attempt or permit: ${kind}, ${JSON.stringify(limits)}`, async () => {
        const { client, pool } = baton;
        const gate = Promise.withResolvers<void>();
        const made =
          kind === "single"
            ? task({ name: randomUUID(), limits, run: () => gate.promise })
            : aBatchTask({ size: 1 }, (...given) => gate.promise.then(() => echo(...given)), {
                limits,
              }).made;
        await client.tasks.put({ name: made.name, limits });
        await client.enqueue(made.name, { n: 0 });
        const job = await client.enqueue(made.name, { n: 1 }, { queueTimeout: "1h" });
        const read = async () =>
          (
            await pool.query(
              `select state, attempt, start_by, batch, (select count(*) from baton.limit_key where in_use > 0)
                               from baton.job where id = $1`,
              [job.id],
            )
          ).rows;
        const before = await read();
        const worker = await baton.worker({ tasks: [made], slots: 1, prefetch: 1 });
        await until(async () => (await job.get()).state === "running");

        const drained = worker.drain();
        await until(async () => (await job.get()).state === "queued");
        gate.resolve();
        await drained;

        assert.deepEqual(await read(), before);
      });
});
