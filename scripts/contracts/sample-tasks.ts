/** The tasks of the sample commands. */
import { Fatal, task } from "@baton/sdk";

export const copy = task({
  name: "copy",
  description: "Returns its input.",
  queue: "default",
  maxAttempts: 3,
  retry: { strategy: "exponential", baseMs: 1_000, maxMs: 2_000, jitter: "full" },
  attemptTimeoutMs: 600_000,
  cancelGraceMs: 1_000,
  run: async (input, ctx) => {
    await ctx.stream("copies").write(1);
    ctx.log.info("copied", { a: 1 });
    return input;
  },
});

export const fail = task({
  name: "fail",
  run: () => {
    throw new Fatal("failed on purpose");
  },
});

export const shell = task({ name: "shell", run: () => null });
