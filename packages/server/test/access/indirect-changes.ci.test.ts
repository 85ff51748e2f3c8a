/** A call needs the permissions for what it changes or reveals, also where its arguments do not name that. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import type { Permission } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { overdueAttemptPut } from "../../src/engine/limits/store/overdue-attempt.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";

const DENIED = { code: "permission_denied" };
const steps = { hold: { wait: { signal: "go" } } };
const RUNNER = { name: "runner", permissions: new Set(["workers:connect"] as const) };
const RULE = { event: "withdrawn", key: "${payload.n}", runKey: "${input.n}" };

describe("a narrow caller", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  let owner: Operations;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, { access: {} });
    owner = engine.operations;
    for (const name of ["own", "foreign"]) await owner.taskPut({ name });
  });
  const callerWith = async (permissions: readonly Permission[], tasks?: readonly string[]) =>
    engine.entrance.enterAs({
      name: "narrow",
      permissions: new Set(permissions),
      tasks: tasks && new Set(tasks),
    });
  const submit = async (task: string, queue: string) =>
    present((await owner.submit([{ task, queue, input: "null" }]))[0]).jobId;
  const limitsOf = async (start: string) =>
    (await owner.limitList())
      .filter(({ name }) => name.startsWith(start))
      .map(({ task, count }) => [task, count]);

  it("cannot pause or resume by a hold what it may not change", async () => {
    const holder = await callerWith(["holds:change"]);

    for (const kind of ["queue", "run", "schedule"] as const) {
      const denied = { ...DENIED, message: new RegExp(`${kind}s:change`) };
      await assert.rejects(holder.holdSet({ kind, name: "any" }, {}), denied);
      await assert.rejects(holder.holdLift({ kind, name: "any" }), denied);
    }
  });

  it("cannot outrank a subscription by omitting it, nor read it in the warning", async () => {
    const code = (version: string, ...filters: string[]) => ({
      ...{ source: "shop", version, tasks: ["own"], workflows: [] },
      subscriptions: filters.map((filter) => ({ event: "booked", task: "own", filter })),
    });
    await owner.appSubscriptionApply(code("1", "payload.n > 1"));
    const stored = await owner.appSubscriptionList();

    for (const caller of [
      await callerWith(["workers:connect"]),
      await callerWith(["workers:connect", "app_events:change"], ["own"]),
    ]) {
      const { warnings } = await caller.appSubscriptionApply(code("50"));
      assert.match(warnings.join(), /"own" stays/);
      assert.doesNotMatch(warnings.join(), /booked/);
    }

    assert.deepEqual(await owner.appSubscriptionList(), stored);
    await owner.appSubscriptionApply(code("2", "payload.n > 2"));
    assert.equal(
      (await owner.appSubscriptionList()).find(({ event }) => event === "booked")?.filter,
      "payload.n > 2",
    );
    assert.equal((await owner.appSubscriptionApply(code("3"))).hasWritten, true);
  });

  for (const [name, rule] of Object.entries({
    cancelOn: RULE,
    signalOn: { ...RULE, signal: "go" },
  })) {
    it(`neither removes nor revives ${name} by saving or deleting a version`, async () => {
      const author = await callerWith(["workflows:change"]);
      const count = async () =>
        (await owner.appSubscriptionList()).filter(({ workflow }) => workflow === name).length;
      await author.workflowPut({ name, steps });
      await owner.workflowPut({ name, steps, [name]: [rule] });

      for (const version of [undefined, 2, 9])
        await assert.rejects(author.workflowPut({ name, steps }, { version }), DENIED);
      await assert.rejects(author.workflowDelete(name, 2), DENIED);
      await author.workflowPut({ name, steps: { renamed: steps.hold } }, { isNewOnly: true });
      await author.workflowDelete(name, 1);
      assert.equal(await count(), 1);

      const { version } = await owner.workflowPut({ name, steps });
      await assert.rejects(author.workflowDelete(name, version), DENIED);
      assert.equal(await count(), 0);
    });
  }

  it("neither replaces nor removes the limits of other jobs through their names", async () => {
    await owner.limitPut({ name: "pay/bank", queue: "payments", count: 1 });
    await owner.taskPut({ name: "pay/eu", limits: [{ name: "bank", count: 2 }] });
    const caller = await callerWith(["tasks:change"], ["pay"]);

    await caller.taskPut({
      name: "pay",
      limits: ["bank", "eu/bank"].map((name) => ({ name, count: 9 })),
    });
    assert.deepEqual(await limitsOf("pay/"), [
      [undefined, 1],
      ["pay", 9],
      ["pay/eu", 2],
      ["pay", 9],
    ]);
    await caller.taskPut({ name: "pay" });
    assert.deepEqual(await limitsOf("pay/"), [
      [undefined, 1],
      ["pay/eu", 2],
    ]);
  });

  it("does not resume a paused key by omitting its limit", async () => {
    await owner.taskPut({
      name: "bill",
      limits: [{ name: "customer", key: "${input.n}", count: 3 }],
    });
    const key = { kind: "key", name: "bill/customer=7" } as const;
    await owner.holdSet(key, {});
    const connect = () => aPlayedWorker(engine, { caller: RUNNER, tasks: [{ name: "bill" }] });

    await connect();
    assert.deepEqual(await limitsOf("bill/"), [["bill", 3]]);
    await owner.holdLift(key);
    await connect();
    assert.deepEqual(await limitsOf("bill/"), []);
  });

  it("removes an omitted limit whose key was resumed during an earlier deployment", async () => {
    const own = await aDatabase(cleanup);
    const key = { kind: "key", name: "bill/customer=7" } as const;
    let afterReadingPauses: (() => Promise<unknown>) | undefined;
    const query: Database["query"] = async (statement, name) => {
      const rows = await own.query(statement, name);
      const happen = statement.compile().text.includes("split_part(name, '=', 1) as name")
        ? afterReadingPauses
        : undefined;
      if (happen !== undefined) afterReadingPauses = undefined;
      await happen?.();
      return rows as never;
    };
    const raced = await anEngine({ ...own, query }, cleanup, { access: {} });
    const { operations } = raced;
    const connect = () => aPlayedWorker(raced, { caller: RUNNER, tasks: [{ name: "bill" }] });
    await operations.taskPut({
      name: "bill",
      limits: [{ name: "customer", key: "${input.n}", count: 3 }],
    });
    await operations.holdSet(key, {});

    afterReadingPauses = () => operations.holdLift(key);
    await connect();
    assert.equal(afterReadingPauses, undefined);
    await connect();

    assert.deepEqual(await operations.limitList(), []);
  });

  for (const [task, change] of Object.entries({
    key: { key: "${input.m}" },
    keyless: { key: undefined },
    queue: { queue: "elsewhere" },
    weight: { count: undefined, weight: "1" },
  })) {
    it(`does not get around a paused key by changing its limit: ${task}`, async () => {
      const first = { name: "customer", key: "${input.n}", count: 3 };
      const second = { ...first, count: 5, ...change };
      const caller = await callerWith(["tasks:change"], [task]);
      const deploy = async (limit: typeof second) => {
        await caller.taskPut({ name: task, limits: [limit] });
        return (await limitsOf(`${task}/`)).map(([, count]) => count);
      };
      const key = { kind: "key", name: `${task}/customer=7` } as const;
      await deploy(first);
      await owner.holdSet(key, {});

      assert.deepEqual(await deploy(second), [3, second.count]);
      const [job] = await owner.submit([{ task, input: '{"n":7,"m":8}' }]);
      assert.match(JSON.stringify((await owner.jobGet(present(job).jobId)).holds), /key_paused/);
      assert.deepEqual(await deploy({ ...first, count: 4 }), [4]);
      await deploy(second);
      await owner.holdLift(key);
      assert.deepEqual(await deploy(second), [second.count]);
    });

    it(`replaces a changed limit when a worker connects after the resume: ${task}`, async () => {
      const name = `${task}-of-worker`;
      const first = { name: "customer", key: "${input.n}", count: 3 };
      const second = { ...first, count: 5, ...change };
      const connect = async () => {
        await aPlayedWorker(engine, { caller: RUNNER, tasks: [{ name, limits: [second] }] });
        return (await limitsOf(`${name}/`)).map(([, count]) => count);
      };
      const key = { kind: "key", name: `${name}/customer=7` } as const;
      await owner.taskPut({ name, limits: [first] });
      await owner.holdSet(key, {});

      assert.deepEqual(await connect(), [3, second.count]);
      await owner.holdLift(key);
      assert.deepEqual(await connect(), [second.count]);
    });
  }

  for (const [queue, kind] of [
    ["running", "turn_awaited"],
    ["dead", "key_blocked"],
    ["overdue", "limit_reached"],
  ] as const) {
    it(`is not told which ${queue} job of another task holds up its own`, async () => {
      await owner.limitPut({ name: queue, queue, count: 1, ordered: queue !== "overdue" });
      const worker = await aPlayedWorker(engine, {
        tasks: [{ name: "own" }, { name: "foreign" }],
        queues: [queue],
        slots: 2,
      });
      const first = await submit("foreign", queue);
      const attempt = refOf(await worker.job());
      const error = { code: "broken", message: "broken" };
      if (queue === "overdue") await overdueAttemptPut(db, attempt);
      if (queue === "dead")
        await worker.connection.outcomes([{ ...attempt, kind: "failed", error, durationMs: 1 }]);
      const id = await submit("own", queue);
      const watched = async (caller: Operations) => {
        for await (const job of caller.watchJob(id, AbortSignal.timeout(60_000)))
          if (job.holds?.some((one) => one.kind === kind)) return job;
        return undefined;
      };

      const seen = await watched(await callerWith(["jobs:read"], ["own"]));
      assert.equal(JSON.stringify(present(seen)).includes(first), false);
      for (const tasks of [undefined, ["own", "foreign"], ["own"]]) {
        const caller = await callerWith(["jobs:read"], tasks);
        const views = [
          await caller.jobGet(id),
          await caller.jobExplain(id),
          await caller.jobList({
            filter: { task: "own", queue },
            shared: { asked: "", ageMsMax: 60_000 },
          }),
        ];
        for (const text of views.map((view) => JSON.stringify(view))) {
          assert.ok(text.includes(kind), text);
          assert.equal(text.includes(first), tasks?.length !== 1, text);
        }
      }
    });
  }

  it("emits or subscribes with a built-in role, and not with a custom role of a like name", async () => {
    const holderOf = async (...roles: string[]) => {
      const { key } = await owner.keyCreate({ name: "shop", roles });
      return engine.entrance.enter({ namespace: undefined, from: { authorization: key } });
    };
    for (const name of ["emitter", "subscriber"]) await owner.rolePut({ name, permissions: [] });
    const earlier = await holderOf("worker", "submitter", "emitter", "subscriber");
    const [emitter, subscriber] = [
      await holderOf("emitter@baton"),
      await holderOf("subscriber@baton"),
    ];
    const [spec, event] = [
      { event: "sold", task: "own" },
      { name: "sold", payload: "{}" },
    ];

    await subscriber.workflowPut({ name: "sale", steps, cancelOn: [RULE] });
    await subscriber.appSubscriptionPut(spec);
    await subscriber.appSubscriptionPut({ event: "sold", workflow: "sale" });

    assert.equal((await emitter.appEventEmit(event)).subscriberCount, 2);
    for (const caller of [earlier, emitter])
      await assert.rejects(caller.appSubscriptionPut(spec), DENIED);
    for (const caller of [earlier, subscriber])
      await assert.rejects(caller.appEventEmit(event), DENIED);
  });
});
