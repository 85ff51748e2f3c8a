/**
 * Writes the ends of attempts in batches, and returns those that are stale.
 *
 * The worker has done the work, so a reported outcome is never dropped: its write is retried until it succeeds. A batch that fails is
 * halved until the bad end is alone, so that it cannot block the outcomes of other jobs.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { isolate } from "../../../db/isolate.ts";
import { quarantineClear, quarantineNote } from "../../background/store/quarantine.ts";
import { BatchMeasure } from "../../../base/batch-measure.ts";
import { Batcher } from "../../../base/batcher.ts";
import {
  BATCH_BYTES_MAX,
  OUTCOME_BATCH_MAX,
  OUTCOME_PENDING_BYTES_MAX,
  OUTCOME_PENDING_MAX,
} from "../../../base/limits.ts";
import { partsOf } from "../../../base/parts.ts";
import type { Database } from "../../../db/db.ts";
import { isDataError } from "../../../db/errors.ts";
import { requireReplicated } from "../../../db/replication.ts";
import { withEndlessRetry } from "../../../db/retry.ts";
import { fenceOf, type AttemptRef, type Outcome } from "../../jobs/domain/job.ts";
import { attemptRecorded } from "../../jobs/store/job-read.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";
import { endAttempts, type AttemptEnd } from "../transactions/end-jobs.ts";
import type { JobOwners } from "../../jobs/transactions/job-owner.ts";

export interface EndWriterOptions {
  readonly db: Database;
  readonly owners: JobOwners;
  readonly announce: (effects: Effects) => void;
  readonly onError: (error: unknown) => void;
}

/** Ends that are written together, and the call that waits for them. */
interface EndCall {
  readonly ends: readonly AttemptEnd[];
  /** Called with the attempts whose outcomes were refused as stale. */
  readonly resolve: (stale: readonly AttemptRef[]) => void;
  readonly reject: (error: unknown) => void;
}

/** The least time between two logs of a fallback. A broken fast path fails for every batch, and would flood the log. */
const FALLBACK_LOG_MS = 30_000;

export class EndWriter {
  /** Batches of owned jobs that took the slow path because the fast one failed. */
  fallbackCount = 0;
  #fallbackLoggedAtMs = -Infinity;
  readonly batches = new BatchMeasure();
  readonly #options: EndWriterOptions;
  readonly #plain: Batcher<EndCall>;
  /** A separate batcher for jobs with owners or limits. Their ends take longer, and must not delay plain jobs when they are retried. */
  readonly #owned: Batcher<EndCall>;

  constructor(options: EndWriterOptions) {
    this.#options = options;
    const bounds = {
      write: (calls: readonly EndCall[]) => this.#writeBatch(calls),
      writesMax: 2,
      batchRowsMax: OUTCOME_BATCH_MAX,
      batchBytesMax: BATCH_BYTES_MAX,
      // No bound here, because a reported outcome must be accepted. Callers apply backpressure with `room()` instead.
      pendingRowsMax: Number.POSITIVE_INFINITY,
      pendingBytesMax: Number.POSITIVE_INFINITY,
      what: "outcomes",
      measure: this.batches,
      onError: options.onError,
    };
    this.#plain = new Batcher(bounds);
    this.#owned = new Batcher(bounds);
  }

  /**
   * Ends attempts with the next batch. Of several outcomes of one attempt the first counts.
   *
   * @returns the refused ones: no job ran under the fence, and another outcome is recorded
   */
  write(ends: readonly AttemptEnd[], lingerMs = 0): Promise<readonly AttemptRef[]> {
    const writes = ends.some(isAttended)
      ? [
          ...this.#add(
            this.#plain,
            ends.filter((end) => !isAttended(end)),
            lingerMs,
          ),
          ...this.#add(this.#owned, ends.filter(isAttended), lingerMs),
        ]
      : this.#add(this.#plain, ends, lingerMs);
    const [first] = writes;
    return writes.length === 1 && first ? first : Promise.all(writes).then((stale) => stale.flat());
  }

  /**
   * Returns the outcomes that are not recorded: the attempt never ran, or it has another outcome. The others are repeats, such as those of
   * a worker that has reconnected before its acknowledgement, and count as accepted. A `lost` outcome is always returned: see
   * `attemptRecorded`.
   */
  async unrecorded<Reported extends AttemptRef>(
    reported: readonly Reported[],
    outcomeOf: (one: Reported) => Outcome,
  ): Promise<readonly Reported[]> {
    if (reported.length === 0) return reported;
    const { db, onError } = this.#options;
    const asked = reported.map((one) => ({
      id: one.jobId,
      attempt: one.attempt,
      outcome: outcomeOf(one),
    }));
    const rows = await withEndlessRetry(db, () => attemptRecorded(db, asked), onError);
    // The worker forgets an acknowledged outcome. If the first write is not on the standbys yet, a failover would lose it.
    if (rows.length > 0) await withEndlessRetry(db, () => requireReplicated(db), onError);
    const recorded = new Set(rows.map((row) => `${fenceOf(row.id, row.attempt)} ${row.outcome}`));
    return reported.filter(
      (one) => !recorded.has(`${fenceOf(one.jobId, one.attempt)} ${outcomeOf(one)}`),
    );
  }

  /** Resolves when there is room for more outcomes; `undefined` when there is now. */
  room(): Promise<void> | undefined {
    const full = [this.#plain, this.#owned].find(
      ({ pendingRows, pendingBytes }) =>
        pendingRows > OUTCOME_PENDING_MAX || pendingBytes > OUTCOME_PENDING_BYTES_MAX,
    );
    return full?.idle();
  }

  /** Waits until everything reported is written. */
  async idle(): Promise<void> {
    await Promise.all([this.#plain.idle(), this.#owned.idle()]);
  }

  #add(
    batcher: Batcher<EndCall>,
    ends: readonly AttemptEnd[],
    lingerMs: number,
  ): readonly Promise<readonly AttemptRef[]>[] {
    const chunks = ends.length === 1 ? [ends] : partsOf(ends, OUTCOME_BATCH_MAX, resultBytes);
    return chunks.map((chunk) => {
      const bytes = chunk.reduce((sum, end) => sum + resultBytes(end), 0);
      return new Promise((resolve, reject) => {
        batcher.add({ ends: chunk, resolve, reject }, chunk.length, bytes, lingerMs);
      });
    });
  }

  async #writeBatch(calls: readonly EndCall[]): Promise<void> {
    try {
      const quarantined: Quarantined = new Map();
      const stale = new Set(
        await this.#endAll(NO_ENDS.concat(...calls.map((call) => call.ends)), quarantined),
      );
      for (const { ends, resolve, reject } of calls) {
        const refused = stale.size === 0 ? NONE : ends.filter((end) => stale.has(end)).map(refOf);
        // Only a call with a quarantined end waits for that end's later write. The other calls are answered at once.
        if (quarantined.size === 0) resolve(refused);
        else {
          const later = ends.flatMap((end) => quarantined.get(end) ?? []);
          Promise.all(later).then((more) => resolve([...refused, ...more.flat()]), reject);
        }
      }
    } catch (error) {
      for (const call of calls) call.reject(error);
    }
  }

  /** Ends attempts; of several outcomes of one attempt the first counts. @returns the refused ones */
  async #endAll(
    ends: readonly AttemptEnd[],
    quarantined: Quarantined,
  ): Promise<readonly AttemptEnd[]> {
    const { first, later } = firstOfEachFence(ends);
    const unmatched = new Set<string>();
    // One statement for each kind of end, so that retrying one statement does not repeat the others.
    for (const group of Map.groupBy(first, kindOf).values()) {
      const fences = await isolate(
        group,
        (some) => this.#end(some),
        (end, error) => this.#endBad(end, error, quarantined),
      );
      for (const fence of fences.flat()) unmatched.add(fence);
    }
    if (unmatched.size === 0 && later.length === 0) return [];
    // A fence that matched nothing is not always stale: an earlier write, whose response was lost, may have recorded this very outcome. The
    // lookup changes no job, and runs nothing again. Without it, the worker would only be told wrongly that its result was refused: it
    // would log `stale_lease`, and the outcome would count in `stale_writes_total`.
    const reported = first.filter(({ jobId, attempt }) => unmatched.has(fenceOf(jobId, attempt)));
    return this.unrecorded([...reported, ...later], (end) => end.outcome);
  }

  /** @returns the fences that matched no running job */
  async #end(ends: readonly AttemptEnd[]): Promise<readonly string[]> {
    const { db, owners, announce, onError } = this.#options;
    // An outcome that was reported is never given up: the worker has done the work.
    const ended = await withEndlessRetry(
      db,
      () => endAttempts(db, owners, ends, this.#noteFallback),
      onError,
    );
    announce(ended.effects);
    return ended.unmatched.map(({ id, attempt }) => fenceOf(id, attempt));
  }

  readonly #noteFallback = (cause: unknown): void => {
    this.fallbackCount += 1;
    if (performance.now() - this.#fallbackLoggedAtMs < FALLBACK_LOG_MS) return;
    this.#fallbackLoggedAtMs = performance.now();
    this.#options.onError(new Error("a batch of outcomes fell back to the slow path", { cause }));
  };

  /**
   * Handles an end that has failed alone. If the database cannot store its data, the job dies with `invalid_result`, because a retry would
   * fail in the same way. Any other end is quarantined, and written later.
   */
  async #endBad(
    end: AttemptEnd,
    error: unknown,
    quarantined: Quarantined,
  ): Promise<readonly string[]> {
    const quarantine = (): readonly string[] => {
      const written = this.#writeLater(end, error);
      // The caller awaits this promise, unless its batch has failed first. The rejection must not be unhandled in that case.
      written.catch(() => undefined);
      quarantined.set(end, written);
      return [];
    };
    return isDataError(error)
      ? this.#end([unstorable(end, error)]).catch(quarantine)
      : quarantine();
  }

  /** Quarantines an end, and writes it again after a backoff. Its worker gets no acknowledgement meanwhile, and keeps the outcome. */
  async #writeLater(end: AttemptEnd, error: unknown): Promise<readonly AttemptRef[]> {
    const { db, onError } = this.#options;
    onError(error);
    const note = { loop: "outcomes", item: `job ${end.jobId}`, error, isRetried: true };
    const waitMs = await withEndlessRetry(db, () => quarantineNote(db, note), onError);
    await sleep(waitMs, undefined, { signal: db.abandoned, ref: false });
    const stale = await this.write([end]);
    await quarantineClear(db, note.loop, note.item).catch(onError);
    return stale;
  }
}

/** The ends that have failed alone, each with the promise of its later write. */
type Quarantined = Map<AttemptEnd, Promise<readonly AttemptRef[]>>;

const NO_ENDS: readonly AttemptEnd[] = [];
const NONE: readonly AttemptRef[] = [];

function refOf({ jobId, attempt }: AttemptRef): AttemptRef {
  return { jobId, attempt };
}

/** Whether a job's end needs a transaction, in which its owner reacts or its permits are given back. */
function isAttended({ owner, permits }: AttemptEnd): boolean {
  return (owner ?? permits) !== undefined;
}

function kindOf(end: AttemptEnd): string {
  return end.kind === "finish" && end.state === "succeeded" ? "succeed" : end.kind;
}

function resultBytes(end: AttemptEnd): number {
  return end.kind === "finish" ? (end.result?.length ?? 0) : 0;
}

/**
 * Separates the first end of each fence from later ones. A worker that reconnects may repeat an outcome, or contradict it, and the
 * statements need distinct fences.
 *
 * Of two ends with one fence, a statement would write either one, and both would be acknowledged as accepted.
 */
function firstOfEachFence(
  ends: readonly AttemptEnd[],
): Record<"first" | "later", readonly AttemptEnd[]> {
  if (new Set(ends.map(({ jobId }) => jobId)).size === ends.length)
    return { first: ends, later: [] };
  const fences = new Set<string>();
  const first: AttemptEnd[] = [];
  const later: AttemptEnd[] = [];
  for (const end of ends) {
    const fence = fenceOf(end.jobId, end.attempt);
    (fences.has(fence) ? later : first).push(end);
    fences.add(fence);
  }
  return { first, later };
}

/** The end of an attempt whose own outcome the database cannot keep. */
function unstorable(end: AttemptEnd, cause: unknown): AttemptEnd {
  const reason = cause instanceof Error ? cause.message : "data error";
  const hasSucceeded = end.outcome === "succeeded";
  return {
    kind: "finish",
    owner: end.owner,
    permits: end.permits,
    laneId: end.laneId,
    jobId: end.jobId,
    attempt: end.attempt,
    durationMs: end.durationMs,
    // A success becomes a failure here, and is counted. Any other end already has its counts.
    failureCount: hasSucceeded ? end.failureCount + 1 : end.failureCount,
    lostCount: end.lostCount,
    state: "dead",
    outcome: "failed",
    error: { code: "invalid_result", message: `The outcome could not be stored: ${reason}` },
  };
}
