/** Brings jobs into the table, with the conflicts of their keys, and repeats what may have been written. */
import type { Database, Db } from "../../db/db.ts";
import { requireReplicated } from "../../db/replication.ts";
import type { Transaction } from "../../db/transaction.ts";
import { isFinal } from "../domain/job.ts";
import { reachedText, type Submitter } from "../domain/when-full.ts";
import * as store from "../store/jobs/job-enqueue.ts";
import type { NewJob } from "../store/jobs/job-insert.ts";
import { receiptInsert, type Receipt } from "../store/jobs/receipt.ts";
import { decideCapped, settleCapped } from "./admit-capped.ts";
import { holdDebounced, replaceDebounced, type DebouncedItem } from "./debounce-jobs.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "./effects.ts";
import { findPlaces, takePlaces } from "./place-shared.ts";
import { insertInOrder } from "./turns.ts";

/** A job with its keys, on its way in. */
export interface EnqueueItem extends Submitter, DebouncedItem {
  readonly onConflict: "return_existing" | "reject";
}

export type EnqueueResult =
  | { readonly kind: "accepted"; readonly state: string }
  | { readonly kind: "duplicate"; readonly jobId: string; readonly state: string | undefined }
  /** Without an id when the holder is unknown, or not for the caller to see. */
  | { readonly kind: "idempotency_conflict" | "unique_conflict"; readonly jobId?: string }
  | { readonly kind: "limit_reached"; readonly message: string };

export interface KeyedResults {
  /** In the order of the jobs. */
  readonly results: readonly EnqueueResult[];
  /** What happened to others. */
  readonly effects: Effects;
}

/**
 * Inserts jobs without keys once more, after a try whose answer was lost: those that the try did insert, and that may
 * have run meanwhile, are left as they are.
 *
 * @returns the state of each, in order
 */
export async function enqueueAgain(
  database: Database,
  jobs: readonly NewJob[],
  receipts: readonly Receipt[] = [],
): Promise<readonly string[]> {
  return inTransaction(database, async (tx) => {
    const present = await statesOf(tx, jobs);
    const absent = jobs
      .filter((job) => !present.has(job.id))
      // Whether a limit lets them start is decided when they are leased.
      .map((job) => (job.extra?.permits === undefined ? job : { ...job, workerId: undefined }));
    const rows = await insertInOrder(tx, absent, true);
    await refuseOvertaken(tx, absent, new Set(rows.map((row) => row.id)));
    await receiptInsert(tx, receipts, true);
    for (const row of rows) present.set(row.id, row.state);
    return jobs.map((job) => present.get(job.id) ?? "queued");
  });
}

export interface KeyedOptions {
  /** How long idempotency keys are kept, in milliseconds. */
  readonly keepMs: number;
  readonly isAllOrNone: boolean;
  /** Whether this follows a try whose answer was lost. */
  readonly isRepeat: boolean;
  /** The receipts to commit with these results. */
  readonly receiptsOf?: (results: readonly EnqueueResult[]) => readonly Receipt[];
}

/**
 * Inserts jobs with keys, in one transaction of which nothing remains when `isAllOrNone` and one of them is refused.
 *
 * @param items whose idempotency, unique and debounce keys are distinct
 * @returns one result an item, in order
 */
export async function enqueueKeyed(
  database: Database,
  namespaceId: number,
  items: readonly EnqueueItem[],
  options: KeyedOptions,
): Promise<KeyedResults> {
  try {
    return await inTransaction(database, async (tx) => {
      const keyed = await insertKeyed(tx, namespaceId, items, options);
      if (options.isAllOrNone && keyed.results.some(isRefusal)) throw new Refused(keyed.results);
      await receiptInsert(tx, options.receiptsOf?.(keyed.results) ?? [], options.isRepeat);
      return keyed;
    });
  } catch (error) {
    if (error instanceof Refused) return { results: error.results, effects: NO_EFFECTS };
    throw error;
  }
}

/** Whether a result means that the job was not accepted. */
export function isRefusal(result: EnqueueResult): boolean {
  return result.kind !== "accepted" && result.kind !== "duplicate";
}

/**
 * Runs a transaction, and starts it over when an earlier try of the same submit was committed meanwhile. Each earlier try
 * causes one restart at most.
 */
async function inTransaction<Result>(
  database: Database,
  work: (tx: Transaction) => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await database.transaction(work);
    } catch (error) {
      if (!(error instanceof Overtaken)) throw error;
    }
  }
}

/**
 * Checks that no earlier try inserted the jobs of a repeat. The answer to a submit can be lost while its statement still
 * runs; its jobs may then be committed, run and end after the repeat looked for them. The check comes after the insert,
 * whose rows keep every other transaction from inserting the same ids.
 *
 * @param absent jobs that did not exist when the repeat began
 * @param insertedIds those of them that the repeat inserted itself
 * @throws Overtaken
 */
async function refuseOvertaken(
  tx: Db,
  absent: readonly NewJob[],
  insertedIds: ReadonlySet<string>,
): Promise<void> {
  const states = await store.jobPresent(
    tx,
    absent.map((job) => job.id),
  );
  if (states.some(({ id, state }) => isFinal(state) || !insertedIds.has(id))) throw new Overtaken();
}

/** Rolls back a repeat whose earlier try was committed after the repeat began. */
class Overtaken extends Error {}

/** Carries results out of a transaction that must be rolled back. */
class Refused extends Error {
  readonly results: readonly EnqueueResult[];

  constructor(results: readonly EnqueueResult[]) {
    super("refused");
    this.results = results;
  }
}

async function insertKeyed(
  tx: Transaction,
  namespaceId: number,
  items: readonly EnqueueItem[],
  options: KeyedOptions,
): Promise<KeyedResults> {
  const results = new Map<string, EnqueueResult>();
  const present = options.isRepeat
    ? await statesOf(
        tx,
        items.map(({ job }) => job),
      )
    : [];
  for (const [id, state] of present) results.set(id, { kind: "accepted", state });

  const held = await claimKeys(tx, namespaceId, items, options.keepMs);
  for (const { job, idempotency } of items) {
    const holder = idempotency && held.get(idempotency.key);
    if (idempotency === undefined || holder === undefined || holder.job_id === job.id) continue;
    results.set(
      job.id,
      store.isHeldFor(holder, idempotency)
        ? { kind: "duplicate", jobId: holder.job_id, state: undefined }
        : { kind: "idempotency_conflict", jobId: holder.job_id },
    );
  }

  const claimed = items.filter(({ job }) => !results.has(job.id));
  const debounced = await replaceDebounced(tx, namespaceId, claimed);
  for (const [id, jobId] of debounced.holderIds)
    results.set(id, { kind: "duplicate", jobId, state: undefined });
  if (options.isRepeat && debounced.holderIds.size > 0) {
    const replacing = claimed.flatMap(({ job }) => (results.has(job.id) ? [job] : []));
    await refuseOvertaken(tx, replacing, new Set());
  }

  const unheld = claimed.filter(({ job }) => !results.has(job.id));
  const decision = await decideCapped(tx, unheld);
  for (const [id, cap] of decision.refused) {
    results.set(id, { kind: "limit_reached", message: reachedText(cap) });
  }
  if (options.isRepeat && decision.refused.size > 0) {
    // An earlier try that was committed meanwhile counts as well: then a job was refused because of itself.
    const refused = unheld.filter(({ job }) => decision.refused.has(job.id));
    await refuseOvertaken(
      tx,
      refused.map(({ job }) => job),
      new Set(),
    );
  }
  const fresh = unheld.filter(({ job }) => !results.has(job.id));
  const freshJobs = fresh.map(({ job }) => job);
  const places = await findPlaces(tx, freshJobs);
  await insertFresh(tx, fresh, results);
  // Of those refused the holder may have ended between the two statements: then the key is free by now.
  await insertFresh(
    tx,
    fresh.filter(({ job }) => !results.has(job.id)),
    results,
  );
  await takePlaces(tx, freshJobs, insertedStates(freshJobs, results), places);
  if (options.isRepeat) {
    const accepted = fresh.filter(({ job }) => results.get(job.id)?.kind === "accepted");
    await refuseOvertaken(
      tx,
      fresh.map(({ job }) => job),
      new Set(accepted.map(({ job }) => job.id)),
    );
  }
  for (const { job } of fresh) {
    if (!results.has(job.id)) results.set(job.id, { kind: "unique_conflict" });
  }

  // A claim must not outlive the job that it was made for: a repeat would be answered with a job that never was.
  const released = unheld.filter(
    ({ job, idempotency }) => idempotency !== undefined && results.get(job.id)?.kind !== "accepted",
  );
  if (released.length > 0) {
    await store.idempotencyRelease(
      tx,
      namespaceId,
      released.flatMap(({ job, idempotency }) =>
        idempotency === undefined ? [] : [{ key: idempotency.key, jobId: job.id }],
      ),
    );
  }
  const capped = fresh.filter(
    ({ job }) => job.extra?.caps !== undefined && results.get(job.id)?.kind === "accepted",
  );
  const { endedIds, effects } =
    capped.length === 0
      ? { endedIds: [], effects: NO_EFFECTS }
      : await settleCapped(tx, decision, new Set(capped.map(({ job }) => job.id)));
  for (const id of endedIds) results.set(id, { kind: "accepted", state: "cancelled" });
  const superseded = await holdDebounced(
    tx,
    namespaceId,
    fresh.filter(
      ({ job }) => results.get(job.id)?.kind === "accepted" && !decision.dropped.has(job.id),
    ),
  );
  const all = items.map(({ job }) => results.get(job.id) ?? missing(job.id));
  return {
    results: await withHolders(tx, items, all),
    effects: mergeEffects([debounced.effects, effects, superseded]),
  };
}

async function insertFresh(
  tx: Db,
  items: readonly EnqueueItem[],
  results: Map<string, EnqueueResult>,
): Promise<void> {
  if (items.length === 0) return;
  const rows = await insertInOrder(
    tx,
    items.map(({ job }) => job),
    true,
  );
  for (const row of rows) results.set(row.id, { kind: "accepted", state: row.state });
  await resolveUnique(
    tx,
    items.filter(({ job }) => !results.has(job.id)),
    results,
  );
}

/**
 * Completes the results that name an earlier job. A duplicate gets its state. It becomes a conflict if either submitter may not use
 * the other's task: one would learn of a foreign job, or keep it from being created.
 */
async function withHolders(
  tx: Db,
  items: readonly EnqueueItem[],
  results: readonly EnqueueResult[],
): Promise<readonly EnqueueResult[]> {
  const ids = results.flatMap((result) => ("jobId" in result ? (result.jobId ?? []) : []));
  if (ids.length === 0) return results;
  const holders = new Map((await store.jobHolders(tx, ids)).map((row) => [row.id, row]));
  return results.map((result, index) => {
    if (!("jobId" in result)) return result;
    const { task = "", callerTasks } = items[index] ?? {};
    const holder = holders.get(result.jobId ?? "");
    const isShown = callerTasks === undefined || callerTasks.has(holder?.task ?? "");
    if (result.kind !== "duplicate") return isShown ? result : { kind: result.kind };
    // Only an idempotency key outlives its job, and its duplicates have the same task.
    if (holder === undefined) return result;
    if (!isShown) return { kind: "unique_conflict" };
    return (holder.callerTasks?.includes(task) ?? true)
      ? { ...result, state: holder.state }
      : { kind: "unique_conflict", jobId: holder.id };
  });
}

async function claimKeys(
  tx: Db,
  namespaceId: number,
  items: readonly EnqueueItem[],
  keepMs: number,
): Promise<ReadonlyMap<string, store.HeldKey>> {
  const claims = items
    .flatMap(({ job, idempotency }) => (idempotency ? [{ ...idempotency, jobId: job.id }] : []))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  if (claims.length === 0) return new Map();
  const won = await store.idempotencyClaim(tx, namespaceId, claims, keepMs);
  const held = new Map(won.map((row) => [row.key, row]));
  const lost = claims.map((claim) => claim.key).filter((key) => !held.has(key));
  if (lost.length > 0) {
    for (const row of await store.idempotencyHeld(tx, namespaceId, lost)) held.set(row.key, row);
  }
  return held;
}

async function resolveUnique(
  tx: Db,
  refused: readonly EnqueueItem[],
  results: Map<string, EnqueueResult>,
): Promise<void> {
  if (refused.length === 0) return;
  await requireReplicated(tx);
  const keys = refused.map(({ job }) => job.extra?.uniqueKey ?? "");
  const holders = new Map(
    (await store.jobByUniqueKey(tx, keys)).map((row) => [row.unique_key, row]),
  );
  for (const { job, onConflict } of refused) {
    const holder = holders.get(job.extra?.uniqueKey ?? "");
    if (holder === undefined) continue;
    if (onConflict === "reject") {
      results.set(job.id, { kind: "unique_conflict", jobId: holder.id });
    } else {
      results.set(job.id, { kind: "duplicate", jobId: holder.id, state: holder.state });
    }
  }
}

/** The states of the jobs that an earlier try inserted. If there are any, the commit waits for standbys. */
async function statesOf(tx: Db, jobs: readonly NewJob[]): Promise<Map<string, string>> {
  const rows = await store.jobPresent(
    tx,
    jobs.map((job) => job.id),
  );
  if (rows.length > 0) await requireReplicated(tx);
  return new Map(rows.map((row) => [row.id, row.state]));
}

function missing(jobId: string): never {
  throw new Error(`job ${jobId} was neither inserted nor refused`);
}

function insertedStates(
  jobs: readonly NewJob[],
  results: ReadonlyMap<string, EnqueueResult>,
): readonly (string | undefined)[] {
  return jobs.map(({ id }) => {
    const result = results.get(id);
    return result?.kind === "accepted" ? result.state : undefined;
  });
}
