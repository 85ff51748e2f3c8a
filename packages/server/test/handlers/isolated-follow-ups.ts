import { task } from "@baton/sdk";

/** Submits an equal job in each attempt. The first attempt then saves that job's id, and fails. */
export const resuming = task({
  name: "resuming",
  isolate: import.meta.url,
  maxAttempts: 2,
  retry: { baseMs: 1 },
  run: async (child: string, ctx) => {
    await ctx.loadCheckpoint();
    await ctx.saveCheckpoint((await ctx.enqueue(child, null)).id);
    throw new Error("again");
  },
});
