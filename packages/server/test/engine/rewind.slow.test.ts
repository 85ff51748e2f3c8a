/** A standby stops following its primary, and is promoted later: so both a point-in-time restore and a failover lose commits. */
import assert from "node:assert/strict";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { before, describe, it } from "node:test";

import { createClient, createWorker, durable } from "@baton/sdk";

import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { openDatabase } from "../../src/db/db.ts";
import { startEmbeddedPostgres, type EmbeddedPostgres } from "../../src/db/embedded/embedded.ts";
import {
  connected,
  makeSynchronous,
  promote,
  REPLICATION_SETTINGS,
  startStandby,
} from "../../src/db/embedded/standby.ts";
import { migrate } from "../../src/db/migrate.ts";
import { withRetry } from "../../src/db/retry.ts";
import { eventHorizon, eventLatest } from "../../src/engine/jobs/store/event.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { startCli } from "../cli.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { until } from "../until.ts";

const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
const ask = (postgres: EmbeddedPostgres, text: string) =>
  connected(postgres, async (client) => (await client.query(text)).rows);
const socketOf = ({ connection }: EmbeddedPostgres) =>
  `${connection.host}/.s.PGSQL.${connection.port}`;

async function aPair(cleanup: ReturnType<typeof testCleanup>) {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-rewind-"));
  cleanup.after(() => rm(directory, { recursive: true, force: true }));
  await chmod(directory, 0o711);
  const at = (name: string) => ({
    dataDirectory: path.join(directory, name),
    isThrowAway: true,
    settings: REPLICATION_SETTINGS,
  });
  const primary = await startEmbeddedPostgres(at("a"));
  cleanup.after(() => primary.stop());
  const standby = await startStandby(primary, at("a").dataDirectory, at("b"));
  cleanup.after(() => standby.stop());
  const proxy = await aTcpProxy(cleanup, socketOf(primary));
  const { user, password, database } = primary.connection;
  const url = `postgres://${user}:${String(password)}@${proxy.address}/${database}`;
  return {
    ...{ primary, standby, url },
    start: async () => {
      const db = openDatabase({
        connection: { connectionString: url },
        connectionsMax: 5,
        applicationName: "test",
        onError: quiet,
      });
      cleanup.after(() => db.close());
      await migrate(db);
      return { db, engine: await anEngine(db, cleanup) };
    },
    /** The standby has everything up to now, and gets no more. */
    detach: async () => {
      const [{ lsn }] = await ask(primary, "select pg_current_wal_flush_lsn() as lsn");
      await until(
        async () =>
          (await ask(standby, `select where pg_last_wal_replay_lsn() >= '${lsn}'`)).length > 0,
      );
      await connected(primary, async (client) => {
        const { rows } = await client.query("show hba_file");
        await client.query(`copy (select 'local all all trust') to '${rows[0].hba_file}'`);
        await client.query("select pg_reload_conf()");
      });
      await until(
        async () =>
          (await ask(primary, "select pg_terminate_backend(pid, 1000) from pg_stat_replication"))
            .length === 0,
      );
    },
    failOver: async () => {
      proxy.moveTo(socketOf(standby));
      await promote(standby);
    },
  };
}

describe("a database that has lost commits under a running server", () => {
  const cleanup = suiteCleanup();
  const ran: string[] = [];
  const gates = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const steps = durable({
    name: "steps",
    async run(_: null, ctx) {
      for (const [index, gate] of gates.entries())
        await ctx.step(`step ${index}`, () => (ran.push(`step ${index}`), gate.promise));
    },
  });
  let client: ReturnType<typeof createClient>;
  let api: string;
  let runId: string;
  const held = new Map<string, { taskId: string; workflowInstanceId: string }>();
  const post = (route: string, body: object) =>
    fetch(`${api}${route}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  const poll = async (type: string) => {
    let text = "";
    await until(
      async () => (text = await (await fetch(`${api}/tasks/poll/${type}`)).text()) !== "",
    );
    return JSON.parse(text);
  };
  const complete = async (task: { taskId: string } | undefined, by: string) =>
    (await post("/tasks", { taskId: task?.taskId, status: "COMPLETED", outputData: { by } }))
      .status;

  before(async () => {
    const pair = await aPair(cleanup);
    const server = startCli(cleanup, [
      "server",
      "--database-url",
      pair.url,
      "--http-port",
      "0",
      "--grpc-port",
      "0",
    ]);
    const { httpPort, grpcPort } = JSON.parse(await server.line(/"ready"/));
    api = `http://127.0.0.1:${httpPort}/api`;
    const reach = { address: `127.0.0.1:${grpcPort}`, logger };
    client = createClient(reach);
    const worker = createWorker({ ...reach, workflows: [steps], leaseMs: 120_000 });
    cleanup.after(() => client.close());
    cleanup.after(() => worker.stop());
    await worker.start();
    await post(
      "/metadata/taskdefs",
      ["kept", "lost", "first", "second", "started"].map((name) => ({ name })),
    );
    for (const name of ["kept", "lost"]) await client.enqueue(name, {});
    for (const names of [["first", "second"], ["started"]]) {
      const tasks = names.map((name) => ({ name, taskReferenceName: name }));
      await post("/workflow", { name: "polled", workflowDef: { name: "polled", tasks } });
    }
    for (const name of ["kept", "started"]) held.set(name, await poll(name));
    ({ id: runId } = await client.runs.start(steps, null));
    await until(() => ran.length === 1);

    await pair.detach();
    for (const name of ["lost", "first"]) held.set(name, await poll(name));
    await complete(held.get("first"), "old");
    held.set("second", await poll("second"));
    gates[0]?.resolve();
    await until(() => ran.length === 2);
    await pair.failOver();

    await server.line(/is fenced/);
    await until(() =>
      fetch(new URL("/ready", api)).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  });

  it("names the polled attempts whose reports it may have lost", async () => {
    const findings = (await client.diagnose()).findings.filter(
      ({ check }) => check === "risk: polled_before_restore",
    );

    assert.equal(findings.length, 2);
    assert.ok(findings[0]?.message.includes(held.get("kept")?.workflowInstanceId ?? "none"));
  });

  it("takes the results of polled attempts that it knows", async () => {
    for (const name of ["kept", "started"])
      assert.equal(await complete(held.get(name), "old"), 200);

    assert.deepEqual((await client.getJob(held.get("kept")?.workflowInstanceId ?? "")).result, {
      by: "old",
    });
    assert.deepEqual(
      (await client.runs.wait(held.get("started")?.workflowInstanceId ?? "")).output,
      { by: "old" },
    );
  });

  it("refuses a polling worker whose attempt number has come again", async () => {
    const task = await poll("lost");

    assert.deepEqual(
      [await complete(held.get("lost"), "old"), await complete(task, "new")],
      [409, 200],
    );
    assert.deepEqual((await client.getJob(task.workflowInstanceId)).result, { by: "new" });
  });

  it("gives no task of an execution an id that a worker had before", async () => {
    for (const name of ["first", "second"]) {
      const task = await poll(name);

      assert.deepEqual(
        [await complete(held.get(name), "old"), await complete(task, "new")],
        [404, 200],
      );
      assert.partialDeepStrictEqual(await (await fetch(`${api}/tasks/${task.taskId}`)).json(), {
        outputData: { by: "new" },
      });
    }
  });

  it("replays a function whose worker is ahead of its history", async () => {
    gates[1]?.resolve();

    const run = await client.runs.wait(runId);

    assert.deepEqual(
      run.steps.slice(1).map(({ name, state }) => `${name} ${state}`),
      ["step 0 succeeded", "step 1 succeeded"],
    );
  });
});

describe("a promoted database", () => {
  it("puts new events behind the positions that watchers had, also when no server saw it happen", async (t) => {
    const pair = await aPair(testCleanup(t));
    const old = await pair.start();
    await pair.detach();
    await ask(
      pair.primary,
      "do $$ begin for n in 1..5000 loop perform pg_current_xact_id(); commit; end loop; end $$",
    );
    const cursor = await eventHorizon(old.db);
    await old.engine.stop();
    await pair.failOver();

    const { db, engine } = await pair.start();
    await aPlayedWorker(engine);
    await engine.operations.submit([{ task: "noop", input: "1" }]);

    await until(async () => (await eventLatest(db)) > cursor);
  });

  it("is found by its lost renewals where the timeline is withheld", async (t) => {
    const pair = await aPair(testCleanup(t));
    const { engine } = await pair.start();
    await ask(pair.primary, "create or replace function baton.timeline() returns text return null");
    await pair.detach();
    await renewals(pair.primary);

    await pair.failOver();

    assert.match((await engine.failed).message, /restored to an earlier time/);
    assert.notEqual((await pair.start()).engine.counting.lease.epoch, 0);
  });

  it("disturbs no server when it was a synchronous standby", async (t) => {
    const pair = await aPair(testCleanup(t));
    await makeSynchronous(pair.primary);
    const { db, engine } = await pair.start();
    await renewals(pair.primary);

    await pair.failOver();

    await withRetry(db, () => eventLatest(db), 20_000);
    await engine.stop();
    assert.equal((await pair.start()).engine.counting.lease.epoch, 0);
  });
});

/** Waits until the server has had the answer to a renewal that began after this call. */
async function renewals(postgres: EmbeddedPostgres) {
  const seen = new Set<string>();
  await until(
    async () =>
      seen.add(JSON.stringify(await ask(postgres, "select renewed_at from baton.server"))).size > 2,
  );
}
