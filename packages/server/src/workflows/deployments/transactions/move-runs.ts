/**
 * Begins the move of a pinned run to another code version. It only records the request in the run's state. functions/domain/pins.ts then
 * lets a worker of that version check the run's history, and changes the pin if the history fits.
 */
import { AppError } from "../../../base/errors.ts";
import { LIVE_STATES } from "../../../engine/jobs/domain/job.ts";
import { missingVersionText } from "../../../engine/jobs/domain/code-versions.ts";
import { codeVersionQueues } from "../../../engine/workers/store/code-version.ts";
import { jobLockMany } from "../../../engine/jobs/store/job-change.ts";
import type { Effects } from "../../../engine/jobs/transactions/effects.ts";
import { advanceRuns } from "../../decisions/transactions/advance-runs.ts";
import { lockLive, type ChangedRun } from "../../decisions/transactions/change-runs.ts";

export interface MoveRequest {
  /** Identifies the move. A repeated request with the same id, as after a lost response, begins no second move. */
  readonly id: string;
  /** The version to which the run must be pinned. Absent: any version. */
  readonly from: string | undefined;
  readonly to: string;
  readonly by: string;
  readonly isDryRun: boolean;
}

export type BegunMove =
  | { readonly kind: "begun"; readonly effects: Effects | undefined }
  /** A worker is running the function, or another move is being checked. The caller can try again. */
  | { readonly kind: "busy" }
  | { readonly kind: "already there" };

/** @throws AppError run_not_found, run_finished, change_refused */
export function beginMove(run: ChangedRun, request: MoveRequest): Promise<BegunMove> {
  const { db, dependencies, namespaceId, runId } = run;
  const { id, from, to, by, isDryRun } = request;
  const refusal = (message: string): AppError => new AppError("change_refused", message, { runId });
  return db.transaction(async (tx): Promise<BegunMove> => {
    const row = await lockLive(tx, run);
    const own = row.state.function;
    if (own?.move?.id === id) return { kind: "begun", effects: undefined };
    if (own?.pin === undefined) throw refusal("The run is not pinned to a code version.");
    const { pin, job } = own;
    if (pin.version === to) return { kind: "already there" };
    // The caller has chosen the run by its version, before the lock. If it was moved or restarted since, this move would take it away from
    // a version that the operator has not named, and could undo a newer move.
    if (pin.version !== (from ?? pin.version))
      throw refusal(`The run is now pinned to ${JSON.stringify(pin.version)}.`);
    const queues = await codeVersionQueues(tx, namespaceId, row.workflow, to);
    // The run stays in its queue if workers of the new version serve it. The next choices are the queue of the function's task, and then
    // any queue of those workers. In a queue without such a worker, the run would never continue.
    const usual = [
      pin.queue,
      dependencies.knownTask(namespaceId, `function:${row.workflow}`)?.queue,
    ];
    const queue = usual.find((one) => one !== undefined && queues.includes(one)) ?? queues[0];
    if (queue === undefined) throw refusal(`${missingVersionText(to)} of ${row.workflow}.`);
    if (job !== undefined) {
      // The old version must add no records during the check, so a running job makes the run busy. A waiting job is stopped by the decision
      // below, and this lock keeps a worker from leasing it before that.
      const [locked] = await jobLockMany(tx, [job.id], LIVE_STATES);
      // The job may also be the check of another move that no worker has leased yet. Replacing that move would cancel its check.
      if (locked?.state === "running" || own.move?.jobId === job.id) return { kind: "busy" };
    }
    const move = { id, to: { version: to, queue }, by, isDryRun };
    const asked = { ...row, state: { ...row.state, function: { ...own, move } } };
    const effects = await advanceRuns(tx, dependencies, [asked], () => [{ kind: "woken" }]);
    return { kind: "begun", effects };
  });
}
