/** An id that a client chooses opens nothing to a caller who may not touch the work behind it. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import type { Caller } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

function keyFor(...tasks: string[]): Caller {
  return { name: tasks.join(), permissions: "all", tasks: new Set(tasks) };
}

describe("an id that a client chooses", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let db: Database;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
  });

  async function aBusyWorker(task: string) {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: task }], caller: keyFor(task) });
    await engine.operations.submit([{ task, input: "null" }]);
    return { worker, job: await worker.job() };
  }
  const asThumb = (instance: string) =>
    aPlayedWorker(engine, {
      instance,
      connection: 1_000,
      tasks: [{ name: "thumb" }],
      caller: keyFor("thumb"),
    });

  it("does not let a key for another task take a worker's place", async () => {
    const { worker, job } = await aBusyWorker("charge");

    await assert.rejects(asThumb(worker.instance.toUpperCase()), { code: "permission_denied" });

    assert.deepEqual(await worker.succeed(job, "real"), []);
    await assert.rejects(asThumb(worker.instance), { code: "permission_denied" });
  });

  it("protects a job whose task the worker no longer offers", async () => {
    const { worker, job } = await aBusyWorker("refund");
    const { instance } = worker;
    const held = [refOf(job)];
    await aPlayedWorker(engine, { instance, connection: 2, tasks: [{ name: "thumb" }], held });

    await assert.rejects(asThumb(instance), { code: "permission_denied" });
  });

  it("lets a worker keep its job when its key is rotated", async () => {
    const { worker, job } = await aBusyWorker("payout");

    const again = await aPlayedWorker(engine, {
      instance: worker.instance,
      connection: 2,
      tasks: [{ name: "payout" }],
      held: [refOf(job)],
      caller: keyFor("payout"),
    });

    assert.deepEqual(again.welcome.stale, []);
    assert.deepEqual(await again.succeed(job, "paid"), []);
  });

  it("does not let another identity take a worker's place, until the worker's key is revoked", async () => {
    const { id: credentialId } = await engine.operations.keyCreate({
      name: "mail",
      roles: ["worker"],
    });
    const tasks = [{ name: "mail" }];
    const worker = await aPlayedWorker(engine, {
      tasks,
      caller: { ...keyFor("mail"), credentialId },
    });
    await engine.operations.submit([{ task: "mail", input: "null" }]);
    const held = [refOf(await worker.job())];
    const asOther = (caller: Caller) =>
      aPlayedWorker(engine, { instance: worker.instance, connection: 2, tasks, held, caller });

    await assert.rejects(asOther({ ...keyFor("mail"), name: "other" }), {
      code: "permission_denied",
    });
    await assert.rejects(asOther({ name: "other", permissions: "all" }), {
      code: "permission_denied",
    });

    await engine.operations.keyRevoke(credentialId);
    assert.deepEqual((await asOther({ ...keyFor("mail"), name: "other" })).welcome.stale, []);
  });

  it("is free again when its worker has left", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "report" }] });
    worker.connection.drain();
    await worker.connection.closed(true);

    assert.equal((await asThumb(worker.instance)).instance, worker.instance);
  });

  it("lets only callers of a request's tasks release its receipt", async () => {
    await engine.operations.taskPut({ name: "order" });
    const requestId = `ffffffff${randomUUID().slice(8)}`;
    await engine.operations.submit([{ task: "order", input: "1" }], [], requestId);
    const isHeldAfter = async (caller: Caller) => {
      await (await engine.entrance.enterAs(caller)).receiptRelease([requestId]);
      const rows = await db.query(sql`
        select from baton.receipt where request_id = ${requestId} and expires_at > baton.clock() + interval '1 year'`);
      return rows.length > 0;
    };

    assert.equal(await isHeldAfter(keyFor("thumb")), true);
    assert.equal(await isHeldAfter(keyFor("order")), false);
  });

  it("shows a request's jobs only to callers of their tasks", async () => {
    await engine.operations.taskPut({ name: "invoice" });
    const requestId = randomUUID();
    const jobs = await engine.operations.submit([{ task: "invoice", input: "1" }], [], requestId);
    const [stranger, rotated] = [
      await engine.entrance.enterAs(keyFor("thumb")),
      await engine.entrance.enterAs(keyFor("invoice")),
    ];

    await assert.rejects(stranger.submitRecover(requestId), { code: "permission_denied" });

    assert.equal((await rotated.submitRecover(requestId))[0]?.jobId, jobs[0]?.jobId);
  });
});
