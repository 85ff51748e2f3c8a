/**
 * The one way in: every new job is inserted with the help of this. A job whose lane has a free slot and no backlog is inserted
 * as leased to that slot's worker, so that it starts right after the commit; others are queued.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { jobInsert, type InsertedJob, type NewJob } from "../../store/jobs/job-insert.ts";
import { memberAdd } from "../../store/limits/limit-member.ts";
import type { Effects } from "../../transactions/effects.ts";
import { enqueuePlain, expectedState } from "../../transactions/enqueue.ts";
import { findPlaces, takePlaces } from "../../transactions/place-shared.ts";
import type { JobDelivery } from "../workers/worker-session.ts";
import type { ReservedSlot } from "../workers/reserved-slot.ts";
import type { Workers } from "../workers/workers.ts";
import { isDelayed, type CheckedJob } from "./submit-check.ts";

/** Jobs on their way into the table, some with reserved slots. Exactly one of `deliver` and `release` must be called. */
export interface Placed {
  /** In the order of the jobs. */
  readonly rows: readonly NewJob[];
  /**
   * Gives the leased jobs to their workers, after the commit.
   *
   * @param states of the rows, as inserted
   */
  readonly deliver: (states: readonly string[]) => void;
  /** Frees the slots. What was inserted all the same, because only the answer was lost, is found and delivered. */
  release(): void;
}

export class Placement {
  readonly #workers: Workers;

  constructor(workers: Workers) {
    this.#workers = workers;
  }

  /**
   * Inserts jobs in a transaction. The commit delivers them to their workers; a rollback frees the slots.
   *
   * @returns what to announce after the commit
   */
  async insert(tx: Transaction, jobs: readonly CheckedJob[]): Promise<Effects> {
    const placed = this.reserve(jobs);
    tx.onRollback(() => placed.release());
    if (jobs.every(isForeseeable)) return insertUnawaited(tx, jobs, placed);
    const places = await findPlaces(tx, placed.rows);
    const states = await enqueuePlain(tx, placed.rows);
    await takePlaces(tx, placed.rows, states, places);
    // They always wait: what they belong to has no answer to a refusal.
    const capped = placed.rows.filter(({ extra }) => extra?.caps !== undefined);
    if (capped.length > 0) {
      const ids = capped.map(({ id }) => id);
      await memberAdd(tx, ids);
    }
    // Not left to the announcer of the effects: when these are lost, the slots must not be.
    tx.onCommit(() => placed.deliver(states));
    return effectsOf(jobs, states);
  }

  /**
   * Reserves slots for those of these jobs that can start at once.
   *
   * @param withLimits also for those with limits: what inserts them looks for their permits
   */
  reserve(jobs: readonly CheckedJob[], withLimits = false): Placed {
    const startMs = performance.now();
    const slots = this.#slotsFor(jobs, withLimits);
    jobs.forEach((job, index) => {
      job.workerId = slots[index]?.session.id;
      // Known before the commit, so that no job overtakes this one meanwhile.
      if (job.workerId === undefined) job.lane.markBacklog();
    });
    return {
      rows: jobs,
      deliver: (states) => {
        const createdAt = new Date();
        const deliveries = jobs.map((job, index) =>
          states[index] === "running" && slots[index] ? toDelivery(job, createdAt) : undefined,
        );
        const leasedCount = deliveries.filter(Boolean).length;
        this.#workers.assignSeconds.observe((performance.now() - startMs) / 1_000, leasedCount);
        this.#workers.deliver(deliveries, slots);
        jobs.forEach(({ lane, priority }, index) => {
          if (states[index] !== "queued" || lane.isHeld) return;
          for (const group of this.#workers.groupsOf(lane)) group.recallBelow(priority);
        });
      },
      release: () => this.#workers.unreserve(slots),
    };
  }

  /** For each job a slot, if there is one; the most urgent jobs choose first. */
  #slotsFor(
    jobs: readonly CheckedJob[],
    withLimits: boolean,
  ): readonly (ReservedSlot | undefined)[] {
    const slots = jobs.map((): ReservedSlot | undefined => undefined);
    const first = jobs[0]?.priority;
    const isMixed = jobs.some((job) => job.priority !== first);
    const order = isMixed
      ? [...jobs.keys()].sort((a, b) => priorityOf(jobs[b]) - priorityOf(jobs[a]) || a - b)
      : jobs.keys();
    for (const index of order) {
      const job = jobs[index];
      if (job === undefined || isDelayed(job) || (job.lane.isLimited && !withLimits)) continue;
      slots[index] = this.#workers.reserveFor(job.lane, job.priority);
    }
    return slots;
  }
}

/** Whether a job's state is known before its insert, unless a pause has just begun. */
function isForeseeable(job: CheckedJob): boolean {
  return !job.lane.isLimited && !job.lane.isHeld && !isDelayed(job);
}

async function insertUnawaited(
  tx: Transaction,
  jobs: readonly CheckedJob[],
  placed: Placed,
): Promise<Effects> {
  const states = jobs.map(expectedState);
  const effects = effectsOf(jobs, states);
  const noteHeld = (held: readonly InsertedJob[]): void => {
    const heldIds = new Set(held.map(({ id }) => id));
    jobs.forEach(({ id, lane, priority }, index) => {
      if (!heldIds.has(id)) return;
      states[index] = "queued";
      // The end of the pause wakes the lanes that have a backlog.
      lane.markBacklog();
      lane.leaseStart.queued(priority);
    });
  };
  await jobInsert(tx.unawaited(noteHeld), jobs, false);
  tx.onCommit(() => placed.deliver(states));
  return effects;
}

/** What the insert of jobs caused. @param states of each; undefined for one that was not inserted */
export function effectsOf(
  jobs: readonly CheckedJob[],
  states: readonly (string | undefined)[],
): Effects {
  const queuedLaneIds = new Set<number>();
  let dueInMs: number | undefined;
  let isWhole = true;
  jobs.forEach((job, index) => {
    if (states[index] === undefined) isWhole = false;
    if (states[index] === "queued") {
      queuedLaneIds.add(job.lane.id);
      job.lane.countReady(1);
      job.lane.leaseStart.queued(job.priority);
    }
    // Of a job with an instant only the database knows how far ahead that is.
    if (states[index] === "scheduled") {
      dueInMs = Math.min(dueInMs ?? Number.POSITIVE_INFINITY, job.extra?.delayMs ?? 0);
    }
  });
  return {
    queuedLaneIds: [...queuedLaneIds],
    dueInMs,
    changedJobIds: jobs.map((job) => job.id),
    arrivals: isWhole ? jobs : jobs.filter((_, index) => states[index] !== undefined),
  };
}

const NO_TAGS: readonly string[] = [];

/** A job that was inserted as leased. */
function toDelivery(job: CheckedJob, createdAt: Date): JobDelivery {
  return {
    id: job.id,
    attempt: (job.extra?.attemptsBefore ?? 0) + 1,
    lane: job.lane,
    input: job.input,
    inputContentType: job.extra?.inputContentType,
    priority: job.priority,
    maxAttempts: job.maxAttempts,
    failureCount: 0,
    lostCount: 0,
    crashCount: 0,
    createdAt,
    tags: job.extra?.tags ?? NO_TAGS,
    options: job.extra?.options,
    batch: undefined,
    deadlineInMs: job.extra?.deadlineMs,
    owner: job.extra?.owner,
    permits: job.extra?.permits,
    isCancelRequested: false,
    runningMs: 0,
  };
}

function priorityOf(job: CheckedJob | undefined): number {
  return job?.priority ?? 0;
}
