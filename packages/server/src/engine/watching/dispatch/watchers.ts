/**
 * Tells watchers what changed. One job is watched by looking at it again after each hint; hints come from this server's
 * own writes and, for those of others, from the event table. A filter is watched by following the event table.
 */
import { AppError, jobNotFound } from "../../../base/errors.ts";
import { WATCHERS_PER_SERVER_MAX } from "../../../base/limits.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { withPatientRetry, withRetry } from "../../../db/retry.ts";
import { isFinal } from "../../jobs/domain/job.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import type { EventPosition, JobEventView, JobView } from "../../jobs/domain/job-view.ts";
import {
  eventFloor,
  eventHorizon,
  eventList,
  eventPosition,
  type EventRow,
} from "../../jobs/store/event.ts";
import { jobGet, jobGlance, jobMatching, type JobGlance } from "../../jobs/store/job-read.ts";
import { Hint, HintListeners } from "../../background/dispatch/hint-listeners.ts";
import {
  waitReasonsText,
  isWaiting,
  type WaitReasonReader,
} from "../../diagnosis/dispatch/wait-reason-reader.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";

/** Least time between two views of one thing. */
const WATCH_PAUSE_MS = 100;
const WATCHED_LATELY_MS = 1_000;
/** Events read by one statement. */
const PAGE_EVENTS = 200;
/** Below the idle timeouts of load balancers. */
const POSITION_INTERVAL_MS = 10_000;

export interface WatchersOptions {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly holds: Pick<WaitReasonReader, "explainOne">;
  /** A watched job is looked at again after so long, hint or not. */
  readonly pollMs: number;
  /** Whether other servers write events, too. */
  readonly hasOthers: () => boolean;
  readonly onError: (error: unknown) => void;
}

interface Hints extends Disposable {
  /** Listens to these too. @returns whether any is new, and so may have been missed */
  add(hints: readonly string[]): boolean;
  /** Until a hint since the last wait, or the next poll. @throws AppError unavailable at shutdown */
  wait(waitMsMax: number, signal?: AbortSignal): Promise<void>;
}

export class Watchers {
  readonly #options: WatchersOptions;
  readonly #listeners = new HintListeners();
  readonly #events = new Set<() => void>();
  #tail: Promise<void> | undefined;
  #wakeTail: (() => void) | undefined;
  #count = 0;
  #jobWatchedAtMs = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(options: WatchersOptions) {
    this.#options = options;
  }

  /** Whether a watch of a job has begun lately. That of a short job often arrives after its outcome. */
  get areJobsWatched(): boolean {
    return performance.now() - this.#jobWatchedAtMs < WATCHED_LATELY_MS;
  }

  /** Hints that these jobs changed. */
  hint(jobIds: readonly string[]): void {
    this.#listeners.wake(jobIds);
    if (this.#events.size > 0) this.hintEvents();
  }

  /** Hints that there are new events. */
  hintEvents(): void {
    this.#wakeTail?.();
  }

  /** @see Operations.watchJob */
  async *watchJob(scope: Scope, jobId: string, signal: AbortSignal): AsyncGenerator<JobView> {
    const { namespaceId } = scope;
    const { db, holds } = this.#options;
    const { wait, end } = this.#listen(jobId);
    this.#jobWatchedAtMs = performance.now();
    try {
      let shown = "";
      let waiting: JobView | undefined;
      let shownHolds = "";
      let isEarly = false;
      while (!signal.aborted && !this.#isStopped) {
        // A watch that has begun outlasts a failover.
        const retry = shown === "" ? withRetry : withPatientRetry;
        const glance = await retry(db, () => jobGlance(db, jobId));
        // Its payloads are read only when there is news; the first look finds out whether the job is of this namespace.
        if (glance === undefined || glanceText(glance) !== shown) {
          const job = await retry(db, () => jobGet(db, namespaceId, jobId));
          if (job === undefined) throw jobNotFound(jobId);
          shown = glanceText(job);
          shownHolds = "";
          yield job;
          if (isFinal(job.state)) return;
          waiting = isWaiting(job) ? { ...job, input: undefined } : undefined;
        } else if (waiting !== undefined && !isEarly) {
          // Nothing has happened for a while: say why, and again when the reason changes.
          const explained = await holds.explainOne(scope, waiting);
          const text = waitReasonsText(explained.holds);
          if (text !== shownHolds) {
            shownHolds = text;
            const job = await retry(db, () => jobGet(db, namespaceId, jobId));
            if (job !== undefined && glanceText(job) === shown) {
              yield { ...job, holds: explained.holds };
            }
          }
        }
        isEarly = await wait(signal);
      }
      if (this.#isStopped) throw shuttingDown();
    } finally {
      end();
    }
  }

  /**
   * Looks at something again whenever it may have changed: first as it is, then after each change, up to its last shape.
   *
   * @param glance cheap: a mark that changes with it, or undefined when there is no such thing any more
   */
  async *watch<View>(
    id: string,
    glance: () => Promise<string | undefined>,
    look: () => Promise<{ readonly view: View; readonly isLast: boolean }>,
    signal: AbortSignal,
  ): AsyncGenerator<View> {
    const { wait, end } = this.#listen(id);
    try {
      let shown: string | undefined;
      while (!signal.aborted && !this.#isStopped) {
        const retry = shown === undefined ? withRetry : withPatientRetry;
        const mark = await retry(this.#options.db, glance);
        if (mark === undefined || mark !== shown) {
          shown = mark;
          const { view, isLast } = await look();
          yield view;
          if (isLast) return;
          // Many steps may end at once: a watcher needs no view of each.
          await new Hint().wait(WATCH_PAUSE_MS, signal);
        }
        await wait(signal);
      }
      if (this.#isStopped) throw shuttingDown();
    } finally {
      end();
    }
  }

  /** @see Operations.watchEvents */
  async *watchEvents(
    { namespaceId }: Scope,
    filter: JobFilter,
    afterSequence: number | undefined,
    signal: AbortSignal,
    includesPositions = false,
  ): AsyncGenerator<JobEventView | EventPosition> {
    const { db } = this.#options;
    this.#enter();
    const hint = new Hint();
    try {
      let position = await this.#start(afterSequence);
      this.#events.add(hint.wake);
      void this.#follow();
      if (includesPositions) yield { sequence: position };
      let toldAtMs = performance.now();
      while (!signal.aborted && !this.#isStopped) {
        const isDue = includesPositions && performance.now() - toldAtMs >= POSITION_INTERVAL_MS;
        // A position that stayed at the last event would expire. Read first, so that the page has all events below it.
        const horizon = isDue ? await withPatientRetry(db, () => eventHorizon(db)) : 0;
        const { events, lastSequence } = await this.#read(position);
        position = events.length === 0 ? Math.max(position, horizon) : lastSequence;
        // Pulled page by page at the watcher's pace: nothing piles up for a slow one.
        yield* await this.#matching(events, namespaceId, filter);
        if (isDue) {
          yield { sequence: position };
          toldAtMs = performance.now();
        }
        if (events.length === 0) await hint.wait(this.#options.pollMs, signal);
      }
      if (this.#isStopped) throw shuttingDown();
    } finally {
      this.#events.delete(hint.wake);
      this.#leave();
    }
  }

  /** For a wait that the `hints` of effects end. It counts as a watch. @throws AppError resource_exhausted, unavailable */
  hints(): Hints {
    this.#enter();
    const hint = new Hint();
    const own = new Set<string>();
    return {
      add: (hints) => {
        const { size } = own;
        for (const id of hints) {
          own.add(id);
          this.#listeners.add(id, hint);
        }
        return own.size > size;
      },
      wait: async (waitMsMax, signal) => {
        if (this.#isStopped) throw shuttingDown();
        await hint.wait(Math.min(waitMsMax, this.#options.pollMs), signal);
      },
      [Symbol.dispose]: () => {
        for (const id of own) this.#listeners.remove(id, hint);
        this.#leave();
      },
    };
  }

  /** Ends all watches; their callers reconnect elsewhere. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#wakeTail?.();
    this.#listeners.wake();
    for (const wake of this.#events) wake();
    await this.#tail;
  }

  /** Hints that something changed, until `end` is called. `wait` tells whether it polled early. */
  #listen(id: string): {
    readonly wait: (signal: AbortSignal) => Promise<boolean>;
    readonly end: () => void;
  } {
    this.#enter();
    const hint = new Hint();
    this.#listeners.add(id, hint);
    void this.#follow();
    const end = (): void => {
      this.#listeners.remove(id, hint);
      this.#leave();
    };
    const { pollMs, hasOthers } = this.#options;
    const startMs = performance.now();
    const wait = async (signal: AbortSignal): Promise<boolean> => {
      const ageMs = performance.now() - startMs;
      const isEarly = ageMs < pollMs && this.#count <= EARLY.watchersMax && hasOthers();
      await hint.wait(isEarly ? Math.max(EARLY.pollMsMin, ageMs / 2) : pollMs, signal);
      return isEarly;
    };
    return { wait, end };
  }

  #enter(): void {
    if (this.#isStopped) throw shuttingDown();
    if (this.#count >= WATCHERS_PER_SERVER_MAX) {
      throw new AppError(
        "resource_exhausted",
        `This server has reached its limit of ${WATCHERS_PER_SERVER_MAX} watches. Close some, or use another server.`,
      );
    }
    this.#count += 1;
  }

  #leave(): void {
    this.#count -= 1;
    if (this.#count === 0) this.#wakeTail?.();
  }

  /** Where a watch begins. @throws AppError sequence_expired */
  async #start(afterSequence: number | undefined): Promise<number> {
    const { db } = this.#options;
    if (afterSequence === undefined) return withRetry(db, () => eventHorizon(db));
    const position = await withRetry(db, () => eventPosition(db, afterSequence));
    const floor = await withRetry(db, () => eventFloor(db));
    // 0 asks for everything that is kept.
    if (position === 0 || position >= floor) return position;
    throw new AppError(
      "sequence_expired",
      `Cannot continue after event ${afterSequence}: events up to ${floor} have been deleted. ` +
        "List the jobs to see their current state, then watch without a sequence.",
      { afterSequence, floor },
    );
  }

  /** Follows the event table while anybody watches. */
  #follow(): Promise<void> {
    this.#tail ??= this.#followUntilIdle().finally(() => {
      this.#tail = undefined;
      this.#wakeTail = undefined;
    });
    return this.#tail;
  }

  async #followUntilIdle(): Promise<void> {
    const hint = new Hint();
    this.#wakeTail = hint.wake;
    let position = await this.#skipAhead();
    while (this.#count > 0 && !this.#isStopped) {
      if (this.#events.size === 0 && !this.#options.hasOthers()) {
        // Hints of this server are all there is. What is passed over here, a watched job's own poll finds.
        await hint.wait(TAIL_POLL_MS);
        position = await this.#skipAhead();
        continue;
      }
      const { events, lastSequence } = await this.#read(position).catch((error: unknown) => {
        this.#options.onError(error);
        return { events: [], lastSequence: position };
      });
      position = lastSequence;
      if (events.length > 0) {
        for (const row of events) this.#listeners.wake(row.job_ids);
        for (const wake of this.#events) wake();
      } else {
        await hint.wait(TAIL_POLL_MS);
      }
    }
  }

  /** Skips all events so far, which watchers of events that have just begun may still have to read for themselves. */
  async #skipAhead(): Promise<number> {
    const { db } = this.#options;
    const horizon = await withRetry(db, () => eventHorizon(db), Number.POSITIVE_INFINITY);
    for (const wake of this.#events) wake();
    return horizon;
  }

  async #read(
    position: number,
  ): Promise<{ readonly events: readonly EventRow[]; readonly lastSequence: number }> {
    const { db } = this.#options;
    const rows = await withRetry(
      db,
      () => eventList(db, position, PAGE_EVENTS),
      Number.POSITIVE_INFINITY,
    );
    const last = rows.at(-1)?.sequence ?? position;
    if (rows.length < PAGE_EVENTS) return { events: rows, lastSequence: last };
    // Rows of one sequence stay together: the last ones may go on behind the page.
    const whole = rows.filter((row) => row.sequence < last);
    const events = whole.length > 0 ? whole : rows;
    return { events, lastSequence: events.at(-1)?.sequence ?? last };
  }

  async #matching(
    rows: readonly EventRow[],
    namespaceId: number,
    filter: JobFilter,
  ): Promise<readonly JobEventView[]> {
    const wanted = rows.filter(
      (row) => !filter.states?.length || filter.states.includes(row.state),
    );
    const laneIds = [...new Set(wanted.flatMap((row) => row.lane_ids))];
    const { db } = this.#options;
    const resolved = await withPatientRetry(db, () => this.#options.lanes.resolve(laneIds));
    const lanes = new Map(resolved.map((lane) => [lane.id, lane]));
    const events = wanted.flatMap((row) =>
      row.job_ids.flatMap((jobId, index): JobEventView[] => {
        const lane = lanes.get(row.lane_ids[index] ?? -1);
        if (lane?.namespaceId !== namespaceId) return [];
        if (filter.queue !== undefined && filter.queue !== lane.queue) return [];
        if (filter.task !== undefined && filter.task !== lane.task) return [];
        return [
          {
            sequence: row.sequence,
            at: row.at,
            jobId,
            task: lane.task,
            queue: lane.queue,
            state: row.state,
            attempt: row.attempts[index] ?? 0,
          },
        ];
      }),
    );
    const { states: _states, queue: _queue, task: _task, ...others } = filter;
    if (Object.values(others).every((condition) => condition === undefined)) {
      return resumable(events);
    }
    const ids = [...new Set(events.map((event) => event.jobId))];
    const matching = new Set(
      await withPatientRetry(db, () => jobMatching(db, namespaceId, ids, filter)),
    );
    return resumable(events.filter((event) => matching.has(event.jobId)));
  }
}

/**
 * One batch has one sequence. A watcher that is cut off in its middle must get all of it again, so only its last event carries
 * the sequence itself; those before carry the position just below.
 */
function resumable(events: readonly JobEventView[]): readonly JobEventView[] {
  return events.map((event, index) =>
    events[index + 1]?.sequence === event.sequence
      ? { ...event, sequence: event.sequence - 1 }
      : event,
  );
}

/** A new watch polls more often: hints of other servers are events, which any open write transaction holds back. */
const EARLY = { pollMsMin: 25, watchersMax: 50 };

/** Behind the hints of other servers. */
const TAIL_POLL_MS = 500;

/** What a watcher of a job is told the changes of. */
function glanceText({ state, attempt, progress, cancelRequestedAt }: JobGlance): string {
  return JSON.stringify([state, attempt, progress, cancelRequestedAt]);
}

function shuttingDown(): AppError {
  return new AppError("unavailable", "The server is shutting down. Connect again.");
}
