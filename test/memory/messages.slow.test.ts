import assert from "node:assert/strict";
import path from "node:path";
import { it } from "node:test";

import { chatToken } from "@baton/sdk/chat";

import { aStage } from "../stage.ts";
import { aSmallSite, dense, MIB, PAYLOAD_BYTES, times, WAIT, wide } from "./small-heap.ts";

const TOKEN_BYTES = 10 * MIB - 1_000;

function question(id: number, data: string): string {
  const parts = `[{"type":"text","text":"Look."},{"type":"data-table","data":${data}}]`;
  return `{"message":{"id":"${id}","role":"user","parts":${parts}}}`;
}

it("a worker with 512 MiB", async (t) => {
  const { client, post, start, survives, count } = await aSmallSite(aStage(t));
  const { runs } = client;
  const program = path.join(import.meta.dirname, "worker-program.ts");
  await start("worker", `--tasks=${program}`, "--no-built-in", "--lease-ms=120000");
  await survives("the functions", async () => (await count("baton.workflow")) === 2);
  const say = (token: string, payload: string) =>
    post("/api/v1/live/messages", `{"name":"say","payload":${payload}}`, { authorization: token });
  const collect = async (length: number, text = dense(PAYLOAD_BYTES)) => {
    const run = await runs.start("collect", length);
    await runs.pause(run.id);
    const { token } = await client.tokens.create(run.id, { messages: ["say"] });
    for (const payload of times(length, () => text)) await say(token, payload);
    return run;
  };
  const endOfTurn = (key: string, number: number) =>
    survives("the turn", async () => {
      const { runId } = await runs.ask<{ runId: string }>(
        { workflow: "chat", key },
        { name: "say", payload: { stop: "" } },
        WAIT,
      );
      for await (const event of runs
        .handle(runId)
        .stream<{ turn?: string; answer?: object }>("chat:turns"))
        if (
          event.kind === "chunk" &&
          event.value.answer &&
          event.value.turn?.endsWith(`-${number}`)
        )
          return true;
      return false;
    });

  await t.test(
    "answers a visitor's largest messages, and never gets denser ones",
    { timeout: WAIT.timeoutMs },
    async () => {
      const { token } = await chatToken(client, "chat", "visitor");
      const statuses = [await say(token, question(0, dense(TOKEN_BYTES)))];

      for (const [index, data] of [wide(TOKEN_BYTES), dense(MIB + 50_000)].entries()) {
        statuses.push(await say(token, question(index, data)));
        await endOfTurn("visitor", index + 1);
      }

      assert.deepEqual(statuses, [413, 204, 204]);
    },
  );
  await t.test(
    "refuses a question that is stored already, and goes on",
    { timeout: WAIT.timeoutMs },
    async () => {
      const to = { workflow: "chat", key: "stored", start: { input: null } };
      const payload = question(0, dense(TOKEN_BYTES));

      await post(
        "/api/v1/messages",
        `{"to":${JSON.stringify(to)},"name":"say","payload":${payload}}`,
      );
      await runs.send(to, { name: "say", payload: "Hello" });
      await endOfTurn("stored", 1);

      assert.equal(await count("baton.run_message where reply like '%payload_too_large%'"), 1);
    },
  );
  await t.test("pauses a run whose messages cannot fit", async () => {
    const run = await collect(30);

    await runs.resume(run.id);
    await survives(
      "the pause",
      async () => (await count("baton.run where paused_at is not null")) > 0,
    );

    assert.match((await runs.get(run.id)).pause?.reason ?? "", /max-old-space-size/);
  });
  await t.test("finishes runs whose messages fit only in turn", async () => {
    const all = await Promise.all(times(5, () => collect(6)));

    await Promise.all(all.map(({ id }) => runs.resume(id)));
    await survives("the runs", async () => (await count("baton.run_finished")) === all.length);

    assert.deepEqual(await Promise.all(all.map((run) => run.result())), [6, 6, 6, 6, 6]);
  });
  const rows = JSON.stringify(times(36_000, (at) => ({ at, v: 0.5, ok: 1 })));
  for (const [index, [what, length, text]] of (
    [
      ["a history that is full of ordinary records", 60, rows],
      ["the most objects that it admits", 15, dense(PAYLOAD_BYTES)],
    ] as const
  ).entries()) {
    await t.test(`finishes a run with ${what}`, async () => {
      const run = await collect(length, text);

      await runs.resume(run.id);
      await survives("the run", async () => (await count("baton.run_finished")) === 6 + index);

      assert.equal(await run.result(), length);
    });
  }
});
