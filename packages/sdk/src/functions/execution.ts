/**
 * Runs a durable function for the jobs of its run: it carries out the commands of the core, and reports their results back.
 *
 * No step starts while a record can still be delivered, so a replay starts nothing. Between two jobs, an execution exists only in memory.
 * The worker can drop it, or let it catch up with the history in the next job.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

import type { NewStepRecord } from "../gen/baton/v1/function.ts";
import type { TaskLog } from "../jobs/context.ts";
import { Cancelled, LeaseLost } from "../jobs/control-errors.ts";
import type { Activation } from "../worker/checkpoints.ts";
import { mismatchOf, STRAY_MS } from "./check-function.ts";
import { Scheduler, type Intent, type StepCommand } from "./core/scheduler.ts";
import { keyOwner, StepKeys } from "./core/step-keys.ts";
import { permitRelease } from "./core/step-permits.ts";
import { isReceive, type Step } from "./core/step.ts";
import type { FunctionEnd } from "./core/undoing.ts";
import type { DurableProgram } from "./durable-program.ts";
import type { ProgramOptions } from "./program.ts";
import { OVERDUE_MS_MAX } from "../base/limits.ts";
import { StepAttempt } from "./step-attempt.ts";
import { neededMs } from "./core/needed-time.ts";

/** A step that runs this long is recorded as running, for the timeline. */
const NOTE_MS = 1_000;
/** While code runs beside a wait, the history is polled: first after this time, and at least once per `NOTE_MS`. */
const POLL_MS_MIN = 20;
/** How long the function may hold its slot while it awaits something that is no step. */
const STALL_MS = 60_000;
const STALLED = `The function has awaited something that is no step for ${STALL_MS} ms. Move it into a step: await ctx.step("name", () => …). Create a limiter or lock inside the function.`;

/** A step that cannot finish before this worker's deadline. The run's next job goes to a worker that has enough time for it. */
interface NextStep {
  readonly name: string;
  readonly timeoutMs: number;
  readonly codeVersion: string | undefined;
}

export type ActivationEnd =
  | FunctionEnd
  | { readonly kind: "held" | "fits" }
  | { readonly kind: "held"; readonly nextStep: NextStep; readonly revision: number }
  | {
      readonly kind: "suspended";
      readonly revision: number;
      readonly isUnwinding?: true;
      readonly hasCaught?: true;
      readonly keepsKeys?: true;
    };

export interface ExecutionHost extends Activation {
  readonly signal: AbortSignal;
  readonly log: TaskLog;
  /** How long the function gets to go on by itself before it is suspended. */
  readonly lingerMs: number;
}

export interface ExecutionOptions extends Pick<ProgramOptions, "keyPrefix" | "waiter"> {
  readonly workflow: string;
  readonly codeVersion: string | undefined;
  /** No step may start. */
  readonly isHeld: boolean;
}

export class Execution {
  readonly program: DurableProgram;
  readonly scheduler: Scheduler;
  readonly keys: StepKeys;
  /** The host of the current job. Each job replaces it. */
  host: ExecutionHost;
  readonly #options: ExecutionOptions;
  readonly #attempts = new Map<Step, StepAttempt>();
  #isHeld: boolean;
  /** Of the steps that the last scheduling has held back for lack of time, the one that needs the least. */
  #nextStep: NextStep | undefined;
  #suspendedAt: number | undefined;

  constructor(host: ExecutionHost, program: DurableProgram, options: ExecutionOptions) {
    [this.host, this.program, this.#options, this.#isHeld] = [
      host,
      program,
      options,
      options.isHeld,
    ];
    this.keys = new StepKeys(program.replay, options.keyPrefix);
    this.scheduler = new Scheduler(program.replay, {
      codeVersion: options.codeVersion,
      intentOf: (step) => this.#intentOf(step),
      keyOf: (step) => this.keys.of(step),
      beginKey: (step) => this.keys.begin(step),
    });
    options.waiter.onMove = () => {
      if (this.#suspendedAt === undefined) return;
      this.host.wake?.(this.host.lingerMs + performance.now() - this.#suspendedAt);
      this.#suspendedAt = undefined;
    };
  }

  /**
   * Runs the function until it ends or only waits.
   *
   * @param isKept the execution was cached by an earlier job @param isClean no earlier job or attempt has left a step unrecorded @throws
   * LeaseLost
   */
  async activate(isKept = false, isClean = true): Promise<ActivationEnd> {
    const { signal, expiry } = this.host;
    const { waiter } = this.#options;
    const abort = (): void => {
      for (const attempt of this.#attempts.values()) attempt.abort(signal.reason);
      waiter.wake();
    };
    signal.addEventListener("abort", abort);
    if (expiry) expiry.onExpired = () => this.#attempts.forEach((attempt) => attempt.expire());
    this.#suspendedAt = undefined;
    try {
      if (isKept) await this.#exchange();
      this.keys.startJob(isClean);
      return await this.#drive();
    } catch (error) {
      for (const attempt of this.#attempts.values()) attempt.abort(error);
      // Limited steps must end first, because their permits end with this job. After a lost lease, all steps must end first: the worker
      // holds the run's next job back only until this one has returned.
      const mustWait = (step: Step): boolean =>
        isLimited(step) || signal.reason instanceof LeaseLost;
      while ([...this.#attempts.keys()].some(mustWait) && (await waiter.wait(OVERDUE_MS_MAX)));
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }

  /** Only finds out whether the code fits the history. */
  async probe(): Promise<ActivationEnd> {
    const { program, host } = this;
    const isStopped = (): boolean => host.signal.aborted || host.isDraining();
    for (;;) {
      const value = await mismatchOf(program, this.#options.waiter, host.lingerMs);
      if (value !== undefined) return { kind: "mismatch", value };
      if (program.end !== undefined || program.isEnding || !program.awaitsOther)
        return { kind: "fits" };
      // The code fits its records, but then awaits something that is no step. That may be why the run is paused. If the probe resumed it
      // now, it would stall and pause again for ever, and look healthy for most of that time.
      if (!(await this.#waitForCode(isStopped))) return { kind: "mismatch", value: STALLED };
    }
  }

  async #drive(): Promise<ActivationEnd> {
    const { program, scheduler, host } = this;
    const { waiter } = this.#options;
    for (;;) {
      const isHeld = this.#isHeld || host.signal.aborted || host.isDraining() || !this.#hasLease();
      const reacting = isHeld ? undefined : program.advance();
      const mayStart = !isHeld && reacting === undefined && program.end === undefined;
      if (reacting !== undefined) await reacting;
      else if (mayStart && this.#perform(this.#schedule())) await nextTurn();
      else if (scheduler.hasRecords || (mayStart && program.planRequest)) await this.#exchange();
      else if (this.#attempts.size > 0) await this.#watchAttempts();
      else if (program.end !== undefined) return program.end;
      else if (isHeld) return { kind: "held" };
      else if (this.#nextStep)
        return {
          kind: "held",
          nextStep: this.#nextStep,
          revision: program.replay.history.revision,
        };
      else if (program.awaitsOther) {
        if (!(await this.#waitForCode())) program.stall(STALLED);
      } else if (host.lingerMs === 0 || !(await waiter.wait(host.lingerMs))) {
        if (program.departure !== undefined && (await program.unblock())) continue;
        this.#suspendedAt = performance.now();
        if (program.departure !== undefined) return { kind: "mismatch", value: program.departure };
        const { revision } = program.replay.history;
        return {
          kind: "suspended",
          revision,
          ...(program.isEnding && { isUnwinding: true }),
          ...(program.hasCaught && { hasCaught: true, keepsKeys: true }),
        };
      }
    }
  }

  #schedule(): readonly StepCommand[] {
    this.#nextStep = undefined;
    return this.program.lifecycle.isAdopting ? [] : this.scheduler.schedule();
  }

  /**
   * Holds back a step that does not fit before the worker's deadline. That must precede any record of it, because a step that is recorded
   * as running and never runs would be in doubt.
   */
  #intentOf(step: Step): Intent {
    const intent = this.program.intentOf(step);
    const { fits } = this.host;
    if (fits === undefined || intent !== "start" || step.state !== "ready") return intent;
    const { work } = step.spec;
    if (!("run" in work)) return intent;
    const timeoutMs = neededMs(work);
    if (fits(timeoutMs)) return intent;
    if ((timeoutMs || Infinity) <= (this.#nextStep?.timeoutMs || Infinity))
      this.#nextStep = { name: step.name, timeoutMs, codeVersion: this.#options.codeVersion };
    return "hold";
  }

  /** @returns whether code that awaits something other than a step has moved in time */
  async #waitForCode(isStopped = (): boolean => false): Promise<boolean> {
    for (let ms = STRAY_MS; ms <= STALL_MS && !isStopped(); ms += STRAY_MS) {
      if (await this.#options.waiter.wait(STRAY_MS)) return true;
      if (await this.program.unblock(ms >= STALL_MS / 2)) return true;
    }
    return false;
  }

  /** A process that was frozen can resume here before its lease timer fires, although another worker has taken over the run. */
  #hasLease(): boolean {
    return this.host.hasLease?.() ?? true;
  }

  /** @returns whether the code of a step has started */
  #perform(commands: readonly StepCommand[]): boolean {
    for (const command of commands) {
      if (command.kind === "run") this.#run(command);
      else this.#attempts.get(command.step)?.abort(new Cancelled(command.reason));
    }
    return commands.some(({ kind }) => kind === "run");
  }

  #run({ step, code, wasInDoubt, hasPermits }: Extract<StepCommand, { kind: "run" }>): void {
    const { program, scheduler, host } = this;
    const { workflow, waiter } = this.#options;
    const { steps, timedOut } = program.replay.history;
    const { attempts = 0, failures = 0, state, excusedWaitMs } = steps.get(step.name) ?? {};
    const attempt: StepAttempt = new StepAttempt(step, code, {
      workflow,
      host,
      largeIntegers: program.largeIntegers,
      failures,
      excusedWaitMs: hasPermits ? excusedWaitMs : undefined,
      wasInDoubt: wasInDoubt || step.spec.isRecovery === true,
      hasTimedOut: timedOut.has(keyOwner(step)),
      attempt: state === "running" ? attempts : attempts + 1,
      idempotencyKey: this.keys.of(step),
      onEnd: (record) => {
        this.#attempts.delete(step);
        if (hasPermits)
          scheduler.note(
            permitRelease(
              step,
              attempts,
              attempt.release(),
              Math.ceil(performance.now() - attempt.startedAt),
            ),
          );
        // A step that was aborted for an expired lease is repeated by the next job, like one whose worker has stopped.
        this.#isHeld ||= attempt.isVoid;
        scheduler.attempted(step, record);
        waiter.wake();
      },
    });
    attempt.isNoted = state === "running";
    this.#attempts.set(step, attempt);
    attempt.start();
    if (host.signal.aborted) attempt.abort(host.signal.reason);
  }

  /** Waits for running attempts. Meanwhile, it records slow attempts as running, and polls the history for new records. */
  async #watchAttempts(): Promise<void> {
    const isPolling = this.program.replay.history.waitingCount > 0;
    const [oldest] = this.#attempts.values();
    const ranMs = performance.now() - (oldest?.startedAt ?? 0);
    if (
      await this.#options.waiter.wait(
        isPolling ? Math.min(NOTE_MS, POLL_MS_MIN + ranMs / 4) : NOTE_MS,
      )
    )
      return;
    for (const attempt of this.#attempts.values()) {
      if (attempt.isNoted || performance.now() - attempt.startedAt < NOTE_MS - POLL_MS_MIN)
        continue;
      attempt.isNoted = true;
      this.scheduler.note(attempt.record({ state: "running" }));
    }
    if (isPolling || this.program.isEnding) await this.#exchange();
  }

  /** Whether the function only waits for the calls in these records, or for a message. The server may then delay its answer. */
  #onlyCalls(records: readonly NewStepRecord[]): boolean {
    const {
      scheduler,
      program: { replay },
    } = this;
    if (!scheduler.isIdle || scheduler.hasRecords || replay.changed.size > 0) return false;
    // A request that has ended at once, or any other result, makes the server answer without delay.
    if (records.some(({ record }) => isReceive(replay.open.get(record?.name ?? "")))) return true;
    return (
      records.length > 0 &&
      records.every(({ record }) => record?.kind === "task" && record.state === "waiting")
    );
  }

  /** Commits the first records of the outbox, and reads the history to its end. */
  async #exchange(): Promise<void> {
    const { program, scheduler } = this;
    const { planRequest, replay } = program;
    for (let records = scheduler.send(), hasMore = true; hasMore; records = []) {
      const { revision } = replay.history;
      const ack = await this.host.checkpoint(
        revision,
        records,
        scheduler.isIdle,
        this.#onlyCalls(records),
        planRequest,
      );
      this.#isHeld ||= ack.isHeld;
      hasMore = ack.hasMore;
      this.#perform(scheduler.acknowledged(ack, this.#hasLease()));
      if (planRequest !== undefined) program.planned(ack.plan);
    }
  }
}

function isLimited({ spec: { work } }: Step): boolean {
  return "run" in work && work.limits !== undefined;
}
