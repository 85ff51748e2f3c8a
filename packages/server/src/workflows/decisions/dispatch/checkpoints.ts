/**
 * Commits the checkpoints of durable functions in batches, across runs and workers.
 *
 * Most hold only results of steps, and their run has not changed: one statement appends them. The others, and what that statement
 * leaves out, take a transaction. What their worker does not know yet comes from the history feed, or else is read.
 */
import { Batcher } from "../../../base/batcher.ts";
import { BATCH_BYTES_MAX, OUTCOME_BATCH_MAX } from "../../../base/limits.ts";
import { isDatabaseTrouble, isStatementTimeout } from "../../../db/errors.ts";
import { isolate } from "../../../db/isolate.ts";
import { withEndlessRetry } from "../../../db/retry.ts";
import { Strikes } from "../../../db/strikes.ts";
import { isLimited, isPlain, type CheckpointAck } from "../../functions/domain/checkpoint.ts";
import {
  checkpointAppend,
  checkpointFences,
  recordPages,
  type FenceRow,
  type ScopedCheckpoint,
} from "../../functions/store/function-record.ts";
import { failWaking } from "../transactions/fire-timers.ts";
import type { Follower } from "../../functions/transactions/history-feed.ts";
import { writeCheckpoints } from "../transactions/write-checkpoints.ts";
import type { RunBatchOptions } from "../../starts/dispatch/run-starts.ts";

interface Call {
  readonly checkpoint: ScopedCheckpoint;
  readonly resolve: (ack: CheckpointAck) => void;
  readonly reject: (error: unknown) => void;
}

interface Committed {
  readonly fences: ReadonlyMap<ScopedCheckpoint, FenceRow>;
  /** Those whose requests may have been left out. */
  readonly held: ReadonlySet<ScopedCheckpoint>;
  /** Not all of the new jobs went to workers at once. */
  readonly hasQueued: boolean;
}

/** Each can read a page of its history. */
const DECIDED_BATCH_MAX = 100;
/** How long a function stays in its worker for the end of a call. Beside a longer call, suspending and resuming it costs little. */
const CALL_WAIT_MS_MAX = 25;

export class Checkpoints {
  readonly #options: RunBatchOptions;
  readonly #strikes = new Strikes();
  readonly #plain: Batcher<Call>;
  readonly #others: Batcher<Call>;

  constructor(options: RunBatchOptions) {
    this.#options = options;
    const batcher = (
      batchRowsMax: number,
      write: (calls: readonly Call[]) => Promise<void>,
    ): Batcher<Call> =>
      new Batcher({
        write: (calls) =>
          write(calls).catch((error: unknown) => calls.forEach(({ reject }) => reject(error))),
        ...{
          writesMax: 2,
          batchRowsMax,
          batchBytesMax: BATCH_BYTES_MAX,
          what: "checkpoints",
          onError: options.onError,
        },
        // A worker has at most one for each attempt, and its stream is not read while too many bytes wait.
        ...{ pendingRowsMax: Number.POSITIVE_INFINITY, pendingBytesMax: Number.POSITIVE_INFINITY },
      });
    this.#plain = batcher(OUTCOME_BATCH_MAX, (calls) => this.#append(calls));
    this.#others = batcher(DECIDED_BATCH_MAX, (calls) => this.#decide(calls));
  }

  /** Resolves when the checkpoint is durable or refused. */
  write(checkpoint: ScopedCheckpoint): Promise<CheckpointAck> {
    const { records } = checkpoint;
    const isAppended = records.length > 0 && records.every(isPlain) && !records.some(isLimited);
    const batcher = isAppended ? this.#plain : this.#others;
    return new Promise((resolve, reject) => add(batcher, { checkpoint, resolve, reject }));
  }

  /** Waits until everything accepted is written. */
  async idle(): Promise<void> {
    await this.#plain.idle();
    await this.#others.idle();
  }

  async #append(calls: readonly Call[]): Promise<void> {
    const { db, onError } = this.#options;
    const first = firstOfEachRun(calls, this.#others);
    // After any failure the transaction finds out what was committed, and which checkpoint is bad.
    const rows = await checkpointAppend(
      db,
      first.map(({ checkpoint }) => checkpoint),
    ).catch((error: unknown) => {
      if (!isDatabaseTrouble(error)) onError(error);
      return [];
    });
    const appended = new Map(rows.map((row) => [row.id, row]));
    for (const call of first) {
      const { runId, jobId, attempt, revision, records } = call.checkpoint;
      const row = appended.get(runId);
      if (row === undefined) add(this.#others, call);
      else {
        const stored = records.map(({ record }, index) => ({
          number: row.count + index + 1,
          atMs: row.at_ms,
          ...record,
        }));
        call.resolve({
          jobId,
          attempt,
          revision: revision + 1,
          records: stored,
          hasMore: false,
          isHeld: false,
          isStale: false,
        });
      }
    }
  }

  async #decide(all: readonly Call[]): Promise<void> {
    const { feed } = this.#options.runs;
    const calls = firstOfEachRun(all, this.#others);
    const writing = calls
      .map(({ checkpoint }) => checkpoint)
      .filter(({ records }) => records.length > 0);
    const followers = new Map(writing.map((checkpoint) => [checkpoint, feed.follow(checkpoint)]));
    try {
      const { fences, held, hasQueued } = await this.#commit(writing);
      const unanswered: Call[] = [];
      for (const call of calls) {
        const { checkpoint } = call;
        const [fence, follower] = [fences.get(checkpoint), followers.get(checkpoint)];
        if (follower !== undefined && fence?.revision === checkpoint.revision && !fence.is_held) {
          followers.delete(checkpoint);
          // A queued call may need the function's slot or permit, or end on another server.
          const mayWait = checkpoint.awaitsCall === true && !hasQueued;
          this.#answerFromFeed(call, follower, { count: fence.count, mayWait }).catch(call.reject);
        } else unanswered.push(call);
      }
      if (unanswered.length > 0) await this.#read(unanswered, held);
    } finally {
      for (const follower of followers.values()) feed.leave(follower);
    }
  }

  async #answerFromFeed(
    call: Call,
    follower: Follower,
    { count, mayWait }: { readonly count: number; readonly mayWait: boolean },
  ): Promise<void> {
    const { jobId, attempt } = call.checkpoint;
    if (mayWait) await follower.news(CALL_WAIT_MS_MAX);
    this.#options.runs.feed.leave(follower);
    const page = follower.page(count);
    if (page !== undefined)
      call.resolve({ jobId, attempt, isHeld: false, isStale: false, ...page });
    else add(this.#others, { ...call, checkpoint: { ...call.checkpoint, records: [] } });
  }

  async #read(calls: readonly Call[], held: ReadonlySet<ScopedCheckpoint>): Promise<void> {
    const { db, onError } = this.#options;
    const checkpoints = calls.map(({ checkpoint }) => checkpoint);
    const fences = await withEndlessRetry(db, () => checkpointFences(db, checkpoints), onError);
    const ranges = fences.map(({ index, revision: to }) => {
      const { runId = "", revision: from = 0 } = checkpoints[index] ?? {};
      return { runId, from, to };
    });
    const isCurrent = ranges.every(({ from, to }) => from === to);
    const pages = isCurrent
      ? []
      : await withEndlessRetry(db, () => recordPages(db, ranges), onError);
    const found = new Map(
      fences.map((fence, place) => [fence.index, { fence, page: pages[place] }]),
    );
    for (const [index, { checkpoint, resolve }] of calls.entries()) {
      const { fence, page } = found.get(index) ?? {};
      const { revision = fence?.revision ?? 0, records = [] } = page ?? {};
      resolve({
        ...{ jobId: checkpoint.jobId, attempt: checkpoint.attempt, revision, records },
        isStale: fence === undefined || fence.revision < checkpoint.revision,
        hasMore: revision < (fence?.revision ?? 0),
        isHeld: held.has(checkpoint) || fence?.is_held === true,
      });
    }
  }

  /** A checkpoint that fails alone fails its run. */
  async #commit(checkpoints: readonly ScopedCheckpoint[]): Promise<Committed> {
    const { db, runs, announce, onError } = this.#options;
    const fences = new Map<ScopedCheckpoint, FenceRow>();
    let hasQueued = false;
    const held = await isolate(
      checkpoints,
      async (some) => {
        const write = () => db.transaction((tx) => writeCheckpoints(tx, runs, some));
        const written = await withEndlessRetry(db, write, onError);
        announce(written.effects);
        hasQueued ||= written.effects.hasQueued === true || written.effects.dueInMs !== undefined;
        for (const [checkpoint, fence] of written.found) fences.set(checkpoint, fence);
        return some.filter((checkpoint) => fences.get(checkpoint)?.is_held);
      },
      async (checkpoint, error) => {
        // Its worker connects again, and repeats it.
        if (isStatementTimeout(error) && !this.#strikes.isOut(checkpoint.runId, false)) throw error;
        announce(
          await withEndlessRetry(db, () => failWaking(db, runs, checkpoint.runId, error), onError),
        );
        return [checkpoint];
      },
    );
    return { fences, hasQueued, held: new Set(held.flat()) };
  }
}

function add(batcher: Batcher<Call>, call: Call): void {
  const bytes = call.checkpoint.records.reduce(
    (sum, { record, request }) =>
      sum + (record.output ?? (request?.job ?? request?.run)?.input ?? "").length,
    0,
  );
  batcher.add(call, 1, bytes);
}

/** A worker that reconnects repeats its checkpoint, and a lost attempt may still send one. Those wait for a later batch. */
function firstOfEachRun(calls: readonly Call[], later: Batcher<Call>): readonly Call[] {
  const first = new Map<string, Call>();
  for (const call of calls) {
    if (first.has(call.checkpoint.runId)) add(later, call);
    else first.set(call.checkpoint.runId, call);
  }
  return [...first.values()];
}
