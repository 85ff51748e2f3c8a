/** A server behind a network that fails. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { createClient } from "@baton/sdk";

import { untilLockWaits } from "../lock-waits.ts";
import { aTcpProxy, type TcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { aServer } from "../cli.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { queryOnce } from "../postgres-process.ts";
import { onServer } from "../run-postgres.ts";

const OUTAGES: Readonly<Record<string, (proxy: TcpProxy) => Promise<() => unknown>>> = {
  "refuses connections": (proxy) => proxy.refuse(),
  "is silent": async (proxy) => proxy.silence(),
};

describe("a server whose database", () => {
  for (const [name, begin] of Object.entries(OUTAGES)) {
    it(`${name} answers unavailable, and makes no job later`, async (t) => {
      const { proxy, client, call, jobCount } = await aProxiedServer(t);
      await client.enqueue("noop", 0);
      const end = await begin(proxy);

      for (const round of ["first", "later"]) {
        const startMs = performance.now();
        const statuses = await Promise.all([
          ...[1, 2, 3, 4].map(() => call("v1/jobs", { task: "noop" })),
          call("v1/jobs", { task: "noop", idempotencyKey: round }),
          call("v1/jobs", { task: "noop", queue: round }),
          call("v1/queues/default/pause", {}),
          call("v1/jobs"),
          call("v1/schedules"),
          call("metadata/workflow"),
          call("tasks/poll/noop"),
        ]);
        const tookMs = performance.now() - startMs;

        assert.deepEqual(
          statuses,
          statuses.map(() => 503),
        );
        t.diagnostic(`${round} calls took ${Math.round(tookMs)} ms`);
      }
      const riding = client.enqueue("noop", 1);
      assert.equal(await call("v1/jobs"), 503);
      await end();

      await riding;
      assert.equal(await jobCount(), 2);
    });
  }

  it("is only slow lets a call wait", async (t) => {
    const { database, client, call } = await aProxiedServer(t);
    const job = await client.enqueue("noop", 0);
    let status: Promise<number> | undefined;

    await onServer(database, async (blocker) => {
      await blocker.query("begin; lock table baton.job");
      status = call(`v1/jobs/${job.id}`);
      await untilLockWaits(database, { olderThanMs: 3_000 });
    });

    assert.equal(await status, 200);
  });
});

async function aProxiedServer(t: TestContext) {
  const cleanups: (() => unknown)[] = [];
  const cleanup = { after: (one: () => unknown) => void cleanups.unshift(one) };
  t.after(async () => {
    for (const one of cleanups) await one();
  });
  const database = await aDatabaseConnection(cleanup);
  const proxy = await aTcpProxy(cleanup, `${database.host}/.s.PGSQL.${database.port}`);
  const [host, port] = proxy.address.split(":");
  const DATABASE_URL = databaseUrl({ ...database, host, port: Number(port) });
  const { address, httpPort } = await aServer(cleanup, { DATABASE_URL });
  const client = createClient({ address });
  cleanup.after(() => client.close());
  await client.tasks.put({ name: "noop" });
  const call = async (path: string, body?: object): Promise<number> => {
    const post = body && {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    };
    const response = await fetch(`http://127.0.0.1:${httpPort}/api/${path}`, post);
    await response.body?.cancel();
    return response.status;
  };
  const jobCount = async (): Promise<number> =>
    (await queryOnce(database, "select from baton.job")).length;
  return { database, proxy, client, call, jobCount };
}
