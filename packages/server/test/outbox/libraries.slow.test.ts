import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { createWorker, durable } from "@baton/sdk";

import { suiteCleanup } from "../suite.ts";
import { anOutbox, logger } from "./an-outbox.ts";
import { lacksLibraries, LIBRARIES, type Library } from "./libraries.ts";

const REFUSED = { code: "invalid_argument", details: { option: "tx" } };
const WAITS = {
  name: "paid",
  steps: { paid: { wait: { signal: "paid" } } },
  output: "${paid.output}",
};

describe("a transaction of", { skip: lacksLibraries() }, () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof anOutbox>>;
  before(async () => {
    site = await anOutbox(cleanup);
  });
  const plain = async (): Promise<Library> => ({ db: site.pool, transact: site.inTransaction });

  for (const [name, open] of Object.entries<(typeof LIBRARIES)[string]>({
    pg: plain,
    ...LIBRARIES,
  })) {
    describe(name, () => {
      let library: Library;
      before(async () => {
        library = await open(site.pool, site.connection);
        cleanup.after(async () => void (await library.close?.()));
      });

      it("takes jobs, runs and signals with its commit, and none with its rollback", async () => {
        const { client } = site;
        const mark = randomUUID();
        const kept = `${mark} ? $1 ' \\ \0 😀`;
        const run = await client.runs.start({ definition: WAITS });
        const write = (input: string) =>
          library.transact(async (tx) => {
            await client.enqueue("plain", input, { tx });
            await client.enqueueMany("plain", [input, input], { tx, priority: 1 });
            await client.enqueueMany([{ task: "plain", input }], { tx });
            await client.runs.start("waits", input, { tx });
            await client.runs.startMany("waits", [input], { tx });
            await client.runs.signal(run.id, { name: "paid", payload: input, tx });
            if (input !== kept) throw new Error("rolled back");
          });

        await assert.rejects(write(mark), /rolled back/);
        await write(kept);
        await assert.rejects(client.enqueue("plain", mark, { tx: library.db }), REFUSED);
        await site.relayUntil();

        assert.deepEqual(await site.inputs(mark), Array(6).fill(JSON.stringify(kept)));
        assert.equal(await run.result(), kept);
      });

      it("is refused in every other place", async () => {
        const mark = randomUUID();
        // As from plain JavaScript.
        const client = Object(site.client);
        const run = await client.runs.start({ definition: WAITS });
        const job = await client.enqueue("plain", { tx: { query: "data", raw: "0x1f" } });

        await library.transact(async (tx) => {
          for (const value of [
            tx,
            { mark, tx },
            { trx: tx },
            { db: tx },
            { order: { mark, tx } },
          ]) {
            const calls = [
              () => client.enqueue("plain", value),
              () => client.enqueueMany("plain", [value]),
              () => client.enqueueMany("plain", [mark], () => value),
              () => client.runs.start("waits", value),
              () => client.runs.signal(run.id, { name: "paid", payload: value }),
              () => client.runs.cancel(run.id, "no", value),
              () => client.enqueue("plain", mark, {}, value),
              () => client.enqueueMany("plain", [mark], () => ({}), value),
              () => client.runs.start("waits", mark, {}, value),
              () => client.runs.signal(run.id, "paid", mark, value),
              () => run.cancel("no", value),
              () => client.runs.retry(run.id, value),
              () => client.queues.pause("default", value),
              () => client.cancelMany({ task: "plain" }, value),
              () => job.cancel("no", value),
            ];
            for (const call of calls) await assert.rejects(call, REFUSED, String(call));
          }
          for (const options of [tx, { transaction: tx }]) {
            const calls = [
              () => client.enqueue("plain", mark, options),
              () => client.enqueueMany("plain", [mark], options),
              () => client.enqueueMany([{ task: "plain", input: mark }], options),
              () => client.enqueueMany([{ task: "plain", input: mark, tx }]),
              () => client.submitStream([{ task: "plain", input: mark, tx }]),
              () => client.runs.start("waits", mark, options),
              () => client.runs.startMany("waits", [mark], options),
              () => client.runs.signal(run.id, "paid", { tx }),
              () => client.runs.signal(run.id, { name: "paid" }, options),
            ];
            for (const call of calls)
              await assert.rejects(call, { code: "invalid_argument" }, String(call));
          }
        });

        assert.deepEqual(await site.inputs(mark), []);
        assert.deepEqual(
          [(await client.runs.get(run.id)).state, (await job.get()).state],
          ["running", "queued"],
        );
      });

      it("commits the writes of a step once", async (t) => {
        const mark = randomUUID();
        let tries = 0;
        const writes = durable({
          name: `writes-${mark}`,
          run: (_: null, ctx) =>
            ctx.transaction(
              "write",
              library.db,
              async (tx) => {
                await site.client.enqueue("plain", mark, { tx });
                if ((tries += 1) === 1) throw new Error("rolled back");
                return tries;
              },
              { retry: { baseMs: 1 } },
            ),
        });
        const worker = createWorker({ address: site.server.address, logger, workflows: [writes] });
        t.after(() => worker.stop());
        await worker.start();

        assert.equal(await (await site.client.runs.start(writes, null)).result(), 2);

        await site.relayUntil();
        assert.equal((await site.inputs(mark)).length, 1);
      });
    });
  }
});
