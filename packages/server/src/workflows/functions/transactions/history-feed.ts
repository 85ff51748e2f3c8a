/**
 * Hands the records that this server commits to the checkpoints that wait for their answer, so that the answer needs no read. If a called
 * task ends within a few milliseconds on this server, the answer already has its result, and the function need not be suspended.
 *
 * It is only an optimisation. A follower collects the revisions of one run for one checkpoint. Where it cannot be sure that it has them
 * all, it gives up, and the history is read from the database.
 */
import type { Checkpoint, HistoryPage } from "../domain/checkpoint.ts";
import type { NewRecord } from "../domain/history.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import { PAGE_BYTES } from "../store/function-record.ts";
import type { RunRow } from "../../runs/store/run.ts";

/** A committed decision. */
interface Revision {
  /** The run's row before the decision. */
  readonly row: RunRow;
  readonly state: RunState;
  readonly records?: readonly NewRecord[];
}

export class HistoryFeed {
  /** By run. */
  readonly #followers = new Map<string, Follower>();

  /** Follows a history from a checkpoint's revision, in place of any earlier follower. The caller must `leave`. */
  follow(checkpoint: Checkpoint): Follower {
    const follower = new Follower(checkpoint);
    this.#followers.get(checkpoint.runId)?.giveUp();
    this.#followers.set(checkpoint.runId, follower);
    return follower;
  }

  leave(follower: Follower): void {
    const { runId } = follower.checkpoint;
    if (this.#followers.get(runId) === follower) this.#followers.delete(runId);
  }

  /** Passes decisions to the followers of their runs. Call it only after their commit. */
  publish(revisions: readonly Revision[]): void {
    if (this.#followers.size === 0) return;
    for (const revision of revisions) this.#followers.get(revision.row.id)?.take(revision);
  }
}

export class Follower {
  readonly checkpoint: Checkpoint;
  readonly #records: (NewRecord & { readonly atMs: number })[] = [];
  #revision: number;
  #characters = 0;
  #hasGivenUp = false;
  #wake: (() => void) | undefined;

  constructor(checkpoint: Checkpoint) {
    this.checkpoint = checkpoint;
    this.#revision = checkpoint.revision;
  }

  take({ row, state, records = [] }: Revision): void {
    const { job } = state.function ?? {};
    const goesOn = job?.id === this.checkpoint.jobId && job.isStopping !== true && !row.is_paused;
    // An answer from the feed tells the worker to go on. The caller already avoids the feed if the run was paused or stopping at the
    // checkpoint, so `goesOn` covers only a pause or stop between that commit and the answer. The worker would then start steps until its
    // next checkpoint. `row.revision` is the revision before this decision. A gap means that records were committed elsewhere, and the
    // worker would never see them. Large outputs are left to the read from the database, which splits them into pages.
    if (!goesOn || row.revision !== this.#revision || this.#characters > PAGE_BYTES)
      return this.giveUp();
    this.#revision += 1;
    for (const record of records) {
      this.#records.push({ ...record, atMs: row.now_ms });
      this.#characters += record.output?.length ?? 0;
    }
    this.#wake?.();
  }

  giveUp(): void {
    this.#hasGivenUp = true;
    this.#wake?.();
  }

  /** Waits for the next revision, unless the function has something to react to. */
  async news(waitMsMax: number): Promise<void> {
    if (this.#hasGivenUp || this.#records.some(isNews)) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, waitMsMax);
    this.#wake = resolve;
    await promise;
    clearTimeout(timer);
  }

  /**
   * The collected records, with their numbers.
   *
   * @param count how many records the history has up to the checkpoint's revision
   * @returns undefined if the history must be read
   */
  page(count: number): HistoryPage | undefined {
    if (this.#hasGivenUp) return undefined;
    const records = this.#records.map((record, index) => ({
      ...record,
      number: count + index + 1,
    }));
    return { revision: this.#revision, records, hasMore: false };
  }
}

/** Whether the function must react to a record. Its own requests, replies and published values are no news, unless they have failed. */
function isNews({ kind, state }: NewRecord): boolean {
  return state !== (kind === "reply" || kind === "publish" ? "succeeded" : "waiting");
}
