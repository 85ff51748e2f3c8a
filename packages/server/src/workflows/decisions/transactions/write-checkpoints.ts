/**
 * Writes the checkpoints of durable functions that cannot simply be appended to the history. Such a checkpoint asks for something, such as
 * a call, a wait or a permit, or its run has changed since the revision that its worker knows. A checkpoint also comes here if its run
 * is paused, stopping or locked, or if the plain append has failed. The wake-ups that workers send for functions
 * are written here too.
 */
import type { Caller } from "../../../base/scope.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import type { CheckedRecord, WakeUp } from "../../functions/domain/checked-record.ts";
import { acceptedRecords, isLimited } from "../../functions/domain/checkpoint.ts";
import { TOO_LARGE } from "../../functions/domain/history.ts";
import {
  checkpointLock,
  recordList,
  type FenceRow,
  type ScopedCheckpoint,
} from "../../functions/store/function-record.ts";
import { runLock } from "../../runs/store/run.ts";
import { advanceRuns } from "./advance-runs.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { exchangePermits, type LimitedCheckpoint } from "../../limits/transactions/step-limits.ts";

/**
 * Gives each run the records of its checkpoint. It may be repeated after a lost response. A checkpoint from an attempt that no longer runs
 * changes nothing.
 *
 * @param given checkpoints of different runs
 * @returns as `found`, the checkpoints whose fences are valid, each with the facts about its run before this write
 */
export async function writeCheckpoints(
  tx: Transaction,
  dependencies: RunDependencies,
  given: readonly ScopedCheckpoint[],
): Promise<{ readonly effects: Effects; readonly found: ReadonlyMap<ScopedCheckpoint, FenceRow> }> {
  // All transactions lock runs before jobs, and jobs in the order of their ids. Another order could deadlock.
  const checkpoints = given.toSorted((a, b) => (a.jobId < b.jobId ? -1 : 1));
  const [rows, fences] = await Promise.all([
    runLock(
      tx,
      checkpoints.map(({ runId }) => runId),
    ),
    checkpointLock(tx, checkpoints),
  ]);
  const events = new Map<string, readonly RunEvent[]>();
  const found = new Map<ScopedCheckpoint, FenceRow>();
  const limited: (LimitedCheckpoint & { readonly fence: FenceRow })[] = [];
  await Promise.all(
    fences.map(async (fence) => {
      const checkpoint = checkpoints[fence.index];
      if (checkpoint === undefined) return;
      found.set(checkpoint, fence);
      const { runId, revision } = checkpoint;
      // `revision` is the last one that the worker has read, and `fence.revision` the run's. Records in between come from the server, as
      // for an ended call, a signal or a timeout, or from an earlier try of this same checkpoint.
      // `acceptedRecords` drops what those have overtaken, so that a step does not end twice.
      // The comparison only saves a read that would find nothing.
      const unknown = revision === fence.revision ? [] : await recordList(tx, runId, revision);
      const records = acceptedRecords(checkpoint.records, unknown, fence.is_held);
      if (records.some(isLimited)) {
        const { workflow = "" } = rows.find(({ id }) => id === runId) ?? {};
        limited.push({ ...checkpoint, records, workflow, fence });
      } else events.set(runId, eventsOf(records, fence));
    }),
  );
  // The permits of all checkpoints are exchanged in one call, which locks their namespaces in a fixed order.
  const permits = limited.length === 0 ? undefined : await exchangePermits(tx, limited);
  for (const { runId, records, fence } of limited) {
    // A record that only returns a permit is not stored. A request for a permit is replaced by its answer.
    const kept = records.flatMap((one) => (one.release ? [] : (permits?.answers.get(one) ?? one)));
    events.set(runId, eventsOf(kept, fence));
  }
  const effects = await advanceRuns(tx, dependencies, rows, ({ id }) => events.get(id) ?? []);
  return { effects: permits ? mergeEffects([effects, permits.effects]) : effects, found };
}

/**
 * Gives a function's run the wake-up that its worker has sent. Does nothing unless the job is the latest of that run, and the caller may
 * run its function.
 */
export async function wakeFunction(
  tx: Transaction,
  dependencies: RunDependencies,
  { namespaceId, caller }: { readonly namespaceId: number; readonly caller: Caller },
  wakeUp: WakeUp & { readonly runId: string },
): Promise<Effects> {
  const rows = (await runLock(tx, [wakeUp.runId])).filter(
    (row) =>
      row.namespace_id === namespaceId &&
      row.state.function?.jobId === wakeUp.jobId &&
      caller.tasks?.has(`function:${row.workflow}`) !== false,
  );
  return advanceRuns(tx, dependencies, rows, () => [{ kind: "checkpointed", records: [], wakeUp }]);
}

function eventsOf(records: readonly CheckedRecord[], fence: FenceRow): readonly RunEvent[] {
  if (records.length === 0) return [];
  const checkpointed = { kind: "checkpointed", records } as const;
  // A history that has reached its bound fails the run. The records are stored first, because their steps have already had their effects.
  return fence.is_full ? [checkpointed, { kind: "broken", error: TOO_LARGE }] : [checkpointed];
}
