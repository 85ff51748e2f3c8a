import { createHash } from "node:crypto";

import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { BatonClient } from "../create-client.ts";
import { JobSpec } from "../gen/baton/v1/job.ts";
import { holdingSecrets, withoutGivenSecrets } from "../jobs/given-secrets.ts";
import { isTask } from "../jobs/task.ts";
import type { ReportSink } from "./attempt-context.ts";
import type { Attempt } from "./attempt.ts";

/** By attempt, the number of calls so far with each hash. */
const callCounts = new WeakMap<Attempt, Map<string, number>>();

/** `ctx.enqueue` through a client. @param client asked for each job, so that it is made for the first */
export function enqueueNext(client: () => BatonClient): ReportSink["enqueue"] {
  return async (attempt, next, input, options) => {
    if (typeof next === "string" || isTask(next)) {
      // A handler can call `ctx.enqueue` from a listener, which runs outside its async context.
      return holdingSecrets(attempt, () =>
        client().enqueueChild<never>({ task: next, input, options }, (spec) =>
          followUpKey(attempt, spec),
        ),
      );
    }
    throw new BatonError(
      "invalid_argument",
      `expected a task made by task() or a task's name, got ${shown(next)}`,
    );
  };
}

/**
 * The same key for the same call in each attempt of a job. Equal calls within one attempt are numbered, so each creates a job. The server
 * knows the prefix, and does not compare the options of jobs with such a key.
 */
function followUpKey(attempt: Attempt, spec: JobSpec): string {
  const lasting = {
    ...withoutGivenSecrets(spec, attempt.namespace),
    // These can differ between attempts.
    ...{ delayMs: undefined, runAt: undefined, deadlineMs: undefined },
    ...{ priority: undefined, traceParent: "" },
  };
  const hash = createHash("sha256")
    .update(`${attempt.job.idempotencyKey ?? attempt.job.jobId}\n`)
    .update(JobSpec.encode(lasting).finish())
    .digest("base64url");
  const counts = callCounts.get(attempt) ?? new Map<string, number>();
  const count = (counts.get(hash) ?? 0) + 1;
  callCounts.set(attempt, counts.set(hash, count));
  return `baton:follow-up:${hash}:${count}`;
}
