/**
 * Runs a durable function for the jobs of its run: starts its steps, commits their records, and delivers them.
 *
 * No step starts while a record can still be delivered, so a replay starts nothing. Between two jobs an execution is only memory: it
 * can be dropped, or catch up with the history later.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

import type { NewStepRecord } from "../gen/baton/v1/function.ts";
import type { TaskLog } from "../jobs/context.ts";
import { Cancelled, Fatal } from "../jobs/control-errors.ts";
import type { Activation } from "../worker/checkpoints.ts";
import { conduct, HAS_FAILED, type FunctionBody, type FunctionEnd } from "./conduct.ts";
import { FAILURE, isFinal } from "./history.ts";
import { Replay } from "./replay.ts";
import { StepAttempt } from "./step-attempt.ts";
import type { Step, StepCode } from "./step.ts";

/** The server's limits. Further waits queue here. */
const WAITS_MAX = 1_000;
const CHECKPOINT_RECORDS_MAX = 1_000;
const CHECKPOINT_BYTES_MAX = 1024 * 1024;
/** A step that runs this long is recorded as running, for the timeline. */
const NOTE_MS = 1_000;
/** While code runs beside a wait, the history is polled: first after this time, and at least once per `NOTE_MS`. */
const POLL_MS_MIN = 20;
/** How long the function may await something that is no step. */
const STALL_MS = 60_000;

export type ActivationEnd =
  | FunctionEnd
  | { readonly kind: "held" }
  | { readonly kind: "suspended"; readonly revision: number };

export interface ExecutionHost extends Activation {
  readonly signal: AbortSignal;
  readonly log: TaskLog;
}

export class Execution {
  readonly replay = new Replay();
  /** Of the current job. */
  host: ExecutionHost;
  readonly #body: FunctionBody;
  /** The beginning of its steps' idempotency keys. */
  readonly #keyPrefix: string;
  readonly #running = new Map<Step, StepAttempt>();
  /** Records that make the server wait, until it has room for them. */
  readonly #requests = new Map<Step, NewStepRecord>();
  readonly #outbox: NewStepRecord[] = [];
  #isStarted = false;
  #isHeld = false;
  #isSuspended = false;
  #end: FunctionEnd | undefined;
  #wake: (() => void) | undefined;

  constructor(host: ExecutionHost, keyPrefix: string, body: FunctionBody) {
    this.host = host;
    this.#keyPrefix = keyPrefix;
    this.#body = body;
    this.replay.onStep = () => (this.#isSuspended ? this.#reportStray() : this.#wake?.());
  }

  /** Runs the function until it ends or only waits. @param revision of an empty history; absent: it is read @throws LeaseLost */
  async activate(revision: number | undefined): Promise<ActivationEnd> {
    const { signal } = this.host;
    const abort = (): void => this.#running.forEach((attempt) => attempt.abort(signal.reason));
    signal.addEventListener("abort", abort);
    this.#isSuspended = false;
    try {
      if (revision === undefined) await this.#exchange();
      else this.replay.history.revision = revision;
      const end = await this.#drive();
      this.#isSuspended = end.kind === "suspended";
      return end;
    } catch (error) {
      for (const attempt of this.#running.values()) attempt.abort(error);
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }

  #reportStray(): void {
    const message =
      "a suspended function has gone on, so it has awaited something that is no step; what follows that await may never run. Move it into ctx.step";
    this.host.logger.error(message, {
      runId: this.host.runId,
      step: [...this.replay.open.keys()].at(-1),
    });
  }

  async #drive(): Promise<ActivationEnd> {
    const { replay, host } = this;
    for (;;) {
      const isHeld = this.#isHeld || host.signal.aborted || host.isDraining();
      // A turn of the event loop lets the function run until it waits again.
      if (!isHeld && replay.mismatch === undefined && this.#advance()) await nextTurn();
      else if (this.#outbox.length > 0) await this.#exchange();
      else if (this.#running.size > 0) await this.#watchAttempts();
      else if (replay.mismatch !== undefined) return { kind: "mismatch", value: replay.mismatch };
      else if (this.#end !== undefined) return this.#end;
      else if (isHeld) return { kind: "held" };
      else if (replay.open.size > 0)
        return { kind: "suspended", revision: replay.history.revision };
      else if (!(await this.#changeWithin(STALL_MS))) {
        const message = `The function has awaited something that is no step for ${STALL_MS} ms. Move it into ctx.step.`;
        return { kind: "failed", error: new Fatal(message, { code: "function_stalled" }) };
      }
    }
  }

  /** @returns whether code of the function or of a step may run now */
  #advance(): boolean {
    if (this.#isStarted) return this.replay.deliverNext() || this.#startSteps();
    this.#isStarted = true;
    void conduct(this.replay, this.#body).then((end) => {
      this.#end = end;
      this.#wake?.();
    });
    return true;
  }

  #startSteps(): boolean {
    const { changed, history } = this.replay;
    const local: (readonly [Step, StepCode])[] = [];
    for (const step of changed) {
      const code = this.#prepare(step);
      if (code === undefined) changed.delete(step);
      else local.push([step, code]);
    }
    let room =
      WAITS_MAX -
      history.waitingCount -
      this.#outbox.filter(({ request }) => request !== undefined).length;
    for (const [step, record] of this.#requests) {
      if (room <= 0) break;
      room -= 1;
      this.#requests.delete(step);
      this.#outbox.push(record);
    }
    // First the requests: the code may tell others of them, as by sending the link of an approval.
    if (this.#outbox.length > 0 || this.replay.mismatch !== undefined) return false;
    for (const [step, code] of local) this.#attempt(step, code);
    return local.length > 0;
  }

  /** Does what a step needs that runs no code here. @returns its code, if that must start */
  #prepare(step: Step): StepCode | undefined {
    const { steps } = this.replay.history;
    const recorded = steps.get(step.name);
    const { work, compensates } = step.spec;
    if (isFinal(recorded)) return undefined;
    if (step.cancellation !== undefined) {
      this.#requests.delete(step);
      const attempt = this.#running.get(step);
      if (attempt !== undefined) attempt.abort(new Cancelled());
      // Its result may be on its way.
      else if (!this.#isSending(step)) this.#outbox.push(step.record({ state: "cancelled" }));
      return undefined;
    }
    if (
      recorded?.state === "waiting" ||
      this.#running.has(step) ||
      this.#requests.has(step) ||
      this.#isSending(step)
    )
      return undefined;
    if (steps.has(FAILURE) && compensates === undefined)
      this.replay.mismatch ??= `${HAS_FAILED} It starts the step ${step.name}.`;
    else if ("run" in work) return work;
    else this.#requests.set(step, step.record({ state: "waiting" }, work));
    return undefined;
  }

  #isSending({ name }: Step): boolean {
    return this.#outbox.some(({ record }) => record?.name === name);
  }

  #attempt(step: Step, code: StepCode): void {
    const { history, changed } = this.replay;
    const { attempts = 0, failures = 0, state } = history.steps.get(step.name) ?? {};
    const attempt = new StepAttempt(step, code, {
      attempt: state === "running" ? attempts : attempts + 1,
      failures,
      idempotencyKey: `${this.#keyPrefix}:${history.roundOf(step.name)}:${step.name}`,
      log: this.host.log,
      resultBytesMax: this.host.resultBytesMax,
      onEnd: (record) => {
        this.#running.delete(step);
        if (
          record === undefined ||
          (record.request !== undefined && step.cancellation !== undefined)
        )
          changed.add(step);
        else if (record.request === undefined) this.#outbox.push(record);
        else this.#requests.set(step, record);
        this.#wake?.();
      },
    });
    changed.delete(step);
    this.#running.set(step, attempt);
    attempt.start();
  }

  /** Waits for running code, and meanwhile notes it in the history and reads what the server adds to that. */
  async #watchAttempts(): Promise<void> {
    const isPolling = this.replay.history.waitingCount > 0;
    const [oldest] = this.#running.values();
    const ranMs = performance.now() - (oldest?.startedAt ?? 0);
    if (await this.#changeWithin(isPolling ? Math.min(NOTE_MS, POLL_MS_MIN + ranMs / 4) : NOTE_MS))
      return;
    for (const attempt of this.#running.values()) {
      if (attempt.isNoted || performance.now() - attempt.startedAt < NOTE_MS - POLL_MS_MIN)
        continue;
      attempt.isNoted = true;
      this.#outbox.push(attempt.record({ state: "running" }));
    }
    if (isPolling) await this.#exchange();
  }

  /** @returns false after the time, if nothing has happened */
  #changeWithin(ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), ms).unref();
      this.#wake = () => {
        this.#wake = undefined;
        clearTimeout(timer);
        // The function may be in the middle of a reaction.
        setImmediate(resolve, true);
      };
    });
  }

  /** Commits the first records of the outbox, and reads the history to its end. */
  async #exchange(): Promise<void> {
    const { replay } = this;
    for (let records = takeBatch(this.#outbox), hasMore = true; hasMore; records = []) {
      const ack = await this.host.checkpoint(replay.history.revision, records);
      replay.add(ack.records);
      replay.history.revision = ack.revision;
      this.#isHeld ||= ack.isHeld;
      hasMore = ack.hasMore;
      for (const { name, state } of ack.records) {
        const step = replay.open.get(name);
        if (step === undefined || state === "running") continue;
        // Another worker has asked for it meanwhile, or an operator has skipped it.
        this.#requests.delete(step);
        if (state === "skipped")
          this.#running.get(step)?.abort(new Cancelled("The step was skipped."));
      }
    }
  }
}

function takeBatch(outbox: NewStepRecord[]): NewStepRecord[] {
  let bytes = 0;
  const end = outbox.findIndex(({ record, request }, index) => {
    bytes += (request ?? record?.output)?.length ?? record?.error?.stack.length ?? 0;
    return index === CHECKPOINT_RECORDS_MAX || (index > 0 && bytes > CHECKPOINT_BYTES_MAX);
  });
  return outbox.splice(0, end < 0 ? outbox.length : end);
}
