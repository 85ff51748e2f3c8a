/** What operators see of deployments, and the commands that they are told to run. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { PERMISSIONS } from "../../src/base/scope.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aShop, aTask, RARELY, WITH_ACCESS } from "./a-shop.ts";
import { order } from "./shop-functions.ts";

describe("baton deployments", () => {
  const baton = new TestedBaton(WITH_ACCESS);

  it("prints commands that end every note and override", async (t) => {
    const { client, deploy, run, namespace } = aShop(baton, t);
    const code = (name: string) =>
      aTask(name, { on: "placed", limits: [{ count: 1 }] }).schedule(RARELY);
    await (await deploy([code("left"), aTask("edited"), aTask("taken")])).drain();
    await client.appEvents.subscribe({ event: "placed", task: "taken", filter: "false" });
    await client.schedules.put({ name: "taken", task: "left", cron: "0 4 29 2 *" });
    await (await deploy(["left", "edited", "taken"].map(code))).drain();
    await deploy([code("edited"), code("taken")], { version: "2", workflows: [order] });
    await client.tasks.put({ name: "edited", maxAttempts: 7 });
    await client.limits.set({ name: "taken/limit", task: "taken", count: 9 });
    await client.schedules.delete("edited");
    await client.appEvents.subscribe({ event: "placed", task: "edited", filter: "false" });
    await client.workflows.put({ name: "order", steps: { one: { pass: 1 } } });

    const { stdout } = await run(`baton deployments --namespace ${namespace}`);
    const commands = stdout.match(/(?<=^ {2}(npx )?)baton .*/gm) ?? [];
    assert.equal(commands.length, 10, stdout);
    assert.match(stdout, /count: 9 -> 1/);
    for (const command of [...commands, ...commands.filter((one) => /reset|tasks/.test(one))]) {
      const { exitCode, stderr } = await run(command);
      assert.equal(exitCode, 0, `${command}: ${stderr}`);
    }

    const { notes, overrides } = await client.deployments.list();
    assert.deepEqual([...notes, ...overrides], []);
    assert.deepEqual(
      [
        ...(await client.tasks.list()).map(({ name, maxAttempts }) =>
          maxAttempts === 7 ? 7 : name,
        ),
        ...(await client.limits.list()).map(({ count }) => count),
        ...(await client.appEvents.subscriptions()).map(({ source, filter }) => filter ?? source),
        ...(await Array.fromAsync(client.schedules.list())).map(({ summary }) =>
          summary.includes("3:00"),
        ),
      ],
      ["edited", "function:order", "taken", 1, 1, "shop", "shop", true, true],
    );
    await until(async () => {
      const { rowCount } = await baton.pool.query(
        "select from baton.audit where audit::text ~ 'overrideReset.*limit taken/limit'",
      );
      return rowCount !== 0;
    });
  });

  it("lets a rollback restore what was deleted as left over", async (t) => {
    const { client, deploy, run } = aShop(baton, t);
    const code = [aTask("a", { on: "placed" }).schedule(RARELY)];
    await (await deploy(code)).drain();
    const next = await deploy([aTask("b")]);
    for (const { risk, command } of (await client.deployments.list()).notes)
      if (risk !== "task_undeclared") await run(command);
    assert.deepEqual(await client.appEvents.subscriptions(), []);
    await deploy(code);
    await next.drain();
    assert.equal((await client.appEvents.subscriptions()).length, 1);
    assert.equal((await client.schedules.get("a")).name, "a");
  });

  it("resets only with the permission of that kind, and says when no worker can apply it", async (t) => {
    const { client, clientOf, aKey, deploy } = aShop(baton, t);
    const code = [aTask("a", { limits: [{ count: 1 }] })];
    await (await deploy(code)).drain();
    await client.limits.delete("a/limit");
    const reset = async (permissions: readonly string[], name = "a/limit") =>
      clientOf(await aKey(permissions)).deployments.reset("limit", name);

    await assert.rejects(reset(PERMISSIONS.filter((one) => one !== "queues:change")), {
      code: "permission_denied",
    });
    await assert.rejects(reset(["queues:change"], "a/typo"), /No code declares/);
    assert.deepEqual(await reset(["queues:change"]), { isPending: true });
    await deploy(code);
    assert.equal((await client.limits.list()).length, 1);
  });

  it("prunes a task and its overrides only with tasks:change, and audits that", async (t) => {
    const { client, aKey, deploy, namespace } = aShop(baton, t);
    await (await deploy([aTask("idle", { limits: [{ count: 1 }] })])).drain();
    await client.tasks.put({ name: "idle", maxAttempts: 7 });
    const warnings: string[] = [];
    const warn = (message: string) => void warnings.push(message);
    const logger = { debug: () => undefined, info: () => undefined, warn, error: warn };
    const prune = async (version: string, ...more: string[]) => {
      const apiKey = await aKey(["workers:connect", ...more]);
      await deploy([aTask("other")], { apiKey, version, prune: true, logger });
      return (await client.tasks.list()).find(({ name }) => name === "idle")?.maxAttempts;
    };

    assert.equal(await prune("998"), 7);
    assert.match(
      warnings.join(),
      /not pruned, because the worker lacks the permission tasks:change/,
    );
    assert.equal(await prune("999", "tasks:change"), undefined);

    const audited = async (operation: string) =>
      (await client.audit.list({ namespace, operation })).items.map(({ object }) => object);
    await until(async () => (await audited("taskDelete")).includes("idle"));
    assert.deepEqual(await audited("overrideReset"), ["task idle"]);
  });

  it("deletes no task that is in use", async (t) => {
    const { client, deploy } = aShop(baton, t);
    const refused = (message: RegExp, name = "a") =>
      assert.rejects(client.tasks.delete(name), { code: "change_refused", message });
    const worker = await deploy([aTask("a")], { workflows: [order] });
    await refused(/a worker has it/);
    await worker.drain();
    await refused(/runs a workflow/, "function:order");
    const job = await client.enqueue("a", {});
    await refused(/unfinished jobs/);
    await job.cancel();
    await client.schedules.put({ name: "s", task: "a", ...RARELY });
    await refused(/the schedule "s"/);
    await client.schedules.delete("s");
    const { id } = await client.appEvents.subscribe({ event: "placed", task: "a" });
    await refused(/the subscription/);
    await client.appEvents.unsubscribe(id);
    for (const wasPresent of [true, false])
      assert.deepEqual(await client.tasks.delete("a"), { wasPresent });
  });

  it("shows readers only their kinds and payloads", async (t) => {
    const { client, clientOf, aKey, deploy } = aShop(baton, t);
    const code = (n: number) => {
      const input = { [`private${n}`]: "private" };
      return [
        aTask("a", { on: { event: "placed", input }, limits: [{ count: n }] }).schedule({
          ...RARELY,
          input,
        }),
      ];
    };
    for (const n of [1, 2]) await deploy(code(n));
    await client.limits.delete("a/limit");
    const without = async (permission: string) =>
      clientOf(await aKey(PERMISSIONS.filter((one) => one !== permission))).deployments;

    for (const [permission, sign] of Object.entries({
      "payloads:read": /private/,
      "queues:read": /limit/,
      "schedules:read": /schedule/,
      "app_events:read": /placed/,
    })) {
      assert.match(JSON.stringify(await client.deployments.list()), sign);
      assert.doesNotMatch(JSON.stringify(await (await without(permission)).list()), sign);
    }
    const check = JSON.stringify(await (await without("payloads:read")).check({ tasks: code(3) }));
    assert.match(check, /\(hidden\)/);
    assert.doesNotMatch(check, /private/);
  });

  it("replays the events that came before their subscriber, once", async (t) => {
    const { client, deploy, run, namespace } = aShop(baton, t);
    await deploy([aTask("a")]);
    for (const id of "12") await client.emit("placed", {}, { id });
    await deploy([aTask("a", { on: "placed" })]);
    for (const which of ["1", "--all", "1"])
      await run(`baton app-events retry placed ${which} --untaken --namespace ${namespace}`);
    for (const id of "12")
      assert.equal((await client.appEvents.get("placed", id)).deliveries.length, 1);
  });
});
