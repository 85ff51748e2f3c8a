/** A plugin that gives jobs a default in the way that works when unset options are `undefined`. */
import { definePlugin } from "@baton/sdk";

export default definePlugin({
  name: "defaults",
  setup: () => ({
    middleware: [
      {
        enqueue: (jobs, _context, next) =>
          next(
            jobs.map((job) => ({
              ...job,
              options: { ...job.options, maxAttempts: job.options.maxAttempts ?? 10 },
            })),
          ),
      },
    ],
  }),
});
