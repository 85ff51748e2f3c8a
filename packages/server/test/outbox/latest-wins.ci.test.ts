/** Where the order of arrival decides which work survives, the outbox does not change the winner. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSharedOutbox } from "./a-shared-outbox.ts";

describe("competing entries of one transaction", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aSharedOutbox>>;
  before(async () => {
    site = await aSharedOutbox(cleanup);
  });
  const taken = () =>
    until(async () => (await site.pool.query("select from baton_outbox.entry")).rowCount === 0);

  for (const whenFull of ["replace", "drop", "wait"] as const)
    it(`meet the limit of their workflow in their order, with ${whenFull}`, async () => {
      const { client } = site;
      const name = whenFull;
      await client.workflows.put({
        name,
        limit: { key: "${input.key}", count: 1, whenFull },
        steps: { a: { wait: { signal: "go" } } },
      });
      await client.appEvents.subscribe({ event: name, workflow: name });

      await site.inTransaction(async (tx) => {
        for (const key of "abc") {
          await client.emit(name, { key, number: 1 }, { tx });
          for (const number of [2, 3]) await client.runs.start(name, { key, number }, { tx });
        }
      });

      await taken();
      const running = async () =>
        (await Array.fromAsync(client.runs.list({ workflow: name }))).filter(
          ({ state, isWaiting }) => state === "running" && !isWaiting,
        );
      await until(async () => (await running()).length === 3);
      for (const { id } of await running())
        assert.partialDeepStrictEqual((await client.runs.get(id)).input, {
          number: whenFull === "replace" ? 3 : 1,
        });
    });

  for (const [way, options] of Object.entries({
    debounce: { debounce: { key: "a", delay: "1h" } },
    replace: { queue: "previews" },
  } as const))
    it(`do not ${way} a job that is submitted after the commit`, async () => {
      const { client } = site;
      if (way === "replace")
        await client.limits.set({ name: way, queue: "previews", count: 1, whenFull: way });
      await site.inTransaction(async (tx) => {
        for (const input of "abcdef") await client.enqueue("echo", input, { ...options, tx });
      });

      const job = await client.enqueue("echo", "latest", options);

      await taken();
      const { input, state } = await job.get();
      assert.deepEqual([input, state === "cancelled"], ["latest", false]);
    });

  it("do not debounce a later job when they are retried after a quarantine", async () => {
    const { client, outbox, pool } = site;
    const debounce = { key: "retried", delay: "1h" } as const;
    await site.inTransaction(async (tx) => {
      for (const input of ["older", "old"])
        await client.enqueue("echo", input, { debounce, tags: ["retried"], tx });
      await tx.query("update baton_outbox.entry set due_at = null, error_code = 'invalid_input'");
    });
    await site.inTransaction((tx) =>
      client.enqueue("echo", "latest", { debounce, tags: ["retried"], tx }),
    );
    await until(async () => (await pool.query("select from baton_outbox.entry")).rowCount === 2);

    await outbox.retry("all");

    await taken();
    const { jobs } = await client.listJobs({ tag: "retried" });
    const inputs = await Array.fromAsync(jobs, async ({ id }) => (await client.getJob(id)).input);
    assert.deepEqual(new Set(inputs), new Set(["latest", "old"]));
  });

  for (const way of ["debounce", "replace"])
    it(`do not ${way} a run that is started after the commit`, async () => {
      const { client } = site;
      const name = `direct-${way}`;
      const options = way === "debounce" ? { debounce: { key: "a", delayMs: 3_600_000 } } : {};
      const limit =
        way === "replace" && ({ limit: { key: name, count: 1, whenFull: way } } as const);
      await client.workflows.put({ name, ...limit, steps: { a: { wait: { signal: "go" } } } });
      await site.inTransaction(async (tx) => {
        for (const input of "abcdef") await client.runs.start(name, input, { ...options, tx });
      });

      const run = await client.runs.start(name, "latest", options);

      await taken();
      const { input, state } = await run.get();
      assert.deepEqual([input, state], ["latest", "running"]);
    });
});
