import assert from "node:assert/strict";
import { it } from "node:test";

import { createOutbox } from "@baton/sdk";

import { aStage } from "../stage.ts";
import { aSmallSite, dense, MIB, PAYLOAD_BYTES, wide } from "./small-heap.ts";

const MESSAGE = `'signal', 'waits k' || $3::text || n, '1', jsonb_build_object('name', 'go', 'startInput', $1::text,
  'to', jsonb_build_object('workflow', 'waits', 'key', 'k' || $3 || n, 'start', '{}'::jsonb))`;

for (const taker of ["server", "relay"]) {
  it(`a ${taker} with 512 MiB delivers a backlog, and quarantines what cannot fit`, async (t) => {
    const site = await aSmallSite(aStage(t), { BATON_OUTBOX: taker === "server" ? "on" : "off" });
    const { client, pool, count } = site;
    const outbox = createOutbox(pool);
    await outbox.install();
    await client.tasks.put({ name: "idle" });
    await client.workflows.put({ name: "waits", steps: { a: { wait: { signal: "go" } } } });
    const write = (entry: string, ...values: [text: string, count: number, key?: string]) =>
      pool.query(
        `select baton_outbox.enqueue(${entry}) from generate_series(1, $2::integer) as n`,
        values,
      );

    await write(MESSAGE, wide(4 * MIB), 50, "backlog");
    await write(MESSAGE, dense(PAYLOAD_BYTES), 10, "dense");
    await write(MESSAGE, wide(63 * MIB), 1, "largest");
    await write("'job', 'idle', $1::text", wide(32 * MIB), 1);
    await write(MESSAGE, wide(65 * MIB), 1, "refused");
    await write("'job', 'idle', 1, $1::jsonb", `{"tags":${dense(2 * MIB)}}`, 1);
    await write(`'job', 'idle', $1::text, '{"inputContentType":"image/png"}'`, dense(31 * MIB), 1);
    await write("'job', $1::text, 1", "x".repeat(20 * MIB), 1);
    if (taker === "relay") await site.start("outbox", "relay", `--database-url=${site.url}`);
    await site.survives(
      "the backlog",
      async () => (await count("baton_outbox.entry where due_at is not null")) === 0,
    );

    assert.deepEqual(
      (await outbox.list()).map(({ error }) => error?.code),
      ["payload_too_large", "payload_too_large", "invalid_argument", "invalid_argument"],
    );
    assert.deepEqual([await count("baton.run_finished"), await count("baton.job")], [61, 1]);
  });
}
