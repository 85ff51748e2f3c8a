/** The audit log, from a call to its check. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { before, describe, it } from "node:test";

import type { FastifyInstance } from "fastify";

import { AuditLog } from "../../src/access/dispatch/audit-log.ts";
import { auditInsert } from "../../src/access/store/audit.ts";
import { createHttpApp } from "../../src/api/http/http.ts";
import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { COMPATIBILITY_APIS } from "../../src/compat/apis.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { partitionDrop } from "../../src/engine/jobs/store/event.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { SECRET_KEYS } from "./calls/doors.ts";

const SECRET = "nobody may read this in the audit log";

describe("the audit log", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  let administrator: Operations;
  let app: FastifyInstance;
  before(async () => {
    db = await aDatabase(cleanup);
    const options = { access: {}, audit: "database", secretKeys: SECRET_KEYS };
    engine = await anEngine(db, cleanup, options);
    administrator = engine.operations;
    app = createHttpApp({
      compat: COMPATIBILITY_APIS,
      entrance: engine.entrance,
      version: "0.0.0",
    });
    cleanup.after(() => app.close());
    await administrator.taskPut({ name: "t" });
  });

  const aKey = async (role: string): Promise<string> =>
    (await administrator.keyCreate({ name: role, roles: [role] })).key;
  const call = async (method: "GET" | "POST", url: string, key: string, payload?: object) =>
    app.inject({
      method,
      url,
      headers: { authorization: `Bearer ${key}` },
      ...(payload && { payload }),
    });
  /** Waits for the next write. */
  const recorded = async (operation: string, caller?: string) => {
    const list = async () =>
      (await administrator.auditList({ filter: { operation, caller } })).items;
    await until(async () => (await list()).length > 0);
    return list();
  };

  it("says who did what to which object, from where, with which result", async () => {
    const key = await aKey("operator");
    await call("POST", "/api/v1/queues/mail/pause", key, {});
    await call("POST", "/api/v1/queues/not-there/resume", key, {});

    const [paused] = await recorded("queuePause", "operator");
    const [resumed] = await recorded("queueResume", "operator");

    const { at, credentialId, ...shown } = paused ?? {};
    assert.deepEqual(shown, {
      caller: "operator",
      address: "127.0.0.1",
      namespace: "default",
      operation: "queuePause",
      object: "mail",
      result: "ok",
    });
    assert.match(at ?? "", /^\d{4}-\d\d-\d\dT/);
    assert.equal(credentialId, key.slice(6, 22));
    assert.equal(resumed?.result, "queue_not_found");
  });

  it("names the workflows of started runs, and never an approval token", async () => {
    const definition = { name: "refund", steps: { approve: { approval: {} } } };
    await administrator.workflowPut(definition);
    const stored = { workflow: "refund", input: JSON.stringify(SECRET) };
    const inline = { definition: { ...definition, name: "inline" }, input: "null" };

    const { runId } = await administrator.runStart(stored);
    await administrator.runStartMany([stored, inline]);
    const { url } = await administrator.runApprovalLink(runId, "approve");
    await administrator.approvalDecide(url.split("/").at(-1) ?? "", {
      isApproved: true,
      comment: "",
    });

    const records = await Promise.all(
      ["runStart", "runStartMany", "approvalDecide"].map((name) => recorded(name)),
    );
    assert.deepEqual(
      records.flat().map(({ object }) => object),
      ["refund", "refund, inline (2 runs)", `${runId} approve: approved`],
    );
  });

  it("has refused calls and strangers, and no reads", async () => {
    const key = await aKey("viewer");
    await call("GET", "/api/v1/jobs", key);
    await call("POST", "/api/v1/queues/mail/pause", key, {});
    await call("POST", "/api/v1/queues/mail/resume", key, { nonsense: 1 });
    // What a browser asks for before it shows the sign-in page is not recorded.
    await app.inject("/api/v1/whoami");
    await app.inject({ method: "POST", url: "/api/v1/queues/mail/pause", payload: {} });
    for (let calls = 0; calls < 2; calls += 1) await call("GET", "/api/v1/jobs", "wrong");

    const [refused] = await recorded("queuePause", "viewer");
    const [malformed] = await recorded("queueResume", "viewer");
    await until(async () => {
      const strangers = await recorded("authenticate");
      return strangers.reduce((sum, { count = 1 }) => sum + count, 0) === 3;
    });

    assert.equal(refused?.result, "permission_denied");
    assert.deepEqual([malformed?.result, malformed?.object], ["permission_denied", "mail"]);
    assert.deepEqual(
      (await administrator.auditList({ filter: { operation: "jobList" } })).items,
      [],
    );
  });

  it("has one record for a bulk, none for the work on it, and never a payload or a key", async () => {
    const key = await aKey("admin");
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "t", description: SECRET }] });
    const job = { task: "t", input: SECRET, idempotencyKey: SECRET };
    const jobs = [job, { ...job, idempotencyKey: "k" }];
    await call("POST", "/api/v1/jobs/bulk", key, { jobs });
    await worker.succeed(await worker.job(), SECRET);
    const schedule = { name: "s", cron: "0 0 1 1 *", job: { task: "t", input: SECRET } };
    await call("POST", "/api/v1/schedules/s/pause", key, { reason: SECRET });
    await engine.operations.scheduleApply({
      ...{ source: "program", version: "1", isPruning: false },
      schedules: [
        { ...schedule, rule: { cron: "0 0 1 1 *" }, job: { task: "t", input: `"${SECRET}"` } },
      ],
    });
    await call("POST", "/api/v1/session", "", { apiKey: key });

    const submits = await recorded("submit", "admin");
    await recorded("sessionOpen", "admin");
    await recorded("scheduleApply");

    assert.deepEqual(
      submits.map(({ object }) => object),
      ["t (2 jobs)"],
    );
    const [{ text } = { text: "" }] = await db.query<{ text: string }>(
      sql`select string_agg(records::text, ' ') as text from baton.audit`,
    );
    assert.equal(text.includes("nobody may read"), false);
    assert.equal(text.includes(key.slice(23)), false);
    for (const operation of ["outcomes", "heartbeat", "lease"]) {
      assert.equal(text.includes(operation), false);
    }
  });

  it("tells the end of a drain from a drain", async () => {
    await administrator.serverDrain("test-server", false);

    const [record] = await recorded("serverUndrain");

    assert.deepEqual([record?.object, record?.result], ["test-server", "ok"]);
  });

  it("names each channel that a save has changed, and has a failed test as failed", async () => {
    // The server itself refuses what is posted to it.
    const origin = await app.listen({ host: "127.0.0.1", port: 0 });
    const hook = (name: string, route = "none") => ({
      ...{ name, kind: "webhook", secret: `whsec_${"a".repeat(32)}` },
      url: `${origin}/api/v1/${route}`,
    });
    const save = (...channels: object[]) => administrator.channelApply({ channels, rules: [] });
    await save(hook("kept"), hook("moved"), hook("gone"));
    await save(hook("kept"), hook("moved", "elsewhere"));
    await administrator.channelTest("kept");

    const [test] = await recorded("channelTest");
    const saves = await recorded("channelApply");

    assert.deepEqual([test?.object, test?.result], ["kept", "failed"]);
    assert.deepEqual(saves.map(({ object }) => object ?? "").toSorted(), [
      "gone (channel created)",
      "gone (channel deleted)",
      "kept (channel created)",
      "moved (channel changed)",
      "moved (channel created)",
    ]);
    assert.equal((await administrator.auditList({ filter: { object: "gone" } })).items.length, 2);
  });

  it("can be searched whatever the names in it", async () => {
    const caller = { name: "a\0b", permissions: "all" as const, namespaces: new Set(["default"]) };
    const operations = await engine.entrance.enterAs(caller);
    await assert.rejects(operations.queuePause("mail\0\ud800", undefined));

    const [record] = await recorded("queuePause", "a\uFFFDb");

    assert.equal(record?.object, "mail\uFFFD\uFFFD");
  });

  it("is listed page by page", async () => {
    const all = (await administrator.auditList({ limit: 1_000 })).items;
    const pages: unknown[] = [];
    let cursor: string | undefined;
    do {
      const page = await administrator.auditList({ limit: 2, cursor, filter: {} });
      pages.push(...page.items);
      cursor = page.nextCursor;
    } while (cursor !== undefined);

    assert.deepEqual(pages.slice(-all.length), all);
  });

  it("cannot be changed, and its check finds what was changed all the same", async () => {
    const own = await aDatabase(cleanup);
    const other = await anEngine(own, { after: () => undefined }, { audit: "database" });
    const { operations } = other;
    for (const name of ["a", "b", "c"]) {
      await operations.taskPut({ name });
      const filter = { object: name };
      await until(async () => (await operations.auditList({ filter })).items.length === 1);
    }
    const problems = async () =>
      (await operations.auditVerify(undefined)).faults.map(({ number, problem }) => [
        number,
        problem,
      ]);

    assert.deepEqual(await problems(), []);
    await assert.rejects(own.query(sql`delete from baton.audit`), /can only be appended to/);
    await own.query(sql`alter table baton.audit disable trigger audit_is_append_only`);
    await own.query(sql`
      update baton.audit set records = replace(records::text, '"a"', '"x"')::json where number = 1`);
    assert.deepEqual(await problems(), [[1, "was changed"]]);
    await own.query(sql`delete from baton.audit where number <= 2`);
    assert.deepEqual(await problems(), [[3, "follows links that are missing"]]);
    await other.stop();
  });

  it("stays valid when old records are dropped", async () => {
    const own = await aDatabase(cleanup);
    const { operations } = await anEngine(own, cleanup, { audit: "database" });
    for (const name of ["a", "b"]) {
      await operations.taskPut({ name });
      const filter = { object: name };
      await until(async () => (await operations.auditList({ filter })).items.length === 1);
    }
    await own.query(sql`
      create or replace function baton.clock() returns timestamptz language sql stable as
        $$ select now() + interval '100 days' $$`);
    assert.equal((await partitionDrop(own, "audit", 90)).length > 0, true);

    assert.deepEqual((await operations.auditVerify(undefined)).faults, []);
  });

  it("has a record once when the answer to its write was lost", async () => {
    const own = await aDatabase(cleanup);
    const { operations } = await anEngine(own, cleanup);
    let isLost = true;
    const log = new AuditLog({
      server: "one",
      write: async (link) => {
        await auditInsert(own, link);
        await until(() => Date.now() > link.at.getTime());
        if (isLost) throw new Error("the answer was lost");
      },
    });
    log.add(LOCAL_ADMINISTRATOR, { operation: "lost", object: "first", result: "ok" });
    await assert.rejects(log.flushOnce());
    log.add(LOCAL_ADMINISTRATOR, { operation: "lost", object: "second", result: "ok" });
    isLost = false;

    await log.flushOnce();

    const { items } = await operations.auditList({ filter: { operation: "lost" } });
    assert.deepEqual(
      items.map(({ object }) => object),
      ["second", "first"],
    );
    assert.deepEqual((await operations.auditVerify(undefined)).faults, []);
  });

  it("can go to a file", async (t) => {
    const file = path.join(process.env["TMPDIR"] ?? "/tmp", `audit-${process.pid}.jsonl`);
    const other = await anEngine(await aDatabase(t), { after: () => undefined }, { audit: file });
    await other.operations.taskPut({ name: "in-a-file" });
    await other.stop();

    assert.match(await readFile(file, "utf8"), /"audit":.*in-a-file/);
  });
});
