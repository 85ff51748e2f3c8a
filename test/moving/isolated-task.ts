import { task } from "@baton/sdk";

/** Crashes in its first attempt, and then returns the id of its process. */
export const isolated = task({
  name: "work",
  isolate: import.meta.url,
  retry: { baseMs: 1 },
  run: (_: unknown, ctx) => (ctx.job.attempt === 1 ? process.exit(1) : process.pid),
});
