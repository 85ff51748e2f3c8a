import { setTimeout as sleep } from "node:timers/promises";

import {
  charge,
  decline,
  deploy,
  perform,
  play,
  playAcrossDeployment,
  playWithRetry,
  reach,
  type Code,
} from "../functions.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

const RETRY_ROW = "A retry of a function";
/** Longer than the 5 seconds after which a worker takes a replay for stuck. */
const SLOW_STEP_MS = 6_000;

function alertAndRetry(site: Site, earlierSteps: readonly string[]): Promise<string> {
  return playWithRetry(site, async (ctx, ship) => {
    await perform(site, ctx, ...earlierSteps);
    try {
      await ship();
    } catch (error) {
      await perform(site, ctx, "alert");
      throw error;
    }
  });
}

export const FUNCTIONS: HarmlessPrograms = {
  "a function that alerts in catch and rethrows is retried": {
    rows: [RETRY_ROW],
    outcome: "succeeded: alert, ship",
    run: (site) => alertAndRetry(site, []),
  },
  "a function that packs, fails to ship and alerts is retried": {
    rows: [RETRY_ROW],
    outcome: "succeeded: pack, alert, ship",
    run: (site) => alertAndRetry(site, ["pack"]),
  },
  "a function that cleans up in finally is retried": {
    rows: [RETRY_ROW],
    outcome: "succeeded: sweep, ship, sweep",
    run: (site) =>
      playWithRetry(site, async (ctx, ship) => {
        try {
          await ship();
        } finally {
          await ctx.cleanup(() => perform(site, ctx, "sweep"));
        }
      }),
  },
  "a function that reads after a refunded charge is retried": {
    rows: [RETRY_ROW],
    outcome: "succeeded: charge, refund, charge, ship",
    run: (site) =>
      playWithRetry(site, async (ctx, ship) => {
        await charge(site, ctx);
        await ctx.step("address", () => "Main Street");
        await ship();
      }),
  },
  "a retry omits a lookup that only the first reservation needed": {
    rows: ["After a retry, code of the same version"],
    outcome: "succeeded: release, ship",
    run: (site) =>
      playWithRetry(site, async (ctx, ship) => {
        const isAbroad = await ctx.step("reserve", () => site.effects.length === 0, {
          compensate: site.effect("release"),
        });
        if (isAbroad) await ctx.step("tariff", () => 5);
        await ship();
      }),
  },
  "a call that is not idempotent is repeated after its provider was busy": {
    rows: ["A call with `idempotent: false`"],
    outcome: "succeeded: pay",
    async run(site) {
      const pay = site.sdk.task({
        name: "pay",
        run(_input: unknown, { job }) {
          if (job.attempt === 1) throw new site.sdk.RetryAfter(1);
          site.effects.push("pay");
        },
      });
      await site.work({ tasks: [pay] });
      return play(site, (ctx) => ctx.call("pay", "pay", null, { idempotent: false }));
    },
  },
  "a deployment removes the last of two steps of one name": {
    rows: ["A step gets the record of a removed one"],
    outcome: "succeeded: log, pack, log, ship",
    run: (site) =>
      playAcrossDeployment(site, {
        async before(ctx) {
          await perform(site, ctx, "log", "pack", "log");
          await ctx.waitFor("go");
        },
        async after(ctx) {
          await perform(site, ctx, "log", "pack");
          await ctx.waitFor("go");
          await perform(site, ctx, "ship");
        },
        options: { removed: ["log"] },
      }),
  },
  "a deployment adds a compensation to a recorded step of a run that succeeds": {
    rows: ["A `compensate` that a deployment adds"],
    outcome: "succeeded: charge",
    run: (site) =>
      playAcrossDeployment(site, {
        before: (ctx) => perform(site, ctx, "charge").then(() => ctx.waitFor("go")),
        after: (ctx) => charge(site, ctx).then(() => ctx.waitFor("go")),
      }),
  },
  "a function catches Promise.all, and then fails by awaiting the late branch": {
    rows: ["A late failure in a caught `Promise.all`"],
    outcome: "failed (declined): charge, refund",
    run: (site) =>
      play(site, async (ctx) => {
        await charge(site, ctx);
        const late = ctx.sleep("pack", 50).then(() => ctx.step("ship", decline(site)));
        await Promise.all([ctx.step("mail", decline(site)), late]).catch(() => undefined);
        await late;
      }),
  },
  "runs queue at a shared limiter while another run waits inside try and catch": {
    rows: ["A dropped replay keeps the permits"],
    outcome: "succeeded: print, print, ship",
    async run(site) {
      let printer: Promise<unknown> = Promise.resolve();
      const print = () =>
        sleep(site.effects.length === 0 ? SLOW_STEP_MS : 0).then(site.effect("print"));
      const code: Code = async (ctx, role) => {
        if (role === "prints") return (printer = printer.then(() => ctx.step("print", print)));
        const next = await ctx.waitFor("go").then(
          () => "ship",
          () => "give up",
        );
        return perform(site, ctx, next);
      };
      await deploy(site, code);
      const { runs } = site.client;
      const { id } = await runs.start("order", "waits");
      await reach(site, id, "signal:go");
      for (const run of await runs.startMany("order", ["prints", "prints"]))
        await site.endOfRun(run.id);
      await runs.signal(id, { name: "go" });
      return site.endOfRun(id);
    },
  },
  "a key that is reused for another input after a deployment still conflicts": {
    rows: ["A start conflicts with its idempotency key"],
    outcome: "idempotency_conflict",
    async run(site) {
      const order = (cents: number) =>
        site.client.runs.start("order", { cents }, { idempotencyKey: "7" });
      await deploy(site, async () => 1);
      await order(100);
      await deploy(site, async () => 2, { timeout: "1d" });
      return order(200).catch(({ code }: { code: string }) => code);
    },
  },
};
