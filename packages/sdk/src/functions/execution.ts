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
import { wireError } from "../worker/job-error.ts";
import { mismatchOf } from "./check-function.ts";
import type { Course } from "./course.ts";
import type { FunctionEnd } from "./finish.ts";
import { isFinal, STOP } from "./fold-record.ts";
import type { LateResults } from "./late-results.ts";
import type { Replay } from "./replay.ts";
import { LIMITED_GRACE_MS, StepAttempt } from "./step-attempt.ts";
import { isOutgoing, isPost, isReceive, markerRecord, type Step, type StepCode } from "./step.ts";
import { permitRelease, permitRequest } from "./step-permits.ts";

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
/** A step in doubt may be what kills its workers, and must not hold up the other compensations. */
const RECOVERIES_MAX = 2;

export type ActivationEnd =
  | FunctionEnd
  | { readonly kind: "held" | "fits" }
  | { readonly kind: "suspended"; readonly revision: number; readonly isUnwinding?: true };

export interface ExecutionHost extends Activation {
  readonly signal: AbortSignal;
  readonly log: TaskLog;
  readonly late: LateResults;
  /** How long the function gets to go on by itself before it is suspended. */
  readonly lingerMs: number;
}

export class Execution {
  readonly replay: Replay;
  /** Of the current job. */
  host: ExecutionHost;
  readonly #course: Course;
  readonly #running = new Map<Step, StepAttempt>();
  /** Steps that start as soon as that is recorded. */
  readonly #announced = new Map<Step, StepCode>();
  /** Records that make the server wait, until it has room for them. */
  readonly #requests = new Map<Step, NewStepRecord>();
  readonly #outbox: NewStepRecord[] = [];
  #isHeld = false;
  #suspendedAt: number | undefined;

  constructor(host: ExecutionHost, course: Course) {
    this.host = host;
    this.replay = course.replay;
    this.#course = course;
    course.onChange = () => {
      if (this.#suspendedAt === undefined) return;
      this.host.wake?.(this.host.lingerMs + performance.now() - this.#suspendedAt);
      this.#suspendedAt = undefined;
    };
  }

  /** Whether no step runs, and no attempt is still to be recorded. */
  get isIdle(): boolean {
    return this.#running.size + this.#requests.size === 0;
  }

  /** Runs the function until it ends or only waits. @param revision of an empty history; absent: it is read @throws LeaseLost */
  async activate(revision: number | undefined): Promise<ActivationEnd> {
    const { signal } = this.host;
    const abort = (): void => {
      for (const attempt of this.#running.values()) attempt.abort(signal.reason);
      this.#course.wake();
    };
    signal.addEventListener("abort", abort);
    this.#suspendedAt = undefined;
    try {
      if (revision === undefined) await this.#exchange();
      else {
        this.replay.history.revision = revision;
        this.replay.trail.useNewNames();
      }
      return await this.#drive();
    } catch (error) {
      for (const attempt of this.#running.values()) attempt.abort(error);
      // Permits end with this job.
      while (
        [...this.#running.keys()].some(isLimited) &&
        (await this.#course.wait(LIMITED_GRACE_MS))
      );
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }

  /** Only finds out whether the code fits the history. @throws LeaseLost */
  async probe(): Promise<ActivationEnd> {
    await this.#exchange();
    const value = await mismatchOf(this.#course);
    return value === undefined ? { kind: "fits" } : { kind: "mismatch", value };
  }

  async #drive(): Promise<ActivationEnd> {
    const { replay, host } = this;
    const course = this.#course;
    for (;;) {
      const isHeld = this.#isHeld || host.signal.aborted || host.isDraining() || !this.#hasLease();
      const reacting = isHeld ? undefined : course.advance();
      if (reacting !== undefined) await reacting;
      else if (!isHeld && course.end === undefined && this.#startSteps()) await nextTurn();
      else if (this.#outbox.length > 0) await this.#exchange();
      else if (this.#running.size > 0) await this.#watchAttempts();
      else if (course.end !== undefined) return course.end;
      else if (isHeld) return { kind: "held" };
      else if (course.isAdrift) await this.#awaitFunction();
      else if (host.lingerMs === 0 || !(await course.wait(host.lingerMs))) {
        this.#suspendedAt = performance.now();
        const { revision } = replay.history;
        return { kind: "suspended", revision, ...(course.isEnding && { isUnwinding: true }) };
      }
    }
  }

  /** A frozen process can get here before the timer of its lease, while another worker has gone on with the run. */
  #hasLease(): boolean {
    return this.host.hasLease?.() ?? true;
  }

  async #awaitFunction(): Promise<void> {
    if (await this.#course.wait(STALL_MS)) return;
    const message = `The function has awaited something that is no step for ${STALL_MS} ms. Move it into a step: await ctx.step("name", () => …).`;
    this.replay.end({ kind: "threw", value: new Fatal(message, { code: "function_stalled" }) });
  }

  /** @returns whether the code of a step has started */
  #startSteps(): boolean {
    const { changed, history, trail, after } = this.replay;
    const markers = trail.takeMarkers();
    for (const [name, value] of markers) this.#outbox.push(markerRecord(name, after, value));
    if (markers.length > 0 || changed.size + this.#requests.size === 0) return false;
    if (
      this.host.supports?.("messages") === false &&
      [...changed].some(({ spec }) => isPost(spec.kind) || isOutgoing(spec.kind))
    )
      return (
        this.replay.reject(
          "The function uses messages, which its server does not support. Upgrade the server.",
        ) ?? false
      );
    const sending = new Set(this.#outbox.map(({ record }) => record?.name));
    const local: (readonly [Step, StepCode])[] = [];
    for (const step of changed) {
      // Its result may be on its way.
      if (!this.#course.admits(step) || sending.has(step.name)) continue;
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
    for (const [step, code] of local) this.#announce(step, code);
    // First the requests: the code may tell others of them, as by sending the link of an approval.
    if (this.#outbox.length > 0) return false;
    for (const [step, code] of local) this.#attempt(step, code, history.isInDoubt(step.name));
    return local.length > 0;
  }

  /** Does what a step needs that runs no code here. @returns its code, if that must start */
  #prepare(step: Step): StepCode | undefined {
    const recorded = this.replay.history.steps.get(step.name);
    const { work, kind } = step.spec;
    if (isFinal(recorded)) return undefined;
    const goesOn =
      step.cleanUp === "presumed" || (step.mayFinish && !this.replay.history.steps.has(STOP));
    if (step.isPassedOver || (step.cancellation !== undefined && !goesOn)) {
      this.#requests.delete(step);
      const attempt = this.#running.get(step);
      if (attempt === undefined) this.#outbox.push(step.record({ state: "cancelled" }));
      else attempt.abort(new Cancelled());
      return undefined;
    }
    if (recorded?.state === "waiting" || this.#running.has(step) || this.#requests.has(step))
      return undefined;
    if ("run" in work) {
      // If a deployment has removed its limits, it still gives up its place in their lines.
      const limits = work.limits ?? (recorded?.waitsFor === undefined ? undefined : "[]");
      if (limits === undefined) return work;
      this.#askForPermits(step, limits, recorded?.state === "due");
      return undefined;
    }
    if (isPost(kind))
      return void this.#outbox.push(step.record({ state: "succeeded", output: work.request }));
    const idempotencyKey = kind === "task" || isOutgoing(kind) ? this.#keyOf(step) : undefined;
    this.#requests.set(step, step.record({ state: "waiting" }, { ...work, idempotencyKey }));
    return undefined;
  }

  /** @param isDue it has just left room among the waits, and must not lose that to a later step */
  #askForPermits(step: Step, limits: string, isDue: boolean): void {
    const record = permitRequest(step, limits, this.replay.history, {
      isSupported: this.host.supports?.("step-limits") ?? true,
      lossesMax: step.spec.isRecovery === true ? RECOVERIES_MAX : undefined,
    });
    if (isDue) this.#outbox.push(record);
    else this.#requests.set(step, record);
  }

  /** Starts a step that has just got its permits, or else gives them back. */
  #usePermits(step: Step, isInDoubt: boolean): void {
    const { work } = step.spec;
    const { state, attempts = 0 } = this.replay.history.steps.get(step.name) ?? {};
    if (!this.#hasLease()) return;
    if (state === "running" && "run" in work) this.#attempt(step, work, isInDoubt, true);
    else this.#outbox.push(permitRelease(step, attempts));
  }

  /** Records the start of a step or a compensation whose effect must be accounted for, whatever happens to this worker. */
  #announce(step: Step, code: StepCode): void {
    const { undo, compensates, isRecovery = false } = step.spec;
    const { attempts = 0 } = this.replay.history.steps.get(step.name) ?? {};
    if ((undo ?? compensates) === undefined || (attempts > 0 && !isRecovery)) return;
    if (attempts < RECOVERIES_MAX) {
      this.#announced.set(step, code);
      this.#outbox.push(step.record({ state: "running", attempts: attempts + 1 }));
    } else {
      const error = wireError("lost_too_often", `its worker was lost ${attempts} times`);
      this.#outbox.push(step.record({ state: "failed", attempts, error }));
    }
  }

  #keyOf({ name, spec: { isRecovery, compensates = name } }: Step): string {
    return this.#course.keyOf(isRecovery === true ? compensates : name);
  }

  #attempt(step: Step, code: StepCode, isInDoubt: boolean, hasPermits = false): void {
    const { history, changed } = this.replay;
    const { log, resultBytesMax, late, signal, runId } = this.host;
    const { attempts = 0, failures = 0, state } = history.steps.get(step.name) ?? {};
    const attempt: StepAttempt = new StepAttempt(step, code, {
      streams: this.host,
      runId,
      failures,
      isInDoubt,
      log,
      resultBytesMax,
      late,
      attempt: state === "running" ? attempts : attempts + 1,
      idempotencyKey: this.#keyOf(step),
      onEnd: (record) => {
        this.#running.delete(step);
        if (hasPermits) this.#outbox.push(permitRelease(step, attempts, attempt.closesLimitsMs));
        if (!this.#hasLease()) attempt.keepResult();
        if (record === undefined || step.cancellation !== undefined) changed.add(step);
        if (record?.request !== undefined) this.#requests.set(step, record);
        else if (record !== undefined) this.#outbox.push(record);
        this.#course.wake();
      },
    });
    attempt.isNoted = state === "running";
    if (step.cancellation === undefined) changed.delete(step);
    this.#running.set(step, attempt);
    attempt.start();
    if (signal.aborted) attempt.abort(signal.reason);
  }

  /** Waits for running code, and meanwhile notes it in the history and reads what the server adds to that. */
  async #watchAttempts(): Promise<void> {
    const isPolling = this.replay.history.waitingCount > 0;
    const [oldest] = this.#running.values();
    const ranMs = performance.now() - (oldest?.startedAt ?? 0);
    if (await this.#course.wait(isPolling ? Math.min(NOTE_MS, POLL_MS_MIN + ranMs / 4) : NOTE_MS))
      return;
    for (const attempt of this.#running.values()) {
      if (attempt.isNoted || performance.now() - attempt.startedAt < NOTE_MS - POLL_MS_MIN)
        continue;
      attempt.isNoted = true;
      this.#outbox.push(attempt.record({ state: "running" }));
    }
    if (isPolling || this.replay.isStopped) await this.#exchange();
  }

  #onlyCalls(records: readonly NewStepRecord[]): boolean {
    if (!this.isIdle || this.#outbox.length + this.replay.changed.size > 0) return false;
    // A request that has ended at once, or any other result, makes the server answer without delay.
    if (records.some(({ record }) => isReceive(this.replay.open.get(record?.name ?? ""))))
      return true;
    return (
      records.length > 0 &&
      records.every(({ record }) => record?.kind === "task" && record.state === "waiting")
    );
  }

  /** Commits the first records of the outbox, and reads the history to its end. */
  async #exchange(): Promise<void> {
    const { replay } = this;
    const begun: Step[] = [];
    /** The steps that ask for permits, and whether they were in doubt before. */
    let asking: Map<string, boolean> | undefined;
    for (let records = takeBatch(this.#outbox), hasMore = true; hasMore; records = []) {
      const codeVersion = this.#course.unrecordedVersion;
      for (const { record, limits } of records) {
        if (record !== undefined && codeVersion !== undefined) record.codeVersion = codeVersion;
        if (record !== undefined && limits !== undefined)
          (asking ??= new Map<string, boolean>()).set(
            record.name,
            replay.history.isInDoubt(record.name),
          );
      }
      const isIdle = this.#running.size + this.#announced.size === 0 && asking === undefined;
      const ack = await this.host.checkpoint(
        replay.history.revision,
        records,
        isIdle,
        this.#onlyCalls(records),
      );
      replay.add(ack.records);
      replay.history.revision = ack.revision;
      this.#isHeld ||= ack.isHeld;
      hasMore = ack.hasMore;
      for (const { name, state } of ack.records) {
        const step = replay.open.get(name);
        if (step === undefined) continue;
        if (state === "running") begun.push(step);
        // Another worker has asked for it meanwhile, or an operator has skipped it.
        else this.#requests.delete(step);
        if (state === "skipped")
          this.#running.get(step)?.abort(new Cancelled("The step was skipped."));
      }
    }
    // Even if a stop has come meanwhile: a step that is recorded as running and does not run would be in doubt.
    for (const step of begun) {
      const wasInDoubt = asking?.get(step.name);
      if (wasInDoubt !== undefined) this.#usePermits(step, wasInDoubt);
      const code = this.#announced.get(step);
      this.#announced.delete(step);
      if (code !== undefined && this.#hasLease()) this.#attempt(step, code, false);
    }
  }
}

function isLimited({ spec: { work } }: Step): boolean {
  return "run" in work && work.limits !== undefined;
}

function takeBatch(outbox: NewStepRecord[]): NewStepRecord[] {
  let bytes = 0;
  const end = outbox.findIndex(({ record, request }, index) => {
    bytes += (request ?? record?.output)?.length ?? record?.error?.stack.length ?? 0;
    return index === CHECKPOINT_RECORDS_MAX || (index > 0 && bytes > CHECKPOINT_BYTES_MAX);
  });
  return outbox.splice(0, end < 0 ? outbox.length : end);
}
