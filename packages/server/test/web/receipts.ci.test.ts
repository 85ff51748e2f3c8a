import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { aesCodec, createClient, type Client } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";

import { aServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";

describe("a request with an id", () => {
  const cleanup = suiteCleanup();
  let client: Client;
  let address: string;
  let ports: readonly number[];
  before(async () => {
    const one = await aServer(cleanup);
    const other = await aServer(cleanup, { DATABASE_URL: one.databaseUrl });
    ports = [one.httpPort, other.httpPort];
    address = one.address;
    client = createClient({ address });
    cleanup.after(() => client.close());
    await client.tasks.put({ name: "t" });
    await client.workflows.put({ name: "w", steps: { a: { pass: 1 } } });
    await client.workflows.put({ name: "waits", steps: { a: { wait: { signal: "end" } } } });
  });
  const post = async (path: string, body: object, server = 0): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${ports[server % 2]}/api/v1/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const answer: unknown = response.status === 204 ? null : await response.json();
    const kept = ["jobs", "runs", "id", "runId", "state", "isDuplicate", "code"];
    return `${response.status} ${JSON.stringify(answer, kept)}`;
  };
  const count = async (): Promise<number> =>
    (await Array.fromAsync(client.jobs())).length +
    (await Array.fromAsync(client.runs.list())).length;

  for (const [path, body, created] of [
    ["jobs", { task: "t" }, 1],
    ["jobs", { task: "t", uniqueKey: "u", onConflict: "reject" }, 1],
    ["jobs", { task: "t", idempotencyKey: "k" }, 1],
    ["jobs/bulk", { jobs: [{ task: "t" }, { task: "t" }] }, 2],
    ["runs", { workflow: "w" }, 1],
    ["runs/bulk", { runs: [{ workflow: "w" }, { workflow: "w" }] }, 2],
  ] as const) {
    it(`has one effect and one answer on two servers: ${JSON.stringify(body)}`, async () => {
      const earlier = await count();
      const request = { ...body, requestId: randomUUID() };

      const answers = await Promise.all([0, 1, 2, 3, 4, 5].map((n) => post(path, request, n)));
      const late = await post(path, request);

      assert.match(late, /^201 /);
      assert.deepEqual(new Set(answers), new Set([late]));
      assert.equal(await count(), earlier + created);
    });
  }

  const CONFLICT = '409 {"code":"idempotency_conflict"}';
  const BODIES: Record<string, (value: unknown) => object> = {
    jobs: (input) => ({ task: "t", input }),
    "jobs/bulk": (input) => ({ jobs: [{ task: "t", input }] }),
    runs: (input) => ({ workflow: "w", input }),
    "runs/bulk": (input) => ({ runs: [{ workflow: "w", input }] }),
    "runs/:id/signals/note": (payload) => ({ payload }),
  };
  for (const [route, bodyOf] of Object.entries(BODIES))
    it(`is refused with another body, also concurrently: ${route}`, async () => {
      const path = route.replace(":id", (await client.runs.start("waits")).id);
      const [earlier, requestId] = [await count(), randomUUID()];
      const send = (value: object, n: number) => post(path, { ...bodyOf(value), requestId }, n);

      const answers = await Promise.all([0, 1, 2, 3].map((n) => send({ a: 1, n }, n)));

      assert.equal(answers.filter((one) => one === CONFLICT).length, 3);
      for (const [n, answer] of answers.entries()) assert.equal(await send({ n, a: 1 }, 0), answer);
      assert.equal(await post("jobs", { task: "t", priority: 1, requestId }), CONFLICT);
      assert.equal(await count(), earlier + (path === route ? 1 : 0));
    });

  it("is compared by the content of a large value, which each repeat stores anew", async () => {
    const { id } = await client.runs.start("waits");
    const send = (value: string) =>
      Promise.all([
        post("jobs", { task: "t", input: value.repeat(1_200_000), requestId: id }),
        post("messages", { to: id, name: "n", payload: value.repeat(1_200_000), id }),
      ]);

    const first = await send("a");

    assert.match(first.join(), /^201 .*,20\d /);
    assert.deepEqual([await send("a"), await send("b")], [first, [CONFLICT, CONFLICT]]);
  });

  for (const codec of [undefined, aesCodec(`k:${btoa("k".repeat(32))}`)])
    it(`is refused as a message with another payload, ${codec ? "with" : "without"} a codec`, async (t) => {
      const grpc = createClient({ address, codec });
      t.after(() => grpc.close());
      const clients = [grpc, createFetchClient({ url: `http://127.0.0.1:${ports[0]}`, codec })];
      for (const first of clients) {
        const { id } = await client.runs.start("waits");
        const message = { name: "note", payload: 1, id: "one" };
        await first.runs.send(id, message);

        for (const { runs } of clients) {
          await runs.send(id, message);
          await assert.rejects(runs.send(id, { ...message, payload: 2 }), {
            code: "idempotency_conflict",
          });
        }

        assert.equal((await client.runs.get(id)).unreadCount, 1);
      }
    });

  it("can follow its refusal, and keeps its answer when it would be refused again", async () => {
    const request = { workflow: "brief", requestId: randomUUID() };

    assert.match(await post("runs", request), /^404 /);
    await client.workflows.put({ name: "brief", steps: { a: { pass: 1 } } });
    const first = await post("runs", request);
    await client.workflows.delete("brief", 1);

    assert.match(first, /^201 /);
    assert.equal(await post("runs", request, 1), first);
  });

  it("is refused unless the id is a UUID", async () => {
    assert.match(await post("jobs", { task: "t", requestId: "1" }), /^400 /);
  });
});
