import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { inspect } from "node:util";

import { createOutbox, task } from "@baton/sdk";
import { embedBaton } from "@baton/server";
import pg from "pg";

import { temporaryDataDirectory } from "../../packages/server/src/db/embedded/temporary-directory.ts";
import {
  aDatabaseConnection,
  anEmptyDatabaseConnection,
  databaseUrl,
} from "../../packages/server/test/database.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";

const greet = task({ name: "greet", run: (name: string) => `Hello, ${name}!` });
const JSON_TYPE = { "content-type": "application/json" };

describe("embedBaton", () => {
  it("runs a job of a transaction on the embedded PostgreSQL, and leaves nothing running", async (t) => {
    const directory = await temporaryDataDirectory("baton-embed-");
    t.after(() => directory.remove());
    await using baton = await embedBaton({ dataDirectory: directory.path, tasks: [greet] });
    const tx = new pg.Client(baton.databaseUrl);
    await tx.connect();

    await tx.query("begin");
    const job = await baton.enqueue(greet, "Ada", { tx });
    await tx.query("commit");
    await tx.end();

    assert.equal(await job.result(), "Hello, Ada!");
    assert.equal(inspect(baton).includes(String(tx.password)), false);
    await baton.stop();
    assert.equal(existsSync(`${directory.path}/postgres/postmaster.pid`), false);
  });

  it("lets the old code finish its job after a hot reload, and gives it no other", async (t) => {
    const url = databaseUrl(await aDatabaseConnection(t));
    const [started, reloaded] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
    const run = () => {
      started.resolve();
      return reloaded.promise;
    };
    await using old = await embedBaton({ databaseUrl: url, tasks: [task({ name: "greet", run })] });
    const running = await old.enqueue("greet", "Ada");
    await started.promise;

    await using latest = await embedBaton({ databaseUrl: url, tasks: [greet] });
    reloaded.resolve("old");

    assert.equal(await running.result(), "old");
    await old.worker?.closed;
    assert.equal(await (await old.enqueue(greet, "Bo")).result(), "Hello, Bo!");
    assert.equal((await latest.servers()).length, 1);
  });

  it("keeps the newest code when an earlier hot reload is slower, or fails", async (t) => {
    const url = databaseUrl(await aDatabaseConnection(t));
    await using host = await embedBaton({ databaseUrl: url });
    const { address } = host;
    const outdated = task({ name: "greet", run: () => "old" });

    // Only the first call has to start a process to find the server.
    const started = await Promise.all([
      embedBaton({ databaseUrl: url, tasks: [outdated] }),
      assert.rejects(embedBaton({ address, tasks: [outdated], slots: -1 }), /slots/),
      embedBaton({ address, tasks: [greet] }),
    ]);
    await using old = started[0];
    await using latest = started[2];

    await Promise.any([old, latest].map(async ({ worker }) => worker?.closed));
    assert.equal(await (await host.enqueue(greet, "Bo")).result(), "Hello, Bo!");
    await latest.stop();
    await assert.rejects(old.enqueue(greet, "Bo"), /closed/);
  });

  it("starts with a role that may create no schema, and says what its transactions need", async (t) => {
    const stage = aStage(t);
    const connection = await anEmptyDatabaseConnection(stage);
    const user = `embedder_${process.pid}`;
    const admin = new pg.Client(connection);
    await admin.connect();
    stage.after(() => admin.end());
    await admin.query(
      `create user ${user} password 'own'; create schema baton authorization ${user}`,
    );
    const options = {
      databaseUrl: databaseUrl({ ...connection, user, password: "own" }),
      tasks: [greet],
    };

    await using without = await embedBaton(options);
    await admin.query("begin");
    const refusal = await without.enqueue(greet, "Ada", { tx: admin }).then(() => "", String);
    await admin.query(`${/create schema.*;/.exec(refusal)?.[0]} commit`);
    await without.stop();
    await (await embedBaton({ ...options, settings: { BATON_OUTBOX: "off" } })).stop();
    await using baton = await embedBaton(options);
    await admin.query("begin");
    const job = await baton.enqueue(greet, "Ada", { tx: admin });
    await admin.query("commit");

    assert.equal(await job.result(), "Hello, Ada!");
  });

  it("installs the outbox from several processes at once, at any isolation level", async (t) => {
    const stage = aStage(t);
    const options = "-c default_transaction_isolation=serializable";
    const pool = new pg.Pool({ ...(await anEmptyDatabaseConnection(stage)), options });
    stage.after(() => pool.on("error", () => undefined).end());
    await Promise.all([1, 2, 3].map(() => pool.query("select")));

    await Promise.all([1, 2, 3].map(() => createOutbox(pool).install()));
  });

  it("names what is wrong with its options", async (t) => {
    const url = databaseUrl({ ...(await aDatabaseConnection(t)), database: "absent" });
    const cases: [object, RegExp][] = [
      [{ connectionString: url }, /unknown option "connectionString"/],
      [
        { databaseUrl: "", serversMax: 0, peerAddress: "0.0.0.0" },
        /databaseUrl: is empty.*serversMax.*peerAddress/,
      ],
      [{ settings: { BATON_LOG_LEVL: "info" } }, /did you mean BATON_LOG_LEVEL/],
      [
        { settings: { BATON_PROFILE: "production", BATON_ACCESS: "off" } },
        /databaseUrl is missing/,
      ],
      [{ databaseUrl: url }, /database "absent" does not exist/],
    ];
    for (const [options, message] of cases) await assert.rejects(embedBaton(options), message);
  });

  it("serves the dashboard behind the application's login, also from a separate server", async (t) => {
    const stage = aStage(t);
    const url = databaseUrl(await aDatabaseConnection(stage));
    const apiKey = "a".repeat(64);
    await using embedded = await embedBaton({ databaseUrl: url, tasks: [greet] });
    const server = await aServer(stage, url, {
      environment: { BATON_ACCESS: "on", BATON_ADMIN_KEY: apiKey },
    });
    await using separate = await embedBaton({
      address: server.address,
      url: server.origin,
      apiKey,
    });

    for (const baton of [embedded, separate]) {
      const path = "/admin/baton";
      const cookie = "user=admin";
      const site = createServer(
        baton.dashboard({ path, authorize: ({ headers }) => headers.cookie === cookie }),
      );
      await once(site.listen(0, "127.0.0.1"), "listening");
      stage.after(() => site.close().closeAllConnections());
      const origin = `http://127.0.0.1:${Object(site.address()).port}`;
      const handler = baton.fetchDashboard({
        path,
        authorize: ({ headers }) => headers.get("cookie") === cookie,
      });

      for (const send of [fetch, handler]) {
        const ask = (rest: string, headers = {}, more = {}) =>
          send(
            new Request(origin + path + rest, {
              headers: { cookie, ...headers },
              redirect: "manual",
              ...more,
            }),
          );
        const submit = (headers: object) =>
          ask(
            "/api/v1/jobs",
            { ...JSON_TYPE, ...headers },
            { method: "POST", body: '{"task":"greet","input":"Zoë"}' },
          );
        const before = await baton.countJobs({});

        const refused = [
          { cookie: "" },
          { origin: "http://other.example" },
          { "sec-fetch-site": "same-site" },
        ];
        for (const headers of refused) assert.equal((await submit(headers)).status, 403);
        assert.deepEqual(await baton.countJobs({}), before);
        assert.equal((await ask("-other")).status, 404);
        assert.equal((await ask("")).headers.get("location"), "/admin/baton/ui/");

        const accepted = await submit({ origin, authorization: "Bearer of-the-application" });
        const { id } = Object(await accepted.json());
        assert.equal(accepted.headers.get("location"), `/admin/baton/api/v1/jobs/${id}`);
        assert.match(await (await ask(`/api/v1/jobs/${id}/events`)).text(), /succeeded/);
        assert.equal(await baton.job(id).result(), "Hello, Zoë!");
      }

      const tab = await fetch(`${origin}${path}/api/v1/summary/events`, { headers: { cookie } });
      await Promise.all([once(site.close(), "close"), tab.text()]);
    }
  });
});
