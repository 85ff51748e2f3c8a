import { z } from "zod";

import {
  charge,
  decline,
  deploy,
  perform,
  playAcrossDeployment,
  reach,
  start,
  type Code,
} from "../functions.ts";
import type { HarmlessPrograms } from "../program.ts";

export const DEPLOYMENTS: HarmlessPrograms = {
  "a deployment with a TypeError pauses a run, and refunds nothing": {
    rows: ["A `RangeError` or the like"],
    outcome: "paused: charge",
    run: (site) =>
      playAcrossDeployment(site, {
        before: (ctx) => charge(site, ctx).then(() => ctx.waitFor("go")),
        async after(ctx) {
          await charge(site, ctx);
          await ctx.waitFor("go");
          throw new TypeError("address is undefined");
        },
      }),
  },
  "a deployment adds an audit step to a run that has handled an error": {
    rows: ["An added step runs before"],
    outcome: "succeeded: text, audit",
    run: (site) =>
      playAcrossDeployment(site, {
        async before(ctx) {
          await ctx.step("mail", decline(site)).catch(() => perform(site, ctx, "text"));
          await ctx.waitFor("go");
        },
        async after(ctx) {
          await ctx.step("mail", decline(site)).catch(() => perform(site, ctx, "audit", "text"));
          await ctx.waitFor("go");
        },
      }),
  },
  "changed code rejects an order on purpose, through its clean-up": {
    rows: ["Changed code that misuses `ctx`"],
    outcome: "failed (Error): charge, unlock, refund",
    run: (site) =>
      playAcrossDeployment(site, {
        before: (ctx) => charge(site, ctx).then(() => ctx.waitFor("go")),
        async after(ctx) {
          try {
            await charge(site, ctx);
            await ctx.waitFor("go");
            throw new Error("The article is sold out.");
          } finally {
            await ctx.cleanup(() => perform(site, ctx, "unlock"));
          }
        },
      }),
  },
  "a rename is rolled back after a run has replayed the step under its new name": {
    rows: ["After the rollback of a `renamed` step"],
    outcome: "succeeded: charge",
    async run(site) {
      const waits: Code = (ctx) => ctx.waitFor("paid").then(() => ctx.waitFor("go"));
      const first: Code = (ctx) => perform(site, ctx, "charge").then(() => waits(ctx, null));
      const second: Code = (ctx) => perform(site, ctx, "charge card").then(() => waits(ctx, null));
      const id = await start(site, first);
      await reach(site, id, "signal:paid");
      await deploy(site, second, { renamed: { charge: "charge card" } });
      await site.client.runs.signal(id, { name: "paid" });
      await reach(site, id, "signal:go");
      await deploy(site, first);
      await site.client.runs.signal(id, { name: "go" });
      return site.endOfRun(id);
    },
  },
  "a deployment removes one of two open waits, and the other still takes its signal": {
    rows: ["A run can stay in a wait"],
    outcome: "succeeded: ship",
    run: (site) =>
      playAcrossDeployment(site, {
        before: (ctx) => Promise.all([ctx.sleep("hold", "3d"), ctx.waitFor("go")]),
        after: (ctx) => ctx.waitFor("go").then(() => perform(site, ctx, "ship")),
        options: { removed: ["hold"] },
      }),
  },
  "a deployment adds a default to the input of an open run": {
    rows: ["Each replay computes the defaults"],
    outcome: { currency: "EUR", language: "en" },
    async run(site) {
      const code: Code = (ctx, given) => ctx.waitFor("go").then(() => given);
      const input = z.object({ currency: z.string().default("EUR") });
      const id = await start(site, code, { input });
      await reach(site, id, "signal:go");
      await deploy(site, code, { input: input.extend({ language: z.string().default("en") }) });
      await site.client.runs.signal(id, { name: "go" });
      return site.client.runs.handle(id).result();
    },
  },
  "a function branches on the code of a step's error, also in a replay": {
    rows: ["A step's error that schema 0121"],
    outcome: "succeeded: handle ECONNRESET",
    run(site) {
      const fail = () => Promise.reject(Object.assign(new Error("Reset."), { code: "ECONNRESET" }));
      const both: Code = async (ctx) => {
        await ctx
          .step("fetch", fail, { maxAttempts: 1 })
          .catch(({ code }: { code: string }) => perform(site, ctx, `handle ${code}`));
        await ctx.waitFor("go");
      };
      return playAcrossDeployment(site, { before: both, after: both });
    },
  },
};
