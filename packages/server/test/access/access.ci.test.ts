/** Access control on: who is let in, through every kind of door, and what ends when a key is revoked. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, createWorker, task, type Client } from "@baton/sdk";
import type { FastifyInstance } from "fastify";
import { pino } from "pino";

import type { RoleView } from "../../src/access/domain/access.ts";
import { workerStream } from "../../src/api/grpc/workers/worker-stream.ts";
import { createHttpApp } from "../../src/api/http/http.ts";
import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { COMPATIBILITY_APIS } from "../../src/compat/apis.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { openEventStream } from "../event-stream.ts";
import { startGrpc, type GrpcBench } from "../grpc.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const ADMINISTRATOR_KEY = "a key of the settings, with enough characters";

const POLICY_FILE_ROLES: readonly RoleView[] = (["submitter", "planner"] as const).map((name) => ({
  name,
  permissions: ["schedules:change"],
  isBuiltIn: false,
  isFromFile: true,
}));

describe("with access control", () => {
  const cleanup = suiteCleanup();
  let database: Database;
  let engine: StartedEngine;
  let administrator: Operations;
  let app: FastifyInstance;
  let origin: string;
  let bench: GrpcBench;
  before(async () => {
    database = await aDatabase(cleanup);
    const fileRoles = () => POLICY_FILE_ROLES;
    engine = await anEngine(database, cleanup, {
      access: { administratorKeys: [ADMINISTRATOR_KEY], fileRoles },
    });
    const { entrance } = engine;
    administrator = engine.operations;
    app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
    origin = await app.listen({ host: "127.0.0.1", port: 0 });
    const worker = {
      entrance,
      serverName: "test",
      payloadBytesMax: 1_000,
      logger: pino({ level: "silent" }),
    };
    bench = await startGrpc({}, { entrance, workerConnect: workerStream(worker) });
    cleanup.after(async () => bench[Symbol.asyncDispose]());
    await administrator.taskPut({ name: "t" });
  });

  const aKey = async (role: string, limits: object = {}) =>
    administrator.keyCreate({ name: `a ${role}`.replace(" ", "-"), roles: [role], ...limits });
  const rest = async (url: string, authorization?: string, method: "GET" | "POST" = "GET") => {
    const headers = authorization === undefined ? {} : { authorization };
    return app.inject({ method, url, headers, ...(method === "POST" && { payload: {} }) });
  };
  const client = (t: TestContext, apiKey?: string): Client => {
    const made = createClient({ address: bench.address, apiKey, connectTimeoutMs: 0 });
    t.after(() => made.close());
    return made;
  };

  it("refuses callers without a key", async (t) => {
    const answer = await rest("/api/v1/jobs");

    assert.equal(answer.statusCode, 401);
    assert.equal(answer.headers["www-authenticate"], "Bearer");
    assert.equal(answer.json<{ code: string }>().code, "unauthenticated");
    await assert.rejects(client(t).listJobs(), { code: "unauthenticated" });
  });

  it("lets a key do what its role may, and no more", async (t) => {
    const { key } = await aKey("viewer");

    assert.equal((await rest("/api/v1/jobs", `Bearer ${key}`)).statusCode, 200);
    assert.equal((await rest("/api/v1/jobs", key)).statusCode, 200);
    assert.equal((await rest("/api/v1/queues/q/pause", `Bearer ${key}`, "POST")).statusCode, 403);
    assert.deepEqual((await client(t, key).listJobs()).jobs, []);
    await assert.rejects(client(t, key).enqueue("t"), {
      code: "permission_denied",
      details: { permission: "jobs:submit" },
    });
  });

  it("says when a key was last used, also when the server stops at once", async () => {
    const db = await aDatabase(cleanup);
    const stoppedHere = { after: () => undefined };
    const first = await anEngine(db, stoppedHere, { access: {} });
    const { id, key } = await first.operations.keyCreate({ name: "k", roles: ["viewer"] });
    await first.entrance.enter({ namespace: undefined, from: { authorization: key } });

    await first.stop();

    const next = await anEngine(db, stoppedHere, { access: {} });
    const keys = await next.operations.keyList();
    await next.stop();
    assert.ok(keys.find((one) => one.id === id)?.lastUsedAt instanceof Date);
  });

  it("takes the roles of a policy file before all others, and lets no call change them", async () => {
    const { key: submitter } = await aKey("submitter");
    await administrator.rolePut({ name: "own", permissions: ["jobs:read"] });
    const { key: both } = await administrator.keyCreate({ name: "k", roles: ["own", "planner"] });

    assert.equal((await rest("/api/v1/jobs", submitter)).statusCode, 403);
    const identity = (await rest("/api/v1/whoami", both)).json<{ permissions: string[] }>();
    assert.deepEqual(identity.permissions, ["jobs:read", "schedules:change"]);
    for (const change of [
      async () => administrator.rolePut({ name: "planner", permissions: ["jobs:read"] }),
      async () => administrator.roleDelete("submitter"),
    ]) {
      await assert.rejects(change, { code: "invalid_argument", message: /policy file/ });
    }
  });

  it("accepts the key of the settings", async (t) => {
    const identity = await client(t, ADMINISTRATOR_KEY).whoAmI();

    assert.deepEqual(identity.roles, ["admin"]);
  });

  it("refuses keys that are wrong, cut, revoked or expired", async () => {
    const { id, key } = await aKey("admin");
    const { key: expired } = await aKey("admin", { expiresInMs: 1 });
    await rest("/api/v1/jobs", key);
    await administrator.keyRevoke(id);

    for (const [wrong, reason] of [
      [key, "revoked"],
      [expired, "expired"],
      [key.slice(0, -1), "unknown"],
      [`${key.slice(0, -1)}${key.endsWith("0") ? "1" : "0"}`, "unknown"],
      ["Basic YTpi", "unknown"],
      ["x".repeat(10_000), "unknown"],
    ] as const) {
      const answer = await rest("/api/v1/jobs", wrong);
      assert.equal(answer.statusCode, 401);
      assert.deepEqual(answer.json<{ details: object }>().details, { reason });
    }
  });

  it("shows a key nothing of namespaces that are not its own", async () => {
    const { key } = await aKey("admin", { namespaces: ["mine"] });
    const theirs = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, "theirs");
    await theirs.taskPut({ name: "t" });
    const headers = { authorization: key };
    const ask = async (url: string) =>
      (await app.inject({ url, headers })).json<{ code?: string; items?: object[] }>();

    const [existing, absent, fallback] = [
      await ask("/api/v1/tasks/t?namespace=theirs"),
      await ask("/api/v1/tasks/t?namespace=not-there"),
      await ask("/api/v1/tasks"),
    ];

    assert.deepEqual(
      [existing, absent, fallback].map(({ code }) => code),
      ["namespace_not_found", "namespace_not_found", "namespace_not_found"],
    );
    assert.deepEqual((await ask("/api/v1/namespaces?namespace=mine")).items, []);
    const put = { method: "PUT", url: "/api/v1/tasks/new?namespace=theirs", headers } as const;
    assert.equal((await app.inject({ ...put, payload: {} })).statusCode, 404);
  });

  it("keeps administrators of some namespaces from what concerns all", async (t) => {
    const { key } = await aKey("admin", { namespaces: ["default"] });
    const limited = client(t, key);

    for (const ask of [
      async () => limited.drainServer("none"),
      async () => limited.stepDown(),
      async () => limited.secrets.rotateKey(),
    ]) {
      await assert.rejects(ask, { code: "permission_denied" });
    }
  });

  it("keeps a key to its tasks", async (t) => {
    await administrator.taskPut({ name: "other" });
    const { key } = await aKey("admin", { tasks: ["t"] });
    const limited = client(t, key);
    const jobs = await administrator.submit([
      { task: "t", input: "1" },
      { task: "other", input: "1" },
    ]);
    const [own = "", other = ""] = jobs.map(({ jobId }) => jobId);

    assert.equal((await limited.getJob(own)).task, "t");
    assert.deepEqual(
      new Set((await limited.listJobs()).jobs.map((job) => job.task)),
      new Set(["t"]),
    );
    await assert.rejects(limited.getJob(other), { code: "job_not_found" });
    await assert.rejects(limited.job(other).cancel(), { code: "job_not_found" });
    for (const ask of [
      async () => limited.enqueue("other"),
      async () => limited.listJobs({ task: "other" }),
      async () => limited.queues.pause("q"),
      async () => limited.keys.list(),
    ]) {
      await assert.rejects(ask, { code: "permission_denied" });
    }
  });

  it("hides inputs, results and logs from roles without payloads:read", async (t) => {
    await administrator.rolePut({ name: "watcher", permissions: ["jobs:read"] });
    const { key } = await aKey("watcher");
    const [{ jobId } = { jobId: "" }] = await administrator.submit([
      { task: "t", input: '"secret"' },
    ]);

    for (const url of [`/api/v1/jobs/${jobId}`, "/api/v1/jobs?includePayloads=true"]) {
      const { body } = await rest(url, key);
      assert.equal(body.includes(jobId), true);
      assert.equal(body.includes("secret"), false);
    }
    assert.equal((await rest(`/api/v1/jobs/${jobId}/logs`, key)).statusCode, 403);
    assert.equal((await client(t, key).getJob(jobId)).input, undefined);
  });

  it("refuses a key with more rights than its creator has", async (t) => {
    await administrator.rolePut({
      name: "doorkeeper",
      permissions: ["access:change", "jobs:read"],
    });
    const { key } = await aKey("doorkeeper", { namespaces: ["mine"] });
    const doorkeeper = client(t, key);

    const reader = { name: "reader", permissions: ["jobs:read"] };
    for (const ask of [
      async () => doorkeeper.keys.create({ name: "k", roles: ["admin"], namespaces: ["mine"] }),
      async () => doorkeeper.keys.create({ name: "k", roles: ["doorkeeper"] }),
      async () => doorkeeper.roles.put({ ...reader, permissions: ["jobs:submit"] }),
    ]) {
      await assert.rejects(ask, { code: "permission_denied" });
    }
    const own = { name: "k", roles: ["doorkeeper"], namespaces: ["mine"] };
    assert.match((await doorkeeper.keys.create(own)).key, /^baton_/);
  });

  it("ends event streams and watches when their key is revoked", async (t) => {
    const { id, key } = await aKey("viewer");
    const [{ jobId } = { jobId: "" }] = await administrator.submit([{ task: "t", input: "1" }]);
    const headers = { authorization: `Bearer ${key}` };
    const stream = await openEventStream(t, `${origin}/api/v1/jobs/${jobId}/events`, headers);
    await stream.nextEvent();
    const views = client(t, key).watch({}, { afterSequence: 0 })[Symbol.asyncIterator]();
    await views.next();

    await administrator.keyRevoke(id);

    assert.match(await stream.rest(), /"code":"unauthenticated"/);
    await assert.rejects(
      async () => {
        while ((await views.next()).done !== true);
      },
      { code: "unauthenticated" },
    );
  });

  it("disconnects workers when their key is revoked, and lets them in no more", async (t) => {
    const { id, key } = await aKey("worker");
    const warnings: string[] = [];
    const logger = {
      debug() {},
      info() {},
      error() {},
      warn: (text: string) => warnings.push(text),
    };
    const worker = createWorker({
      address: bench.address,
      apiKey: key,
      leaseMs: 2_000,
      tasks: [task({ name: "t", run: () => undefined })],
      logger,
    });
    t.after(() => worker.stop());
    await worker.start();
    const state = async () => (await administrator.workerList())[0]?.state;
    assert.equal(await state(), "active");

    await administrator.keyRevoke(id);

    await until(async () => (await state()) !== "active");
    await until(async () => warnings.some((text) => text.includes("was revoked")));
    assert.notEqual(await state(), "active");
  });

  it("reports the shorter lifetime of a token whose key expires", async () => {
    const { key } = await aKey("viewer", { expiresInMs: 60_000 });

    const payload = { client_secret: key };
    const answer = await app.inject({ method: "POST", url: "/api/v1/token", payload });

    const seconds = answer.json<{ expires_in: number }>().expires_in;
    assert.ok(seconds > 0 && seconds <= 60, `${seconds} seconds`);
  });

  it("exchanges a key for a token that ends with it", async () => {
    const { id, key } = await aKey("viewer");
    const post = async (payload: string, headers: Record<string, string>) =>
      app.inject({ method: "POST", url: "/api/v1/token", payload, headers });
    const form = { "content-type": "application/x-www-form-urlencoded" };

    const answers = [
      await post(`grant_type=client_credentials&client_id=x&client_secret=${key}`, form),
      await post("grant_type=client_credentials", {
        ...form,
        authorization: `Basic ${Buffer.from(`x:${key}`).toString("base64")}`,
      }),
      await post("grant_type=client_credentials&resource=https%3A%2F%2Fbaton.example.com", {
        ...form,
        authorization: `Basic ${btoa(`x:${key.replaceAll("_", "%5F")}`)}`,
      }),
      await post(JSON.stringify({ client_secret: key }), { "content-type": "application/json" }),
    ].map((answer) => answer.json<{ access_token: string; expires_in: number }>());

    for (const { access_token: token, expires_in: seconds } of answers) {
      assert.equal(seconds, 3_600);
      assert.equal((await rest("/api/v1/jobs", `Bearer ${token}`)).statusCode, 200);
      assert.equal((await rest("/api/v1/queues/q/pause", token, "POST")).statusCode, 403);
    }
    assert.equal((await post("client_secret=wrong", form)).statusCode, 401);
    await administrator.keyRevoke(id);
    assert.equal((await rest("/api/v1/jobs", answers[0]?.access_token)).statusCode, 401);
  });

  const as = async (authorization: string): Promise<Operations> =>
    engine.entrance.enter({ namespace: undefined, from: { authorization } });
  const tokenOf = async (key: string): Promise<string> =>
    (await (await as(key)).sessionOpen(undefined)).token;
  const statusOf = async (key: string): Promise<number> =>
    (await rest("/api/v1/whoami", key)).statusCode;

  it("ends the tokens of tokens with their key", async () => {
    const { id, key } = await aKey("submitter");
    const other = await tokenOf(await tokenOf((await aKey("submitter")).key));
    const second = await tokenOf(await tokenOf(key));
    const third = await tokenOf(second);

    await administrator.keyRevoke(id);

    assert.deepEqual(await Promise.all([second, third, other].map(statusOf)), [401, 401, 200]);
  });

  it("ends the tokens of tokens that an earlier release left valid", async () => {
    const { id, key } = await aKey("submitter");
    const used = await tokenOf(await tokenOf(key));
    const unused = await tokenOf(used);

    await database.query(
      sql`update baton.credential set revoked_at = now() where id = ${id} or opened_by = ${id}`,
    );

    assert.equal(await statusOf(unused), 401);
    await until(async () => (await statusOf(used)) === 401);
  });

  it("refuses a key that outlives the key of its creator", async () => {
    const { key } = await aKey("admin", { expiresInMs: 3_600_000 });
    const request = { name: "heir", roles: ["viewer"] };

    for (const shown of [key, await tokenOf(await tokenOf(key))]) {
      const creator = await as(shown);
      for (const expiresInMs of [undefined, 3_600_001]) {
        await assert.rejects(creator.keyCreate({ ...request, expiresInMs }), {
          code: "permission_denied",
        });
      }
      await creator.keyCreate({ ...request, expiresInMs: 60_000 });
    }
    await (await as(await tokenOf((await aKey("admin")).key))).keyCreate(request);
  });

  it("lets operators and viewers list the names of secrets", async () => {
    const keys = await Promise.all(["operator", "viewer", "worker"].map((role) => aKey(role)));

    const answers = await Promise.all(keys.map(({ key }) => rest("/api/v1/secrets", key)));

    assert.deepEqual(
      answers.map(({ statusCode }) => statusCode),
      [200, 200, 403],
    );
  });

  it("signs a browser in and out by a cookie that other sites cannot use", async () => {
    const { key } = await aKey("operator");
    const signIn = await app.inject({
      method: "POST",
      url: "/api/v1/session",
      headers: { origin: "https://localhost" },
      payload: { apiKey: key },
    });
    const set = String(signIn.headers["set-cookie"]);
    const cookie = set.split(";", 1).join();
    const pause = async (headers: Record<string, string>) =>
      app.inject({ method: "POST", url: "/api/v1/queues/q/pause", headers, payload: {} });

    assert.match(set, /Max-Age=43200; HttpOnly; SameSite=Strict; Secure$/);
    assert.equal((await app.inject({ url: "/api/v1/jobs", headers: { cookie } })).statusCode, 200);
    assert.equal((await pause({ cookie, "sec-fetch-site": "same-origin" })).statusCode, 200);
    assert.equal((await pause({ cookie })).statusCode, 403);
    assert.equal((await pause({ cookie, origin: "https://evil.example" })).statusCode, 403);
    const headers = { cookie, "sec-fetch-site": "same-origin" };
    const signOut = await app.inject({ method: "DELETE", url: "/api/v1/session", headers });
    assert.equal(signOut.statusCode, 204);
    assert.match(String(signOut.headers["set-cookie"]), /^baton_session=; Path=\/; Max-Age=0;/);
    assert.equal((await app.inject({ url: "/api/v1/jobs", headers: { cookie } })).statusCode, 401);
  });
});
