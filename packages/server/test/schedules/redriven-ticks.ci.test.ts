/** A tick that an operator tries again respects the overlap of its schedule. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, task, type Client } from "@baton/sdk";

import { aNamespace } from "../deployments/a-namespace.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

const RARELY = { name: "s", cron: "0 3 29 2 *", input: "${tick.id}" };

describe("a redriven tick", () => {
  const baton = new TestedBaton();

  /** Two ticks have failed, and a third has started. Its handler, and later ones, return when the test says so. */
  async function aFailedSchedule(t: TestContext, isRun: boolean) {
    const { client, deploy } = aNamespace(baton, t);
    let isBroken = true;
    const active = new Map<string, () => void>();
    const started: string[] = [];
    const run = async (id: string) => {
      if (isBroken) throw new Error("declined");
      started.push(active.size === 0 ? id : `${id} beside another`);
      await new Promise<void>((resolve) => active.set(id, resolve));
    };
    const stepped = durable({
      name: "bill",
      run: (id: string, ctx) => ctx.step("bill", () => run(id), { maxAttempts: 1 }),
    });
    await deploy(
      isRun
        ? { tasks: [], workflows: [stepped.schedule(RARELY)] }
        : { tasks: [task({ name: "bill", maxAttempts: 1, run }).schedule(RARELY)] },
    );
    const tick = async () => (await client.schedules.run("s")).id;
    const failed = [await tick(), await tick()];
    await until(async () => (await client.schedules.get("s")).failureCount === 2);
    isBroken = false;
    const finish = async (id: string) => {
      await until(() => active.has(id));
      active.get(id)?.();
      active.delete(id);
    };
    const idle = async () => {
      await until(async () => (await client.schedules.get("s")).runningCount === 0);
      return client.schedules.get("s");
    };
    return { client, failed, started, tick, finish, idle };
  }

  for (const [way, isRun, redrive] of [
    ["redrive", false, (client: Client, id: string) => client.redrive(id)],
    ["bulk redrive", false, (client: Client) => client.redriveMany({ task: "bill" })],
    ["retry of its run", true, (client: Client, id: string) => client.runs.retry(id)],
    ["restart of its run", true, (client: Client, id: string) => client.runs.restart(id)],
  ] as const) {
    it(`waits for the running tick after a ${way}, and says so`, async (t) => {
      const { client, failed, started, tick, finish, idle } = await aFailedSchedule(t, isRun);
      const current = await tick();
      await until(() => started.length === 1);

      for (const id of failed) await redrive(client, id);
      const { holds } = await client.explain(isRun ? "run" : "job", failed[0] ?? "");
      for (const id of [current, ...failed]) await finish(id);

      assert.match(holds.map(({ message }) => message).join(), /running tick of its schedule/);
      assert.doesNotMatch(holds.map(({ message }) => message).join(), /has paused itself/);
      assert.deepEqual(started, [current, ...failed]);
      assert.equal((await idle()).failureCount, 0);
    });
  }

  it("ends the failure of its schedule by succeeding", async (t) => {
    const { client, failed, finish, idle } = await aFailedSchedule(t, false);

    await client.redriveMany({ task: "bill" });
    for (const id of failed) await finish(id);

    assert.equal((await idle()).failureCount, 0);
    assert.ok((await client.risks()).every(({ kind }) => kind !== "schedule_failing"));
  });

  it("passes a waiting one that was cancelled", async (t) => {
    const { client, failed, started, tick, finish } = await aFailedSchedule(t, false);
    const [first = "", second = ""] = failed;
    const current = await tick();
    await client.redriveMany({ task: "bill" });

    await client.job(first).cancel();
    for (const id of [current, second]) await finish(id);

    assert.deepEqual(started, [current, second]);
  });

  for (const isRun of [false, true])
    it(`does not wait for a tick that waits behind it in an order (run: ${isRun})`, async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const billed: string[] = [];
      let isBroken = true;
      const run = (id: string) => (isBroken ? Promise.reject(new Error("no")) : billed.push(id));
      const bill = task({ name: "bill", maxAttempts: 1, limits: [{ ordered: true }], run });
      const outer = durable({
        name: "outer",
        run: (id: string, ctx) => ctx.call("bill", bill, id),
      });
      await deploy(
        isRun
          ? { tasks: [bill], workflows: [outer.schedule(RARELY)] }
          : { tasks: [bill.schedule(RARELY)] },
      );
      const { id: dead } = await client.schedules.run("s");
      await until(async () => (await client.schedules.get("s")).failureCount === 1);
      isBroken = false;
      const { id: blocked } = await client.schedules.run("s");

      await (isRun ? client.runs.retry(dead) : client.redrive(dead));

      await until(() => billed.length === 2);
      assert.deepEqual(billed, [dead, blocked]);
    });
});
