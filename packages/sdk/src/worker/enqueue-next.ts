import { createHash } from "node:crypto";

import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { BatonClient } from "../create-client.ts";
import { JobSpec } from "../gen/baton/v1/job.ts";
import { holdingSecrets, withoutGivenSecrets } from "../jobs/given-secrets.ts";
import { isTask } from "../jobs/task.ts";
import { clientReader } from "../values/large-integers.ts";
import type { ReportSink } from "./attempt-context.ts";
import type { Attempt } from "./attempt.ts";
import { asCallingJob } from "../transport/outage-wait.ts";

/** The numbers of one attempt's equal calls. `free` has those of failed calls, in ascending order. */
interface CallNumbers {
  highest: number;
  readonly free: number[];
}

/** By attempt and by the hash of a call. */
const callNumbers = new WeakMap<Attempt, Map<string, CallNumbers>>();

/** `ctx.enqueue` through a client. @param client asked for each job, so that it is made for the first */
export function enqueueNext(client: () => BatonClient): ReportSink["enqueue"] {
  return async (attempt, next, input, options) => {
    if (typeof next === "string" || isTask(next)) {
      let giveBack: (() => void) | undefined;
      const keyOf = (spec: JobSpec): string => {
        const taken = takeKey(attempt, spec);
        giveBack = taken.giveBack;
        return taken.key;
      };
      const reader = clientReader({ largeIntegers: attempt.largeIntegers }, "the task");
      try {
        // A handler can call `ctx.enqueue` from a listener, which runs outside its async context.
        return await holdingSecrets(attempt, () =>
          asCallingJob(attempt.job.jobId, () =>
            client().enqueueChild<never>({ task: next, input, options }, keyOf, reader),
          ),
        );
      } catch (error) {
        // The failed call may have created its job. With another number, a repeat of the call would create a second one.
        giveBack?.();
        throw error;
      }
    }
    throw new BatonError(
      "invalid_argument",
      `expected a task made by task() or a task's name, got ${shown(next)}`,
    );
  };
}

/**
 * The same key for the same call in each attempt of a job. Equal calls within one attempt are numbered, so each creates a job. The server
 * knows the prefix, and does not compare the options of jobs with such a key. It keeps the key while the job whose id ends it can run again.
 */
function takeKey(attempt: Attempt, spec: JobSpec): { key: string; giveBack: () => void } {
  const lasting = {
    ...withoutGivenSecrets(spec, attempt.namespace),
    // These can differ between attempts.
    ...{ delayMs: undefined, runAt: undefined, deadlineMs: undefined },
    ...{ priority: undefined, traceParent: "", startedBy: undefined },
  };
  const hash = createHash("sha256")
    .update(`${attempt.job.idempotencyKey ?? attempt.job.jobId}\n`)
    .update(JobSpec.encode(lasting).finish())
    .digest("base64url");
  const byHash = callNumbers.get(attempt) ?? new Map<string, CallNumbers>();
  const numbers = byHash.get(hash) ?? { highest: 0, free: [] };
  callNumbers.set(attempt, byHash.set(hash, numbers));
  const number = numbers.free.shift() ?? (numbers.highest += 1);
  return {
    key: `baton:follow-up:${hash}:${number}${attempt.keySuffix ?? ""}/${attempt.job.jobId}`,
    giveBack: () => {
      numbers.free.push(number);
      numbers.free.sort((a, b) => a - b);
    },
  };
}
