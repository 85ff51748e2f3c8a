/** A plugin for servers and workers, which leaves a timer running. */
import { definePlugin, ruleKind, task } from "@baton/sdk";
import { z } from "zod";

export default definePlugin({
  name: "whole",
  settings: z.object({ mark: z.string() }),
  setup: ({ settings: { mark } }) => {
    setInterval(() => undefined, 1_000);
    const yearly = ruleKind({
      options: z.object({ month: z.int() }),
      next: (after, { month }) => {
        const year = after.getUTCFullYear();
        return [year, year + 1]
          .map((one) => new Date(Date.UTC(one, month)))
          .find((at) => at > after);
      },
    });
    return {
      tasks: [task({ name: "same", run: (input) => input })],
      rules: { yearly },
      middleware: [
        {
          enqueue: (jobs, _, next) =>
            next(jobs.map((job) => ({ ...job, input: [mark, job.input] }))),
          run: async (input, _, next) => ({ ran: await next(input) }),
        },
      ],
    };
  },
});
