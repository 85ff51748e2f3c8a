/** A plugin of the upgrade tests. Runs as a copy inside a release too. */
import { definePlugin, ruleKind } from "@baton/sdk";
import { z } from "zod";

import { perform } from "./tasks-program.ts";

const once = ruleKind({
  options: z.object({ at: z.string() }),
  next: (after, { at }) => (after < new Date(at) ? new Date(at) : undefined),
});

export default definePlugin({
  name: "upgrade",
  setup: () => ({
    rules: { once },
    beforeTick: ({ schedule }) => (schedule === "vetoed" ? { skip: "vetoed" } : undefined),
    middleware: [
      {
        enqueue: (jobs, _context, next) =>
          next(
            jobs.map((job) =>
              job.options.tags?.includes("stamp") === true
                ? { ...job, input: { of: "stamped", value: job.input } }
                : job,
            ),
          ),
      },
    ],
    listeners: {
      deaths: {
        events: ["job_dead"],
        maxAttempts: Infinity,
        // It fails until the test proceeds, so the event waits at the upgrade.
        handle: async (event, { signal }) => {
          if (event.queue !== "limited") return;
          await perform({ of: "listener", value: "fail" }, signal);
          await perform({ of: "heard", value: event.event }, signal);
        },
      },
    },
  }),
});
