/** The roles of an ordinary application, and what happens to a worker whose key lacks them. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, createWorker, durable, task, type WorkerOptions } from "@baton/sdk";

import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR, type Permission } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { openDoors, type Doors } from "./calls/doors.ts";

const DENIED = { code: "permission_denied" };
const RARELY = { cron: "0 3 29 2 *" };
const quiet = (): void => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

describe("roles", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  let doors: Doors;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, { access: {} });
    doors = await openDoors(cleanup, { db, engine });
  });

  const aKey = async (role: string): Promise<string> =>
    (await engine.operations.keyCreate({ name: "shop", roles: [role] })).key;
  const holderOf = async (key: string, server = engine): Promise<Operations> =>
    server.entrance.enter({ namespace: undefined, from: { authorization: key } });
  const aShop = (t: TestContext) => {
    const place = { address: doors.address, namespace: randomUUID(), logger };
    const owner = async () => engine.entrance.enterAs(LOCAL_ADMINISTRATOR, place.namespace);
    const deploy = async (role: string, code: Pick<WorkerOptions, "tasks" | "version">) => {
      const worker = createWorker({ ...place, apiKey: await aKey(role), source: "shop", ...code });
      t.after(() => worker.stop());
      await worker.start();
    };
    const refusals = async () =>
      JSON.stringify(
        (await (await owner()).riskList()).filter(({ kind }) => kind === "declaration_refused"),
      );
    return { place, owner, deploy, refusals };
  };

  it("let an application's workers and API do their work, and no more", async (t) => {
    const { place, owner } = aShop(t);
    const charge = task({ name: "charge", run: () => "charged" });
    const nightly = task({ name: "nightly", on: "paid", run: () => null }).schedule(RARELY);
    const order = durable({
      name: "order",
      run: (_input: unknown, ctx) => ctx.call("charge", charge, null),
    });
    const worker = createWorker({
      ...{ ...place, apiKey: await aKey("app-worker@baton"), source: "shop", prune: true },
      ...{ tasks: [charge, nightly], workflows: [order] },
    });
    t.after(() => worker.stop());
    const api = createClient({ ...place, apiKey: await aKey("app-api@baton") });
    t.after(() => api.close());

    await worker.start();
    const run = await api.runs.start(order, null);

    assert.equal(await run.result(), "charged");
    assert.equal((await api.emit("paid", null)).subscriberCount, 1);
    assert.equal((await (await owner()).scheduleGet("nightly")).name, "nightly");
    await assert.rejects(api.schedules.delete("nightly"), DENIED);
  });

  it("stop a worker whose schedule they refuse, and leave the older workers in force", async (t) => {
    const { owner, deploy, refusals } = aShop(t);
    const code = (maxAttempts: number) => task({ name: "nightly", maxAttempts, run: () => null });
    const next = { tasks: [code(2).schedule(RARELY)], version: "2" };
    await deploy("worker", { tasks: [code(1)], version: "1" });

    await assert.rejects(deploy("worker", next), {
      ...DENIED,
      message: /"nightly".*schedules:change.*app-worker@baton/,
    });

    assert.equal((await (await owner()).taskGet("nightly")).maxAttempts, 1);
    assert.match(await refusals(), /schedule nightly.*schedules:change/);
    await deploy("app-worker@baton", next);
    assert.equal(await refusals(), "[]");
  });

  it("discard the manifest of any worker whose schedule they refuse", async (t) => {
    const { place, refusals } = aShop(t);
    const read = () => ({ name: "nightly", rule: RARELY, job: { task: "report", input: "null" } });

    await aPlayedWorker(engine, {
      namespace: place.namespace,
      caller: { name: "old", permissions: new Set(["workers:connect"] as const) },
      tasks: [{ name: "report" }],
      manifest: {
        ...{ source: "shop", version: "1", codeVersion: "", prunes: [] },
        origin: "whole",
        declarations: [{ kind: "schedule", name: "nightly", target: "report", read }],
      },
    });

    assert.match(
      await refusals(),
      /schedule nightly.*so its worker cannot start.*schedules:change/,
    );
  });

  it("allow a signal without other changes, and keep signals for stored roles", async () => {
    const steps = { paid: { wait: { signal: "paid" } }, check: { approval: {} } };
    const definition = { name: "waiting", steps };
    const { runId } = await engine.operations.runStart({ definition, input: "null" });
    await db.query(sql`insert into baton.role (name, permissions) values ('old', '{runs:change}')`);
    const old = await holderOf(await aKey("old"));
    const api = await holderOf(await aKey("app-api@baton"));
    const approval = { name: "approval:check", payload: '{"isApproved":true}' };

    await api.runSignal(runId, { name: "paid", payload: "null" });
    await old.runSignal(runId, { name: "other", payload: "null" });

    await assert.rejects(api.runSignal(runId, approval), DENIED);
    await assert.rejects(api.runCancel(runId, undefined), DENIED);
    await old.runCancel(runId, undefined);
    await assert.rejects(old.runRemove(runId), DENIED);
  });

  it("must cover the actions of a Conductor event handler", async () => {
    const save = async (action: string, ...more: readonly Permission[]) => {
      const permissions = new Set<Permission>(["workflows:change", "app_events:change", ...more]);
      const caller = await engine.entrance.enterAs({ name: "author", permissions });
      const value = { actions: [{ action }] };
      return caller.recordPut({ kind: "event_handler", name: "h", version: 1, value });
    };

    await save("start_workflow", "runs:start");
    await save("terminate_workflow", "runs:change");

    await assert.rejects(save("start_workflow", "runs:change"), DENIED);
    for (const action of ["terminate_workflow", "complete_task", "fail_task"])
      await assert.rejects(save(action, "runs:start", "runs:signal"), DENIED);
  });

  it("work on another server as soon as they are created", async (t) => {
    const other = await anEngine(db, t, { access: {}, name: "other" });

    for (const [name, creator] of Object.entries({ here: engine, there: other })) {
      await engine.operations.rolePut({ name, permissions: ["schedules:read"] });
      const { key } = await creator.operations.keyCreate({ name, roles: [name] });

      const { permissions } = await (await holderOf(key, other)).whoAmI();
      assert.deepEqual(permissions, ["schedules:read"]);
    }
  });
});
