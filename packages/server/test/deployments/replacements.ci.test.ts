/** A subscription or schedule never applies beside the one that has replaced it, and keeps what an operator did to it. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task, type Client } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";
import { aNamespace } from "./a-namespace.ts";

const RARELY = { cron: "0 3 29 2 *" };
const aTask = (name: string, on: string[] = []) => task({ name, on, run: () => name });
const shop = (...tasks: ReturnType<typeof aTask>[]) => ({ tasks, source: "shop", prune: true });
const scheduled = (name: string) => shop(aTask("a").schedule({ name, ...RARELY }));

async function triggers(client: Client): Promise<string> {
  const schedules = await Array.fromAsync(client.schedules.list());
  return [
    ...(await client.appEvents.subscriptions()).map(
      (one) => `${one.task} on ${one.event}${one.filter ? " filtered" : ""}`,
    ),
    ...schedules.filter(({ pause }) => !pause).map(({ name, description }) => description ?? name),
  ].join(", ");
}

describe("replaced subscriptions and schedules", () => {
  const baton = new TestedBaton();

  it("switch at once when they move between tasks that both versions have", async (t) => {
    const { client, deploy } = aNamespace(baton, t);
    await deploy(shop(aTask("a", ["placed"]).schedule(RARELY), aTask("b")));
    const next = await deploy(shop(aTask("a"), aTask("b", ["placed"]).schedule(RARELY)));
    assert.equal(await triggers(client), "b on placed, b");
    await next.drain();
    assert.equal(await triggers(client), "a on placed, a");
  });

  it("switch at once when a task is renamed without a new version", async (t) => {
    const { client, deploy } = aNamespace(baton, t);
    for (const name of ["a", "b"])
      await deploy({ ...shop(aTask(name, ["placed"])), version: "1.0.0" });
    assert.equal(await triggers(client), "b on placed");
  });

  for (const [name, event] of [
    ["a", "paid"],
    ["b", "placed"],
  ] as const)
    it(`leave with a rollback, and return with the operator's filter: ${name} on ${event}`, async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      await deploy(shop(aTask("a", ["placed"])));
      const next = await deploy(shop(aTask(name, [event])));
      await client.appEvents.subscribe({ task: name, event, filter: "payload.total > 0" });
      await next.drain();
      assert.equal(await triggers(client), "a on placed");
      await deploy(shop(aTask(name, [event])));
      assert.equal(await triggers(client), `${name} on ${event} filtered`);
    });

  it("keep a pause through a removal and its rollback, and are listed meanwhile", async (t) => {
    const { client, deploy } = aNamespace(baton, t);
    const first = await deploy({ ...scheduled("dun"), version: "1" });
    const { id } = await client.schedules.pause("dun", { reason: "It sends wrong reminders." });
    const second = await deploy({ ...shop(aTask("a")), version: "2" });
    await first.drain();
    const { inactive } = await client.deployments.list();
    assert.deepEqual([inactive.map(({ name }) => name), await client.holds.list()], [["dun"], []]);

    await deploy({ ...scheduled("dun"), version: "1" });
    await second.drain();

    const returned = await client.schedules.get("dun");
    assert.deepEqual([returned.id, returned.pause?.reason], [id, "It sends wrong reminders."]);
  });

  for (const [what, change, expected] of [
    [
      "edit",
      ({ schedules }: Client) =>
        schedules.put({ name: "new", task: "a", description: "edited", ...RARELY }),
      "edited",
    ],
    ["pause", ({ schedules }: Client) => schedules.pause("new"), ""],
  ] as const)
    it(`leave with a rollback, and return with the operator's ${what}`, async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      await deploy(scheduled("old"));
      const next = await deploy(scheduled("new"));
      await change(client);
      await next.drain();
      assert.equal(await triggers(client), "old");
      await deploy(scheduled("new"));
      assert.equal(await triggers(client), expected);
      await deploy(scheduled("last"));
      await assert.rejects(client.schedules.get("new"), { code: "schedule_not_found" });
    });
});
