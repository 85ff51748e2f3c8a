/**
 * The stages of the admission for idempotency keys and unique keys. A key's holder is the job that has taken it. A new job whose key is
 * taken is not inserted: it is answered with the holder, as a duplicate, or refused as a conflict.
 */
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
import { insertAdmitted, noteCreation } from "./insert-jobs.ts";

export interface KeyOptions {
  /** The namespace of all jobs that have keys. */
  readonly namespaceId: number;
  /** How long idempotency keys are kept. */
  readonly keepMs: number;
}

/**
 * Claims idempotency keys. A job whose key is already taken is a duplicate if it asks for the same as the holder, and otherwise a
 * conflict.
 */
export async function claimKeys(
  tx: Db,
  candidates: readonly Candidate[],
  verdicts: Verdicts,
  { namespaceId, keepMs }: KeyOptions,
): Promise<void> {
  // Sorted, so that two transactions with overlapping keys cannot deadlock.
  const claims = claimsOf(candidates).sort((a, b) => (a.key < b.key ? -1 : 1));
  const lost = await store.idempotencyClaim(tx, namespaceId, claims, keepMs);
  if (lost.length === 0) return;
  const taken = new Map(
    (await store.idempotencyTaken(tx, namespaceId, lost)).map((row) => [row.key, row]),
  );
  for (const claim of claims) {
    const holder = taken.get(claim.key);
    // Without a holder, the claim has succeeded. The holder is the job itself only in a repeat whose earlier try was committed. Without
    // that test, the caller would get `isDuplicate: true` for the job that its own call has created.
    if (holder === undefined || holder.job_id === claim.jobId) continue;
    verdicts.set(
      claim.jobId,
      store.isTakenFor(holder, claim)
        ? { kind: "duplicate", jobId: holder.job_id, state: undefined }
        : { kind: "idempotency_conflict", jobId: holder.job_id },
    );
  }
}

/**
 * Settles the idempotency keys of jobs that a later stage has kept out, so that no key names a job that never existed. A refused job's key
 * is freed. A duplicate's key names the job that has taken its place. If it were freed, a repeat after that job's end would do the work again.
 */
export async function settleKeys(
  tx: Db,
  namespaceId: number,
  claimants: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  const claims = claimsOf(claimants).filter(
    ({ jobId }) => verdicts.get(jobId)?.kind !== "accepted",
  );
  const refused = claims.filter(({ jobId }) => verdicts.get(jobId)?.kind !== "duplicate");
  const redirected = claims.flatMap((claim) => {
    const verdict = verdicts.get(claim.jobId);
    return verdict?.kind === "duplicate" ? { ...claim, jobId: verdict.jobId } : [];
  });
  if (refused.length > 0) await store.idempotencyRelease(tx, namespaceId, refused);
  if (redirected.length > 0) await store.idempotencyRedirect(tx, namespaceId, redirected);
}

function claimsOf(candidates: readonly Candidate[]): store.IdempotencyClaim[] {
  return candidates.flatMap(({ job, idempotency }) =>
    idempotency ? { jobId: job.id, ...idempotency } : [],
  );
}

/**
 * The holder of a unique key can end between the insert that it blocked and the search for it. The key is then free, so the insert is
 * tried once more.
 */
const INSERT_TRIES = 2;

/** Inserts the jobs whose ids and unique keys are free, and gives every candidate a verdict. */
export async function insertUnlessTaken(
  tx: Db,
  candidates: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  let rest = candidates;
  for (let tries = 0; tries < INSERT_TRIES && rest.length > 0; tries += 1) {
    const jobs = jobsOf(rest);
    const rows = await insertAdmitted(tx, jobs, true);
    noteCreation(jobs, rows);
    for (const { id, state } of rows) verdicts.set(id, { kind: "accepted", state });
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
  // The caller will be told that the holder does its work. This transaction may write nothing, so it must wait for synchronous standbys
  // explicitly, or a failover could lose a job that was confirmed.
  const [, rows] = await Promise.all([requireReplicated(tx), store.jobByUniqueKey(tx, keys)]);
  const holders = Map.groupBy(rows, (row) => row.unique_key);
  for (const { job, task, onConflict } of keptOut) {
    const all = holders.get(job.extra?.uniqueKey ?? "") ?? [];
    const isShared = job.extra?.options?.uniqueScope !== "task";
    const holder =
      all.find((one) => one.unique_task === task) ??
      all.find((one) => isShared && one.is_unique_in_namespace);
    if (holder === undefined) continue;
    const { id: jobId, state, is_stopping: isStopping } = holder;
    // A job that is being cancelled will not do the work. As its duplicate, a corrected replacement would never run.
    verdicts.set(
      job.id,
      onConflict === "reject" || isStopping
        ? { kind: "unique_conflict", jobId, ...(isStopping && { isStopping }) }
        : { kind: "duplicate", jobId, state },
    );
  }
}

/** Completes the verdicts that name an earlier job. */
export async function describeHolders(
  tx: Db,
  candidates: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  const ids = [...verdicts.values()].flatMap((one) => ("jobId" in one ? (one.jobId ?? []) : []));
  if (ids.length === 0) return;
  const holders = new Map((await store.jobHolders(tx, ids)).map((row) => [row.id, row]));
  for (const candidate of candidates) {
    const verdict = verdicts.get(candidate.job.id);
    if (verdict !== undefined && "jobId" in verdict)
      verdicts.set(
        candidate.job.id,
        withHolder(candidate, verdict, holders.get(verdict.jobId ?? "")),
      );
  }
}

/**
 * Adds the holder's state to a duplicate, and protects callers that are restricted to tasks. A unique key can be shared by all tasks of a
 * namespace, so a duplicate becomes a conflict in two cases:
 * - This caller may not use the holder's task. It must not learn that job's id.
 * - The holder's submitter may not use this job's task. By taking the key first, it could otherwise make this job vanish silently.
 */
function withHolder(
  { task = "", callerTasks }: Candidate,
  verdict: Exclude<AdmissionVerdict, { readonly kind: "accepted" | "limit_reached" }>,
  holder: store.KeyHolder | undefined,
): AdmissionVerdict {
  const isShown = callerTasks === undefined || callerTasks.has(holder?.task ?? "");
  if (verdict.kind !== "duplicate") return isShown ? verdict : { kind: verdict.kind };
  // The holder was deleted by retention. Only an idempotency key outlives its job, and its duplicates have the same task, so the id may be
  // shown.
  if (holder === undefined) return verdict;
  if (!isShown) return { kind: "unique_conflict" };
  return (holder.callerTasks?.includes(task) ?? true)
    ? {
        ...verdict,
        state: holder.state,
      }
    : { kind: "unique_conflict", jobId: holder.id };
}
