/**
 * The one admission: every new job enters the table here (ADR 25). It takes candidates, which are checked jobs with their keys, and gives
 * each a verdict: accepted, duplicate or refused. Each stage decides some candidates, and passes on the rest. A stage that no job of the
 * batch needs sends no statement.
 *
 * The stages take their locks in this order: idempotency keys, debounce keys, limits with `whenFull`, fair shares, permits.
 */
import type { Database } from "../../../db/db.ts";
import { asOneStatement, type Transaction } from "../../../db/transaction.ts";
import { reachedText } from "../../limits/domain/when-full.ts";
import type { InsertedJob, NewJob } from "../store/job-insert.ts";
import { receiptInsert, type Receipt } from "../../jobs/store/receipt.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { decideStarts } from "../../limits/transactions/permits.ts";
import { findPositions, takePositions } from "../../limits/transactions/fair-positions.ts";
import { ALL_WAIT, decideCapped, settleCapped } from "./admit-capped.ts";
import { assignDebounceKeys, replaceDebounced } from "./debounce-jobs.ts";
import {
  jobsOf,
  stateOf,
  undecided,
  type Candidate,
  type AdmissionVerdict,
  type Verdicts,
} from "./candidate.ts";
import {
  claimKeys,
  describeHolders,
  insertUnlessTaken,
  settleKeys,
  type KeyOptions,
} from "./job-keys.ts";
import { acceptPresent, refuseOvertaken, untilNotOvertaken } from "./repeats.ts";
import {
  answerFollowers,
  followIdempotent,
  followRivals,
  NO_FOLLOWERS,
  refuseBehindCancelled,
  type Followers,
} from "./repeated-keys.ts";
import { isOrdered } from "../../jobs/domain/new-job.ts";
import { insertAdmitted, noteCreation } from "./insert-jobs.ts";

interface Exemptions {
  /** The source's jobs wait at a full limit, whatever `whenFull` says, because a step or tick has no caller to whom a refusal could go. */
  readonly alwaysWaits: boolean;
  /**
   * The source's transaction takes further locks after the admission. Taking them after the locks of permits could deadlock. So its
   * limited jobs are only queued, and a later lease takes their permits.
   */
  readonly takesNoPermits: boolean;
}

/** All that the admission does differently for a source. Outboxes, webhooks and brokers count as `call`. */
const EXEMPTIONS = {
  call: { alwaysWaits: false, takesNoPermits: false },
  event: { alwaysWaits: false, takesNoPermits: true },
  owner: { alwaysWaits: true, takesNoPermits: true },
} as const satisfies Readonly<Record<string, Exemptions>>;

export interface AdmitOptions<Job extends NewJob = NewJob> extends KeyOptions {
  readonly source: keyof typeof EXEMPTIONS;
  /** Whether this follows a try whose answer was lost. */
  readonly isRepeat?: boolean | undefined;
  /** Sets the `workerId` of each job that is about to be inserted: undefined, unless it may start and finds a slot. */
  readonly place?: (jobs: readonly Job[], mayStart: (job: Job) => boolean) => void;
  /** Returns the receipts to commit with these verdicts. It can throw to roll back the whole admission. */
  readonly receiptsOf?: (verdicts: readonly AdmissionVerdict[]) => readonly Receipt[];
}

export interface Admitted {
  /**
   * The verdicts, in the order of the candidates. Call it after the commit for the final states: the insert may be sent together with the
   * commit, so its result is not known earlier.
   */
  readonly verdicts: () => readonly AdmissionVerdict[];
  /** What has happened to other jobs. */
  readonly effects: Effects;
}

/**
 * Runs an admission in a transaction of its own. Jobs without keys or limits need only the insert, which then runs without `begin` and
 * `commit`: one statement instead of three. The others need the transaction. For example, an idempotency key that was committed before a
 * failed insert would answer each retry with the id of a job that does not exist.
 */
export function inOwnCommit<Result>(
  database: Database,
  candidates: readonly Candidate[],
  isRepeat: boolean,
  admit: (tx: Transaction) => Promise<Result>,
): Promise<Result> {
  return isRepeat ||
    candidates.some((one) => hasRivals(one) || one.idempotency !== undefined || isLimited(one.job))
    ? untilNotOvertaken(() => database.transaction(admit))
    : asOneStatement(database, admit);
}

/**
 * Decides about candidates, and inserts those that are accepted.
 *
 * @param candidates of which only those of one call may have a key in common. A refusal among those must roll back the admission
 */
export async function admitJobs<Job extends NewJob>(
  tx: Transaction,
  candidates: readonly Candidate<Job>[],
  options: AdmitOptions<Job>,
): Promise<Admitted> {
  const { source, isRepeat = false, place: reserveSlots, receiptsOf } = options;
  const verdicts: Verdicts = new Map();
  // A job without a recorded verdict was inserted as planned: running if it has a worker, and else queued.
  const inOrder = (): readonly AdmissionVerdict[] =>
    candidates.map(
      ({ job }) =>
        (verdicts.size > 0 && verdicts.get(job.id)) ||
        (job.workerId === undefined ? QUEUED : RUNNING),
    );
  if (isRepeat) await acceptPresent(tx, candidates, verdicts);
  let copies = NO_FOLLOWERS;
  if (candidates.some(({ idempotency }) => idempotency !== undefined)) {
    copies = followIdempotent(candidates, verdicts);
    const claiming = candidates.filter(
      ({ job }) => (verdicts.get(job.id)?.kind ?? "accepted") === "accepted",
    );
    await claimKeys(tx, claiming, verdicts, options);
  }
  const followers = candidates.some(hasRivals) ? followRivals(candidates, verdicts) : NO_FOLLOWERS;
  const fresh = undecided(candidates, verdicts);

  // Only `insertContested` applies unique keys, debounce keys and caps, and notices that an earlier try has committed during a repeat. It
  // can wait for another transaction's locks, or cancel a new job at once. So no job of such a batch gets a slot or permits, which would be
  // blocked meanwhile. `reserveSlots` is still called, to clear the workers of that try and to mark the backlog.
  // The answer for a copy has its leader's state, so it also needs the result of the insert.
  const isContested = isRepeat || copies.size > 0 || fresh.some(hasRivals);
  if (isContested) reserveSlots?.(jobsOf(fresh), () => false);
  const effects = isContested
    ? await insertContested(tx, fresh, verdicts, { ...options, followers, copies })
    : NO_EFFECTS;
  if (verdicts.size > 0) await describeHolders(tx, candidates, verdicts);
  // This comes after `describeHolders`, which can still turn a duplicate into a refusal.
  if (isContested)
    await settleKeys(tx, options.namespaceId, [...fresh, ...followers.keys()], verdicts);
  const receipts = receiptsOf?.(inOrder()) ?? [];
  // Receipts are normally part of the insert. They need their own statement if the verdicts depended on the insert, or if nothing is
  // inserted.
  if (isContested || fresh.length === 0) await receiptInsert(tx.unawaited(), receipts, isRepeat);
  else {
    const jobs = jobsOf(fresh);
    reserveSlots?.(jobs, (job) => !EXEMPTIONS[source].takesNoPermits || !isLimited(job));
    await insertCertain(tx, jobs, verdicts, receipts);
  }
  return { verdicts: inOrder, effects };
}

const QUEUED: AdmissionVerdict = { kind: "accepted", state: "queued" };
const RUNNING: AdmissionVerdict = { kind: "accepted", state: "running" };

function isLimited({ extra }: NewJob): boolean {
  return extra?.permits !== undefined;
}

/**
 * Whether the job can have rivals: unfinished jobs that keep it out or must give way to it, by a debounce key, a unique key or a
 * `whenFull` limit.
 */
function hasRivals({ job: { extra }, debounce }: Candidate): boolean {
  return (debounce ?? extra?.uniqueKey ?? extra?.caps) !== undefined;
}

/** Inserts jobs that nothing can keep out. Those that have a worker start at once, if their limits have permits for them. */
async function insertCertain(
  tx: Transaction,
  jobs: readonly NewJob[],
  verdicts: Verdicts,
  receipts: readonly Receipt[],
): Promise<void> {
  const note = (rows: readonly InsertedJob[]): void => {
    noteCreation(jobs, rows);
    for (const { id, state } of rows) verdicts.set(id, { kind: "accepted", state });
  };
  // No later statement needs the insert's result, so it is sent together with the commit.
  if (!jobs.some(needsItsState))
    return void (await insertAdmitted(tx.unawaited(note), jobs, false, receipts));
  const positions = await findPositions(tx, jobs);
  const starting = await decideStarts(tx, jobs);
  for (const job of jobs) {
    if (!starting.ids.has(job.id)) job.workerId = undefined;
    verdicts.set(job.id, job.workerId === undefined ? QUEUED : RUNNING);
  }
  note(await insertAdmitted(tx, jobs, false, receipts));
  // Permits are taken only for the jobs that the insert has really started. A pause can have queued some, and their permits would never be
  // returned.
  const states = jobs.map(({ id }) => stateOf(verdicts.get(id)));
  await Promise.all([
    starting.take(jobs.filter((_, index) => states[index] === "running")),
    takePositions(tx.unawaited(), jobs, states, positions),
  ]);
}

/**
 * Whether a job rules out the shortcut in `insertCertain`, which skips permits and fair shares. On the shortcut, a limited job with a
 * reserved slot (`workerId`) would start without permits, beyond its limit. A job with a fair share (`share`) would get no position by
 * weight. Other limited jobs are only queued, and their lease takes the permits.
 */
function needsItsState(job: NewJob): boolean {
  return isLimited(job) && ((job.workerId ?? job.extra?.share) !== undefined || isOrdered(job));
}

/**
 * Decides between new jobs and their rivals, and inserts those that stay. Earlier jobs are cancelled, and debounce keys change hands,
 * only after the insert has shown which new jobs exist.
 */
async function insertContested(
  tx: Transaction,
  candidates: readonly Candidate[],
  verdicts: Verdicts,
  options: Omit<AdmitOptions, "place"> & Readonly<Record<"followers" | "copies", Followers>>,
): Promise<Effects> {
  const { source, namespaceId, isRepeat, followers, copies } = options;
  const debounced = await replaceDebounced(tx, namespaceId, candidates);
  for (const [id, jobId] of debounced.holderIds)
    verdicts.set(id, { kind: "duplicate", jobId, state: undefined });
  const unreplaced = undecided(candidates, verdicts);
  const caps = EXEMPTIONS[source].alwaysWaits ? ALL_WAIT : await decideCapped(tx, unreplaced);
  for (const [id, cap] of caps.refused)
    verdicts.set(id, { kind: "limit_reached", message: reachedText(cap) });

  const fresh = undecided(unreplaced, verdicts);
  const positions = await findPositions(tx, jobsOf(fresh));
  await insertUnlessTaken(tx, fresh, verdicts);
  await takePositions(
    tx,
    jobsOf(fresh),
    fresh.map(({ job }) => stateOf(verdicts.get(job.id))),
    positions,
  );
  if (isRepeat === true) await refuseOvertaken(tx, candidates, verdicts);

  const isAccepted = ({ job }: Candidate): boolean => verdicts.get(job.id)?.kind === "accepted";
  // The leader of a copy can itself be a follower, so followers come first.
  answerFollowers(followers, verdicts);
  answerFollowers(copies, verdicts);
  const accepted = fresh.filter(isAccepted);
  const cappedIds = accepted.flatMap(({ job }) => (job.extra?.caps === undefined ? [] : job.id));
  const { endedIds, effects } = await settleCapped(tx, caps, new Set(cappedIds));
  for (const id of endedIds) verdicts.set(id, { kind: "accepted", state: "cancelled" });
  refuseBehindCancelled(verdicts, endedIds);
  const superseded = await assignDebounceKeys(
    tx,
    namespaceId,
    // A dropped job is already cancelled. If it took its debounce key, it would supersede the earlier job, and neither might run.
    accepted.filter(({ job }) => !caps.dropped.has(job.id)),
  );
  return mergeEffects([debounced.effects, effects, superseded]);
}
