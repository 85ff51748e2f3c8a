/** Applies limits to jobs that were submitted before: when the limits change, and when the jobs return to their lines. */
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
import type { Defining } from "./job-limits.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";

/** Jobs that one transaction looks at. */
const JOBS_MAX = 1_000;
/** After this time all servers know of a change, even when they were not told. */
const KNOWN_MS = 35_000;
/** Between the clocks of servers, which make the ids of jobs. */
const CLOCKS_MS = 60_000;
const ENTRY_ID_AGE_MS_MAX = 86_400_000;

/** Transactions that a change of a limit waits for: it holds for this many thousand jobs when the call returns. */
const AWAITED_MAX = 10;

type Announce = (effects: Effects) => void;

/** One pass: looks at all jobs of namespaces whose limits changed. */
export async function applyLimitsOnce(
  db: Database,
  lanes: Lanes,
  announce: Announce,
): Promise<void> {
  const lock = (tx: Db) => store.limitChangeLock(tx, KNOWN_MS);
  while (await applyBatch(db, lanes, announce, lock));
}

/**
 * Writes the limits that tasks declare, and applies them to the oldest jobs. A larger backlog stays held until the loop has done the rest.
 *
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
): Promise<void> {
  const effects = await withRetry(db, () =>
    lanes.limits.define(scope, tasks, { ...defining, announce }),
  );
  announce(effects);
  if (effects.isHoldChanged !== true) return;
  await sleep(store.PAUSED_MS_MIN);
  await withRetry(db, () => applyLimitsOf(scope.namespaceId, db, lanes, announce));
}

/** Looks at the oldest jobs of a namespace whose limits have just changed. The next pass looks at the others, unless order depends on all. */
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

/** Dead jobs miss the changes of limits, so they get theirs anew when they are redriven. */
export function limitRedrivenBy(lanes: Lanes): LimitRedriven {
  return async (tx, namespaceId, redriven) => {
    if (redriven.length === 0) return redriven;
    // A limit that is defined after this read finds the jobs itself.
    await store.limitSearchLock(tx, namespaceId, "redrive");
    await lanes.limits.load(tx);
    if (!lanes.limits.has(namespaceId)) return redriven;
    const ids = redriven.map(({ id }) => id);
    const jobs = await withLimits(tx, lanes, await store.jobsLiveById(tx, ids));
    const moved: LimitedJob[] = [];
    for (const job of jobs) {
      const { queue, task, wants, limits } = job;
      const isLimited = limits.permits !== undefined;
      // Throws when there is no room for the lane: the job must not start without its limits.
      const lane = await lanes.ensure(namespaceId, queue, task, isLimited, wants);
      moved.push({ ...job, lane_id: lane.id });
    }
    await apply(tx, lanes, namespaceId, jobs, "last");
    await placeShared(tx, moved);
    return moved;
  };
}

/** For a leased job whose input has changed. It keeps the permits that it has taken, so it frees no other job. */
export async function limitAgain(
  tx: Db,
  lanes: Lanes,
  namespaceId: number,
  jobId: string,
): Promise<void> {
  const jobs = (await store.jobsLiveById(tx, [jobId])).filter((job) => job.is_running);
  await apply(tx, lanes, namespaceId, await withLimits(tx, lanes, jobs), "created");
}

/** Queues scheduled jobs that are due. Those in lines that keys share get the next places of their keys. */
export function promoteFairly(
  db: Database,
  lanes: Lanes,
  most: number,
  among: Among,
): ReturnType<typeof jobPromote> {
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
      // Without permits, a job is in a lane that keys do not share.
      const limited = jobs.filter(({ permits }) => permits !== null);
      await placeShared(tx, await withLimits(tx, lanes, limited));
      return moved;
    }),
  );
}

async function placeShared(tx: Db, queued: readonly LimitedJob[]): Promise<void> {
  const jobs = queued.map(({ id, lane_id: laneId, limits: { share } }) => ({
    id,
    laneId,
    extra: { share },
  }));
  const states = jobs.map(() => "queued");
  await takePositions(tx, jobs, states, await findPositions(tx, jobs));
}

/** @returns whether there was a change */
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

async function applyNext(
  tx: Transaction,
  lanes: Lanes,
  change: store.LimitChange,
): Promise<Effects> {
  const { namespace_id: namespaceId, after } = change;
  await store.limitSearchLock(tx, namespaceId, "search");
  // Another server may have changed them.
  await lanes.limits.load(tx);
  const jobs = withinBytes(await store.jobsLive(tx, namespaceId, after, JOBS_MAX));
  const last = jobs.at(-1);
  if (last !== undefined) {
    await store.limitChangeAdvance(tx, { ...change, after: last.id });
    const own = jobs.filter((job) => job.queue !== null);
    const laneIds = await isolate(
      own,
      (some) =>
        tx.savepoint(async (part) =>
          apply(part, lanes, namespaceId, await withLimits(part, lanes, some), "created"),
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
      // A lane for which there is no room yet is worth waiting for: its jobs must not start without their limits.
      (error) => isDatabaseTrouble(error) || error instanceof AppError,
    );
    return { requeuedLaneIds: laneIds.flat() };
  }
  if (change.is_again) await store.limitChangeDelete(tx, namespaceId);
  else {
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

/** A job with what the present limits say of it. */
type LimitedJob = store.LiveJob & { readonly limits: PermitsOfJob };

/** Reads only the inputs that limits depend on, and not more at once than the memory carries. */
async function withLimits(
  tx: Db,
  lanes: Lanes,
  jobs: readonly store.LiveJob[],
): Promise<readonly LimitedJob[]> {
  const limitsOf = (job: store.LiveJob) => lanes.limits.of(job.namespace_id, job.queue, job.task);
  const found: LimitedJob[] = [];
  while (found.length < jobs.length) {
    const part = withinBytes(jobs.slice(found.length));
    const reading = part.filter((job) => limitsOf(job).readsInput).map(({ id }) => id);
    const rows = reading.length === 0 ? [] : await store.jobInputOf(tx, reading);
    const inputs = new Map(rows.map(({ id, input }) => [id, input]));
    for (const job of part) {
      const spec = {
        task: job.task,
        input: inputs.get(job.id) ?? "null",
        inputContentType: job.input_content_type ?? undefined,
        tags: job.tags ?? undefined,
      };
      const limits = limitsOf(job).permitsOf(spec, job.queue);
      found.push({ ...job, limits: job.has_turn ? withFormerKeys(limits, job.permits) : limits });
    }
  }
  return found;
}

async function apply(
  tx: Db,
  lanes: Lanes,
  namespaceId: number,
  jobs: readonly LimitedJob[],
  place: Parameters<typeof ticketTake>[2],
): Promise<readonly number[]> {
  // They count where new jobs do not wait, even when what they take is as before.
  const cappedIds: string[] = [];
  const changed = jobs.flatMap((job) => {
    const { id, queue, task, wants } = job;
    // As for jobs that the engine starts itself, there is no caller to tell of a problem.
    const { permits, caps } = job.limits;
    if (caps !== undefined) cappedIds.push(id);
    const before = job.permits ?? undefined;
    // What a running job has taken, it keeps.
    const after = job.is_running && before !== undefined ? { ...before, ...permits } : permits;
    if (isSame(after, before)) return [];
    return [{ id, permits, name: { queue, task, wants, isLimited: permits !== undefined } }];
  });
  const orderedIds = jobs.flatMap((job) => (job.has_turn || job.limits.orderedKeys ? job.id : []));
  // A job that ended meanwhile would keep its turn for ever.
  if (orderedIds.length > 0)
    await jobLockMany(tx, [...orderedIds, ...changed.map(({ id }) => id)], LIVE_STATES);
  const moved = changed.length === 0 ? [] : await move(tx, lanes, namespaceId, changed);
  if (orderedIds.length > 0) await ticketTake(tx, orderedIds, place);
  if (cappedIds.length > 0) await memberAdd(tx, cappedIds);
  const running = moved.filter((job) => job.is_running);
  const { requeuedLaneIds = [] } =
    running.length === 0 ? NO_EFFECTS : await countChanged(tx, running);
  const ready = moved.filter((job) => !job.is_running);
  return [...new Set([...ready.map((job) => job.lane_id), ...requeuedLaneIds])];
}

/** Gives jobs other permits, and lanes that belong to them. */
async function move(
  tx: Db,
  lanes: Lanes,
  namespaceId: number,
  changed: readonly ChangedJob[],
): Promise<readonly store.ChangedPermits[]> {
  await lanes.ensureAll(
    namespaceId,
    changed.map(({ name }) => name),
  );
  const moved = changed.flatMap(({ id, permits, name }) => {
    const { queue, task, isLimited, wants } = name;
    const lane = lanes.find(namespaceId, queue, task, isLimited, wants);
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
