/** One attempt of a step whose code runs in the worker. */
import { refuse } from "../base/errors.ts";
import { OVERDUE_MS_MAX } from "../base/limits.ts";
import { FollowUps } from "../transport/follow-ups.ts";
import { withOutageWaits } from "../transport/outage-wait.ts";
import { sharedGetter } from "../base/shared-getter.ts";
import { startTimer } from "../base/timeout.ts";
import { startStepSpan, type StepSpan } from "../base/tracing.ts";
import type { NewStepRecord, PermitRelease } from "../gen/baton/v1/function.ts";
import type { JobError } from "../gen/baton/v1/job.ts";
import type { TaskLog } from "../jobs/context.ts";
import { controlOf, LeaseLost, RetryAfter, TimedOut } from "../jobs/control-errors.ts";
import { retryDelayMs } from "../jobs/retry-delay.ts";
import { aroundStep } from "../middleware/around-step.ts";
import { ChunkSource } from "../streams/chunk-source.ts";
import type { LargeIntegers } from "../values/large-integers.ts";
import { encodeProgress } from "../worker/attempt-context.ts";
import type { Activation } from "../worker/checkpoints.ts";
import { LEASE_EXPIRED_MESSAGE, type Ending } from "../worker/attempt.ts";
import { classifyOutcome } from "../worker/classify-outcome.ts";
import { afterChunks, returned, threw, type Settlement } from "../worker/execute.ts";
import { ownCodeOf, wireError } from "../worker/job-error.ts";
import { isMarker } from "./core/fold-record.ts";
import type { Step, StepCode } from "./core/step.ts";
import { currentScope } from "./program.ts";
import type { StepContext } from "./workflow-context.ts";
import { limitReportOf, withUsage, type Usage } from "../jobs/limit-report.ts";

const withSignal = sharedGetter("signal");

export interface AttemptFacts extends Pick<StepContext, "attempt" | "idempotencyKey"> {
  readonly workflow: string;
  readonly host: Activation & { readonly log: TaskLog };
  readonly largeIntegers: LargeIntegers;
  /** How many attempts have failed before this one. */
  readonly failures: number;
  /** Set if a circuit breaker excuses a failure of this attempt: the least wait before the next one. */
  readonly excusedWaitMs: number | undefined;
  /** An earlier attempt may have had the effect. */
  readonly wasInDoubt: boolean;
  /** The code of an earlier attempt may still run. */
  readonly hasTimedOut: boolean;
  /** Called once. @param record undefined if the attempt was aborted, and does not count */
  readonly onEnd: (record: NewStepRecord | undefined) => void;
}

export class StepAttempt {
  readonly startedAt = performance.now();
  /** The attempt has been recorded as running. */
  isNoted = false;
  /** The step was aborted for an expired lease, and its code may have returned with half of its work done. */
  isVoid = false;
  readonly followUps: FollowUps;
  readonly #step: Step;
  readonly #code: StepCode;
  readonly #facts: AttemptFacts;
  #controller: AbortController | undefined;
  #cancelTimer: (() => void) | undefined;
  #span: StepSpan | undefined;
  #chunks: ChunkSource | undefined;
  #isOver = false;
  /** The step's code has asked for its abort signal. */
  #isWatched = false;
  /** Middleware has passed the attempt on to the code. */
  #hasRun = false;
  /** The code has thrown a fatal error, which middleware may have wrapped. */
  #isRefused = false;
  #timeout: Ending | undefined;
  #ending: Ending | undefined;
  #usage: Usage | undefined;

  constructor(step: Step, code: StepCode, facts: AttemptFacts) {
    this.#step = step;
    this.#code = code;
    this.#facts = facts;
    this.followUps = new FollowUps(facts.idempotencyKey);
  }

  get outlastsLease(): boolean {
    return this.#facts.host.expiry?.outlastsLease === true;
  }

  get isRunning(): boolean {
    return (
      !this.#isOver && this.#timeout === undefined && this.#facts.host.expiry?.isRunning === true
    );
  }

  start(): void {
    const { run, timeoutMs } = this.#code;
    const { attempt, idempotencyKey, workflow, host } = this.#facts;
    const { log, runId, stepLayers = [] } = host;
    if (timeoutMs > 0) this.#cancelTimer = startTimer(timeoutMs, () => this.#timeOut(), false);
    const members: Omit<StepContext, "signal"> = {
      attempt,
      idempotencyKey,
      log,
      stream: (stream) => this.#openChunks().writer(stream),
      progress: (value) => this.#openChunks().progress(encodeProgress(value)),
      reportUsage: (...report) => void (this.#usage = withUsage(this.#usage, ...report)),
    };
    const context = withSignal(members, () => this.#watchSignal());
    const step = this.#step;
    const isOfUser = step.spec.kind === "step" && !isMarker(step.name);
    if (isOfUser && host.hasStreams?.() === true) this.#openChunks().announce();
    const code = (): unknown => ((this.#hasRun = true), run(context));
    const call = async (): Promise<unknown> =>
      isOfUser && stepLayers.length > 0
        ? aroundStep(stepLayers, { ...context, name: step.name, workflow, runId }, () =>
            this.#watch(code),
          )
        : code();
    // The idempotency keys of the step's calls must last as long as the run, and not only as long as the function's job.
    const work = (): Promise<unknown> =>
      withOutageWaits(this, () => currentScope.run({ step }, call), runId);
    const result = step.context.runInAsyncScope(() => {
      if (isOfUser) this.#span = startStepSpan(step.name, runId, attempt);
      return this.#span === undefined ? work() : this.#span.run(work);
    });
    void result.then(returned, threw).then((settlement) => {
      this.followUps.end();
      if (this.#chunks === undefined) return this.#settle(settlement);
      void afterChunks(this.#chunks, settlement).then((last) =>
        this.#settle(last, settlement.kind === "returned"),
      );
    });
  }

  #watchSignal(): AbortSignal {
    this.#isWatched = true;
    if (this.#facts.host.expiry?.isExpired === true) this.expire();
    return (this.#controller ??= new AbortController()).signal;
  }

  /** The worker's lease has expired. Only code that has asked for its signal can rely on an abort, so other code goes on. */
  expire(): void {
    if (!this.#isWatched || this.isVoid || this.#isOver) return;
    // The code has ended under a valid lease, and only its chunks wait for the server.
    if (this.#chunks?.isClosed === true) return;
    this.isVoid = true;
    this.abort(new LeaseLost(LEASE_EXPIRED_MESSAGE));
  }

  async #watch(code: () => unknown): Promise<unknown> {
    try {
      return await code();
    } catch (error) {
      this.#isRefused = this.#classify(threw(error)).kind === "failed";
      throw error;
    }
  }

  #classify(settlement: Settlement): Ending {
    const { resultBytesMax, fatal } = this.#facts.host;
    return classifyOutcome(settlement, {
      ...{ task: "", knownTasks: [], stopReason: undefined, resultBytesMax, isExact: true },
      fatal: [this.#code.fatal, fatal, () => this.#isRefused],
      largeIntegers: this.#facts.largeIntegers,
    });
  }

  #openChunks(): ChunkSource {
    // Code that outlives its attempt gets a closed stream, so that it cannot replace the chunks of the next attempt.
    this.#chunks ??= this.#isOver
      ? new ChunkSource(() => undefined)
      : this.#facts.host.openChunks?.(this.#step.name);
    if (this.#isOver) void this.#chunks?.close();
    return (
      this.#chunks ?? refuse("streams and progress need a worker of the same version of @baton/sdk")
    );
  }

  /** Asks the code to stop. If it succeeds all the same, its result counts. */
  abort(reason: unknown): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }

  record(fields: Parameters<Step["record"]>[0], request?: Buffer): NewStepRecord {
    const durationMs = Math.round(performance.now() - this.startedAt);
    return this.#step.record({ attempts: this.#facts.attempt, durationMs, ...fields }, { request });
  }

  /** What the ended attempt tells the limits of its step. */
  release(): PermitRelease {
    const ending = this.#ending;
    const closing = ending?.kind === "snoozed" && ending.closesLimits ? ending : undefined;
    return {
      closesMs: Math.ceil(closing?.delayMs ?? 0),
      limitReport: limitReportOf(this.#usage, closing?.closedLimit),
      hasSucceeded: ending?.kind === "succeeded" || undefined,
      failure: ending?.kind === "retry" ? { ...ending.error, stack: "" } : undefined,
    };
  }

  /** @param hasReturned the code has had its effect, even if its chunks have failed */
  #settle(settlement: Settlement, hasReturned = false): void {
    if (this.#timeout !== undefined) return this.#end(this.#timeout, true);
    if (this.isVoid || (settlement.kind === "threw" && this.#controller?.signal.aborted === true))
      return this.#end(undefined, true);
    const ending = this.#classify(settlement);
    const { isIdempotent, mustSettle, undo } = this.#step.spec;
    const { wasInDoubt, hasTimedOut } = this.#facts;
    if (settlement.kind === "returned") {
      const isSettled =
        mustSettle !== true || Reflect.get(Object(settlement.value), "settled") === true;
      return this.#end(ending, ending.kind !== "succeeded" || !isSettled || undefined);
    }
    if (ending.kind === "snoozed") {
      // `RateLimited` says that this attempt had no effect, so the step is only in doubt if it was before.
      return this.#end(
        ending,
        ending.closesLimits && isIdempotent !== undefined ? wasInDoubt : undefined,
      );
    }
    const thrown = settlement.kind === "threw" ? settlement.error : undefined;
    const code = controlOf(thrown) === undefined ? ownCodeOf(thrown) : undefined;
    const own =
      code !== undefined && "error" in ending
        ? { ...ending, error: wireError(code, ending.error.message, ending.error.stack) }
        : ending;
    if (!this.#hasRun) return this.#end(own, wasInDoubt, true);
    if (ending.kind !== "failed" || hasReturned)
      return this.#end(own, true, controlOf(thrown)?.kind === "retry_after");
    // For an idempotent step, a fatal error shows that the earlier attempts had no effect either. The doubt stays if one of them has timed
    // out and may still run, or if a `byKey` compensation should block a request that arrives late.
    const mayComeLate = wasInDoubt && (hasTimedOut || undo?.by === "key");
    this.#end(own, isIdempotent === true && !mayComeLate ? false : wasInDoubt || undefined);
  }

  /** Fails the attempt, although its code may run on. A limited step first waits for that code, so that it keeps its permits meanwhile. */
  #timeOut(): void {
    // The code has ended in time, and only its chunks wait for the server.
    if (this.#chunks?.isClosed === true) return;
    const message = `the attempt took longer than ${this.#code.timeoutMs} ms`;
    this.#timeout = { kind: "retry", error: wireError("timed_out", message) };
    if (this.#code.limits === undefined) this.#end(this.#timeout, true);
    else
      this.#cancelTimer = startTimer(OVERDUE_MS_MAX, () => this.#end(this.#timeout, true), false);
    this.abort(new TimedOut("timed_out", message));
  }

  /** @param isInDoubt for the record @param isRetryAsked the code has asked for the next attempt itself */
  #end(ending: Ending | undefined, isInDoubt: boolean | undefined, isRetryAsked = false): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#ending = ending;
    this.#cancelTimer?.();
    this.#span?.end(ending && "error" in ending ? ending.error : undefined);
    const record = ending && this.#recordOf(ending, isInDoubt, isRetryAsked);
    if (this.#chunks === undefined) this.#facts.onEnd(record);
    else void this.#chunks.close().then(() => this.#facts.onEnd(record));
  }

  #recordOf(ending: Ending, isInDoubt: boolean | undefined, isRetryAsked: boolean): NewStepRecord {
    if (ending.kind === "succeeded")
      return this.record({ state: "succeeded", output: ending.result, isInDoubt });
    const wait = (forMs: number): Buffer => Buffer.from(JSON.stringify({ wait: { forMs } }));
    if (ending.kind === "snoozed")
      return this.record({ state: "waiting", isInDoubt }, wait(ending.delayMs));
    const { error } = ending;
    const failures = this.#facts.failures + 1;
    const mayRepeat = isRetryAsked || this.#step.spec.isIdempotent !== false;
    const { excusedWaitMs } = this.#facts;
    const isExcused = excusedWaitMs !== undefined;
    if (ending.kind !== "retry" || !mayRepeat || (failures >= this.#code.maxAttempts && !isExcused))
      return this.record({ state: "failed", error: explained(ending), isInDoubt });
    const delayMs = ending.delayMs ?? retryDelayMs(this.#code.retry ?? {}, failures, Math.random());
    return this.record(
      { state: "waiting", error, isInDoubt: isInDoubt && undefined },
      wait(Math.max(delayMs, excusedWaitMs ?? 0)),
    );
  }
}

/** As a final error, the default message of `RetryAfter` would promise a retry. */
function explained({
  error,
  delayMs,
}: {
  readonly error: JobError;
  readonly delayMs?: number;
}): JobError {
  if (delayMs === undefined || error.message !== new RetryAfter(delayMs).message) return error;
  const advice = "but no attempt is left; to wait without using one, throw RateLimited or Snooze";
  return { ...error, message: `${error.message}, ${advice}` };
}
