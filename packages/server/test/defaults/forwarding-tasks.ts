/** Tasks that enqueue text which looks like a reference to a secret. They have their own file because one of them is isolated. */
import * as v1 from "@baton/sdk";
import * as v2 from "@baton/sdk/v2";

const forwarding = {
  maxAttempts: 1,
  run: async (name: string, ctx: v1.HandlerContext) =>
    (await ctx.enqueue("old", `\${secret.${name}}`)).result(),
};

export const oldForward = v1.task({ ...forwarding, name: "old-forward" });
export const newForward = v2.task({ ...forwarding, name: "new-forward" });
export const isolatedForward = v2.task({
  ...forwarding,
  name: "isolated-forward",
  isolate: import.meta.url,
});
