/** Starts runs that have keys: one that makes a repeated call safe, and one that limits how many run at the same time. */
import { AppError } from "../../base/errors.ts";
import type { Database } from "../../db/db.ts";
import { requireReplicated } from "../../db/replication.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { WhenFull } from "../../engine/domain/when-full.ts";
import {
  idempotencyClaim,
  idempotencyHeld,
  idempotencyRelease,
  isHeldFor,
  type IdempotencyClaim,
} from "../../engine/store/jobs/job-enqueue.ts";
import { receiptInsert } from "../../engine/store/jobs/receipt.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import type { StartedRun } from "../domain/run-view.ts";
import { runOutcome, runsPresent } from "../store/run.ts";
import type { RunParts, RunStart } from "./run-parts.ts";
import { startLimitedRuns } from "./start-limited-runs.ts";

export interface RunKeys {
  readonly idempotency:
    | (Omit<IdempotencyClaim, "jobId"> & {
        readonly keepMs: number;
        readonly isFreedAtEnd: boolean;
      })
    | undefined;
  /** What happens when as many runs as allowed have the limit key. `replace` cancels them. */
  readonly whenFull: WhenFull;
}

export interface KeyedRun {
  readonly start: RunStart;
  readonly keys: RunKeys;
}

/** Whether these runs have several limits, and so wait for most other bulks with limits. */
export function isLimitedBulk(runs: readonly KeyedRun[]): boolean {
  return new Set(runs.flatMap(({ start }) => start.limit?.key ?? [])).size > 1;
}

/**
 * Starts all of these runs, or none.
 *
 * @param runs of one namespace, with different idempotency keys
 * @param call `isRepeat`: whether it was tried before
 * @returns what became of each, in order
 * @throws AppError idempotency_conflict, run_limit_reached
 */
export function startKeyedRuns(
  database: Database,
  parts: RunParts,
  runs: readonly KeyedRun[],
  { isRepeat, requestId }: { readonly isRepeat: boolean; readonly requestId: string | undefined },
): Promise<{ readonly started: readonly StartedRun[]; readonly effects: Effects }> {
  return database.transaction(async (tx) => {
    const holders = await holdersOf(tx, runs);
    const ids = runs.map(({ start }) => start.id);
    // An earlier try may have been committed though its answer was lost.
    const present = isRepeat ? await runsPresent(tx, ids) : new Set<string>();
    if (present.size > 0) await requireReplicated(tx);
    const fresh = runs.filter(({ start }) => !holders.has(start.id) && !present.has(start.id));
    const effects = await startLimitedRuns(
      tx,
      parts,
      fresh.map(({ start, keys }) => ({ start, whenFull: keys.whenFull })),
    );
    const started = runs.map(({ start: { id } }) => {
      const holderId = holders.get(id);
      return { runId: holderId ?? id, isDuplicate: holderId !== undefined };
    });
    const namespaceId = runs[0]?.start.namespaceId;
    if (requestId !== undefined && namespaceId !== undefined) {
      const items = started.map(({ runId, isDuplicate }) => ({ id: runId, isDuplicate }));
      await receiptInsert(tx, [{ namespaceId, requestId, items }], isRepeat);
    }
    return { started, effects };
  });
}

/** The runs that have the idempotency keys already, by the ids of those that want them. */
async function holdersOf(
  tx: Transaction,
  runs: readonly KeyedRun[],
): Promise<ReadonlyMap<string, string>> {
  const claims = runs
    .flatMap(({ start, keys: { idempotency } }) =>
      // Jobs have keys of their own.
      idempotency === undefined
        ? []
        : [
            {
              ...idempotency,
              jobId: start.id,
              key: `run ${idempotency.key}`,
              given: idempotency.key,
            },
          ],
    )
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  const [first] = claims;
  const namespaceId = runs[0]?.start.namespaceId;
  if (first === undefined || namespaceId === undefined) return new Map();
  await idempotencyClaim(tx, namespaceId, claims, first.keepMs);
  const keys = claims.map(({ key }) => key);
  const held = new Map(
    (await idempotencyHeld(tx, namespaceId, keys)).map((holder) => [holder.key, holder]),
  );
  const holders = new Map<string, string>();
  for (const claim of claims) {
    const { key, given, jobId, isFreedAtEnd } = claim;
    const holder = held.get(key);
    if (holder === undefined || holder.job_id === jobId) continue;
    // The conflicting insert has locked the key's row, which serializes concurrent callers.
    if (isFreedAtEnd && (await runOutcome(tx, namespaceId, holder.job_id)) !== "running") {
      await idempotencyRelease(tx, namespaceId, [{ key, jobId: holder.job_id }]);
      await idempotencyClaim(tx, namespaceId, [claim], first.keepMs);
      continue;
    }
    if (!isHeldFor(holder, claim)) throw conflictOf(given, holder.job_id);
    holders.set(jobId, holder.job_id);
  }
  return holders;
}

function conflictOf(key: string, runId: string): AppError {
  return new AppError(
    "idempotency_conflict",
    `The idempotency key ${JSON.stringify(key)} belongs to run ${runId}, which was started with another ` +
      "workflow, input or options. Use another key, or repeat exactly the same call.",
    { runId },
  );
}
