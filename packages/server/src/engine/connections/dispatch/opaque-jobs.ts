/**
 * Keeps a leased job from a worker whose SDK cannot read its opaque (large or encrypted) values. The handler would take the reference for
 * the input itself. Such a job is snoozed, and waits for a worker with a current SDK. This happens in two places: `admits` checks the input
 * of each job before it is sent, and api/grpc/workers/checkpoint-stream.ts calls `referToNewerWorker` (through `WorkerConnection.refer`)
 * when the answer to a running function's checkpoint has an opaque output.
 *
 * `admits` also fails a job whose options have a `refusal`, on any worker. Only the jobs of runs and schedules get one
 * (submit/dispatch/owned-jobs.ts), when a limit cannot read its key from their opaque input. They have no caller who could be given that
 * error. A caller's job with the same problem is refused at its submit, and never gets here.
 */
import { hasOpaque, unreadableDelayMs } from "@baton/sdk/internal";

import { OPAQUE_WORDS } from "../../../base/json/opaque-json.ts";
import type { Database } from "../../../db/db.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import { VALUES_LABEL } from "../../jobs/domain/worker-selector.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { Outcomes } from "../../outcomes/dispatch/outcomes.ts";
import type { JobDelivery, WorkerSession } from "../../workers/dispatch/worker-session.ts";
import { requireLabels } from "../../workers/dispatch/require-labels.ts";

interface Dependencies {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly outcomes: Outcomes;
}

const OUTDATED = {
  code: "worker_outdated",
  message: `The job needs a worker with a current SDK: it has a value that is ${OPAQUE_WORDS}.`,
};

/**
 * Whether a job may be sent to the worker. If not, this ends its attempt, in a microtask: the session is handing out jobs during this call,
 * and its attempts must not change meanwhile.
 */
export function admits(
  dependencies: Dependencies,
  session: WorkerSession,
  { id: jobId, attempt, input, options }: JobDelivery,
): boolean {
  // A `refusal` means that a limit could not read its key from the opaque input. Such a job fails even on a current SDK, because it would
  // run outside that limit. Any other job is kept only from a worker without that support, and only if its input has an opaque value.
  const message = options?.refusal;
  if (message === undefined && (VALUES_LABEL in session.labels || !hasOpaque(input))) return true;
  queueMicrotask(() => {
    if (message === undefined)
      return void referToNewerWorker(dependencies, session, { jobId, attempt });
    const leased = session.find(jobId, attempt);
    if (leased)
      dependencies.outcomes.end(session, leased, {
        kind: "failed",
        error: { code: "opaque_value", message },
      });
  });
  return false;
}

/** Snoozes a job in a lane for workers that can read its values. Never rejects. */
export async function referToNewerWorker(
  { db, lanes, outcomes }: Dependencies,
  session: WorkerSession,
  ref: AttemptRef,
): Promise<void> {
  const { lane } = session.find(ref.jobId, ref.attempt) ?? {};
  if (lane === undefined) return;
  await requireLabels({ db, lanes }, ref, lane, { [VALUES_LABEL]: "true" });
  // The attempt is looked up again, because it may have ended while the job was moved.
  const leased = session.find(ref.jobId, ref.attempt);
  if (leased)
    outcomes.end(session, leased, {
      kind: "snoozed",
      delayMs: unreadableDelayMs(ref.attempt),
      error: OUTDATED,
    });
}
