/** A function with declared changes, for `baton workflows check`. */
import { durable } from "@baton/sdk";

export const bill = durable({
  name: "bill",
  renamed: { pay: "charge" },
  removed: ["hold"],
  run: async (_input: unknown, ctx) => {
    if (ctx.patched("tax")) await ctx.step("tax", () => 19);
  },
});
