/**
 * Leases suspects (engine/lease/domain/poison-jobs.ts), which ordinary leases pass over, and reserves workers for them: a reserved worker
 * gets no ordinary jobs. A worker is connected to one server, so servers need no agreement.
 *
 * Each pass decides anew which workers are reserved, so none stays reserved for a job that has gone elsewhere.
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
  /** Leases and delivers suspects with this crash count, one for each slot at most. */
  readonly lease: (lane: Lane, crashCount: number, slots: readonly ReservedSlot[]) => Promise<void>;
}

/** What one pass has decided so far. */
interface Plan {
  readonly reserved: Set<WorkerSession>;
  /** Since when workers wait to start suspects. */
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
    options.workers.onSuspects((session) => {
      if (session.isReserved || this.#waiting.length > 0) this.wake();
    });
  }

  /** Runs a pass soon. One runs at a time. */
  wake(): void {
    this.#isWoken = true;
    this.#running ??= this.#run();
  }

  /** Runs a pass if suspects of this lane wait for a limit: it may have let them go. */
  wakeLane(lane: Lane): void {
    if (lane.isLimited && this.#waiting.some((row) => row.lane_id === lane.id)) this.wake();
  }

  /** The pass under way, if suspects wait for a limit. Ordinary leases wait for it, or they would take every free permit. */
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
      if (lane !== undefined) await this.#place(lane, row, plan);
    }
    this.#draining = plan.draining;
    for (const session of workers.all()) {
      session.setReserved(reserved.has(session) || isGuarded(session, now()));
    }
  }

  /** Reserved for suspects that it has no time for, a worker would run nothing. */
  async #hasTime({ deadline }: WorkerSession, lane: Lane, crashes: number): Promise<boolean> {
    const share = {
      laneId: lane.id,
      from: LANE_HEAD,
      most: 1,
      crashes,
      fit: deadline?.fit([lane]),
    };
    return (await laneQuotas(this.#options.db, [share], 1)).rows.length > 0;
  }

  /** Starts the suspects of one row where they can start, and reserves workers for the others. */
  async #place(lane: Lane, row: PoisonJobRow, plan: Plan): Promise<void> {
    const { workers, now, lease } = this.#options;
    const { crash_count: crashCount, queued_count: queuedCount } = row;
    const candidates = workers
      .groupsOf(lane)
      .flatMap((group) => group.workers.map((session) => ({ group, session })))
      .toSorted((a, b) => ordinarySlots(a.session) - ordinarySlots(b.session));
    let leftCount = Math.max(1, queuedCount);
    for (const { group, session } of candidates) {
      if (leftCount <= 0) return;
      if (session.deadline && !(await this.#hasTime(session, lane, crashCount))) continue;
      const room = Math.min(leftCount, roomOf(session, crashCount), LEASE_BATCH_MAX);
      if (room <= 0 || !session.isAvailable || session.isPolling) continue;
      const sinceMs = this.#draining.get(session);
      const hasWaited = now() - (sinceMs ?? now()) >= drainMs(crashCount);
      // A worker that was drained for a suspect waits a while for its limit. Otherwise new jobs would always get the permit first.
      if (queuedCount === 0 && (sinceMs === undefined || hasWaited)) continue;
      if (drainMs(crashCount) > 0 && !mayDrain(session, group, plan)) continue;
      const fitCount = Math.floor((session.capacity - session.loadCount) / lane.slots);
      // A full worker idles no slot, and may be the first to have a free one.
      if (fitCount <= 0) {
        plan.reserved.add(session);
        session.setReserved(true);
        continue;
      }
      leftCount -= room;
      const canStart = queuedCount > 0 && (hasWaited || ordinarySlots(session) === 0);
      const heldCount = session.suspects.size;
      session.setReserved(true);
      if (canStart) {
        const slots = Array.from({ length: Math.min(room, fitCount) }, () => {
          session.reserve(lane.slots);
          return reservedSlot(session, lane.slots);
        });
        await lease(lane, crashCount, slots);
        // The next pass lets ordinary jobs in again, where they may run beside these.
        if (session.suspects.size > heldCount) this.#isWoken = true;
      }
      plan.reserved.add(session);
      if (session.suspects.size <= heldCount) plan.draining.set(session, sinceMs ?? now());
    }
  }
}

/** Whether it runs a suspect that ordinary jobs are kept away from. */
function isGuarded(session: WorkerSession, nowMs: number): boolean {
  for (const { crashCount, startedAtMs = nowMs } of session.suspects) {
    if (nowMs - startedAtMs < reservedMs(crashCount)) return true;
  }
  return false;
}

/** How many more suspects with this crash count it may hold. */
function roomOf({ suspects, slots }: WorkerSession, crashCount: number): number {
  let highest = crashCount;
  for (const held of suspects) highest = Math.max(highest, held.crashCount);
  return poisonJobsMax(highest, slots) - suspects.size;
}

/** Slots of jobs that are no suspects, and of leases under way. */
function ordinarySlots(session: WorkerSession): number {
  let slots = session.loadCount;
  for (const { lane } of session.suspects) slots -= lane.slots;
  return slots;
}

/** Half of a group's workers stay free for ordinary jobs. */
function mayDrain(session: WorkerSession, { workers }: WorkerGroup, plan: Plan): boolean {
  const isIdling = (other: WorkerSession): boolean =>
    other !== session && plan.reserved.has(other) && other.loadCount < other.capacity;
  return workers.filter(isIdling).length < workers.length / 2;
}
