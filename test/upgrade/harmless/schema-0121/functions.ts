import type * as Sdk from "@baton/sdk";

import {
  charge,
  decline,
  deploy,
  perform,
  play,
  playAcrossDeployment,
  playWithRetry,
  reach,
  start,
} from "../functions.ts";
import type { HarmlessPrograms } from "../program.ts";
import { anOutbox, inTransaction, relay } from "../transaction.ts";

export const FUNCTIONS: HarmlessPrograms = {
  "a second cancel ends a run whose clean-up waits for ever": {
    rows: ["A second cancel"],
    outcome: "cancelled: no effects",
    async run(site) {
      const id = await start(site, async (ctx) => {
        try {
          await ctx.waitFor("go");
        } finally {
          await ctx.waitFor("released");
        }
      });
      for (const step of ["signal:go", "signal:released"]) {
        await reach(site, id, step);
        await site.client.runs.cancel(id);
      }
      return site.endOfRun(id);
    },
  },
  "a charge that is declined by a plain error is not refunded": {
    rows: ["A step with `compensate` that ends"],
    outcome: "failed (Error): request",
    run(site) {
      const pay = () => {
        site.effects.push("request");
        throw new Error("Declined.");
      };
      return play(site, (ctx) =>
        ctx.step("charge", pay, { maxAttempts: 1, compensate: site.effect("refund") }),
      );
    },
  },
  "a function uses the charge that has lost a race": {
    rows: ["The loser of `ctx.race`"],
    outcome: "succeeded: hold, charge, ship",
    run: (site) =>
      play(site, async (ctx) => {
        const held = ctx.step("hold", site.effect("hold"));
        await held;
        const charged = charge(site, ctx);
        await ctx.sleep("cool off", 100);
        await ctx.race("first", { held, charged });
        await charged;
        await perform(site, ctx, "ship");
      }),
  },
  "a branch releases its lock after another branch has made the function throw": {
    rows: ["After a function has thrown"],
    outcome: "failed (declined): lock, unlock",
    run(site) {
      const thrown = Promise.withResolvers<void>();
      return play(site, async (ctx) => {
        await perform(site, ctx, "lock");
        const branch = async () => {
          try {
            await ctx.step("count", () => thrown.promise);
          } finally {
            await perform(site, ctx, "unlock");
          }
        };
        await Promise.all([branch(), ctx.step("pay", decline(site))]).finally(thrown.resolve);
      });
    },
  },
  "a retry after a refund charges again under a new key": {
    rows: ["Retry after compensation"],
    outcome: "succeeded: charge 1, refund, charge 2, ship",
    run(site) {
      const keys = new Set<string>();
      const pay = (step: Sdk.StepContext) =>
        site.effects.push(`charge ${keys.add(step.idempotencyKey).size}`);
      return playWithRetry(site, (ctx, ship) =>
        ctx.step("charge", pay, { compensate: site.effect("refund") }).then(ship),
      );
    },
  },
  "a run that has failed outside of its steps is retried after a fix": {
    rows: ["A retry of a function is accepted"],
    outcome: "succeeded: pack, ship",
    async run(site) {
      const id = await start(site, (ctx) => perform(site, ctx, "pack").then(decline(site)));
      await site.endOfRun(id);
      await deploy(site, (ctx) => perform(site, ctx, "pack", "ship"));
      await site.client.runs.retry(id);
      return site.endOfRun(id);
    },
  },
  "a deployment removes and reorders recorded steps": {
    rows: ["A run goes on with code"],
    outcome: "succeeded: log, pack, label, ship",
    run: (site) =>
      playAcrossDeployment(site, {
        before: (ctx) => perform(site, ctx, "log", "pack", "label").then(() => ctx.waitFor("go")),
        async after(ctx) {
          await perform(site, ctx, "label", "pack");
          await ctx.waitFor("go");
          await perform(site, ctx, "ship");
        },
      }),
  },
  "a step with a timeout of 30 days succeeds": {
    rows: ["The timeout of `ctx.step`"],
    outcome: "succeeded: read",
    run(site) {
      const read = () => site.client.tasks.list().then(site.effect("read"));
      return play(site, (ctx) => ctx.step("read", read, { timeout: "30d", maxAttempts: 1 }));
    },
  },
  "a signal without a payload is sent with a transaction that commits": {
    rows: ["`runs.signal` ignores `tx`", "`runs.signal` without a `name`"],
    outcome: "succeeded: no effects",
    async run(site) {
      const { pool } = await anOutbox(site);
      relay(site, pool);
      const id = await start(site, (ctx) => ctx.waitFor("go"));
      await inTransaction(pool, (tx) => site.client.runs.signal(id, { name: "go" }, { tx }));
      return site.endOfRun(id);
    },
  },
};
