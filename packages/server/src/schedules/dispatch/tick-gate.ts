/** Asks the `beforeTick` hooks of plugins about pending ticks. No transaction is open while they answer. */
import { setMaxListeners } from "node:events";

import { AppError } from "../../base/errors.ts";
import { BATCH_BYTES_MAX, SLOW_POLL_MS } from "../../base/limits.ts";
import { isDatabaseTrouble } from "../../db/errors.ts";
import { withPatientRetry } from "../../db/retry.ts";
import type { LoopDependencies } from "../../engine/background/dispatch/due-batches.ts";
import type { JobTarget } from "../../engine/jobs/domain/job-target.ts";
import { quarantineNote } from "../../engine/background/store/quarantine.ts";
import type { OwnedJob } from "../../engine/jobs/transactions/job-owner.ts";
import type { TickCause } from "../domain/advance-schedule.ts";
import * as store from "../store/pending-tick.ts";
import { skipOf, type ScheduleParts, type Skip } from "../transactions/advance-schedules.ts";
import { endPendingTick } from "../transactions/pending-ticks.ts";
import { contentOf } from "../../base/json/fingerprints.ts";

export const GATE_LOOP = "before_tick";

/** Ticks that one server asks about at the same time, and the size of their jobs. */
const ASKING_MAX = 1_000;
const ASKING_BYTES_MAX = 8 * BATCH_BYTES_MAX;
/** A server holds a tick for the hooks' timeouts plus this margin, in which it commits their verdict. */
export const HOLD_MARGIN_MS = 10_000;

/** The hooks of all plugins. */
export interface TickHook {
  readonly plugins: readonly string[];
  readonly timeoutMs: number;
  /** @returns the job to start @throws AppError plugin_refused, plugin_failed */
  readonly ask: (
    tick: {
      readonly id: string;
      readonly namespace: string;
      readonly schedule: string;
      readonly nominalAt: Date;
      readonly cause: TickCause;
    },
    job: JobTarget,
    stopping: AbortSignal,
  ) => Promise<JobTarget>;
}

/** Every server runs it, so that no tick waits for ever when its plugin was removed. */
export class TickGate {
  readonly #loop: LoopDependencies;
  readonly #parts: ScheduleParts;
  readonly #hook: TickHook | undefined;
  readonly #asking = new Map<Promise<void>, number>();
  readonly #stopping = new AbortController();

  constructor(loop: LoopDependencies, parts: ScheduleParts, hook: TickHook | undefined) {
    this.#loop = loop;
    this.#parts = parts;
    this.#hook = hook;
    setMaxListeners(0, this.#stopping.signal);
  }

  /** Begins to ask about the ticks that wait. @returns milliseconds until the next pass */
  readonly passOnce = async (): Promise<number> => {
    const { db, loops, onError } = this.#loop;
    const { gate } = this.#parts;
    const ticks = await store.pendingTickHold(db, gate ?? { plugins: [], holdMs: HOLD_MARGIN_MS }, {
      count: ASKING_MAX - this.#asking.size,
      bytes: this.#asking.values().reduce((left, bytes) => left - bytes, ASKING_BYTES_MAX),
    });
    loops.lags(GATE_LOOP, Math.max(0, ...ticks.map((tick) => tick.age_ms)));
    for (const tick of ticks) {
      // After an error, the tick comes again when its hold ends.
      const asking: Promise<void> = this.#decide(tick)
        .then(() => gate?.wake(), onError)
        .finally(() => this.#asking.delete(asking));
      this.#asking.set(asking, tick.job.length);
    }
    return SLOW_POLL_MS;
  };

  /** Decides about a tick that a user has started. @throws AppError why it was skipped */
  async decideNow(jobId: string): Promise<void> {
    const { db } = this.#loop;
    const [tick] = await withPatientRetry(db, () => store.pendingTickGet(db, jobId));
    const skipped = tick && (await this.#decide(tick));
    this.#parts.gate?.wake();
    if (skipped !== undefined) throw skipped.error;
  }

  /** Aborts the hooks, and leaves their ticks to other servers. */
  async stop(): Promise<void> {
    this.#stopping.abort(new Error("The server is shutting down."));
    await Promise.all(this.#asking.keys());
  }

  /** @returns why the tick was skipped */
  async #decide(tick: store.PendingTick): Promise<{ readonly error: unknown } | undefined> {
    const { db, announce } = this.#loop;
    const end = async (verdict: OwnedJob | Skip): Promise<void> =>
      announce(await withPatientRetry(db, () => endPendingTick(db, this.#parts, tick, verdict)));
    try {
      await end(await this.#ask(tick));
      return undefined;
    } catch (error) {
      if (!(error instanceof AppError) && isDatabaseTrouble(error)) throw error;
      if (error instanceof AppError && error.code === "unavailable") throw error;
      if (this.#stopping.signal.aborted) {
        await store.pendingTickRelease(db, tick.job_id);
        return undefined;
      }
      const skip = skipOf(error);
      await end(skip);
      const item = `tick of schedule ${tick.schedule} (${tick.schedule_id})`;
      if (skip.isFailure)
        await quarantineNote(db, { loop: GATE_LOOP, item, error, isRetried: false });
      return { error };
    }
  }

  async #ask(tick: store.PendingTick): Promise<OwnedJob> {
    const hook = this.#hook;
    const missing = tick.plugins.filter((name) => hook?.plugins.includes(name) !== true);
    if (hook === undefined || missing.length > 0) {
      throw new AppError(
        "plugin_failed",
        `No server with the plugin "${missing[0]}" has permitted it.`,
      );
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it was stored from this type
    const job = JSON.parse(tick.job) as OwnedJob;
    const { job_id: id, namespace, schedule, nominal_at: nominalAt, cause } = tick;
    const due = { id, namespace, schedule, nominalAt: new Date(nominalAt), cause };
    const spec = await hook.ask(due, job.spec, this.#stopping.signal);
    const { payloadBytesMax } = this.#parts;
    // With a mapping, the input can later be made again from its template. That would undo a hook's change, so a changed input loses its
    // mapping.
    const mapping =
      job.spec.mapping && contentOf(spec.input) === contentOf(job.spec.input)
        ? job.spec.mapping
        : undefined;
    if (Buffer.byteLength(spec.input) <= payloadBytesMax)
      return { ...job, spec: { ...spec, mapping } };
    throw new AppError("payload_too_large", `input must be at most ${payloadBytesMax} bytes`);
  }
}
