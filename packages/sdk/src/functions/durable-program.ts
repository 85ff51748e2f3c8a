/** Connects the code of a function to the state machine of `durable`: calls of `ctx` become events, and commands settle promises. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { BatonError } from "../base/errors.ts";
import type { PlannedUndo, PlanRequest } from "../gen/baton/v1/function.ts";
import { Cancelled } from "../jobs/control-errors.ts";
import { integerProblem, type LargeIntegers } from "../values/large-integers.ts";
import { messageOf } from "../worker/job-error.ts";
import { isOfAbandonedReplay, PendingSteps, SHARED_ADVICE } from "./abandoned-replays.ts";
import { compensationOf, recoveryOf, resultOf } from "./compensation.ts";
import { failureOf, misuse } from "./core/failure.ts";
import type { History, RecordedStep } from "./core/history.ts";
import { Lifecycle, type Command, type Ending } from "./core/lifecycle.ts";
import { Replay } from "./core/replay.ts";
import type { Intent } from "./core/scheduler.ts";
import type { Step, StepSpec } from "./core/step.ts";
import type { FunctionEnd } from "./core/undoing.ts";
import { keyOf } from "./core/step-keys.ts";
import { currentScope } from "./program.ts";
import type { Branches, FunctionBody, ProgramOptions, Steps } from "./program.ts";
import { PromisedStep } from "./promised-step.ts";
import { race, RACE_FORM } from "./race.ts";
import { errorOf, stepsBehind } from "./step-failed.ts";
import { watchRejections, type Rejections } from "./unhandled-rejections.ts";

export class DurableProgram implements Steps {
  readonly replay: Replay<PromisedStep>;
  readonly lifecycle: Lifecycle<PromisedStep>;
  /** Set while the program needs a plan from the server. */
  planRequest: PlanRequest | undefined;
  readonly #body: FunctionBody;
  readonly #options: ProgramOptions;
  readonly #rejections: Rejections = new Map();
  /**
   * Maps each `then` callback to its step. `Promise.race` and `Promise.any` pass one callback to all their promises, which reveals them.
   */
  readonly #receivers = new WeakMap<object, PromisedStep>();
  /** The steps of this program. The async context can also have a step of another run, as when a step calls `testFunction`. */
  readonly #own = new WeakSet<Step>();
  readonly #pending: PendingSteps;
  /** The latest wait for a signal whose creator has since awaited something. */
  #yielded: Step | undefined;
  /** The waits that the code went past without any record, as when they lose a `Promise.race` against a settled promise. */
  readonly #outrun = new Set<string>();
  #moveCount = 0;
  #hasEnded = false;
  #hasRejected = false;
  /** The code has thrown an error of an abandoned replay. The next replay may not throw it, so the run can neither pause nor compensate. */
  #isPoisoned = false;

  constructor(history: History, body: FunctionBody, options: ProgramOptions) {
    [this.#body, this.#options] = [body, options];
    this.replay = new Replay(history, body);
    // With `after` at -1, a released replay counts as replaying, so `ctx.log` stays silent while its code unwinds.
    this.#pending = new PendingSteps(body.identity, () => (this.replay.after = -1));
    const isCodeChanged = (step?: string): boolean => options.isCodeChanged(step) === true;
    const isSameCode = (): boolean => options.isCodeChanged() === false;
    const [{ undo }, { isOlder }] = [options, history];
    this.lifecycle = new Lifecycle(this.replay, { isCodeChanged, isSameCode, undo, isOlder });
  }

  get largeIntegers(): LargeIntegers {
    return this.#body.largeIntegers;
  }

  get end(): FunctionEnd | undefined {
    let { end } = this.lifecycle;
    if (this.#isPoisoned) return { kind: "failed", error: misuse(SHARED_ADVICE) };
    if (end?.kind !== "returned" && end?.kind !== "continued") return end;
    if (this.#hasUnansweredWait()) end = { ...end, isUnsure: true };
    const [step] = [...this.#rejections.values()].flatMap(stepsBehind);
    const warning =
      step &&
      `Step ${step} has failed in a branch that nothing awaits. Await that branch, as with Promise.all(items.map(…)).`;
    if (warning !== undefined) return { ...end, warning };
    return this.isSharing ? { warning: SHARED_ADVICE, ...end } : end;
  }

  /** The function shares a limiter or lock with other runs. They may wait for what this replay holds, so the worker must not cache it. */
  get isSharing(): boolean {
    return this.#pending.isSharing;
  }

  /** Why the run must pause, unless the code goes on to create another step or to end. See `Lifecycle.departure`. */
  get departure(): string | undefined {
    return this.lifecycle.departure;
  }

  get isEnding(): boolean {
    return this.lifecycle.isEnding;
  }

  /** Steps have failed, and the code has received each failure and goes on. */
  get hasCaught(): boolean {
    return this.#hasRejected && this.#rejections.size === 0 && this.lifecycle.hasSeenFailures;
  }

  get awaitsOther(): boolean {
    return this.lifecycle.awaitsOther;
  }

  /**
   * Carries out commands until the code has something to react to.
   * @returns a promise that resolves when the code has reacted; undefined if there is nothing to deliver
   */
  advance(): Promise<unknown> | undefined {
    if (this.#isPoisoned) return undefined;
    if (this.#rejections.size > 0)
      this.lifecycle.unhandled([...this.#rejections.values()].flatMap(stepsBehind));
    for (let next = this.lifecycle.next(); next !== undefined; next = this.lifecycle.next()) {
      if (next.kind === "plan") return void (this.planRequest = next.request);
      if (this.#perform(next)) return nextTurn();
    }
    return undefined;
  }

  intentOf(step: Step): Intent {
    return this.lifecycle.intentOf(step);
  }

  planned(plan: readonly PlannedUndo[]): void {
    this.planRequest = undefined;
    this.lifecycle.planned(plan);
  }

  /** The code has awaited something that is no step for too long. Pauses the run, so that no result depends on timing. */
  stall(message: string): void {
    if (this.isEnding && this.replay.cursor.firstMissed === undefined)
      this.#end({ kind: "returned", value: undefined });
    else this.replay.reject(message);
  }

  /** Drops this replay for good. @param messageBytes the memory that its messages take */
  abandon(messageBytes = 0): void {
    this.#pending.abandon(Math.max(messageBytes, this.replay.history.bytes));
  }

  /**
   * If this replay seems stuck, releases abandoned replays, which may hold a lock that it waits for.
   * @param isAll also those of other functions
   * @returns whether the code has moved on
   */
  async unblock(isAll = false): Promise<boolean> {
    const { cursor, unrecorded } = this.replay;
    const isBehind = cursor.firstMissed !== undefined && unrecorded.size === 0 && !this.#hasEnded;
    const isStuck = this.awaitsOther || (isBehind && this.#options.isCodeChanged() === false);
    const count = this.#moveCount;
    return isStuck && !this.end && this.#pending.unblock(isAll, () => this.#moveCount > count);
  }

  create(spec: StepSpec): Promise<never> {
    return this.open(spec).promise;
  }

  /** @throws BatonError invalid_argument */
  open(spec: StepSpec): PromisedStep {
    const { step: outer, isCleanUp = false, branches = [] } = currentScope.getStore() ?? {};
    if (outer !== undefined && this.#own.has(outer))
      this.refuse(
        `the code of step ${outer.name} creates the step ${spec.name}; use ctx only outside of steps`,
      );
    const step = this.#stepOf(spec, this.replay.nameOf(spec.name));
    step.isCleanUp = isCleanUp;
    if (this.#yielded?.turn === step.turn) this.#outrun.add(this.#yielded.name);
    if (spec.kind === "signal") queueMicrotask(() => (this.#yielded = step));
    if (!this.#pending.isReleased)
      this.lifecycle.created(
        step,
        branches.some(({ isLost }) => isLost),
      );
    for (const { steps } of branches) steps.push(step);
    this.#moved();
    this.#pending.add(step);
    return step;
  }

  race(name: string, branches: Branches, keep: readonly unknown[]): Promise<unknown> {
    return race(this, name, branches, keep);
  }

  watchForStop(): () => void {
    const { lifecycle } = this;
    const isExempt =
      lifecycle.stopReason !== undefined || currentScope.getStore()?.isCleanUp === true;
    return () => {
      if (lifecycle.stopReason === undefined || isExempt) return;
      lifecycle.unwinds();
      throw this.#watched(new Cancelled(lifecycle.stopReason));
    };
  }

  continueAsNew(input: unknown): void {
    this.#end({ kind: "continued", value: input });
  }

  /** A misuse of `ctx` fails the function even if it is caught. */
  refuse(message: string): never {
    this.lifecycle.misused(misuse(message));
    throw this.#watched(new BatonError("invalid_argument", message));
  }

  /** Whether a wait of `#outrun` has got a signal that no step has followed. The server then names its message in a warning. */
  #hasUnansweredWait(): boolean {
    if (this.#outrun.size === 0) return false;
    const steps = [...this.replay.history.steps.values()];
    const followed = new Set(steps.map(({ after }) => after));
    return steps.some(
      ({ name, state, number }) =>
        this.#outrun.has(name) && state === "succeeded" && !followed.has(number),
    );
  }

  /** @returns whether the code may react */
  #perform(command: Exclude<Command<PromisedStep>, { readonly kind: "plan" }>): boolean {
    switch (command.kind) {
      case "start":
        this.#body.run(this).then(
          (value) => this.#end({ kind: "returned", value }),
          (error: unknown) => {
            this.#isPoisoned = isOfAbandonedReplay(error);
            this.#end({ kind: "threw", failure: failureOf(error) });
          },
        );
        return true;
      case "resolve":
        if (this.#pausesAt(command.recorded)) return false;
        this.#pending.steps.delete(command.step);
        command.step.hasResult = true;
        command.step.resolve(resultOf(command.step.spec, command.recorded, this.largeIntegers));
        return true;
      case "reject":
        this.#hasRejected = true;
        this.#pending.steps.delete(command.step);
        if (command.step.isCaught) this.lifecycle.awaited(command.step);
        command.step.reject(this.#watched(errorOf(command.recorded)));
        return true;
      case "cancel":
        for (const step of command.steps) {
          this.#pending.steps.delete(step);
          step.reject(this.#cancelled(step));
        }
        return command.steps.length > 0;
      case "record":
        return this.#begin(command.spec);
      case "recover":
        return command.step.context.runInAsyncScope(() => this.#begin(recoveryOf(command.step)));
      case "compensate": {
        const { step, result } = command;
        if (result && this.#pausesAt(result)) return false;
        const given = result
          ? resultOf(step.spec, result, this.largeIntegers)
          : keyOf(this.#options.keyPrefix, this.replay, step.name);
        const mustSettle =
          !result && this.replay.history.steps.get(step.name)?.state !== "succeeded";
        return step.context.runInAsyncScope(() =>
          this.#begin({
            ...compensationOf(this.replay.history, step, given),
            mustSettle: mustSettle || undefined,
          }),
        );
      }
    }
  }

  /**
   * Pauses the run if the code cannot get an integer of this result. An error would run the compensations of a run that only lacks an
   * option, and code that caught it would go on as if the step had failed.
   */
  #pausesAt({ name, kind, output }: RecordedStep): boolean {
    const reader = { largeIntegers: this.largeIntegers, owner: "the function" };
    const what = kind === "signal" ? "payload" : "result";
    const problem = output && integerProblem(what, String(output), reader);
    if (problem === undefined) return false;
    this.replay.reject(`The code cannot read step ${name}: ${problem}`, { isSteady: true });
    return true;
  }

  /** Opens a step that the runtime creates, and not the code: the `(failure)` record, a recovery or a compensation. */
  #begin(spec: StepSpec): false {
    const step = this.#stepOf(
      spec,
      this.replay.cursor.hasReached(spec.name) ? `${spec.name}~0` : spec.name,
    );
    this.replay.enter(step);
    return false;
  }

  #stepOf(spec: StepSpec, name: string): PromisedStep {
    const own = this.#options.intercept?.(spec, name) ?? spec;
    const step = new PromisedStep(own, name, this.replay, this.#observe);
    this.#own.add(step);
    return step;
  }

  readonly #observe = (step: PromisedStep, onResult?: unknown): void => {
    this.lifecycle.awaited(step);
    if (step.cancellation === "race" && step.hasResult)
      this.lifecycle.misused(misuse(messageOf(this.#cancelled(step))));
    if (typeof onResult !== "function") return;
    const other = this.#receivers.get(onResult) ?? step;
    const message = [other, step].find(
      ({ spec: { kind } }) => kind === "signal" || kind === "approval",
    );
    this.#receivers.set(onResult, message ?? step);
    if (other !== step && message !== undefined && isResolving(onResult))
      this.lifecycle.misused(
        misuse(
          `${message.name} would stay open if it lost Promise.race or Promise.any, and take a message that nothing reads. Use ${RACE_FORM}`,
        ),
      );
  };

  #end(ending: Ending): void {
    if (this.#pending.isReleased) return;
    this.#hasEnded = true;
    this.lifecycle.ended(ending);
    this.#moved();
  }

  #moved(): void {
    this.#moveCount += 1;
    if (!this.#pending.isUnwinding) this.#options.waiter.moved();
  }

  #cancelled({ name, cancellation }: Step): Cancelled {
    const lost = `Step ${name} has lost its race. To use a branch afterwards, pass { keep: ["its key"] } to ctx.race.`;
    return this.#watched(new Cancelled(cancellation === "race" ? lost : this.lifecycle.stopReason));
  }

  #watched<Thrown extends Error>(error: Thrown): Thrown {
    return watchRejections(error, this.#rejections);
  }
}

/** The resolving functions of a promise are built in, and have no name. */
function isResolving(given: { readonly name: string }): boolean {
  return given.name === "" && Function.prototype.toString.call(given).includes("[native code]");
}
