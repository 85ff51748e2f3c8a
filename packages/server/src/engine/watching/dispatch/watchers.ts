/**
 * Streams changes to clients that watch a job, a run or a filter of events.
 *
 * A watch of one job reads the job again after each hint. Hints come from this server's own writes, and from the tail: one loop that
 * follows the event table for all watchers, and so sees the writes of other servers. Hints can be lost or late, so every watch also polls.
 *
 * A watch of a filter reads the event table with its own cursor, from which a client can resume without a gap (ADR 7).
 *
 * A call that waits for a run's reply to a message uses the hints too (`hints`), and counts against the same limit of watches.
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
import { JobWaits } from "../../retention/dispatch/job-waits.ts";
import { pollIntervalMs, WatchReads } from "./watch-load.ts";

/** The least time between two views of {@link Watchers.watch}, unless the second is the last. */
const WATCH_PAUSE_MS = 100;
const WATCHED_LATELY_MS = 1_000;
/** Events read by one statement. */
const PAGE_EVENTS = 200;
/** How often a watch of events sends its position. It is below the idle timeouts of load balancers. */
const POSITION_INTERVAL_MS = 10_000;

export interface WatchersOptions {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly holds: Pick<WaitReasonReader, "explainOne">;
  /** A watched job is read again after this time, even without a hint. With thousands of watches, {@link pollIntervalMs} stretches it. */
  readonly pollMs: number;
  /** Whether other servers write events, too. */
  readonly hasOthers: () => boolean;
  readonly onError: (error: unknown) => void;
}

interface Hints extends Disposable {
  /** Listens to these hints too. @returns whether any is new. A new hint may have been missed, so the caller must read again */
  add(hints: readonly string[]): boolean;
  /** Waits for a hint or the next poll. A hint since the last wait ends it at once. @throws AppError unavailable at shutdown */
  wait(waitMsMax: number, signal?: AbortSignal): Promise<void>;
}

export class Watchers {
  readonly waits = new JobWaits();
  readonly #options: WatchersOptions;
  readonly #listeners = new HintListeners();
  readonly #endListeners = new HintListeners();
  readonly #reads = new WatchReads();
  /** Wakes each watch of events. */
  readonly #events = new Set<() => void>();
  #tail: Promise<void> | undefined;
  #wakeTail: (() => void) | undefined;
  #count = 0;
  #jobWatchedAtMs = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(options: WatchersOptions) {
    this.#options = options;
  }

  /**
   * Whether a watch of a job has begun recently. Open watches would not show that: the watch of a short job often arrives after its
   * outcome.
   */
  get areJobsWatched(): boolean {
    return performance.now() - this.#jobWatchedAtMs < WATCHED_LATELY_MS;
  }

  /** Hints that these jobs changed. */
  hint(jobIds: readonly string[]): void {
    this.#listeners.wake(jobIds);
    if (this.#events.size > 0) this.hintEvents();
  }

  /** Hints that these resources of {@link watch} have ended. */
  hintEnds(ids: readonly string[]): void {
    this.#endListeners.wake(ids);
  }

  /** Hints that there are new events. */
  hintEvents(): void {
    this.#wakeTail?.();
  }

  /** @see Operations.watchJob */
  async *watchJob(scope: Scope, jobId: string, signal: AbortSignal): AsyncGenerator<JobView> {
    const { namespaceId } = scope;
    const { db, holds: waitReasons } = this.#options;
    // Listening starts before the first read, so that a change between the two is not missed.
    const { wait, end } = this.#listen(jobId);
    this.#jobWatchedAtMs = performance.now();
    const readJob = (): Promise<JobView | undefined> =>
      this.#reads.run(() => jobGet(db, namespaceId, jobId));
    try {
      let shown = "";
      let waiting: JobView | undefined;
      let shownReasons = "";
      let isEarly = false;
      while (!signal.aborted && !this.#isStopped) {
        // The first read fails fast. Once the client has a view, reads are retried for longer, so that the watch outlasts a failover.
        const retry = shown === "" ? withRetry : withPatientRetry;
        const glance =
          shown === ""
            ? undefined
            : await retry(db, () => this.#reads.run(() => jobGlance(db, jobId)));
        // The glance is cheap and has no payloads. The job is read only if it has changed, and always the first time, which checks that it
        // belongs to this namespace.
        if (glance === undefined || glanceText(glance) !== shown) {
          const job = await retry(db, readJob);
          if (job === undefined) throw jobNotFound(jobId);
          shown = glanceText(job);
          shownReasons = "";
          yield job;
          if (isFinal(job.state)) return;
          waiting = isWaiting(job) ? { ...job, input: undefined } : undefined;
        } else if (waiting !== undefined && !isEarly && this.#reads.mayExplain()) {
          // The job still waits, unchanged. The client gets the wait reasons, and gets them again when they change. The frequent early
          // polls skip this.
          const explained = await waitReasons.explainOne(scope, waiting);
          const text = waitReasonsText(explained.holds);
          if (text !== shownReasons) {
            shownReasons = text;
            const job = await retry(db, readJob);
            // If the job has changed meanwhile, the reasons are out of date. The next round sends the change.
            if (job !== undefined && glanceText(job) === shown) {
              yield { ...job, holds: explained.holds };
            }
          }
        }
        this.waits.note(namespaceId, [jobId]);
        isEarly = await wait(signal);
      }
      if (this.#isStopped) throw shuttingDown();
    } finally {
      end();
    }
  }

  /**
   * Watches any resource: yields its current view, and then a view after each change, until the last one.
   *
   * @param glance a cheap read of a mark that changes with the resource. Undefined: the resource has ended, or does not exist
   */
  async *watch<View>(
    id: string,
    glance: () => Promise<string | undefined>,
    look: () => Promise<{ readonly view: View; readonly isLast: boolean }>,
    signal: AbortSignal,
  ): AsyncGenerator<View> {
    const { wait, end } = this.#listen(id);
    const ended = new Hint();
    this.#endListeners.add(id, ended);
    try {
      let shown: string | undefined;
      let pauseEndMs = 0;
      while (!signal.aborted && !this.#isStopped) {
        const retry = shown === undefined ? withRetry : withPatientRetry;
        const mark = await retry(this.#options.db, () => this.#reads.run(glance));
        if (mark === undefined || mark !== shown) {
          // Many steps of a run may end at once, and a watcher needs no view of each. The end does not wait, or each result would take as
          // long as the pause.
          const pauseMs = mark === undefined ? 0 : pauseEndMs - performance.now();
          if (pauseMs > 0) {
            await ended.wait(pauseMs, signal);
            pauseEndMs = 0;
            continue;
          }
          shown = mark;
          const { view, isLast } = await this.#reads.run(look);
          yield view;
          if (isLast) return;
          pauseEndMs = performance.now() + WATCH_PAUSE_MS;
        }
        await wait(signal);
      }
      if (this.#isStopped) throw shuttingDown();
    } finally {
      this.#endListeners.remove(id, ended);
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
      let sentAtMs = performance.now();
      while (!signal.aborted && !this.#isStopped) {
        const isDue = includesPositions && performance.now() - sentAtMs >= POSITION_INTERVAL_MS;
        // Without new events, the position moves up to the horizon. If it stayed at the last event, it would expire, and the client could
        // not resume. The horizon is read before the page, so that the page has all events below it.
        const horizon = isDue ? await withPatientRetry(db, () => eventHorizon(db)) : 0;
        const { events, lastSequence } = await this.#read(position, this.#reads);
        position = events.length === 0 ? Math.max(position, horizon) : lastSequence;
        // The next page is read only when the client has taken this one, so nothing piles up for a slow client.
        yield* await this.#matching(events, namespaceId, filter);
        if (isDue) {
          yield { sequence: position };
          sentAtMs = performance.now();
        }
        if (events.length === 0) await hint.wait(this.#pollMs, signal);
      }
      if (this.#isStopped) throw shuttingDown();
    } finally {
      this.#events.delete(hint.wake);
      this.#leave();
    }
  }

  /**
   * Lets a caller wait for the `hints` of effects. It counts as a watch until it is disposed. @throws AppError resource_exhausted,
   * unavailable
   */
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
        await hint.wait(Math.min(waitMsMax, this.#pollMs), signal);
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

  /** Listens to the hints for an id, until `end` is called. `wait` returns whether it has used the short interval of a new watch. */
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
      await hint.wait(isEarly ? Math.max(EARLY.pollMsMin, ageMs / 2) : this.#pollMs, signal);
      return isEarly;
    };
    return { wait, end };
  }

  get #pollMs(): number {
    return pollIntervalMs(this.#options.pollMs, this.#count);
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

  /**
   * The position at which a watch of events begins. It refuses a position whose events were deleted, because the client would miss them
   * without knowing.
   *
   * @throws AppError sequence_expired
   */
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

  /** Starts the tail, unless it runs. It follows the event table while there are watchers. */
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
    let position: number | undefined;
    while (this.#count > 0 && !this.#isStopped) {
      if (this.#events.size === 0 && !this.#options.hasOthers()) {
        // This is the only server and no client watches events, so its own hints suffice and no events are read. If another server joins,
        // the polls of the watches find what was skipped here.
        await hint.wait(TAIL_POLL_MS);
        position = undefined;
        continue;
      }
      const from: number = position ?? (await this.#skipAhead());
      const { events, lastSequence } = await this.#read(from).catch((error: unknown) => {
        this.#options.onError(error);
        return { events: [], lastSequence: from };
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

  /**
   * Returns the horizon, to which the tail skips. The watches of events are woken, because a new one may still have to read the skipped
   * events.
   */
  async #skipAhead(): Promise<number> {
    const { db } = this.#options;
    const horizon = await withRetry(db, () => eventHorizon(db), Number.POSITIVE_INFINITY);
    for (const wake of this.#events) wake();
    return horizon;
  }

  /** @param reads absent for the tail, which must not wait behind the watches that it wakes */
  async #read(
    position: number,
    reads?: WatchReads,
  ): Promise<{ readonly events: readonly EventRow[]; readonly lastSequence: number }> {
    const { db } = this.#options;
    const readPage = (): Promise<readonly EventRow[]> => eventList(db, position, PAGE_EVENTS);
    const rows = await withRetry(
      db,
      () => reads?.run(readPage) ?? readPage(),
      Number.POSITIVE_INFINITY,
    );
    const last = rows.at(-1)?.sequence ?? position;
    if (rows.length < PAGE_EVENTS) return { events: rows, lastSequence: last };
    // The page may end in the middle of a sequence. A cursor after that sequence would skip its other rows, and the client would miss these
    // events without knowing. So the last sequence is left to the next page. If it fills the whole page, the page is taken as it is, or the
    // watch would never advance. Further rows of that sequence are then skipped.
    const whole = rows.filter((row) => row.sequence < last);
    const events = whole.length > 0 ? whole : rows;
    return { events, lastSequence: events.at(-1)?.sequence ?? last };
  }

  /** The events of these rows that belong to the namespace and match the filter. */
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
    // Events have only the state and the lane. Any other condition, such as a tag, needs a query for the jobs.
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
 * The events of one batch share a sequence. A client that is cut off in the middle of a batch must get the whole batch again when it
 * resumes. So only the last event carries the sequence itself, and those before it carry the sequence minus one.
 */
function resumable(events: readonly JobEventView[]): readonly JobEventView[] {
  return events.map((event, index) =>
    events[index + 1]?.sequence === event.sequence
      ? { ...event, sequence: event.sequence - 1 }
      : event,
  );
}

/**
 * A new watch polls more often, so that the result of a short job arrives soon. The hints of other servers come from events, which any open
 * write transaction delays. `watchersMax` bounds the cost.
 */
const EARLY = { pollMsMin: 25, watchersMax: 50 };

/** How often the tail reads events when nothing wakes it. */
const TAIL_POLL_MS = 500;

/** The fields of a job whose changes a watcher receives, as text that can be compared. */
function glanceText({ state, attempt, progress, cancelRequestedAt }: JobGlance): string {
  return JSON.stringify([state, attempt, progress, cancelRequestedAt]);
}

function shuttingDown(): AppError {
  return new AppError("unavailable", "The server is shutting down. Connect again.");
}
