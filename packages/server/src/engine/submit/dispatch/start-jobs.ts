/**
 * Every source of jobs hands them to this file: submits, app events, schedules and runs. It runs the admission, and adds what needs this
 * server's memory: free slots of workers. A job whose lane has a free slot and no backlog is inserted as already leased to that worker,
 * which saves the statement that would lease it (ADR 4). Other jobs wait for a later lease.
 *
 * A slot is reserved before the insert, so that nothing else takes it. The job is delivered only after the commit, so that no worker runs
 * a job that is rolled back.
 */
import { setImmediate } from "node:timers/promises";

import type { Transaction } from "../../../db/transaction.ts";
import { admitJobs, type AdmitOptions, type Admitted } from "../transactions/admit-jobs.ts";
import { jobsOf, stateOf, type Candidate } from "../transactions/candidate.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { JobDelivery } from "../../workers/dispatch/worker-session.ts";
import type { ReservedSlot } from "../../workers/dispatch/reserved-slot.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { isDelayed, type CheckedJob } from "./submit-check.ts";

/** The shortest time between two reports of a list key in one lane, because each report costs a commit. */
const REPORT_MS = 60_000;

export interface PlacementOptions {
  readonly workers: Workers;
  readonly idempotencyMs: () => number;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
  /** Reports that a job of this lane has a list as one ordered key. */
  readonly onListKey?: (laneId: number) => void;
}

interface Admission extends Pick<AdmitOptions, "source" | "isRepeat" | "receiptsOf"> {
  /** Delays the delivery by one turn of the event loop, so that a caller who waits for the commit gets its answer before the worker wakes. */
  readonly answersFirst?: boolean | undefined;
}

type Slots = readonly (ReservedSlot | undefined)[];
/** The state of each job after the insert; undefined for a job that was not inserted. */
type States = readonly (string | undefined)[];

export class JobStarter {
  readonly #options: PlacementOptions;
  readonly #workers: Workers;
  readonly #reportedAtMs = new WeakMap<Lane, number>();

  constructor(options: PlacementOptions) {
    this.#options = options;
    this.#workers = options.workers;
  }

  /**
   * Admits jobs in a transaction. Its commit delivers the leased jobs to their workers, and announces the others. A rollback frees the
   * reserved slots. If only the response to the commit was lost, the jobs are leased all the same, so the workers are then reconciled
   * with the table.
   *
   * @param candidates see {@link admitJobs}; of one namespace if any has a key
   */
  async admit(
    tx: Transaction,
    candidates: readonly Candidate<CheckedJob>[],
    { answersFirst = false, ...admission }: Admission,
  ): Promise<Admitted["verdicts"]> {
    const { idempotencyMs, announce, onError } = this.#options;
    const jobs = jobsOf(candidates);
    const startMs = performance.now();
    let slots: Slots = [];
    const { verdicts, effects } = await admitJobs(tx, candidates, {
      keepMs: idempotencyMs(),
      namespaceId: jobs[0]?.lane.namespaceId ?? 0,
      place: (fresh, mayStart) => {
        // `fresh` lacks the duplicates and the refused jobs, which must get no slot.
        const only = fresh.length < jobs.length ? new Set(fresh) : undefined;
        slots = this.#slotsFor(jobs, (job) => only?.has(job) !== false && mayStart(job));
        tx.onRollback(() => this.#workers.unreserve(slots));
        jobs.forEach((job, index) => (job.workerId = slots[index]?.session.id));
        // Marks the backlog before the commit. Otherwise a later job of the lane could take a slot that becomes free meanwhile, and
        // overtake this one.
        for (const job of fresh) if (job.workerId === undefined) job.lane.markBacklog();
      },
      ...admission,
    });
    tx.onCommit(() => {
      const states = verdicts().map(stateOf);
      const deliver = (): void => this.#deliver(jobs, states, slots, startMs);
      if (answersFirst) setImmediate().then(deliver).catch(onError);
      else deliver();
      const own = effectsOf(jobs, states);
      announce(effects === NO_EFFECTS ? own : mergeEffects([own, effects]));
      for (const { lane, extra } of jobs) if (extra?.hasListKey) this.#reportListKey(lane, startMs);
    });
    return verdicts;
  }

  #reportListKey(lane: Lane, nowMs: number): void {
    if (nowMs < (this.#reportedAtMs.get(lane) ?? -Infinity) + REPORT_MS) return;
    this.#reportedAtMs.set(lane, nowMs);
    this.#options.onListKey?.(lane.id);
  }

  #deliver(jobs: readonly CheckedJob[], states: States, slots: Slots, startMs: number): void {
    // A reserved slot does not prove a lease: a pause or a missing permit can have queued the job, and delivering it would bypass them. A
    // running job without a slot was committed by an earlier try of this write. Its worker gets it when it is reconciled, or has it
    // already.
    const deliveries = jobs.map((job, index) =>
      states[index] === "running" && slots[index] ? toDelivery(job) : undefined,
    );
    const leasedCount = deliveries.filter(Boolean).length;
    this.#workers.assignSeconds.observe((performance.now() - startMs) / 1_000, leasedCount);
    this.#workers.deliver(deliveries, slots);
    // A job that was queued must not wait behind prefetched jobs of lower priority, so those are recalled. A paused lane's job cannot start
    // anyway.
    jobs.forEach(({ lane, priority }, index) => {
      if (states[index] !== "queued" || lane.isHeld) return;
      for (const group of this.#workers.groupsOf(lane)) group.recallBelow(priority);
    });
  }

  /** Reserves a slot for each job that may start and finds one. Jobs of higher priority choose first. */
  #slotsFor(jobs: readonly CheckedJob[], mayStart: (job: CheckedJob) => boolean): Slots {
    const slots = jobs.map((): ReservedSlot | undefined => undefined);
    const first = jobs[0]?.priority;
    const isMixed = jobs.some((job) => job.priority !== first);
    const order = isMixed
      ? [...jobs.keys()].sort((a, b) => priorityOf(jobs[b]) - priorityOf(jobs[a]) || a - b)
      : jobs.keys();
    for (const index of order) {
      const job = jobs[index];
      if (job === undefined || isDelayed(job) || !mayStart(job)) continue;
      slots[index] = this.#workers.reserveFor(job.lane, job.priority);
    }
    return slots;
  }
}

/** What the insert of jobs caused. */
function effectsOf(jobs: readonly CheckedJob[], states: States): Effects {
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
    // For a job with `runAt`, only the database's clock knows how far ahead that is. 0 makes the loop for due jobs look it up.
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
function toDelivery(job: CheckedJob): JobDelivery {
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
    createdAt: new Date(job.createdMs ?? Date.now()),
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
