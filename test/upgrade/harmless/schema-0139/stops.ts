import { setTimeout as sleep } from "node:timers/promises";

import type * as Sdk from "@baton/sdk";

import { aborted, decline, play, start } from "../functions.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

/** Cancels a run while its charge is open. The bank applies each key once. @param atAbort ends the first request */
async function cancelCharge(site: Site, atAbort: (signal: AbortSignal) => void): Promise<string> {
  const keys = new Set<string>();
  const pay = async ({ idempotencyKey, signal }: Sdk.StepContext): Promise<void> => {
    if (keys.has(idempotencyKey)) return;
    keys.add(idempotencyKey);
    site.effects.push("charge");
    await aborted(signal);
    atAbort(signal);
  };
  const id = await start(site, (ctx) =>
    ctx.step("charge", pay, { compensate: site.effect("refund") }),
  );
  await site.until("the charge", () => keys.size > 0);
  await site.client.runs.cancel(id);
  return site.endOfRun(id);
}

/** A function throws while its call of a reminder is open. The reminder ends when it is aborted, or sends its mail after ten seconds. */
async function throwPastReminder(site: Site, options: object): Promise<string> {
  const begun = Promise.withResolvers<void>();
  const remind = site.sdk.task({
    name: "remind",
    async run(_input: unknown, { signal }) {
      begun.resolve();
      await sleep(10_000, undefined, { signal });
      site.effects.push("remind");
    },
  });
  await site.work({ tasks: [remind] });
  const pay = () => begun.promise.then(decline(site));
  return play(
    site,
    (ctx) => Promise.all([ctx.call("remind", "remind", null), ctx.step("pay", pay)]),
    options,
  );
}

export const STOPS: HarmlessPrograms = {
  "a cancel refunds a charge whose response comes late": {
    rows: ["An interrupted step runs again"],
    outcome: "cancelled: charge, refund",
    run: (site) => cancelCharge(site, () => undefined),
  },
  "a cancel refunds an aborted charge that passes its key to the bank": {
    rows: ["An interrupted step runs again"],
    outcome: "cancelled: charge, refund",
    run: (site) => cancelCharge(site, (signal) => signal.throwIfAborted()),
  },
  "a run whose refund fails reports compensation_failed": {
    rows: ["A run with unresolved steps"],
    outcome: "failed (compensation_failed): charge",
    run: (site) =>
      play(site, async (ctx) => {
        await ctx.step("charge", site.effect("charge"), { compensate: decline(site) });
        await ctx.step("ship", decline(site));
      }),
  },
  "the throw of a strict function withdraws its reminder": {
    rows: ["A throw cancels open steps"],
    outcome: "failed (declined): no effects",
    run: (site) => throwPastReminder(site, { strict: true }),
  },
  "the throw of a function without strict withdraws its reminder": {
    rows: ["A throw cancels open steps"],
    outcome: "failed (declined): no effects",
    run: (site) => throwPastReminder(site, {}),
  },
  "a retry repeats a charge that has timed out, under its key": {
    rows: ["A retry forgets"],
    outcome: { end: "succeeded: no effects", keyCount: 1, unresolved: [] },
    async run(site) {
      const keys = new Set<string>();
      let isDown = true;
      const pay = ({ idempotencyKey, signal }: Sdk.StepContext) => {
        keys.add(idempotencyKey);
        return isDown ? aborted(signal).then(() => signal.throwIfAborted()) : undefined;
      };
      const options = { timeoutMs: 250, maxAttempts: 1, compensate: site.effect("refund") };
      const id = await start(site, (ctx) => ctx.step("charge", pay, options));
      await site.endOfRun(id);
      isDown = false;
      await site.client.runs.retry(id);
      const end = await site.endOfRun(id);
      return { end, keyCount: keys.size, unresolved: (await site.client.runs.get(id)).unresolved };
    },
  },
};
