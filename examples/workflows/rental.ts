/**
 * A durable function: takes a deposit, and sends reminders until a bike is returned.
 *
 *     npx baton worker --tasks ./examples/workflows/rental.ts
 *     npx baton runs start rental '{"bike":"B7"}'
 *     npx baton runs signal RUN returned
 *
 * Restart the worker while the run waits, or cancel the run. `baton runs logs RUN` shows each effect.
 */
import { durable } from "@baton/sdk";
import { z } from "zod";

const REMINDERS_MAX = 3;

/** Keeps the deposit if the bike is not returned. A cancel refunds it. */
export const rental = durable({
  name: "rental",
  input: z.object({ bike: z.string().min(1) }),
  async run({ bike }, ctx) {
    const deposit = await ctx.step(
      "deposit",
      ({ idempotencyKey, log }) => {
        log.info("charged", { key: idempotencyKey });
        return idempotencyKey;
      },
      { idempotent: true, compensate: (key, { log }) => log.info("refunded", { key }) },
    );
    for (let reminder = 0; reminder <= REMINDERS_MAX; reminder += 1) {
      if (reminder > 0) await ctx.step("remind", ({ log }) => log.info("reminded", { bike }));
      const reply = await ctx.waitFor("returned", { timeout: "1m", onTimeout: "late" });
      if (reply === "late") continue;
      await ctx.step("refund", ({ log }) => log.info("refunded", { key: deposit }));
      return "returned";
    }
    return "deposit kept";
  },
});
