/**
 * Applies the keys of new runs, and starts the runs that remain. The keys are applied in this order:
 *
 * 1. The idempotency key makes a repeated call return the run of the first call.
 * 2. The debounce key gives the input to an earlier run that has not started yet.
 * 3. The unique key returns the unfinished run that has the same key. With `onConflict`, the call fails, or the new run waits.
 * 4. The limit key bounds how many runs run at the same time: see start-limited-runs.ts.
 *
 * Calls of the API and app events start their runs here. Schedules and messages go directly to start-limited-runs.ts.
 *
 * The transaction may be repeated after a lost response (`isRepeat`). The runs then have the same ids, by which it finds its earlier work.
 */
import assert from "node:assert/strict";

import { AppError } from "../../../base/errors.ts";
import type { RequestId } from "../../../base/job-id.ts";
import type { Database } from "../../../db/db.ts";
import { requireReplicated } from "../../../db/replication.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { Debounce } from "../../../engine/jobs/domain/job-spec.ts";
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";
import {
  idempotencyClaim,
  idempotencyTaken,
  idempotencyRelease,
  isTakenFor,
  type TakenKey,
  type IdempotencyClaim,
} from "../../../engine/submit/store/job-enqueue.ts";
import { receiptInsert, type ReceiptItem } from "../../../engine/jobs/store/receipt.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { RunFingerprints } from "../../runs/domain/run-fingerprints.ts";
import type { RunRequest } from "../../runs/domain/run-request.ts";
import type { StartedRun } from "../../runs/domain/run-view.ts";
import { runOutcome, runsPresent, runStartFacts } from "../../runs/store/run.ts";
import { programOfRun } from "../../definitions/store/workflow.ts";
import { startRuns } from "../../decisions/transactions/advance-runs.ts";
import { replaceDebouncedRuns } from "../../limits/transactions/debounce-runs.ts";
import type { RunDependencies, RunStart } from "../../runs/transactions/run-dependencies.ts";
import { startLimitedRuns, type LimitedStart } from "./start-limited-runs.ts";
import {
  claimUniqueKeys,
  queueBehindHolders,
  uniqueConflict,
} from "../../mailboxes/transactions/unique-keys.ts";
import { subscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";
import { checkpointConflict, type GivenKey } from "../../../engine/jobs/domain/follow-up-key.ts";

export interface RunKeys {
  readonly idempotency:
    | (Omit<IdempotencyClaim, "jobId"> &
        RunFingerprints & {
          readonly keepMs: number;
          readonly isFreedAtEnd: boolean;
        })
    | undefined;
  /** What happens when as many runs as allowed have the limit key. `replace` cancels them. */
  readonly whenFull: WhenFull;
  /** Its key includes the workflow. It needs `idempotency`, by which a repeated transaction knows that it has already replaced a run. */
  readonly debounce?: Debounce | undefined;
  readonly onConflict?: RunRequest["onConflict"];
}

export interface KeyedRun {
  readonly start: RunStart;
  readonly keys: RunKeys;
}

/** Whether these runs have several limit keys. Such a bulk takes several locks, and so waits for most other bulks with limits. */
export function isLimitedBulk(runs: readonly KeyedRun[]): boolean {
  return new Set(runs.flatMap(({ start }) => start.limit?.key ?? [])).size > 1;
}

/** A run that a call starts alone. */
export interface SingleStart extends KeyedRun {
  readonly requestId: RequestId | undefined;
  /**
   * Whether the run's version comes from this server's memory, and may no longer be the latest. The first try that confirms the version
   * clears the flag. That try may commit, so a repeat must report its run even if a newer version was saved meanwhile.
   */
  isPresumed: boolean;
}

/** Whether a run can share a transaction with those of other calls: its keys need no decision about other runs' states. */
export function isBatchable({ start, keys }: KeyedRun): boolean {
  return (
    (start.limit ?? start.uniqueKey ?? keys.debounce) === undefined &&
    keys.idempotency?.isFreedAtEnd !== true
  );
}

/**
 * Starts all of these runs, or none.
 *
 * @param runs of one namespace, with different idempotency keys
 * @param call `isRepeat`: whether it was tried before
 * @returns what became of each, in order
 * @throws AppError idempotency_conflict, unique_conflict, run_limit_reached
 */
export async function startKeyedRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  runs: readonly KeyedRun[],
  {
    isRepeat,
    requestId,
  }: { readonly isRepeat: boolean; readonly requestId: RequestId | undefined },
): Promise<{ readonly started: readonly StartedRun[]; readonly effects: Effects }> {
  const claimed = (await claimKeys(tx, runs)).map((answer) => {
    if (answer instanceof AppError) throw answer;
    return answer;
  });
  const replaced = await replaceWaiting(tx, runs, claimed, isRepeat);
  // A debounced run has got a new input, from which the keys of its `cancelOn` and `signalOn` are computed.
  const renewed = runs.flatMap(({ start }) => {
    const id = replaced.holderIds.get(start.id);
    return id === undefined ? [] : { ...start, id, taken: replaced.rows?.get(id)?.state.taken };
  });
  await subscribeRuns(tx, dependencies, renewed);
  const { holderIds, delays } = await uniqueHolders(tx, runs, claimed, isRepeat);
  const started = claimed.map((answer) => {
    const runId = replaced.holderIds.get(answer.runId) ?? holderIds.get(answer.runId);
    return runId === undefined ? answer : { runId, isDuplicate: true };
  });
  const delayed = runs.map(({ start, keys }) => ({
    start: {
      ...start,
      delay: replaced.delays.get(start.id) ?? delays.get(start.id) ?? start.delay,
    },
    keys,
  }));
  const effects = mergeEffects([
    replaced.effects,
    await startLimitedRuns(tx, dependencies, await newRuns(tx, delayed, started, isRepeat)),
  ]);
  const namespaceId = runs[0]?.start.namespaceId;
  if (requestId !== undefined && namespaceId !== undefined)
    await receiptInsert(tx, [{ namespaceId, requestId, items: started.map(itemOf) }], isRepeat);
  return { started, effects };
}

/**
 * Starts the runs of several calls in one transaction. Of those with the same idempotency key, the first one claims it.
 *
 * @param runs for which {@link isBatchable} holds
 * @param isRepeat whether any of them was tried before
 * @returns the answer to each call; an `idempotency_conflict` refuses only its own call. Calls whose presumed version
 *   is outdated have none, and nothing is written for them
 */
export function startSingleRuns(
  database: Database,
  dependencies: RunDependencies,
  calls: readonly SingleStart[],
  isRepeat: boolean,
): Promise<{
  readonly answers: ReadonlyMap<SingleStart, StartAnswer | undefined>;
  readonly effects: Effects;
}> {
  return database.transaction(async (tx) => {
    const factsOf = await runStartFacts(
      tx,
      calls.map(({ start }) => start),
    );
    // A start whose presumed version is outdated stays `isPresumed`, and is left out. Otherwise it would run an old definition after a
    // deployment.
    for (const call of calls) {
      const { version, program_id: programId } = factsOf(call.start);
      call.isPresumed &&=
        version !== call.start.workflowVersion || programId !== call.start.programId;
    }
    const runs = calls.filter(({ isPresumed }) => !isPresumed);
    const answers = await claimKeys(tx, runs);
    const receipts = runs.flatMap(({ start: { namespaceId }, requestId }, index) => {
      const answer = answers[index];
      return requestId === undefined || answer === undefined || answer instanceof AppError
        ? []
        : [{ namespaceId, requestId, items: [itemOf(answer)] }];
    });
    await receiptInsert(tx.unawaited(), receipts, isRepeat);
    const starts = (await newRuns(tx, runs, answers, isRepeat)).map(({ start }) => start);
    const effects = await startRuns(tx, dependencies, starts, factsOf);
    return { answers: new Map(runs.map((run, index) => [run, answers[index]])), effects };
  });
}

/** Debounces the runs that have won their idempotency keys. @param answers in the order of `runs` */
async function replaceWaiting(
  tx: Transaction,
  runs: readonly KeyedRun[],
  answers: readonly StartedRun[],
  isRepeat: boolean,
): ReturnType<typeof replaceDebouncedRuns> {
  const debounced = runs.flatMap(({ start, keys: { debounce, idempotency } }, index) =>
    debounce && idempotency && answers[index]?.runId === start.id
      ? [{ start, debounce, claim: { ...idempotency, key: storedKey(idempotency.key) } }]
      : [],
  );
  const ids = debounced.map(({ start }) => start.id);
  // A run that an earlier try has inserted has the debounce key itself, and must not be debounced against itself.
  const present = isRepeat && ids.length > 0 ? await runsPresent(tx, ids) : new Set<string>();
  return replaceDebouncedRuns(
    tx,
    debounced.filter(({ start }) => !present.has(start.id)),
  );
}

/**
 * Claims the unique keys of the new runs. If an unfinished run has the key already, the start's idempotency key is moved to that run.
 * Otherwise a repeated call would get the id of a run that was never inserted.
 *
 * @returns by the id of each run that must not start, the run that has its key; and the delays of the runs that wait for their keys
 * @throws AppError unique_conflict
 */
async function uniqueHolders(
  tx: Transaction,
  runs: readonly KeyedRun[],
  answers: readonly StartedRun[],
  isRepeat: boolean,
): Promise<{
  readonly holderIds: ReadonlyMap<string, string>;
  readonly delays: ReadonlyMap<string, RunStart["delay"]>;
}> {
  if (runs.every(({ start }) => start.uniqueKey === undefined))
    return { holderIds: new Map(), delays: new Map() };
  const starts = (await newRuns(tx, runs, answers, isRepeat)).map(({ start }) => start);
  const holderIds = new Map(await claimUniqueKeys(tx, starts));
  const conflictsWith = (choice: RunKeys["onConflict"]) =>
    runs.flatMap(({ start, keys }) => {
      const holderId = holderIds.get(start.id);
      return holderId !== undefined && keys.onConflict === choice ? [{ start, holderId }] : [];
    });
  const [rejected] = conflictsWith("reject");
  if (rejected !== undefined)
    throw uniqueConflict(rejected, 'Wait for its end, or use onConflict: "start_after".');
  const delays = await queueBehindHolders(tx, conflictsWith("start_after"));
  for (const id of delays.keys()) holderIds.delete(id);
  for (const { start, keys } of runs) {
    const jobId = holderIds.get(start.id);
    if (jobId === undefined || keys.idempotency === undefined) continue;
    const claim = { ...keys.idempotency, key: storedKey(keys.idempotency.key), jobId };
    await idempotencyRelease(tx, start.namespaceId, [{ key: claim.key, jobId: start.id }]);
    await idempotencyClaim(tx, start.namespaceId, [claim], claim.keepMs);
  }
  return { holderIds, delays };
}

/** Runs and jobs share the table of idempotency keys. The prefix lets a run and a job use the same key. */
function storedKey(key: string): string {
  return `run ${key}`;
}

type StartAnswer = StartedRun | AppError;

function itemOf({ runId, isDuplicate }: StartedRun): ReceiptItem {
  return { id: runId, isDuplicate };
}

/** The runs that are neither duplicates nor refused. @param answers in the order of `runs` */
async function newRuns(
  tx: Transaction,
  runs: readonly KeyedRun[],
  answers: readonly StartAnswer[],
  isRepeat: boolean,
): Promise<readonly LimitedStart[]> {
  const ids = runs.map(({ start }) => start.id);
  // An earlier try may have committed although its response was lost. Its runs must not be inserted again.
  const present = isRepeat ? await runsPresent(tx, ids) : new Set<string>();
  // That commit may not have reached the synchronous standbys. Without this wait, a failover could lose a run that was confirmed.
  if (present.size > 0) await requireReplicated(tx);
  const fresh = runs.filter(({ start }, index) => {
    const answer = answers[index];
    return !(answer instanceof AppError) && answer?.runId === start.id && !present.has(start.id);
  });
  return fresh.map(({ start, keys }) => ({ start, whenFull: keys.whenFull }));
}

/**
 * Claims and locks idempotency keys, in the order of namespace and key, so that two transactions never wait for each other.
 *
 * @returns for each run its own id, the run that has its key, or the conflict with that run
 */
async function claimKeys(
  tx: Transaction,
  runs: readonly KeyedRun[],
): Promise<readonly StartAnswer[]> {
  const claims = runs.flatMap(({ start: { id, namespaceId }, keys: { idempotency } }) => {
    if (idempotency === undefined) return [];
    const key = storedKey(idempotency.key);
    return [{ ...idempotency, namespaceId, jobId: id, key, given: idempotency.key }];
  });
  const byNamespace = Map.groupBy(claims, ({ namespaceId }) => namespaceId);
  const taken = new Map<string, StartAnswer>();
  for (const [namespaceId, own] of [...byNamespace].sort(([a], [b]) => a - b)) {
    const holders = await holdersOf(tx, namespaceId, own);
    if (holders === undefined) continue;
    for (const claim of own) {
      const { key, given, jobId, isFreedAtEnd, keepMs } = claim;
      const holder = holders.get(key);
      assert(holder !== undefined, "the row of a key is locked since its claim");
      // The run has won its key, in this try or in an earlier one. It is no duplicate of itself.
      if (holder.job_id === jobId) continue;
      // A key with `isFreedAtEnd` counts only while its run is unfinished. Nothing frees it at the run's end, so the next start takes it
      // over here.
      if (isFreedAtEnd && (await runOutcome(tx, namespaceId, holder.job_id)) !== "running") {
        await idempotencyRelease(tx, namespaceId, [{ key, jobId: holder.job_id }]);
        await idempotencyClaim(tx, namespaceId, [claim], keepMs);
        continue;
      }
      const duplicate = { runId: holder.job_id, isDuplicate: true };
      // The same key with another request is a conflict. If it returned the first run, the caller would believe that its own input is
      // processed.
      const isSame =
        isTakenFor(holder, claim) || (await isTakenByEarlierRelease(tx, holder, claim));
      taken.set(jobId, isSame ? duplicate : conflictOf({ ...claim, key: given }, holder.job_id));
    }
  }
  return runs.map(({ start: { id } }) => taken.get(id) ?? { runId: id, isDuplicate: false });
}

/**
 * Whether an earlier release has stored the key for the same request. Its fingerprints include the run's program, which a deployment may
 * have changed since. So the request is compared as if it had the program of that run, or a repeated call would get a false conflict.
 */
async function isTakenByEarlierRelease(
  tx: Transaction,
  holder: TakenKey,
  { earlierFingerprints }: NonNullable<RunKeys["idempotency"]>,
): Promise<boolean> {
  const used = await programOfRun(tx, holder.job_id);
  const earlier = used && earlierFingerprints(used);
  return earlier !== undefined && isTakenFor(holder, earlier);
}

/**
 * Claims each key for the first run that names it, and reads which run has each key then. A claim that loses locks the key's row too, which
 * serializes concurrent callers.
 *
 * @returns undefined if all claims have won
 */
async function holdersOf(
  tx: Transaction,
  namespaceId: number,
  claims: readonly (IdempotencyClaim & { readonly keepMs: number })[],
): Promise<ReadonlyMap<string, TakenKey> | undefined> {
  const firsts = [...new Map(claims.toReversed().map((claim) => [claim.key, claim])).values()];
  firsts.sort((a, b) => (a.key < b.key ? -1 : 1));
  const lost = await idempotencyClaim(tx, namespaceId, firsts, firsts[0]?.keepMs ?? 0);
  // If two calls of one batch have the same key, only the first claim was sent, and the second does not appear in `lost`. Without the
  // comparison of the lengths, both calls would start a run.
  if (lost.length === 0 && firsts.length === claims.length) return undefined;
  const takenKeys = await idempotencyTaken(
    tx,
    namespaceId,
    firsts.map(({ key }) => key),
  );
  return new Map(takenKeys.map((holder) => [holder.key, holder]));
}

function conflictOf(given: GivenKey, runId: string): AppError {
  return (
    checkpointConflict(given, `run ${runId}`, { runId }) ??
    new AppError(
      "idempotency_conflict",
      `The idempotency key ${JSON.stringify(given.key)} belongs to run ${runId}, which was started with another ` +
        "workflow, input or options. This call has had no effect. Check whether that run already does this work.",
      { runId },
    )
  );
}
