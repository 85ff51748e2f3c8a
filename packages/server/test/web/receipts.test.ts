import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { aServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";

describe("a REST request with a requestId", { timeout: 60_000 }, () => {
  const cleanup = suiteCleanup();
  let client: Client;
  let ports: readonly number[];
  before(async () => {
    const one = await aServer(cleanup);
    const other = await aServer(cleanup, { DATABASE_URL: one.databaseUrl });
    ports = [one.httpPort, other.httpPort];
    client = createClient({ address: one.address });
    cleanup.after(() => client.close());
    await client.tasks.put({ name: "t" });
    await client.workflows.put({ name: "w", steps: { a: { pass: 1 } } });
  });
  const post = async (path: string, body: object, server = 0): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${ports[server % 2]}/api/v1/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const answer: unknown = await response.json();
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
