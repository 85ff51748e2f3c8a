/** The same functions in the older form, under the SDK of 0.5, and with `durable`. Their twins are in older_functions.py. */
import { randomUUID } from "node:crypto";
import { appendFileSync, existsSync } from "node:fs";
import path from "node:path";

import { durable, Fatal, workflow, type StepContext } from "@baton/sdk";
import { z } from "zod";

const folder = process.env["BATON_TEST_FOLDER"] ?? "";
const FORM = process.env["FORM"];
const define: typeof durable = FORM === "older" ? Object(workflow) : durable;
const OFTEN = { maxAttempts: 1_000, retry: { strategy: "fixed", baseMs: 100 } } as const;

function note(what: string, { idempotencyKey }: StepContext): void {
  appendFileSync(path.join(folder, "effects"), `${what} ${idempotencyKey}\n`);
}

/** @param outage is thrown until the test lets the step proceed */
const act = (outage?: Error) => (step: StepContext) => {
  const isDown = outage !== undefined && !existsSync(path.join(folder, "proceed"));
  note(isDown ? "tried" : "did", step);
  if (isDown) throw outage;
};

function orderNamed(name: string, pin = false) {
  return define({
    name,
    pin,
    input: z.object({ story: z.string(), cents: z.number().default(500) }),
    async run({ story, cents }, ctx) {
      const lost = new Error("no answer");
      const refund = act(story === "unrefunded" ? new Fatal("no refund") : undefined);
      await ctx.step("charge", act(story === "in doubt" ? lost : undefined), {
        ...OFTEN,
        ...(FORM === "corrected" && { idempotent: true }),
        compensate: (_result, step) => refund(step),
      });
      if (story.startsWith("raced"))
        await ctx.race("race", { soon: ctx.sleep("soon", 1), late: ctx.sleep("late", "1d") });
      if (story === "retried" || story === "unrefunded")
        await ctx.step("pack", act(new Fatal("no box")));
      if (story === "retrying") await ctx.step("päck", act(lost), OFTEN);
      try {
        await ctx.waitFor("go");
        await ctx.step("ship", act());
        await ctx.waitFor("delivered");
      } finally {
        await ctx.step("unlock", act());
      }
      return cents;
    },
  });
}

const ticket = define({
  name: "ticket",
  input: z.object({ id: z.string().default(() => randomUUID()) }),
  async run({ id }, ctx) {
    const first = await ctx.step("print", () => id);
    await ctx.waitFor("go");
    await ctx.waitFor("delivered");
    return first === id;
  },
});

/** Workers of 0.6 run only `early`. */
export default process.env["IS_EARLY"] === "true"
  ? [orderNamed("early")]
  : [orderNamed("order"), orderNamed("pinned", true), ticket];
