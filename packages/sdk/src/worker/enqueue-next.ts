import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { BatonClient } from "../create-client.ts";
import { isTask } from "../jobs/task.ts";
import type { ReportSink } from "./attempt-context.ts";

/** `ctx.enqueue` through a client. @param client asked for each job, so that it is made for the first */
export function enqueueNext(client: () => BatonClient): ReportSink["enqueue"] {
  return async ({ job }, next, input, options) => {
    if (typeof next === "string" || isTask(next)) {
      return client().enqueueChild<never>({ task: next, input, options }, job.secrets?.secrets);
    }
    throw new BatonError(
      "invalid_argument",
      `expected a task made by task() or a task's name, got ${shown(next)}`,
    );
  };
}
