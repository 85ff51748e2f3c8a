/** The stages of the admission for idempotency keys and unique keys. */
import type { Db } from "../../../db/db.ts";
import { requireReplicated } from "../../../db/replication.ts";
import * as store from "../store/job-enqueue.ts";
import {
  jobsOf,
  undecided,
  type Candidate,
  type AdmissionVerdict,
  type Verdicts,
} from "./candidate.ts";
import { insertAdmitted } from "./insert-jobs.ts";

export interface KeyOptions {
  /** Of all jobs that have keys. */
  readonly namespaceId: number;
  /** How long idempotency keys are kept. */
  readonly keepMs: number;
}

/** Claims idempotency keys, and decides the jobs whose keys others hold. */
export async function claimKeys(
  tx: Db,
  entrants: readonly Candidate[],
  verdicts: Verdicts,
  { namespaceId, keepMs }: KeyOptions,
): Promise<void> {
  const claims = claimsOf(entrants).sort((a, b) => (a.key < b.key ? -1 : 1));
  const lost = await store.idempotencyClaim(tx, namespaceId, claims, keepMs);
  if (lost.length === 0) return;
  const held = new Map(
    (await store.idempotencyTaken(tx, namespaceId, lost)).map((row) => [row.key, row]),
  );
  for (const claim of claims) {
    const holder = held.get(claim.key);
    if (holder === undefined || holder.job_id === claim.jobId) continue;
    verdicts.set(
      claim.jobId,
      store.isTakenFor(holder, claim)
        ? { kind: "duplicate", jobId: holder.job_id, state: undefined }
        : { kind: "idempotency_conflict", jobId: holder.job_id },
    );
  }
}

/** A claim must not outlive the job that it was made for: a repeat would be answered with a job that never was. */
export async function releaseKeys(
  tx: Db,
  namespaceId: number,
  keptOut: readonly Candidate[],
): Promise<void> {
  const claims = claimsOf(keptOut);
  if (claims.length > 0) await store.idempotencyRelease(tx, namespaceId, claims);
}

function claimsOf(entrants: readonly Candidate[]): store.IdempotencyClaim[] {
  return entrants.flatMap(({ job, idempotency }) =>
    idempotency ? { jobId: job.id, ...idempotency } : [],
  );
}

/** The holder of a key can end between the insert and the search for it. Then the key is free. */
const INSERT_TRIES = 2;

/** Inserts the jobs whose ids and unique keys are free, and decides all. */
export async function insertUnlessTaken(
  tx: Db,
  entrants: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  let rest = entrants;
  for (let tries = 0; tries < INSERT_TRIES && rest.length > 0; tries += 1) {
    for (const { id, state } of await insertAdmitted(tx, jobsOf(rest), true))
      verdicts.set(id, { kind: "accepted", state });
    await findUniqueHolders(tx, undecided(rest, verdicts), verdicts);
    rest = undecided(rest, verdicts);
  }
  for (const { job } of rest) verdicts.set(job.id, { kind: "unique_conflict" });
}

async function findUniqueHolders(
  tx: Db,
  keptOut: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  if (keptOut.length === 0) return;
  const keys = keptOut.map(({ job }) => job.extra?.uniqueKey ?? "");
  const [, rows] = await Promise.all([requireReplicated(tx), store.jobByUniqueKey(tx, keys)]);
  const holders = new Map(rows.map((row) => [row.unique_key, row]));
  for (const { job, onConflict } of keptOut) {
    const holder = holders.get(job.extra?.uniqueKey ?? "");
    if (holder === undefined) continue;
    const { id: jobId, state } = holder;
    verdicts.set(
      job.id,
      onConflict === "reject"
        ? { kind: "unique_conflict", jobId }
        : { kind: "duplicate", jobId, state },
    );
  }
}

/** Completes the verdicts that name an earlier job. */
export async function describeHolders(
  tx: Db,
  entrants: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  const ids = [...verdicts.values()].flatMap((one) => ("jobId" in one ? (one.jobId ?? []) : []));
  if (ids.length === 0) return;
  const holders = new Map((await store.jobHolders(tx, ids)).map((row) => [row.id, row]));
  for (const entrant of entrants) {
    const verdict = verdicts.get(entrant.job.id);
    if (verdict !== undefined && "jobId" in verdict)
      verdicts.set(entrant.job.id, withHolder(entrant, verdict, holders.get(verdict.jobId ?? "")));
  }
}

/**
 * A duplicate gets its state. It becomes a conflict if either submitter may not use the other's task: one would learn of a foreign job,
 * or keep it from being created.
 */
function withHolder(
  { task = "", callerTasks }: Candidate,
  verdict: Exclude<AdmissionVerdict, { readonly kind: "accepted" | "limit_reached" }>,
  holder: store.KeyHolder | undefined,
): AdmissionVerdict {
  const isShown = callerTasks === undefined || callerTasks.has(holder?.task ?? "");
  if (verdict.kind !== "duplicate") return isShown ? verdict : { kind: verdict.kind };
  // Only an idempotency key outlives its job, and its duplicates have the same task.
  if (holder === undefined) return verdict;
  if (!isShown) return { kind: "unique_conflict" };
  return (holder.callerTasks?.includes(task) ?? true)
    ? { ...verdict, state: holder.state }
    : { kind: "unique_conflict", jobId: holder.id };
}
