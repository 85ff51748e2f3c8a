/** Checkpoints that need a decision: they ask for something, or their run has changed since their worker last heard of it. */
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

/** May be repeated when its answer was lost. @param checkpoints of different runs @returns the fences that held, as they were before */
export async function writeCheckpoints(
  tx: Transaction,
  dependencies: RunDependencies,
  given: readonly ScopedCheckpoint[],
): Promise<{ readonly effects: Effects; readonly found: ReadonlyMap<ScopedCheckpoint, FenceRow> }> {
  // Jobs are locked in the order of their ids.
  const checkpoints = given.toSorted((a, b) => (a.jobId < b.jobId ? -1 : 1));
  const [rows, fences] = await Promise.all([
    runLock(
      tx,
      checkpoints.map(({ runId }) => runId),
    ),
    checkpointLock(tx, checkpoints),
  ]);
  const happenings = new Map<string, readonly RunEvent[]>();
  const found = new Map<ScopedCheckpoint, FenceRow>();
  const limited: (LimitedCheckpoint & { readonly fence: FenceRow })[] = [];
  await Promise.all(
    fences.map(async (fence) => {
      const checkpoint = checkpoints[fence.index];
      if (checkpoint === undefined) return;
      found.set(checkpoint, fence);
      const { runId, revision } = checkpoint;
      const unknown = revision === fence.revision ? [] : await recordList(tx, runId, revision);
      const records = acceptedRecords(checkpoint.records, unknown, fence.is_held);
      if (records.some(isLimited)) {
        const { workflow = "" } = rows.find(({ id }) => id === runId) ?? {};
        limited.push({ ...checkpoint, records, workflow, fence });
      } else happenings.set(runId, happeningsOf(records, fence));
    }),
  );
  const permits = limited.length === 0 ? undefined : await exchangePermits(tx, limited);
  for (const { runId, records, fence } of limited) {
    const kept = records.flatMap((one) => (one.release ? [] : (permits?.answers.get(one) ?? one)));
    happenings.set(runId, happeningsOf(kept, fence));
  }
  const effects = await advanceRuns(tx, dependencies, rows, ({ id }) => happenings.get(id) ?? []);
  return { effects: permits ? mergeEffects([effects, permits.effects]) : effects, found };
}

/** Does nothing unless the job is the latest of that run, and the caller may run its function. */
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

function happeningsOf(records: readonly CheckedRecord[], fence: FenceRow): readonly RunEvent[] {
  if (records.length === 0) return [];
  const checkpointed = { kind: "checkpointed", records } as const;
  return fence.is_full ? [checkpointed, { kind: "broken", error: TOO_LARGE }] : [checkpointed];
}
