/** A schedule or subscriber whose name has changed does its work under one name, unless an operator says that both are meant. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aNamespace } from "./a-namespace.ts";
import { aTask, RARELY } from "./a-shop.ts";

const scheduled = (name: string) => aTask("bill").schedule({ name, ...RARELY });
const subscribers = (...names: string[]) => names.map((name) => aTask(name, { on: "placed" }));

describe("a probable rename", () => {
  const baton = new TestedBaton();
  const aPlace = (t: TestContext) => {
    const place = aNamespace(baton, t);
    const { client } = place;
    return {
      ...place,
      schedules: async () =>
        (await Array.fromAsync(client.schedules.list())).map(({ name }) => name).join(),
      /** Emits an event. @returns the tasks that have run for it */
      handlers: async () => {
        const { id } = await client.emit("placed", {});
        const { deliveries } = await client.appEvents.get("placed", id);
        const jobIds = deliveries.flatMap(({ jobId }) => jobId ?? []);
        return (await Promise.all(jobIds.map((one) => client.job(one).result())))
          .map(String)
          .sort()
          .join();
      },
      question: async () =>
        (await client.deployments.list()).notes.find(({ risk }) => risk === "declaration_refused"),
    };
  };

  it("keeps the schedule of a rollback waiting until the other name is deleted", async (t) => {
    const { client, deploy, schedules, question } = aPlace(t);
    const older = { source: "shop", tasks: [scheduled("old")] };
    await (await deploy(older)).drain();
    const next = await deploy({ source: "shop", tasks: [scheduled("new")], prune: true });

    await deploy(older);
    await next.drain();

    assert.equal(await schedules(), "new");
    assert.match((await question())?.command ?? "", /schedules delete new/);
    await client.schedules.delete("new");
    await until(async () => (await schedules()) === "old");
    assert.equal(await question(), undefined);
  });

  it("lets both names run after a reset, also through a restart", async (t) => {
    const { client, deploy, schedules, question } = aPlace(t);
    const older = { source: "shop", tasks: [scheduled("old")] };
    const first = await deploy(older);
    await (await deploy({ source: "shop", tasks: [scheduled("new")], prune: true })).drain();
    assert.equal(await schedules(), "new");

    await client.deployments.reset("schedule", "old");

    await first.drain();
    await deploy(older);
    assert.deepEqual([await schedules(), await question()], ["new,old", undefined]);
  });

  it("keeps the events that the subscriber of a rollback misses while it waits", async (t) => {
    const { client, deploy, handlers, question } = aPlace(t);
    const code = (name: string, version: string) => ({
      ...{ source: "shop", version, prune: version === "2" },
      tasks: subscribers(name),
    });
    const subscribed = async () => (await client.appEvents.subscriptions())[0] ?? assert.fail();
    await deploy(code("mail", "1"));
    const mail = await subscribed();
    const renaming = await deploy(code("notify", "2"));
    await deploy(code("notify", "3"));
    await renaming.drain();

    assert.equal(await handlers(), "notify");
    const notify = await subscribed();
    assert.match((await question())?.command ?? "", new RegExp(`unsubscribe ${notify.id}`));
    await client.appEvents.unsubscribe(notify.id);
    await until(async () => (await client.appEvents.subscriptions()).length === 1);
    assert.equal((await client.countJobs({ task: "mail" })).counts.succeeded, 0);
    await client.appEvents.replayMissed(mail.id);
    await until(async () => (await client.countJobs({ task: "mail" })).counts.succeeded === 1);
  });

  it("is refused if one new subscriber takes the place of several", async (t) => {
    const { deploy, handlers } = aPlace(t);
    await deploy({ source: "shop", tasks: subscribers("mail", "sms") });

    const refusal = await deploy({ source: "shop", tasks: subscribers("notify") }).catch(String);

    assert.equal(await handlers(), "mail,sms");
    assert.match(JSON.stringify(refusal), /If that is a rename/);
  });

  for (const source of ["shop", undefined])
    it(`activates one name if both versions first start together, with the source ${source}`, async (t) => {
      const { deploy, handlers, schedules, question } = aPlace(t);
      const code = (name: string) => ({ source, tasks: [scheduled(name), ...subscribers(name)] });

      await Promise.allSettled([deploy(code("mail")), deploy(code("notify"))]);

      assert.match(await handlers(), /^(mail|notify)$/);
      assert.match(await schedules(), /^(mail|notify)$/);
      assert.notEqual(await question(), undefined);
    });

  it("is not suspected between programs without a source that share only a built-in task", async (t) => {
    const { deploy, handlers } = aPlace(t);

    for (const name of ["mail", "audit"])
      await deploy({ tasks: [aTask("echo"), aTask(name, { on: "placed" }).schedule(RARELY)] });

    assert.equal(await handlers(), "audit,mail");
  });

  it("is not suspected when one of two pools gets another subscriber", async (t) => {
    const { deploy, handlers } = aPlace(t);
    await deploy({ source: "shop", tasks: subscribers("mail", "sms") });
    await deploy({ source: "shop", tasks: [aTask("resize")] });

    await deploy({ source: "shop", tasks: [aTask("resize"), ...subscribers("audit")] });

    assert.equal(await handlers(), "audit,mail,sms");
  });
});
