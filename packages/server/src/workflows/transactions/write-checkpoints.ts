/** Checkpoints that need a decision: they ask for something, or their run has changed since their worker last heard of it. */
import type { Transaction } from "../../db/transaction.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import type { Happening } from "../domain/decision.ts";
import { HISTORY_BYTES_MAX, isOvertaken, RECORDS_MAX } from "../domain/functions/history.ts";
import {
  checkpointLock,
  recordList,
  type FenceRow,
  type HeldCheckpoint,
} from "../store/function-record.ts";
import { runLock } from "../store/run.ts";
import { advanceRuns } from "./advance-runs.ts";
import type { RunParts } from "./run-parts.ts";

const TOO_LARGE = {
  code: "history_too_large",
  message: `The history of a function can have at most ${RECORDS_MAX} records and ${HISTORY_BYTES_MAX} bytes. Use continueAsNew, or child workflows.`,
};

/** May be repeated when its answer was lost. @param checkpoints of different runs @returns those whose runs are held, too */
export async function writeCheckpoints(
  tx: Transaction,
  parts: RunParts,
  given: readonly HeldCheckpoint[],
): Promise<{ readonly effects: Effects; readonly held: ReadonlySet<HeldCheckpoint> }> {
  // Jobs are locked in the order of their ids.
  const checkpoints = given.toSorted((a, b) => (a.jobId < b.jobId ? -1 : 1));
  const [rows, fences] = await Promise.all([
    runLock(
      tx,
      checkpoints.map(({ runId }) => runId),
    ),
    checkpointLock(tx, checkpoints),
  ]);
  const happenings = new Map<string, readonly Happening[]>();
  const held = new Set<HeldCheckpoint>();
  await Promise.all(
    fences.map(async (fence) => {
      const checkpoint = checkpoints[fence.index];
      if (checkpoint === undefined) return;
      if (fence.is_held) held.add(checkpoint);
      happenings.set(checkpoint.runId, await happeningsOf(tx, checkpoint, fence));
    }),
  );
  return {
    effects: await advanceRuns(tx, parts, rows, ({ id }) => happenings.get(id) ?? []),
    held,
  };
}

async function happeningsOf(
  tx: Transaction,
  checkpoint: HeldCheckpoint,
  fence: FenceRow,
): Promise<readonly Happening[]> {
  const { runId, revision } = checkpoint;
  const unknown = Map.groupBy(
    revision === fence.revision ? [] : await recordList(tx, runId, revision),
    ({ name }) => name,
  );
  const records = checkpoint.records.filter(({ record, request }) => {
    if (unknown.get(record.name)?.some((other) => isOvertaken(record, other)) === true)
      return false;
    // The failed attempt of a step has happened, and must be counted.
    return !fence.is_held || request === undefined || record.kind === "step";
  });
  if (records.length === 0) return [];
  const checkpointed = { kind: "checkpointed", records } as const;
  return fence.is_full ? [checkpointed, { kind: "broken", error: TOO_LARGE }] : [checkpointed];
}
