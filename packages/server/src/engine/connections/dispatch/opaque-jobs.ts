/** Ends the leases of jobs that a worker cannot have because of their opaque values. */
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

/** Whether the worker gets the job. Otherwise its attempt ends soon, but not while the session is giving out jobs. */
export function admits(
  dependencies: Dependencies,
  session: WorkerSession,
  { id: jobId, attempt, input, options }: JobDelivery,
): boolean {
  const message = options?.refusal;
  if (message === undefined && (VALUES_LABEL in session.labels || !hasOpaque(input))) return true;
  queueMicrotask(() => {
    if (message === undefined)
      return void referToNewerWorker(dependencies, session, { jobId, attempt });
    const held = session.find(jobId, attempt);
    if (held)
      dependencies.outcomes.end(session, held, {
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
  const held = session.find(ref.jobId, ref.attempt);
  if (held)
    outcomes.end(session, held, {
      kind: "snoozed",
      delayMs: unreadableDelayMs(ref.attempt),
      error: OUTDATED,
    });
}
