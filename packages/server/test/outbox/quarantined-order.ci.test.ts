import assert from "node:assert/strict";
import { it } from "node:test";

import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSharedOutbox } from "./a-shared-outbox.ts";

it("blocks the ordered key of a quarantined entry until it is discarded", async (t) => {
  const { client, outbox, pool, inTransaction } = await aSharedOutbox(testCleanup(t));
  await client.tasks.put({
    name: "book",
    inputSchema: { type: "object", properties: { cents: { type: "integer" } } },
    limits: [{ key: "${input.account}", ordered: true }],
  });
  const codes = async () => (await outbox.list()).map(({ error }) => error?.code).join();

  await inTransaction((tx) => client.enqueue("book", { account: "A", cents: "500" }, { tx }));
  await until(async () => (await outbox.list({ state: "set_aside" })).length === 1);
  await assert.rejects(client.enqueue("book", { account: "A", cents: 1 }), {
    code: "order_required",
    message: /is quarantined/,
  });
  await inTransaction(async (tx) => {
    await client.enqueue("book", { account: "A", cents: -200 }, { tx });
    await client.enqueue("book", { account: "B", cents: "1" }, { tx });
    await client.enqueue("book", { account: "B", cents: 2 }, { tx });
    await client.enqueue("book", { account: "C", cents: 3 }, { tx });
  });
  await until(async () => (await codes()) === "invalid_input,waiting,invalid_input,waiting");

  await pool.query("delete from baton_outbox.entry where due_at is null");

  await until(async () => (await outbox.list()).length === 0);
});

it("spares direct calls the look at the line if no quarantined entry can block", async (t) => {
  const { client, outbox, pool, inTransaction } = await aSharedOutbox(testCleanup(t));
  await client.tasks.put({ name: "book", inputSchema: { type: "integer" } });
  const lines = async () =>
    (await pool.query("select where baton.outbox_last(true, true, 'default') is not null"))
      .rowCount;
  await inTransaction((tx) => client.enqueue("book", "500", { tx }));
  await until(async () => (await outbox.list({ state: "set_aside" })).length === 1);
  assert.equal(await lines(), 1);

  await pool.query("update baton_outbox.entry set error_code = 'given_up'");

  assert.equal(await lines(), 0);
});

it("keeps the order behind a quarantined entry if middleware orders a job or changes its key", async (t) => {
  const { client, outbox, pool, inTransaction } = await aSharedOutbox(testCleanup(t), {
    BATON_PLUGINS: `${import.meta.dirname}/rekeying-plugin.ts`,
  });
  await client.tasks.put({ name: "credit" });
  await client.tasks.put({
    name: "book",
    inputSchema: { type: "object", properties: { cents: { type: "integer" } } },
    limits: [{ key: "${input.account}", ordered: true }],
  });
  const withdrawal = { account: "A", cents: -200 };

  for (const [earlier, account, later] of [
    ["book", "a", "book"],
    ["credit", "A", "book"],
    ["book", "A", "credit"],
  ] as const) {
    await inTransaction((tx) => client.enqueue(earlier, { account, cents: "500" }, { tx }));
    await until(async () => (await outbox.list({ state: "set_aside" })).length === 1);

    await assert.rejects(client.enqueue(later, withdrawal), { code: "order_required" });
    await client.enqueue("echo", "not ordered");
    await inTransaction(async (tx) => {
      await client.enqueue(later, withdrawal, { tx });
      await client.enqueue("echo", "not ordered", { tx });
    });
    await until(async () => {
      const [first, ...others] = await outbox.list({ state: "pending" });
      return others.length === 0 && /waits for the earlier entry/.test(first?.error?.message ?? "");
    });

    await pool.query("delete from baton_outbox.entry where due_at is null");
    await until(async () => (await outbox.list()).length === 0);
  }
});

it("lets other keys pass quarantined entries whose order middleware has not changed", async (t) => {
  const { client, outbox, inTransaction } = await aSharedOutbox(testCleanup(t), {
    BATON_PLUGINS: `${import.meta.dirname}/rekeying-plugin.ts`,
  });
  await client.tasks.put({ name: "mail", inputSchema: { type: "string" } });
  await client.tasks.put({
    name: "book",
    inputSchema: { type: "object", properties: { cents: { type: "integer" } } },
    limits: [{ key: "${input.account}", ordered: true }],
  });
  const codes = async () => (await outbox.list()).map(({ error }) => error?.code).join();

  await inTransaction(async (tx) => {
    await client.enqueue("mail", 5, { tx });
    await client.enqueue("book", { account: "A1", cents: "500" }, { tx });
    await client.enqueue("book", { account: "A1", cents: -200 }, { tx });
    await client.enqueue("book", { account: "B2", cents: 1 }, { tx });
  });

  await until(async () => (await codes()) === "invalid_input,invalid_input,waiting");
  await client.enqueue("book", { account: "B2", cents: 2 });
  await assert.rejects(client.enqueue("book", { account: "A1", cents: 3 }), {
    code: "order_required",
  });
});
