import { deploy } from "../functions.ts";
import { endsOfTask, same } from "../jobs.ts";
import type { HarmlessProgram, HarmlessPrograms } from "../program.ts";

function eventsAtFullLimit(whenFull: "drop" | "replace" | "refuse"): HarmlessProgram {
  return {
    rows: [],
    outcome: [1, 2, 3],
    async run(site) {
      await site.work({ tasks: [same(site, { on: "ordered", limits: [{ count: 1, whenFull }] })] });
      await site.client.queues.pause("default");
      for (const order of [1, 2, 3]) await site.client.emit("ordered", order);
      await site.client.queues.resume("default");
      return endsOfTask(site, "same", 1);
    },
  };
}

export const EVENTS: HarmlessPrograms = {
  "events wait at a limit that drops direct calls": eventsAtFullLimit("drop"),
  "events wait at a limit that replaces direct calls": eventsAtFullLimit("replace"),
  "events wait at a limit that refuses direct calls": eventsAtFullLimit("refuse"),
  "the event of one account passes a quarantined event of another account": {
    rows: ["Later events pass a quarantined one"],
    outcome: [{ account: "b", cents: 5 }],
    async run(site) {
      const on = {
        event: "booked",
        input: { account: "${payload.account}", cents: "${payload.cents}" },
      };
      await site.work({
        tasks: [same(site, { on, limits: [{ key: "${input.account}", ordered: true }] })],
      });
      await site.client.emit("booked", { account: "a" });
      await site.client.emit("booked", { account: "b", cents: 5 });
      return endsOfTask(site, "same", 1);
    },
  },
  "a run continues with a new input and the same key, and reads a buffered event": {
    rows: ["A run with a new input reads the signals"],
    outcome: { id: 7 },
    async run(site) {
      const signalOn = {
        event: "paid",
        key: "${payload.id}",
        runKey: "${input.id}",
        signal: "paid",
      };
      await deploy(
        site,
        async (ctx, input) => {
          if (input instanceof Object && "isRenewed" in input) return ctx.waitFor("paid");
          await ctx.waitFor("go");
          return ctx.continueAsNew({ id: 7, isRenewed: true });
        },
        { signalOn },
      );
      const run = await site.client.runs.start("order", { id: 7 });
      await site.client.emit("paid", { id: 7 });
      await site.client.runs.signal(run.id, { name: "go" });
      return run.result();
    },
  },
  "an event of 500 KB starts twenty subscribers": {
    rows: ["An app event makes all its inputs"],
    outcome: { subscriberCount: 20, quarantinedCount: 0 },
    async run(site) {
      const tasks = Array.from({ length: 20 }, (_, at) =>
        site.sdk.task({ name: `index-${at}`, on: "saved", run: () => null }),
      );
      await site.work({ tasks });
      const { subscriberCount, quarantinedCount } = await site.client.emit(
        "saved",
        "x".repeat(500_000),
      );
      return { subscriberCount, quarantinedCount };
    },
  },
  "a key that may only change workflows deletes a version with the same cancelOn as the next": {
    rows: ["Saving or deleting a workflow's version"],
    outcome: "cancelled: no effects",
    async run(site) {
      const { client } = site;
      const cancelOn = [{ event: "withdrawn", key: "${payload.id}", runKey: "${input.id}" }];
      for (const signal of ["paid", "settled"])
        await client.workflows.put({
          name: "order",
          cancelOn,
          steps: { pay: { wait: { signal } } },
        });
      await site.connect(await site.key(["workflows:change"])).workflows.delete("order", 1);
      const { id } = await client.runs.start("order", { id: 7 });
      await client.emit("withdrawn", { id: 7 });
      return site.endOfRun(id);
    },
  },
  "a worker with a narrow key omits on, and runs the jobs of the subscription": {
    rows: ["A worker that omits `on`"],
    outcome: ["ada"],
    async run(site) {
      await site.deploy({ tasks: [same(site, { on: "signup" })] });
      await site.deploy({ tasks: [same(site)], apiKey: await site.key("worker") });
      await site.client.emit("signup", "ada");
      return endsOfTask(site, "same", 1);
    },
  },
};
