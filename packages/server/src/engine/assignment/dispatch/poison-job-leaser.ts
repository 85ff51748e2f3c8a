/**
 * Leases poison jobs (engine/lease/domain/poison-jobs.ts), which ordinary leases skip, and reserves workers for them. A reserved worker
 * gets no ordinary jobs, so a job that crashes its worker takes few healthy jobs along. A worker is connected to one server, so servers
 * need no agreement.
 *
 * Each pass decides again which workers are reserved, so none stays reserved for a job that has started elsewhere.
 */
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { drainMs, reservedMs, poisonJobsMax } from "../../lease/domain/poison-jobs.ts";
import { LANE_HEAD, laneQuotas } from "../../lease/store/job-lease.ts";
import { poisonJobWaiting, type PoisonJobRow } from "../../lease/store/poison-job.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { WorkerGroup } from "../../workers/dispatch/worker-group.ts";
import type { WorkerSession } from "../../workers/dispatch/worker-session.ts";
import { reservedSlot, type ReservedSlot } from "../../workers/dispatch/reserved-slot.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";

export interface PoisonJobLeaserOptions {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
  /** Leases and delivers poison jobs with this crash count, at most one for each slot. */
  readonly lease: (lane: Lane, crashCount: number, slots: readonly ReservedSlot[]) => Promise<void>;
}

/** What one pass has decided so far. */
interface Plan {
  readonly reserved: Set<WorkerSession>;
  /** Reserved workers whose poison jobs have not started yet, with the time at which each began to wait. */
  readonly draining: Map<WorkerSession, number>;
}

export class PoisonJobLeaser {
  readonly #options: PoisonJobLeaserOptions;
  #waiting: readonly PoisonJobRow[] = [];
  #draining: ReadonlyMap<WorkerSession, number> = new Map();
  #running: Promise<void> | undefined;
  #pass: Promise<void> | undefined;
  #isWoken = false;
  #isStopped = false;

  constructor(options: PoisonJobLeaserOptions) {
    this.#options = options;
    options.workers.onPoisonJobs((session) => {
      if (session.isReserved || this.#waiting.length > 0) this.wake();
    });
  }

  /** Runs a pass soon. One runs at a time. */
  wake(): void {
    this.#isWoken = true;
    this.#running ??= this.#run();
  }

  /** Runs a pass if poison jobs of this lane wait for a limit, because the limit may have let them return to the queue. */
  wakeLane(lane: Lane): void {
    if (lane.isLimited && this.#waiting.some((row) => row.lane_id === lane.id)) this.wake();
  }

  /** The current pass, if poison jobs wait for a limit. Ordinary leases wait for it, or they would take every free permit. */
  get passForPermits(): Promise<void> | undefined {
    return this.#waiting.some((row) => row.queued_count === 0) ? this.#pass : undefined;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    do {
      this.#isWoken = false;
      this.#pass = this.#passOnce().catch(this.#options.onError);
      await this.#pass;
    } while (this.#isWoken && !this.#isStopped);
    this.#running = undefined;
  }

  async #passOnce(): Promise<void> {
    const { db, lanes, workers, now } = this.#options;
    if (this.#isStopped || workers.count === 0) return;
    this.#waiting = await poisonJobWaiting(db);
    await lanes.resolve(this.#waiting.map((row) => row.lane_id));
    const reserved = new Set([...workers.all()].filter((session) => isGuarded(session, now())));
    const plan: Plan = { reserved, draining: new Map() };
    for (const row of this.#waiting) {
      const lane = lanes.byId(row.lane_id);
      if (lane !== undefined) await this.#assign(lane, row, plan);
    }
    this.#draining = plan.draining;
    // Checked again, because a poison job that this pass has started may need its worker reserved.
    for (const session of workers.all()) {
      session.setReserved(reserved.has(session) || isGuarded(session, now()));
    }
  }

  /** Whether such a job fits into a worker's deadline. Reserved for poison jobs that it has no time for, the worker would run nothing. */
  async #hasTime({ deadline }: WorkerSession, lane: Lane, crashes: number): Promise<boolean> {
    const quota = {
      laneId: lane.id,
      from: LANE_HEAD,
      most: 1,
      crashes,
      fit: deadline?.fit([lane]),
    };
    return (await laneQuotas(this.#options.db, [quota], 1)).rows.length > 0;
  }

  /** Starts the poison jobs of one row where they can start, and reserves workers for the others. */
  async #assign(lane: Lane, row: PoisonJobRow, plan: Plan): Promise<void> {
    const { workers, now, lease } = this.#options;
    const { crash_count: crashCount, queued_count: queuedCount } = row;
    // Workers with the fewest ordinary jobs come first.
    const candidates = workers
      .groupsOf(lane)
      .flatMap((group) => group.workers.map((session) => ({ group, session })))
      .toSorted((a, b) => ordinarySlots(a.session) - ordinarySlots(b.session));
    // At least 1: jobs that wait for a limit are not queued, but a worker may have to stay reserved for them.
    let leftCount = Math.max(1, queuedCount);
    for (const { group, session } of candidates) {
      if (leftCount <= 0) return;
      if (session.deadline && !(await this.#hasTime(session, lane, crashCount))) continue;
      const room = Math.min(leftCount, roomOf(session, crashCount), LEASE_BATCH_MAX);
      // `room` bounds the lease below: if the culprit kept running beside the same healthy poison jobs, they would all die with
      // `lost_too_often`. Skipping a worker without room only keeps it from being reserved for jobs that it cannot get. A polling worker is
      // never reserved, because ordinary leases give it poison jobs.
      if (room <= 0 || !session.isAvailable || session.isPolling) continue;
      const sinceMs = this.#draining.get(session);
      const hasWaited = now() - (sinceMs ?? now()) >= drainMs(crashCount);
      // With `queuedCount` 0, all these jobs are parked for a limit. Without this test, a worker would be reserved and get no ordinary jobs
      // for as long as the limit is full. The exception is a worker that the last pass was already draining for them (since `sinceMs`),
      // which stays reserved until `drainMs` is over. If it were released at once, new jobs would always get the permit first.
      if (queuedCount === 0 && (sinceMs === undefined || hasWaited)) continue;
      if (drainMs(crashCount) > 0 && !mayDrain(session, group, plan)) continue;
      const fitCount = Math.floor((session.capacity - session.loadCount) / lane.slots);
      // A full worker is reserved too, without counting against `leftCount`. That idles no slot, and it may be the first to have a free
      // one.
      if (fitCount <= 0) {
        plan.reserved.add(session);
        session.setReserved(true);
        continue;
      }
      leftCount -= room;
      // The jobs start when the worker's ordinary jobs have ended. After `drainMs` they start beside them, or a long job would block them.
      const canStart = queuedCount > 0 && (hasWaited || ordinarySlots(session) === 0);
      const countBefore = session.poisonJobs.size;
      session.setReserved(true);
      if (canStart) {
        const slots = Array.from({ length: Math.min(room, fitCount) }, () => {
          session.reserve(lane.slots);
          return reservedSlot(session, lane.slots);
        });
        await lease(lane, crashCount, slots);
        // The next pass releases the worker if ordinary jobs may run beside the new poison jobs.
        if (session.poisonJobs.size > countBefore) this.#isWoken = true;
      }
      plan.reserved.add(session);
      if (session.poisonJobs.size <= countBefore) plan.draining.set(session, sinceMs ?? now());
    }
  }
}

/** Whether the worker has started a poison job so recently that it must get no ordinary jobs. */
function isGuarded(session: WorkerSession, nowMs: number): boolean {
  for (const { crashCount, startedAtMs = nowMs } of session.poisonJobs) {
    if (nowMs - startedAtMs < reservedMs(crashCount)) return true;
  }
  return false;
}

/** How many more poison jobs with this crash count the worker may have. The highest crash count among them sets the bound. */
function roomOf({ poisonJobs, slots }: WorkerSession, crashCount: number): number {
  let highest = crashCount;
  for (const leased of poisonJobs) highest = Math.max(highest, leased.crashCount);
  return poisonJobsMax(highest, slots) - poisonJobs.size;
}

/** The slots that are taken by ordinary jobs and by leases in progress. */
function ordinarySlots(session: WorkerSession): number {
  let slots = session.loadCount;
  for (const { lane } of session.poisonJobs) slots -= lane.slots;
  return slots;
}

/**
 * Whether another worker may be drained. Once half of a group idles for poison jobs, the rest is left to ordinary jobs. Otherwise a few
 * poison jobs could reserve every worker, and no healthy job would start meanwhile.
 */
function mayDrain(session: WorkerSession, { workers }: WorkerGroup, plan: Plan): boolean {
  const isIdling = (other: WorkerSession): boolean =>
    other !== session && plan.reserved.has(other) && other.loadCount < other.capacity;
  return workers.filter(isIdling).length < workers.length / 2;
}
