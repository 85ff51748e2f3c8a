/** Inserts jobs without keys. */
import type { Db } from "../../db/db.ts";
import * as store from "../store/jobs/job-enqueue.ts";
import type { NewJob } from "../store/jobs/job-enqueue.ts";
import type { Receipt } from "../store/jobs/receipt.ts";

/** Inserts jobs without keys. @returns the state of each, in order */
export async function enqueuePlain(
  db: Db,
  jobs: readonly NewJob[],
  receipts: readonly Receipt[] = [],
): Promise<readonly string[]> {
  const expected = jobs.map((job) => (job.workerId === undefined ? "queued" : "running"));
  const isPlain = jobs.every((job) => job.extra === undefined);
  const more = isPlain ? undefined : oneMoreOf(jobs);
  const [[first], [receipt]] = [jobs, receipts];
  if (isPlain && jobs.length === 1 && first !== undefined && receipt !== undefined) {
    if (await store.jobInsertOne(db, first, receipt)) return expected;
  } else if (isPlain || more !== undefined) {
    const leased = jobs.filter((job) => job.workerId !== undefined);
    const queued = jobs.filter((job) => job.workerId === undefined);
    if (await store.jobInsertPlain(db, leased, queued, more, receipts)) return expected;
  }
  const surprising = await store.jobInsert(db, jobs, false, receipts);
  const byId = new Map(surprising.map((row) => [row.id, row.state]));
  return jobs.map((job, index) => byId.get(job.id) ?? expected[index] ?? "queued");
}

/** Inserts jobs without keys by exactly one statement. @returns as `jobInsert` */
export function enqueueAtOnce(
  db: Db,
  jobs: readonly NewJob[],
): Promise<readonly store.InsertedJob[]> {
  const [first] = jobs;
  const lone = jobs.length === 1 && first?.workerId !== undefined ? stepOf(first)?.[0] : undefined;
  return lone === undefined ? store.jobInsert(db, jobs, false) : store.jobInsertStep(db, ...lone);
}

/** What all of these jobs have, when that is one thing beyond the plain. */
function oneMoreOf(jobs: readonly NewJob[]): store.OneMore | undefined {
  if (jobs.every((job) => scheduleIdOf(job) !== undefined)) {
    return { column: "schedule_id", valueOf: (job) => scheduleIdOf(job) ?? "" };
  }
  const owners = new Map(jobs.flatMap((job) => stepOf(job) ?? []));
  if (owners.size === jobs.length) return { column: "run_id", owners };
  if (jobs.every(hasOnlyPermits)) {
    return { column: "permits", valueOf: ({ extra }) => JSON.stringify(extra?.permits) };
  }
  return undefined;
}

/** What is not written with the job. */
const BESIDE_PERMITS = new Set(["permits", "share", "caps"]);

function hasOnlyPermits({ extra = {} }: NewJob): boolean {
  if (extra.permits === undefined) return false;
  let name: keyof typeof extra;
  for (name in extra) if (extra[name] !== undefined && !BESIDE_PERMITS.has(name)) return false;
  return true;
}

/** A job that is a step of a run and has nothing else beyond the plain but options, with that run. */
function stepOf(job: NewJob): readonly [readonly [NewJob, store.RunOwner]] | undefined {
  const { extra = {} } = job;
  const { owner } = extra;
  if (owner?.kind !== "run") return undefined;
  let name: keyof typeof extra;
  for (name in extra)
    if (extra[name] !== undefined && name !== "owner" && name !== "options") return undefined;
  return [[job, owner]];
}

/** The schedule of a job that has nothing else beyond the plain. */
function scheduleIdOf({ extra }: NewJob): string | undefined {
  if (extra?.owner?.kind !== "schedule" || Object.keys(extra).length > 1) return undefined;
  return extra.owner.id;
}
