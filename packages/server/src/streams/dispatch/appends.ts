/** Commits appends in batches, across streams and workers. What the statement of a batch leaves out takes a transaction of its own. */
import { Batcher } from "../../base/batcher.ts";
import { BATCH_BYTES_MAX, OUTCOME_BATCH_MAX } from "../../base/limits.ts";
import type { Database } from "../../db/db.ts";
import { isDatabaseTrouble } from "../../db/errors.ts";
import { withEndlessRetry } from "../../db/retry.ts";
import { weightOf, type Append, type AppendAck } from "../domain/stream.ts";
import { streamAppend } from "../store/stream-write.ts";
import { appendAlone, type AppendParts } from "../transactions/append-alone.ts";

export interface AppendsOptions extends AppendParts {
  readonly db: Database;
  readonly onError: (error: unknown) => void;
}

interface Call {
  readonly append: Append;
  readonly resolve: (ack: AppendAck) => void;
  readonly reject: (error: unknown) => void;
  /** Before the next try, if its job is locked. */
  waitMs: number;
}

const LOCK_WAIT_MS_MAX = 250;

export class Appends {
  readonly #options: AppendsOptions;
  readonly #together: Batcher<Call>;
  readonly #alone: Batcher<Call>;

  constructor(options: AppendsOptions) {
    this.#options = options;
    // The batchers need no bounds of their own: the server stops reading from a worker while too many of its bytes wait.
    const bounds = { pendingRowsMax: Infinity, pendingBytesMax: Infinity, writesMax: 2 };
    const shared = { ...bounds, ...options, batchBytesMax: BATCH_BYTES_MAX, what: "chunks" };
    this.#together = new Batcher({
      ...shared,
      batchRowsMax: OUTCOME_BATCH_MAX,
      write: (calls) => this.#writeTogether(calls),
    });
    this.#alone = new Batcher({
      ...shared,
      batchRowsMax: 1,
      write: async ([call]) => call && this.#writeAlone(call),
    });
  }

  /** Resolves when the append is durable, stale or refused. */
  write(append: Append): Promise<AppendAck> {
    const batcher = append.sequence === 1 ? this.#alone : this.#together;
    return new Promise((resolve, reject) =>
      batcher.add({ append, resolve, reject, waitMs: 1 }, 1, weightOf(append.chunks)),
    );
  }

  async idle(): Promise<void> {
    await this.#together.idle();
    await this.#alone.idle();
  }

  async #writeTogether(calls: readonly Call[]): Promise<void> {
    const { db, onError, onAppended } = this.#options;
    const left = new Set(calls);
    // After a reconnect, a batch can have an append twice. The statement gets one append of each writer, and the others are written alone.
    const distinct = [
      ...new Map(calls.map((one) => [one.append.jobId + one.append.writer, one])).values(),
    ];
    const appends = distinct.map(({ append }) => append);
    // If the statement fails, each append is tried in a transaction of its own, which finds out whether it was committed, or is the bad
    // one.
    const rows = await streamAppend(db, appends).catch((error: unknown) => {
      if (!isDatabaseTrouble(error)) onError(error);
      return [];
    });
    for (const row of rows) {
      const call = distinct[row.index];
      if (call === undefined) continue;
      left.delete(call);
      call.resolve({});
      onAppended(call.append, row);
    }
    for (const call of left) this.#alone.add(call, 1);
  }

  async #writeAlone(call: Call): Promise<void> {
    const { db, onError } = this.#options;
    try {
      const ack = await withEndlessRetry(
        db,
        () => db.transaction((tx) => appendAlone(tx, this.#options, call.append)),
        onError,
      );
      if (ack !== "locked") return call.resolve(ack);
      call.waitMs = Math.min(2 * call.waitMs, LOCK_WAIT_MS_MAX);
      setTimeout(() => this.#alone.add(call, 1), call.waitMs).unref();
    } catch (error) {
      // The worker reconnects, and sends it again.
      if (db.abandoned.aborted || isDatabaseTrouble(error)) return call.reject(error);
      onError(error);
      const message = "The chunks could not be stored. See the server's log.";
      call.resolve({ refusal: { code: "internal", message } });
    }
  }
}
