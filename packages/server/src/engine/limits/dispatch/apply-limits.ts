/**
 * Applies the current limits to jobs that already exist.
 *
 * A job's permits are computed when it is submitted, and stored in its row. So a change of a namespace's limits is followed by a backlog
 * scan, which reads the unfinished jobs by id and rewrites their permits, lanes and tickets. Its cursor is a row of `baton.limit_change`,
 * so any server can continue it.
 *
 * There are two scans. A server that has not yet learned of the change still submits jobs with the former limits. The second scan begins
 * when all servers know the change, and covers only the recent jobs.
 *
 * The file also updates jobs that a scan cannot reach in time: redriven jobs, jobs that move to or from the orchestrator's pull queue,
 * leased jobs whose input is made again for another version, and scheduled jobs that become due.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../../base/errors.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Among } from "../../../db/among.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { isolate } from "../../../db/isolate.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { quarantineNote } from "../../background/store/quarantine.ts";
import { jobIdBefore } from "../../../base/job-id.ts";
import type { Database, Db } from "../../../db/db.ts";
import { withConflictRetry, withRetry } from "../../../db/retry.ts";
import { withFormerKeys, type Permits, type PermitsOfJob } from "../domain/job-limit.ts";
import { LIVE_STATES } from "../../jobs/domain/job.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import { jobLockMany, jobPromote } from "../../jobs/store/job-change.ts";
import { outboxIsUsable } from "../../jobs/store/receipt.ts";
import * as store from "../store/limit-change.ts";
import { memberAdd } from "../store/limit-member.ts";
import { ticketTake } from "../../ordering/store/ticket.ts";
import type { LimitRedriven } from "../../changes/transactions/change-jobs.ts";
import { NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { countChanged, withinBytes } from "../transactions/permits.ts";
import { findPositions, takePositions } from "../transactions/fair-positions.ts";
import type { Defined, Defining } from "./job-limits.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";

/** Jobs that one transaction looks at. */
const JOBS_MAX = 1_000;
/** The second scan begins this long after a change. By then all servers have reloaded the limits, even if they missed the announcement. */
const KNOWN_MS = 35_000;
/** The largest expected difference between the clocks of servers. Job ids contain the time of the server that made them. */
const CLOCKS_MS = 60_000;
/** A job from an outbox has the id of its entry, which can be this much older than the job. */
const ENTRY_ID_AGE_MS_MAX = 86_400_000;

/** How many transactions of the scan a call waits for. When it returns, the change applies to the oldest `JOBS_MAX` times this many jobs. */
const AWAITED_MAX = 10;

type Announce = (effects: Effects) => void;

/**
 * One pass of the background loop: runs all backlog scans that are due, to their ends.
 *
 * @throws AppError the first refusal of a scan, after the scans of all other namespaces
 */
export async function applyLimitsOnce(
  db: Database,
  lanes: Lanes,
  announce: Announce,
): Promise<void> {
  const refusals = new Map<number, AppError>();
  for (let hasMore = true; hasMore;) {
    let namespaceId: number | undefined;
    const lock = async (tx: Db): Promise<store.LimitChange | undefined> => {
      const change = await store.limitChangeLock(tx, KNOWN_MS, [...refusals.keys()]);
      namespaceId = change?.namespace_id;
      return change;
    };
    hasMore = await applyBatch(db, lanes, announce, lock).catch((error: unknown) => {
      if (!(error instanceof AppError) || namespaceId === undefined) throw error;
      // Without this, the oldest scan would be refused in every pass, and the lanes of other namespaces would stay paused behind it.
      refusals.set(namespaceId, error);
      return true;
    });
  }
  const [refusal] = refusals.values();
  if (refusal !== undefined) throw refusal;
}

/**
 * Writes the limits that tasks declare, and applies them to the oldest jobs. With a larger backlog, the lanes of these tasks stay paused
 * until the background loop has finished the first scan.
 *
 * @returns the limits that stayed because of a paused key
 * @throws AppError invalid_argument, resource_exhausted, unavailable
 */
export async function defineLimits(
  {
    db,
    lanes,
    announce,
  }: { readonly db: Database; readonly lanes: Lanes; readonly announce: Announce },
  scope: Omit<Scope, "namespace">,
  tasks: readonly TaskDefinition[],
  defining: Defining = {},
): Promise<Defined["stayed"]> {
  const { effects, stayed } = await withRetry(db, () =>
    lanes.limits.define(scope, tasks, { ...defining, announce }),
  );
  announce(effects);
  // No lane was paused, so no job waits for the scan. The background loop runs it, if one is needed.
  if (effects.isHoldChanged !== true) return stayed;
  // Let submits that began with the former limits commit first, so that the scan finds their jobs before the lanes resume.
  await sleep(store.PAUSED_MS_MIN);
  await withRetry(db, () => applyLimitsOf(scope.namespaceId, db, lanes, announce));
  return stayed;
}

/**
 * Runs the beginning of the first scan, for a namespace whose limits have just changed. The background loop does the rest.
 *
 * @param isOrdered scans all jobs: a job that has no ticket yet could start out of order after the call has returned
 */
export async function applyLimitsOf(
  namespaceId: number,
  db: Database,
  lanes: Lanes,
  announce: Announce,
  isOrdered: boolean = false,
): Promise<void> {
  const lock = (tx: Db) => store.limitChangeLockOf(tx, namespaceId);
  const next = (): Promise<boolean> => applyBatch(db, lanes, announce, lock);
  for (let left = isOrdered ? Infinity : AWAITED_MAX; left > 0; left -= 1) {
    if (!(await lanes.limits.inTurn(namespaceId, next))) return;
  }
}

/**
 * Gives redriven jobs the current limits. A backlog scan reads only unfinished jobs, so a dead job still has its former permits. It is also
 * called for jobs that app/operations/pull-queue.ts has moved, which come under the limits of their new queue.
 */
export function limitRedrivenBy(lanes: Lanes): LimitRedriven {
  return async (tx, namespaceId, redriven) => {
    if (redriven.length === 0) return redriven;
    // A scan cannot see these jobs before the commit. With this lock, a change of the limits either has committed, and `load` below reads
    // it, or waits for the redrive, and its scan finds the jobs.
    await store.limitSearchLock(tx, namespaceId, "redrive");
    await lanes.limits.load(tx);
    if (!lanes.limits.has(namespaceId)) return redriven;
    const ids = redriven.map(({ id }) => id);
    const jobs = await withLimits(tx, lanes, await store.jobsLiveById(tx, ids));
    const moved: LimitedJob[] = [];
    for (const job of jobs) {
      const { queue, task, wants: selector, limits } = job;
      const isLimited = limits.permits !== undefined;
      // Throws if the namespace cannot have another lane. The redrive then fails, because the job must not start without its limits.
      const lane = await lanes.ensure(namespaceId, queue, task, isLimited, selector);
      moved.push({ ...job, lane_id: lane.id });
    }
    // A job that still has its tickets keeps its position. One that was skipped goes behind all other jobs of its keys.
    await apply(tx, lanes, namespaceId, jobs, "last");
    await takeFairPositions(tx, moved);
    return moved;
  };
}

/** Recomputes the permits of a leased job whose input has changed. The job keeps the permits that it has, so no other job is woken. */
export async function limitAgain(
  tx: Db,
  lanes: Lanes,
  namespaceId: number,
  jobId: string,
): Promise<void> {
  const jobs = (await store.jobsLiveById(tx, [jobId])).filter((job) => job.is_running);
  await apply(tx, lanes, namespaceId, await withLimits(tx, lanes, jobs), "created");
}

/** Queues the scheduled jobs that are due. Under a fair share, each gets the next position of its key. */
export function promoteFairly(
  db: Database,
  lanes: Lanes,
  most: number,
  among: Among,
): ReturnType<typeof jobPromote> {
  // Only an optimisation: without any fair share, one statement does it all.
  if (!lanes.limits.hasShares) return jobPromote(db, most, among);
  const mayBeShared = (laneId: number): boolean => {
    const lane = lanes.byId(laneId);
    return lane === undefined || lanes.limits.of(lane.namespaceId, lane.queue, lane.task).isShared;
  };
  return withConflictRetry(db, () =>
    db.transaction(async (tx) => {
      const moved = await jobPromote(tx, most, among);
      const ids = moved.filter((job) => mayBeShared(job.lane_id)).map(({ id }) => id);
      const jobs = ids.length === 0 ? [] : await store.jobsLiveById(tx, ids);
      // A job without permits is in a lane for unlimited jobs, which has no fair share.
      const limited = jobs.filter(({ permits }) => permits !== null);
      await takeFairPositions(tx, await withLimits(tx, lanes, limited));
      return moved;
    }),
  );
}

/** Gives jobs that have just been queued the next positions of their keys, where a fair share applies. */
export async function takeFairPositions(tx: Db, queued: readonly LimitedJob[]): Promise<void> {
  const jobs = queued.map(({ id, lane_id: laneId, limits: { share } }) => ({
    id,
    laneId,
    extra: { share },
  }));
  const states = jobs.map(() => "queued");
  await takePositions(tx, jobs, states, await findPositions(tx, jobs));
}

/** Runs one transaction of a backlog scan. @returns false if `lock` has found no scan to continue */
async function applyBatch(
  db: Database,
  lanes: Lanes,
  announce: Announce,
  lock: (tx: Db) => Promise<store.LimitChange | undefined>,
): Promise<boolean> {
  const effects = await withConflictRetry(db, () =>
    db.transaction(async (tx) => {
      const change = await lock(tx);
      return change === undefined ? undefined : applyNext(tx, lanes, change);
    }),
  );
  if (effects !== undefined) announce(effects);
  return effects !== undefined;
}

/** Updates the next jobs of a locked scan, or ends the scan if no job is left. */
async function applyNext(
  tx: Transaction,
  lanes: Lanes,
  change: store.LimitChange,
): Promise<Effects> {
  const { namespace_id: namespaceId, after } = change;
  await store.limitSearchLock(tx, namespaceId, "search");
  // Reload the cache: another server may have made the change, and the scan would then write the former permits again.
  await lanes.limits.load(tx);
  const jobs = withinBytes(await store.jobsLive(tx, namespaceId, after, JOBS_MAX));
  const last = jobs.at(-1);
  if (last !== undefined) {
    await store.limitChangeAdvance(tx, { ...change, after: last.id });
    // The page can contain jobs of other namespaces. They only advance the cursor.
    const own = jobs.filter((job) => job.queue !== null);
    // A job that cannot be updated is quarantined, so that it does not stop the scan and keep the lanes paused for ever.
    const laneIds = await isolate(
      own,
      (some) =>
        tx.savepoint(async (savepoint) =>
          apply(savepoint, lanes, namespaceId, await withLimits(savepoint, lanes, some), "created"),
        ),
      async ({ id }, error) => {
        await quarantineNote(tx, {
          loop: "apply_limits",
          item: `job ${id}`,
          namespaceId,
          error,
          isRetried: false,
        });
        return [];
      },
      // These errors fail the transaction, so the scan tries again. An AppError means that a lane cannot be created at the moment.
      // Quarantining the job would let it start without its limits.
      (error) => isDatabaseTrouble(error) || error instanceof AppError,
    );
    return { requeuedLaneIds: laneIds.flat() };
  }
  if (change.is_again) await store.limitChangeDelete(tx, namespaceId);
  else {
    // The first scan is complete. Setting `is_again` makes the trigger `limit_change_release` resume the paused lanes. The second scan
    // begins at the lowest id that a job can have if it was submitted after the change.
    const from = jobIdBefore(
      change.at_ms - ((await outboxIsUsable(tx)) ? ENTRY_ID_AGE_MS_MAX : CLOCKS_MS),
    );
    await store.limitChangeAdvance(tx, { ...change, after: from, is_again: true });
  }
  return { isHoldChanged: change.held_tasks.length > 0 };
}

interface ChangedJob {
  readonly id: string;
  readonly permits: Permits | undefined;
  readonly name: Pick<store.LiveJob, "queue" | "task" | "wants"> & { readonly isLimited: boolean };
}

/** A job with what the current limits require of it. */
export type LimitedJob = store.LiveJob & { readonly limits: PermitsOfJob };

/** Computes the permits of jobs. It reads only the inputs that templates refer to, in chunks of a bounded size. */
export async function withLimits(
  tx: Db,
  lanes: Lanes,
  jobs: readonly store.LiveJob[],
): Promise<readonly LimitedJob[]> {
  const limitsOf = (job: store.LiveJob) => lanes.limits.of(job.namespace_id, job.queue, job.task);
  const found: LimitedJob[] = [];
  while (found.length < jobs.length) {
    const chunk = withinBytes(jobs.slice(found.length));
    const reading = chunk.filter((job) => limitsOf(job).readsInput).map(({ id }) => id);
    const rows = reading.length === 0 ? [] : await store.jobInputOf(tx, reading);
    const inputs = new Map(rows.map(({ id, input }) => [id, input]));
    for (const job of chunk) {
      const spec = {
        task: job.task,
        input: inputs.get(job.id) ?? "null",
        inputContentType: job.input_content_type ?? undefined,
        tags: job.tags ?? undefined,
      };
      const limits = limitsOf(job).permitsOf(spec, job.queue);
      // A job with a ticket (`has_turn`) also keeps its former ordered keys. Otherwise a new key template would let it overtake a dead job
      // that blocks it.
      found.push({ ...job, limits: job.has_turn ? withFormerKeys(limits, job.permits) : limits });
    }
  }
  return found;
}

/**
 * Writes the new permits, lanes, tickets and cap memberships of jobs.
 *
 * @param placement of a job that has no ticket yet, see {@link ticketTake}
 * @returns the lanes that may have new ready jobs
 */
async function apply(
  tx: Db,
  lanes: Lanes,
  namespaceId: number,
  jobs: readonly LimitedJob[],
  placement: Parameters<typeof ticketTake>[2],
): Promise<readonly number[]> {
  // A job must be a member of its caps even if its permits are unchanged: only the limit's `whenFull` may have changed.
  const cappedIds: string[] = [];
  const changed = jobs.flatMap((job) => {
    const { id, queue, task, wants: selector } = job;
    // `problem` is ignored. The job was accepted earlier, so it cannot be refused, and no caller is there to get an error.
    const { permits, caps } = job.limits;
    if (caps !== undefined) cappedIds.push(id);
    const before = job.permits ?? undefined;
    // `after` predicts what `jobPermitsPut` would write, only to skip jobs that would not change. That statement itself leaves a running
    // job the permits that it has taken, because the end of its attempt gives back only what its row lists.
    const after = job.is_running && before !== undefined ? { ...before, ...permits } : permits;
    if (isSame(after, before)) return [];
    return [
      { id, permits, name: { queue, task, wants: selector, isLimited: permits !== undefined } },
    ];
  });
  const orderedIds = jobs.flatMap((job) => (job.has_turn || job.limits.orderedKeys ? job.id : []));
  // Lock the jobs before they get tickets. Otherwise a job could end at this moment without seeing its new ticket, and nothing would delete
  // that ticket: it would block its key for ever. `move` locks the changed jobs anyway, so this matters for jobs whose permits stay the
  // same, as when an existing limit becomes ordered.
  if (orderedIds.length > 0)
    await jobLockMany(tx, [...orderedIds, ...changed.map(({ id }) => id)], LIVE_STATES);
  const moved = changed.length === 0 ? [] : await move(tx, lanes, namespaceId, changed);
  if (orderedIds.length > 0) await ticketTake(tx, orderedIds, placement);
  if (cappedIds.length > 0) await memberAdd(tx, cappedIds);
  const running = moved.filter((job) => job.is_running);
  const { returned = [] } = running.length === 0 ? NO_EFFECTS : await countChanged(tx, running);
  const ready = moved.filter((job) => !job.is_running);
  return [
    ...new Set([...ready.map((job) => job.lane_id), ...returned.map(({ laneId }) => laneId)]),
  ];
}

/** Writes the new permits of jobs, and moves each job to the matching lane. Jobs with and without limits are in different lanes. */
async function move(
  tx: Db,
  lanes: Lanes,
  namespaceId: number,
  changed: readonly ChangedJob[],
): Promise<readonly store.ChangedPermits[]> {
  const refusals = await lanes.ensureAll(
    namespaceId,
    changed.map(({ name }) => name),
  );
  // The namespace has no room for another lane. If the scan left these jobs out, they would start without their limits.
  const refusal = refusals.find((one) => one !== undefined);
  if (refusal !== undefined) throw refusal;
  const moved = changed.flatMap(({ id, permits, name }) => {
    const { queue, task, isLimited, wants: selector } = name;
    const lane = lanes.find(namespaceId, queue, task, isLimited, selector);
    return lane === undefined ? [] : [{ id, permits, laneId: lane.id }];
  });
  return store.jobPermitsPut(tx, moved);
}

function isSame(one: Permits | undefined, other: Permits | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  const names = Object.keys(one);
  return (
    names.length === Object.keys(other).length && names.every((name) => one[name] === other[name])
  );
}
