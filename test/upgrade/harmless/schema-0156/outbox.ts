import { deploy } from "../functions.ts";
import { endsOfTask, same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";
import { anOutbox, inTransaction, relay } from "../transaction.ts";

export const OUTBOX: HarmlessPrograms = {
  "a direct message and the doctor pass an open transaction and an unrelated refused entry": {
    rows: ["A direct call overtakes", "`doctor` skips an outbox"],
    outcome: { failedChecks: [], messages: ["direct", "committed later"] },
    async run(shared) {
      const { url, pool } = await anOutbox(shared);
      const site = await shared.withOwnServer({ DATABASE_URL: url, BATON_OUTBOX: "on" });
      const { client } = site;
      await deploy(site, async (ctx) => [await ctx.waitFor("say"), await ctx.waitFor("say")]);
      const run = await client.runs.start("order", null, { uniqueKey: "7" });
      const to = { workflow: "order", key: "7" };
      await inTransaction(pool, (tx) =>
        client.runs.send({ ...to, key: "absent" }, { name: "say" }, { tx }),
      );
      const { findings } = await inTransaction(pool, async (tx) => {
        await client.runs.send(to, { name: "say", payload: "committed later" }, { tx });
        await client.runs.send(to, { name: "say", payload: "direct" });
        return client.diagnose();
      });
      const failedChecks = findings.filter((one) => JSON.stringify(one).includes("check_failed"));
      return { failedChecks, messages: await run.result() };
    },
  },
  "an event is emitted through the outbox": {
    rows: ["The SDKs write a run named `*app event`"],
    outcome: ["ada"],
    async run(site) {
      const { pool } = await anOutbox(site);
      await site.work({ tasks: [same(site, { on: "signup" })] });
      await inTransaction(pool, (tx) => site.client.emit("signup", "ada", { tx }));
      relay(site, pool);
      return endsOfTask(site, "same", 1);
    },
  },
  "the options of an outbox entry carry an input of 900 KB for the run that it starts": {
    rows: ["An outbox entry's options"],
    outcome: "900000 characters",
    async run(site) {
      const { pool } = await anOutbox(site);
      await deploy(site, (ctx, text) =>
        ctx.step("count", site.effect(`${String(text).length} characters`)),
      );
      const to = { workflow: "order", key: "7", start: { input: "x".repeat(900_000) } };
      await inTransaction(pool, (tx) => site.client.runs.send(to, { name: "say" }, { tx }));
      relay(site, pool);
      return site.until("the run", () => site.effects[0]);
    },
  },
};
