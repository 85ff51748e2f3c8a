import { task, type TaskContext } from "@baton/sdk";

export const forwarding = {
  maxAttempts: 1,
  run: async (input: unknown, ctx: TaskContext) => (await ctx.enqueue("take", input)).id,
};

export const forwardIsolated = task({ ...forwarding, name: "isolated", isolate: import.meta.url });
