import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { BatonClient } from "../create-client.ts";
import { holdingSecrets } from "../jobs/given-secrets.ts";
import { isTask } from "../jobs/task.ts";
import { asCallingJob } from "../transport/outage-wait.ts";
import { clientReader } from "../values/large-integers.ts";
import type { ReportSink } from "./attempt-context.ts";

/** `ctx.enqueue` through a client. @param client asked for each job, so that it is made for the first */
export function enqueueNext(client: () => BatonClient): ReportSink["enqueue"] {
  return async (attempt, next, input, options) => {
    if (typeof next === "string" || isTask(next)) {
      const reader = clientReader({ largeIntegers: attempt.largeIntegers }, "the task");
      // A handler can call `ctx.enqueue` from a listener, which runs outside its async context.
      return holdingSecrets(attempt, () =>
        asCallingJob(attempt, attempt.job.jobId, () =>
          client().enqueueChild<never>({ task: next, input, options }, reader),
        ),
      );
    }
    throw new BatonError(
      "invalid_argument",
      `expected a task made by task() or a task's name, got ${shown(next)}`,
    );
  };
}
