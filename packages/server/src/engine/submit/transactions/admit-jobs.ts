/**
 * The one admission: every new job enters the table here (ADR 25). Its stages take their locks in this order: idempotency keys, debounce
 * keys, limits with `whenFull`, shares, permits. A stage that no job of the batch needs sends no statement.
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
  releaseKeys,
  type KeyOptions,
} from "./job-keys.ts";
import { acceptPresent, refuseOvertaken, untilNotOvertaken } from "./repeats.ts";
import { isOrdered } from "../../jobs/domain/new-job.ts";
import { insertAdmitted } from "./insert-jobs.ts";

interface Exemptions {
  /** Its jobs wait at a full limit, whatever `whenFull` says: a step or tick has no answer to a refusal. */
  readonly alwaysWaits: boolean;
  /** Its transaction takes further locks, which would deadlock behind those of permits. So a lease starts its limited jobs. */
  readonly takesNoPermits: boolean;
}

/** All that the admission does differently for a source. Outboxes, webhooks and brokers make calls. */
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
  /** The receipts to commit with these verdicts. It throws to roll all back. */
  readonly receiptsOf?: (verdicts: readonly AdmissionVerdict[]) => readonly Receipt[];
}

export interface Admitted {
  /** In the order of the jobs. The states of accepted ones are final only with the commit, because the insert can travel with it. */
  readonly verdicts: () => readonly AdmissionVerdict[];
  /** What has happened to other jobs. */
  readonly effects: Effects;
}

/** Runs an admission by itself: as one statement where that is all, which saves two of three. */
export function inOwnCommit<Result>(
  database: Database,
  entrants: readonly Candidate[],
  isRepeat: boolean,
  admit: (tx: Transaction) => Promise<Result>,
): Promise<Result> {
  return isRepeat ||
    entrants.some((one) => hasRivals(one) || one.idempotency !== undefined || isLimited(one.job))
    ? untilNotOvertaken(() => database.transaction(admit))
    : asOneStatement(database, admit);
}

/** @param entrants whose idempotency, unique and debounce keys are distinct */
export async function admitJobs<Job extends NewJob>(
  tx: Transaction,
  entrants: readonly Candidate<Job>[],
  options: AdmitOptions<Job>,
): Promise<Admitted> {
  const { source, isRepeat = false, place, receiptsOf } = options;
  const verdicts: Verdicts = new Map();
  const inOrder = (): readonly AdmissionVerdict[] =>
    entrants.map(
      ({ job }) =>
        (verdicts.size > 0 && verdicts.get(job.id)) ||
        (job.workerId === undefined ? QUEUED : RUNNING),
    );
  if (isRepeat) await acceptPresent(tx, entrants, verdicts);
  if (entrants.some(({ idempotency }) => idempotency !== undefined))
    await claimKeys(tx, entrants, verdicts, options);
  const fresh = undecided(entrants, verdicts);

  // These can wait for other transactions, or end at once, so they must hold neither slots nor permits.
  const isContested = isRepeat || fresh.some(hasRivals);
  if (isContested) place?.(jobsOf(fresh), () => false);
  const effects = isContested ? await insertContested(tx, fresh, verdicts, options) : NO_EFFECTS;
  if (verdicts.size > 0) await describeHolders(tx, entrants, verdicts);
  const receipts = receiptsOf?.(inOrder()) ?? [];
  if (isContested || fresh.length === 0) await receiptInsert(tx.unawaited(), receipts, isRepeat);
  else {
    const jobs = jobsOf(fresh);
    place?.(jobs, (job) => !EXEMPTIONS[source].takesNoPermits || !isLimited(job));
    await insertCertain(tx, jobs, verdicts, receipts);
  }
  return { verdicts: inOrder, effects };
}

const QUEUED: AdmissionVerdict = { kind: "accepted", state: "queued" };
const RUNNING: AdmissionVerdict = { kind: "accepted", state: "running" };

function isLimited({ extra }: NewJob): boolean {
  return extra?.permits !== undefined;
}

/** Whether unfinished jobs can keep it out, or must give way to it. */
function hasRivals({ job: { extra }, debounce }: Candidate): boolean {
  return (debounce ?? extra?.uniqueKey ?? extra?.caps) !== undefined;
}

/** Inserts jobs that nothing can keep out. Those that bring a worker start at once, as far as there are permits. */
async function insertCertain(
  tx: Transaction,
  jobs: readonly NewJob[],
  verdicts: Verdicts,
  receipts: readonly Receipt[],
): Promise<void> {
  const note = (rows: readonly InsertedJob[]): void => {
    for (const { id, state } of rows) verdicts.set(id, { kind: "accepted", state });
  };
  if (!jobs.some(needsItsState))
    return void (await insertAdmitted(tx.unawaited(note), jobs, false, receipts));
  const places = await findPositions(tx, jobs);
  const starting = await decideStarts(tx, jobs);
  for (const job of jobs) {
    if (!starting.ids.has(job.id)) job.workerId = undefined;
    verdicts.set(job.id, job.workerId === undefined ? QUEUED : RUNNING);
  }
  note(await insertAdmitted(tx, jobs, false, receipts));
  const states = jobs.map(({ id }) => stateOf(verdicts.get(id)));
  await Promise.all([
    starting.take(jobs.filter((_, index) => states[index] === "running")),
    takePositions(tx.unawaited(), jobs, states, places),
  ]);
}

/** Whether further statements depend on the answer to its insert. */
function needsItsState(job: NewJob): boolean {
  return isLimited(job) && ((job.workerId ?? job.extra?.share) !== undefined || isOrdered(job));
}

/** Decides between new jobs and their rivals, and inserts those that stay. */
async function insertContested(
  tx: Transaction,
  entrants: readonly Candidate[],
  verdicts: Verdicts,
  { source, namespaceId, isRepeat }: Omit<AdmitOptions, "place">,
): Promise<Effects> {
  const debounced = await replaceDebounced(tx, namespaceId, entrants);
  for (const [id, jobId] of debounced.holderIds)
    verdicts.set(id, { kind: "duplicate", jobId, state: undefined });
  const unheld = undecided(entrants, verdicts);
  const caps = EXEMPTIONS[source].alwaysWaits ? ALL_WAIT : await decideCapped(tx, unheld);
  for (const [id, cap] of caps.refused)
    verdicts.set(id, { kind: "limit_reached", message: reachedText(cap) });

  const fresh = undecided(unheld, verdicts);
  const places = await findPositions(tx, jobsOf(fresh));
  await insertUnlessTaken(tx, fresh, verdicts);
  await takePositions(
    tx,
    jobsOf(fresh),
    fresh.map(({ job }) => stateOf(verdicts.get(job.id))),
    places,
  );
  if (isRepeat === true) await refuseOvertaken(tx, entrants, verdicts);

  const isAccepted = ({ job }: Candidate): boolean => verdicts.get(job.id)?.kind === "accepted";
  await releaseKeys(
    tx,
    namespaceId,
    unheld.filter((one) => !isAccepted(one)),
  );
  const accepted = fresh.filter(isAccepted);
  const cappedIds = accepted.flatMap(({ job }) => (job.extra?.caps === undefined ? [] : job.id));
  const { endedIds, effects } = await settleCapped(tx, caps, new Set(cappedIds));
  for (const id of endedIds) verdicts.set(id, { kind: "accepted", state: "cancelled" });
  const superseded = await assignDebounceKeys(
    tx,
    namespaceId,
    accepted.filter(({ job }) => !caps.dropped.has(job.id)),
  );
  return mergeEffects([debounced.effects, effects, superseded]);
}
