import assert from "node:assert/strict";
import { it } from "node:test";

import { createWorker, task } from "@baton/sdk";

import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSharedOutbox } from "./a-shared-outbox.ts";

it("relays ordered jobs in their order, across tasks, relays and a crashed relay's claim", async (t) => {
  const cleanup = testCleanup(t);
  const { client, outbox, reach, inTransaction } = await aSharedOutbox(cleanup);
  const ran: number[] = [];
  const tasks = ["debit", "credit"].map((name) =>
    task({ name, queue: "ledger", run: (number: number) => ran.push(number) }),
  );
  const worker = createWorker({ ...reach, tasks, queues: ["ledger"] });
  cleanup.after(() => worker.stop());
  await worker.start();
  await client.limits.set({ name: "ledger", queue: "ledger", ordered: true });
  const stop = new AbortController();
  const relay = outbox.relay({ ...reach, pollIntervalMs: 5, signal: stop.signal });
  cleanup.after(() => {
    stop.abort();
    return relay;
  });

  const numbers = Array.from({ length: 130 }, (_, number) => number);
  await inTransaction(async (tx) => {
    await client.enqueue("undeployed", null, { tx });
    for (const number of numbers)
      await client.enqueue(number % 3 === 0 ? "debit" : "credit", number, { tx });
    await tx.query(
      "update baton_outbox.entry set attempts = 1, due_at = clock_timestamp() + interval '2 s' where input in ('0', '70')",
    );
  }, "commit");

  await until(() => ran.length === numbers.length);
  assert.deepEqual(ran, numbers);
});
