import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { anEngine, aPlayedWorker, type StartedEngine } from "../../test/an-engine.ts";
import { aDatabase } from "../../test/database.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { NAMESPACES_MAX } from "../base/limits.ts";
import type { Database } from "../db/db.ts";
import { sql } from "../db/sql.ts";

describe("the entrance", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
  });

  const enter = (namespace?: string) => engine.entrance.enter({ namespace });
  const names = async () => (await engine.operations.namespaceList()).map(({ name }) => name);

  it('leads to "default" when no namespace is named', async () => {
    assert.equal(await enter(), await enter("default"));
  });

  it("binds the operations of a namespace once", async () => {
    await (await enter("bound-once")).taskPut({ name: "t" });

    const operations = await enter("bound-once");

    assert.equal(enter("bound-once"), operations);
  });

  it("refuses what is not a name", async () => {
    for (const name of ["", " ", "a b", "\u0000", "x".repeat(129)]) {
      await assert.rejects(async () => enter(name), {
        code: "invalid_argument",
        details: { field: "namespace" },
      });
    }
  });

  it("says that a namespace does not exist, and does not create it", async () => {
    const operations = await enter("misspelt");

    for (const ask of [
      async () => operations.jobList({}),
      async () => operations.submit([{ task: "t", input: "1" }]),
      async () => operations.queueResume("q"),
      async () => operations.watchEvents({}, undefined, AbortSignal.abort()),
    ]) {
      await assert.rejects(ask, {
        code: "namespace_not_found",
        details: { namespace: "misspelt" },
      });
    }
    assert.equal((await names()).includes("misspelt"), false);
  });

  it("lets a connection go on in the namespace that it has created", async () => {
    const operations = await enter("created-meanwhile");
    await operations.taskPut({ name: "t" });

    await operations.submit([{ task: "t", input: "1" }]);

    const { items } = await (await enter("created-meanwhile")).jobList({});
    assert.equal(items.length, 1);
  });

  const firsts: Readonly<Record<string, (namespace: string) => Promise<unknown>>> = {
    "its first task": async (namespace) => (await enter(namespace)).taskPut({ name: "t" }),
    "its first queue": async (namespace) => (await enter(namespace)).queuePause("q", undefined),
    "its first worker": (namespace) => aPlayedWorker(engine, { namespace }),
  };
  for (const [first, come] of Object.entries(firsts)) {
    it(`creates a namespace with ${first}, once for all who come at the same time`, async () => {
      const namespace = first.replaceAll(" ", "-");

      await Promise.all([come(namespace), come(namespace)]);

      assert.equal((await names()).filter((name) => name === namespace).length, 1);
    });
  }

  it("creates no more namespaces than there may be", async () => {
    const own = await aDatabase(cleanup);
    await own.query(sql`
      insert into baton.namespace (name)
      select 'n' || n from generate_series(2, ${NAMESPACES_MAX}::integer) as n`);
    const { entrance } = await anEngine(own, cleanup);
    const operations = await entrance.enter({ namespace: "one-more" });

    await assert.rejects(operations.taskPut({ name: "t" }), { code: "resource_exhausted" });
  });

  it("rejects what it refuses, so that calls can be made together", async () => {
    const caller = { name: "reader", permissions: new Set(["jobs:read"] as const) };
    const operations = await engine.entrance.enterAs(caller);

    const both = Promise.all([operations.scheduleList({}), operations.tickStarts()]);

    await assert.rejects(both, { code: "permission_denied" });
  });

  it("takes jobs that servers run themselves only from callers who may steer runs", async () => {
    const { entrance, operations } = engine;
    for (const name of ["conductor-event", "script", "mail"]) await operations.taskPut({ name });
    const rule = { cron: "0 0 1 1 *" };
    const submitter = ["jobs:submit", "schedules:change", "runs:start"] as const;
    const operator = [...submitter, "runs:change"] as const;
    const event = { task: "conductor-event", input: "{}" };
    const script = { task: "script", queue: "system", input: "{}" };

    const refused = await entrance.enterAs({ name: "shop", permissions: new Set(submitter) });
    const ofTask = await entrance.enterAs({
      ...{ name: "events", permissions: "all", tasks: new Set(["conductor-event"]) },
    });
    const allowed = await entrance.enterAs({ name: "ops", permissions: new Set(operator) });

    const apply = { source: "s", version: "1", isPruning: false };
    for (const job of [event, script]) {
      const schedules = [{ name: "s", rule, job }];
      for (const call of [
        () => refused.submit([{ task: "mail", input: "{}" }, job]),
        () => refused.scheduleApply({ ...apply, schedules }),
        () => refused.schedulePut({ name: "s", rule, job }),
      ]) {
        await assert.rejects(call, {
          code: "permission_denied",
          details: { permission: "runs:change" },
        });
      }
      assert.equal((await allowed.submit([job])).length, 1);
      assert.equal((await allowed.scheduleApply({ ...apply, schedules })).length, 1);
    }
    await assert.rejects(ofTask.submit([event]), { code: "permission_denied" });
    assert.equal((await refused.submit([{ task: "mail", input: "{}" }])).length, 1);
  });

  it("refuses what the caller has no permission for, in every namespace", async () => {
    const caller = { name: "reader", permissions: new Set(["queues:read"] as const) };

    const operations = await engine.entrance.enterAs(caller);
    const elsewhere = await engine.entrance.enterAs(caller, "not-there");

    assert.ok(Array.isArray(await operations.queueList()));
    assert.equal(await operations.isReady(), true);
    for (const refused of [operations, elsewhere]) {
      await assert.rejects(async () => refused.taskPut({ name: "t" }), {
        code: "permission_denied",
        details: { permission: "tasks:change" },
      });
    }
    assert.equal((await names()).includes("not-there"), false);
  });
});
