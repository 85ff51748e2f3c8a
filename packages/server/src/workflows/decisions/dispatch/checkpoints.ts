/**
 * Commits the checkpoints of durable functions in batches, across runs and workers, and answers each worker with the records that it does
 * not know yet.
 *
 * Most checkpoints contain only results of steps, and their run has not changed: one statement appends them. All others, and those that
 * this statement leaves out, need a transaction with a decision. Their answers come from the history feed if possible, and otherwise from
 * the database.
 */
import { Batcher } from "../../../base/batcher.ts";
import { BATCH_BYTES_MAX, OUTCOME_BATCH_MAX } from "../../../base/limits.ts";
import { isDatabaseTrouble, isStatementTimeout } from "../../../db/errors.ts";
import { isolate } from "../../../db/isolate.ts";
import { withEndlessRetry } from "../../../db/retry.ts";
import { FailureCount } from "../../../db/strikes.ts";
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
  /** Checkpoints whose requests may have been dropped, because their run was paused, was being cancelled, or had to be failed. */
  readonly held: ReadonlySet<ScopedCheckpoint>;
  /** Whether any new work had to be queued, instead of going to a worker at once. */
  readonly hasQueued: boolean;
}

/** Small, because the answer to each checkpoint can contain a page of its run's history. */
const DECIDED_BATCH_MAX = 100;
/**
 * How long the answer to a checkpoint waits for the end of the function's call. A short call then needs no suspension and replay of the
 * function. Compared with a longer call, those cost little.
 */
const CALL_WAIT_MS_MAX = 25;

export class Checkpoints {
  readonly #options: RunBatchOptions;
  readonly #strikes = new FailureCount();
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
        // No bound is needed here. A worker has at most one open checkpoint for each attempt, and its stream is not read while too many
        // bytes wait.
        ...{ pendingRowsMax: Number.POSITIVE_INFINITY, pendingBytesMax: Number.POSITIVE_INFINITY },
      });
    this.#plain = batcher(OUTCOME_BATCH_MAX, (calls) => this.#append(calls));
    this.#others = batcher(DECIDED_BATCH_MAX, (calls) => this.#decide(calls));
  }

  /** Resolves when the checkpoint is durable or refused. */
  write(checkpoint: ScopedCheckpoint): Promise<CheckpointAck> {
    const { records } = checkpoint;
    // The fast path only stores records, and answers with those same records. On it, a call or a wait would be stored but never begin, a
    // permit would be neither given nor freed, and a checkpoint without records would not get the history that it asks for.
    const isAppended = records.length > 0 && records.every(isPlain) && !records.some(isLimited);
    const batcher = isAppended ? this.#plain : this.#others;
    return new Promise((resolve, reject) => add(batcher, { checkpoint, resolve, reject }));
  }

  /** Waits until everything accepted is written. */
  async idle(): Promise<void> {
    await this.#plain.idle();
    await this.#others.idle();
  }

  /** The fast path. A checkpoint that the statement does not append moves on to the batches of `#decide`. */
  async #append(calls: readonly Call[]): Promise<void> {
    const { db, onError } = this.#options;
    const first = firstOfEachRun(calls, this.#others);
    // After any failure, all checkpoints move on. The transaction there finds out what was committed, and which checkpoint is bad.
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

  /** The path with a transaction. A checkpoint without records writes nothing, and only asks for the history. */
  async #decide(all: readonly Call[]): Promise<void> {
    const { feed } = this.#options.runs;
    const calls = firstOfEachRun(all, this.#others);
    const writing = calls
      .map(({ checkpoint }) => checkpoint)
      .filter(({ records }) => records.length > 0);
    // Following begins before the commit, so that the feed also delivers the records of this commit.
    const followers = new Map(writing.map((checkpoint) => [checkpoint, feed.follow(checkpoint)]));
    try {
      const { fences, held, hasQueued } = await this.#commit(writing);
      const unanswered: Call[] = [];
      for (const call of calls) {
        const { checkpoint } = call;
        const [fence, follower] = [fences.get(checkpoint), followers.get(checkpoint)];
        // The feed is a complete answer only if the worker knew all earlier revisions, and the run is neither paused nor being cancelled.
        // The follower checks that too, but only when it sees a decision. If all records were dropped, as from a repeated checkpoint or in
        // a paused run, there was none. The feed would then answer "nothing new, go on", and hide the stored records or the pause.
        if (follower !== undefined && fence?.revision === checkpoint.revision && !fence.is_held) {
          followers.delete(checkpoint);
          // Waiting does not pay if a job was queued. That job may need the very slot or permit that the function occupies, or it may end
          // on another server, whose commits this feed does not see.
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
    // The feed has given up. The records are committed, so the call is queued again without them, only to read the history.
    else add(this.#others, { ...call, checkpoint: { ...call.checkpoint, records: [] } });
  }

  /** Answers checkpoints from the database, each with the first page of the records after its revision. */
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
      fences.map((fence, position) => [fence.index, { fence, page: pages[position] }]),
    );
    for (const [index, { checkpoint, resolve }] of calls.entries()) {
      const { fence, page } = found.get(index) ?? {};
      const { revision = fence?.revision ?? 0, records = [] } = page ?? {};
      resolve({
        ...{ jobId: checkpoint.jobId, attempt: checkpoint.attempt, revision, records },
        // The worker must stop if its attempt no longer runs, or if it knows a revision that the database does not have. Otherwise it would
        // go on running steps, such as a charge, beside its successor or from results that the run's history lacks.
        isStale: fence === undefined || fence.revision < checkpoint.revision,
        hasMore: revision < (fence?.revision ?? 0),
        isHeld: held.has(checkpoint) || fence?.is_held === true,
      });
    }
  }

  /** Commits checkpoints. A batch that fails is halved, and a checkpoint that still fails alone fails its run, so that the others go on. */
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
        // A timeout may be the database's fault, so the run is failed only after repeated timeouts. Until then the error goes to the
        // worker's connection: the worker reconnects, and repeats the checkpoint.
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

/**
 * Keeps one checkpoint of each run, and moves the others to a later batch, because a batch can advance a run only once. A run can have
 * several: a worker that reconnects repeats its checkpoint, and a lost attempt may still send one.
 */
function firstOfEachRun(calls: readonly Call[], later: Batcher<Call>): readonly Call[] {
  const first = new Map<string, Call>();
  for (const call of calls) {
    if (first.has(call.checkpoint.runId)) add(later, call);
    else first.set(call.checkpoint.runId, call);
  }
  return [...first.values()];
}
