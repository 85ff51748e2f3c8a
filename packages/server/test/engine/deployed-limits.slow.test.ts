/** What a deployment that changes limits does to the jobs and the state that exist. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { Fatal, task } from "@baton/sdk";

import { LANES_MAX } from "../../src/base/limits.ts";
import { aNamespace } from "../deployments/a-namespace.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

const rate = { count: 3, perMs: 86_400_000, isWindowed: true };
const ORDER = { key: "${input.account}", ordered: true };

describe("the limits of a deployment", () => {
  const baton = new TestedBaton();
  const aBank = (t: TestContext) => {
    const place = aNamespace(baton, t);
    const { client, namespace } = place;
    const started: unknown[] = [];
    const gate = Promise.withResolvers<void>();
    t.after(() => gate.resolve());
    const run = async (input: { readonly isBad?: boolean; readonly isSlow?: boolean }) => {
      if (input.isBad) throw new Fatal("The ledger is closed.");
      started.push(input);
      if (input.isSlow) await gate.promise;
    };
    const code = (version: string, limits?: readonly object[], name = "pay") => ({
      ...{ source: "bank", version, prune: true },
      tasks: [task({ name, run, ...(limits && ({ limits } as object)) })],
    });
    const fill = (count: number) =>
      client.enqueueMany(Array.from({ length: count }, () => ({ task: "pay", input: {} })));
    const count = async (condition: string): Promise<number> => {
      const { rows } = await baton.pool.query<{ count: number }>(
        `select count(*)::integer from baton.job join baton.lane on lane.id = lane_id
          where namespace_id = (select id from baton.namespace where name = $1) and ${condition}`,
        [namespace],
      );
      return rows[0]?.count ?? 0;
    };
    /** Until every job has either ended or waits for a limit. */
    const rest = () => until(async () => (await count("state <> 'waiting'")) === 0);
    /** Deploys code, and stops its worker, until that has had the effect. */
    const leave = async (options: ReturnType<typeof code>, left: readonly string[] = []) => {
      await place.declare(options);
      const names = (await client.limits.list()).map(({ name }) => name);
      assert.deepEqual(names, left);
    };
    const inactive = async () =>
      (await client.deployments.list()).inactive.map(({ title }) => title);
    return { ...place, inactive, started, gate, code, fill, count, rest, leave };
  };

  it("hold for the backlog when they are added", async (t) => {
    const { declare, deploy, code, fill, rest, started } = aBank(t);
    await declare(code("1"));
    await fill(200);

    await deploy(code("2", [{ rate }]));

    await rest();
    assert.equal(started.length, 3);
  });

  it("do not spread to the namespace when a command has an empty or no task", async (t) => {
    const { declare, client, code } = aBank(t);
    await declare(code("1"));
    await client.limits.set({ name: "payments", task: "pay", count: 1 });

    for (const limit of [
      { name: "new", task: "" },
      { name: "new", queue: "" },
      { name: "payments" },
    ])
      await assert.rejects(client.limits.set({ ...limit, count: 5 }), { code: "invalid_argument" });

    assert.partialDeepStrictEqual(await client.limits.list(), [{ task: "pay", count: 1 }]);
  });

  it("reach the backlog later if its namespace has no room for another lane yet", async (t) => {
    const { declare, deploy, client, code, fill, rest, started, namespace } = aBank(t);
    await declare(code("1"));
    await fill(20);
    await baton.pool.query(
      `insert into baton.lane (namespace_id, queue, task)
       select id, 'default', 'filler-' || n from baton.namespace, generate_series(2, $2::integer) as n where name = $1`,
      [namespace, LANES_MAX],
    );

    await assert.rejects(client.limits.set({ name: "daily", task: "pay", rate }), {
      code: "resource_exhausted",
    });
    // The last lane stays. Otherwise the new lane would get the id of a deleted one, which the server may have in its cache.
    await baton.pool.query(
      "delete from baton.lane where task like 'filler-%' and id < (select max(id) from baton.lane where task like 'filler-%')",
    );

    await until(
      async () =>
        (await baton.pool.query("select from baton.limit_change where not is_again")).rowCount ===
        0,
    );
    await deploy(code("1"));
    await rest();
    assert.equal(started.length, 3);
  });

  it("hold for the waiting jobs of an old worker when they are renamed", async (t) => {
    const { deploy, code, fill, rest, started } = aBank(t);
    await deploy(code("1", [{ rate }]));
    await fill(200);
    await rest();

    await deploy(code("2", [{ name: "daily", rate }]));

    await rest();
    assert.equal(started.length, 3);
  });

  it("keep a used rate and a paused key through a rename and its rollback", async (t) => {
    const { deploy, client, code, rest, started } = aBank(t);
    const limit = { key: "${input.account}", rate };
    const pay = async (...accounts: string[]) => {
      for (const account of accounts) await client.enqueue("pay", { account });
      await rest();
    };
    await deploy(code("1", [limit]));
    await client.holds.pause("key", "pay/limit=B");
    await pay("A", "A");

    const renamed = await deploy(code("2", [{ ...limit, name: "daily" }]));
    await pay("A", "A", "B");
    await renamed.drain();
    await pay("A", "B");

    assert.deepEqual(started, [{ account: "A" }, { account: "A" }, { account: "A" }]);
  });

  it("keep the backlog from starting until all of it has them", async (t) => {
    const { declare, deploy, code, fill, rest, started, client } = aBank(t);
    await declare(code("1"));
    for (let left = 12; left > 0; left -= 1) await fill(1_000);
    await client.enqueue("pay", {}, { priority: 5 });

    await deploy(code("2", [{ rate }]));

    await rest();
    assert.equal(started.length, 3);
  });

  it("leave a paused task paused", async (t) => {
    const { declare, code, fill, count, client } = aBank(t);
    await declare(code("1"));
    await fill(2);
    await client.holds.pause("task", "pay");

    await declare(code("2", [{ rate }]));

    assert.equal(await count("is_held and is_limited"), 2);
  });

  for (const [how, between] of [
    ["its limit", ["2"]],
    ["its task", ["2", undefined, "other"]],
    ["its rate", ["2", [{ count: 9 }]]],
  ] as const)
    it(`continue a rate when ${how} returns`, async (t) => {
      const { deploy, code, fill, rest, started, leave } = aBank(t);
      const first = await deploy(code("1", [{ rate }]));
      await fill(3);
      await rest();
      await first.drain();
      await leave(code(between[0], between[1], between[2]), between[1] ? ["pay/limit"] : []);

      await deploy(code("3", [{ rate }]));

      await fill(3);
      await rest();
      assert.equal(started.length, 3);
    });

  for (const [how, order, between] of [
    ["an order", ORDER, undefined],
    ["a shared order", { ...ORDER, sharedAs: "account" }, undefined],
    ["the order of a limit", ORDER, [{ count: 9 }]],
    ["blocking", ORDER, [{ ...ORDER, whenDead: "skip" }]],
  ] as const)
    it(`keep jobs behind a dead one when ${how} returns`, async (t) => {
      const { deploy, client, code, rest, started, leave } = aBank(t);
      const first = await deploy(code("1", [order]));
      const dead = await client.enqueue("pay", { account: "A", isBad: true });
      await rest();
      await first.drain();
      await leave(code("2", between), between ? ["pay/limit"] : []);

      await deploy(code("3", [order]));

      const next = await client.enqueue("pay", { account: "A" });
      await rest();
      assert.deepEqual(started, []);
      await client.limits.skip(dead.id);
      await next.result();
    });

  it("do not block again with a dead job that was skipped meanwhile", async (t) => {
    const { deploy, client, code, rest, leave } = aBank(t);
    const first = await deploy(code("1", [ORDER]));
    const dead = await client.enqueue("pay", { account: "A", isBad: true });
    await rest();
    await first.drain();
    await leave(code("2"));
    await client.limits.skip(dead.id);

    await deploy(code("3", [ORDER]));

    await (await client.enqueue("pay", { account: "A" })).result();
  });

  it("pause a key again when its limit returns, unless it was resumed", async (t) => {
    const { declare, deploy, client, code, rest, started, leave } = aBank(t);
    const limits = [{ key: "${input.account}", count: 2 }];
    await declare(code("1", limits));
    await client.holds.pause("key", "pay/limit=A", { reason: "fraud" });
    await client.holds.pause("key", "pay/limit=B");
    const before = (await client.holds.list()).filter(({ name }) => name.endsWith("A"));
    await leave(code("2"));
    assert.deepEqual(await client.holds.list(), []);
    await client.holds.resume("key", "pay/limit=B");

    await deploy(code("3", limits));

    for (const account of ["A", "B"]) await client.enqueue("pay", { account });
    await rest();
    assert.deepEqual(started, [{ account: "B" }]);
    assert.deepEqual(await client.holds.list(), before);
  });

  it("count the running jobs when a concurrency limit returns", async (t) => {
    const { deploy, client, code, count, started, gate } = aBank(t);
    await deploy(code("1", [{ count: 1 }]));
    await client.enqueue("pay", { isSlow: true });
    await until(() => started.length === 1);
    await deploy(code("2", [{ name: "other", count: 9 }]));

    await deploy(code("3", [{ count: 1 }]));

    const next = await client.enqueue("pay", {});
    await until(async () => (await count("state = 'waiting'")) === 1);
    gate.resolve();
    await next.result();
  });

  it("apply without versions whenever a running worker declares them", async (t) => {
    const { deploy, client, code, fill, rest, started, inactive } = aBank(t);
    const names = async () => (await client.limits.list()).map(({ name }) => name);
    const first = await deploy(code("", [{ count: 5 }, { name: "daily", rate }]));
    await fill(2);
    await rest();
    await deploy(code("", [{ count: 2 }]));
    assert.deepEqual(await names(), ["pay/daily", "pay/limit"]);
    await first.drain();
    await until(async () => (await inactive()).length === 1);

    await deploy(code("", [{ count: 5 }, { name: "daily", rate }]));

    assert.deepEqual(await names(), ["pay/daily", "pay/limit"]);
    assert.equal((await client.limits.list())[1]?.count, 2);
    await fill(20);
    await rest();
    assert.equal(started.length, 3);
  });

  it("keep an order without versions when its only declaring worker restarts", async (t) => {
    const { deploy, client, code, rest, started, inactive } = aBank(t);
    const first = await deploy(code("", [ORDER]));
    await client.enqueue("pay", { account: "A", isBad: true });
    await rest();
    await deploy(code(""));
    await first.drain();
    await until(async () => (await inactive()).length === 1);

    await deploy(code("", [ORDER]));

    await client.enqueue("pay", { account: "A" });
    await rest();
    assert.deepEqual(started, []);
  });

  it("do not return with the restart of an older version", async (t) => {
    const { deploy, client, code, inactive } = aBank(t);
    const first = await deploy(code("1", [{ rate }]));
    await deploy(code("2"));
    await first.drain();
    await until(async () => (await inactive()).length === 1);

    await deploy(code("1", [{ rate }]));

    assert.deepEqual(await client.limits.list(), []);
  });

  it("are listed as inactive with their task, until they return", async (t) => {
    const { declare, code, leave, inactive } = aBank(t);
    await declare(code("1", [{ count: 1 }]));

    await leave(code("2"));
    assert.deepEqual(await inactive(), ['The limit "pay/limit"']);
    await leave(code("3", undefined, "other"));
    assert.deepEqual(await inactive(), ['The task "pay"', 'The limit "pay/limit"']);

    await declare(code("4", [{ count: 1 }]));
    assert.deepEqual(await inactive(), ['The task "other"']);
  });

  it("are no longer listed once a command has deleted them or their task", async (t) => {
    const { declare, client, code, leave, inactive } = aBank(t);
    await declare(code("1", [{ count: 1 }, { name: "daily", rate }]));
    await leave(code("2", undefined, "other"));

    await client.limits.delete("pay/limit");
    assert.deepEqual(await inactive(), ['The task "pay"', 'The limit "pay/daily"']);
    await client.tasks.delete("pay");
    assert.deepEqual(await inactive(), []);

    await leave(code("3", [{ count: 1 }]), ["pay/limit"]);
  });

  it("leave a pruned task paused when it returns", async (t) => {
    const { declare, code, fill, count, client, leave, inactive } = aBank(t);
    await declare(code("1", [{ rate }]));
    await client.holds.pause("task", "pay", { reason: "audit" });
    const before = await client.holds.list();
    await leave(code("2", undefined, "other"));
    assert.ok((await inactive()).includes('The task "pay"'));

    await declare(code("3", [{ rate }]));

    await fill(2);
    assert.equal(await count("is_held"), 2);
    assert.deepEqual(await client.holds.list(), before);
  });

  it("start anew after the task was deleted by a command", async (t) => {
    const { deploy, client, code, fill, rest, started, leave } = aBank(t);
    const first = await deploy(code("1", [{ rate }]));
    await fill(3);
    await rest();
    await first.drain();
    await leave(code("2", undefined, "other"));
    await client.tasks.delete("pay");

    await deploy(code("3", [{ rate }]));

    await fill(3);
    await rest();
    assert.equal(started.length, 6);
  });
});
