/**
 * The ids of signals that no longer fit into a run's state, which has only the latest ones because each decision writes it whole. They are
 * kept as idempotency keys, so they last while the run is unfinished. Without them, a late duplicate would count as a new signal in a busy run.
 */
import { hashText } from "../../../base/hash-text.ts";
import type { Db } from "../../../db/db.ts";
import { idempotencyClaim, idempotencyTaken } from "../../../engine/submit/store/job-enqueue.ts";
import { KEPT_SIGNALS_MAX } from "../../graphs/domain/wait.ts";
import type { RunRow } from "../../runs/store/run.ts";

/**
 * Prepares a locked run for a signal with this id. It stores the id that the signal will push out of the state.
 *
 * @returns the run, with `id` back in its state if the signal is a duplicate, so that its decider recognises it
 */
export async function recallSignalId(
  tx: Db,
  row: RunRow,
  id: string,
  keepMs: number,
): Promise<RunRow> {
  const { state, namespace_id: namespaceId } = row;
  const { signalIds = [] } = state;
  const [oldest, ...others] = signalIds;
  if (oldest === undefined || signalIds.length < KEPT_SIGNALS_MAX || signalIds.includes(id))
    return row;
  // A restarted run takes each id again. A function that continues as new has another generation too, but keeps its ids.
  const start = state.function ? (state.function.firstGeneration ?? 1) : row.generation;
  const keyOf = (one: string): string => `baton:signal:${hashText(`${row.id} ${start} ${one}`)}`;
  const claim = { key: keyOf(oldest), jobId: row.id, fingerprint: "", unordered: "" };
  const [, taken] = await Promise.all([
    idempotencyClaim(tx, namespaceId, [claim], keepMs),
    idempotencyTaken(tx, namespaceId, [keyOf(id)]),
  ]);
  return taken.length === 0 ? row : { ...row, state: { ...state, signalIds: [...others, id] } };
}
