/** A function of the older form in memory: its steps with their promises, and the forks by which its runtime looks ahead. */
import { BatonError } from "../../base/errors.ts";
import { trusted } from "../../base/trusted.ts";
import { Cancelled } from "../../jobs/control-errors.ts";
import { resultOf } from "../compensation.ts";
import { HALT, UNWIND } from "../core/fold-record.ts";
import type { History, RecordedStep } from "../core/history.ts";
import { Replay, STOPS } from "../core/replay.ts";
import { isPost, isValue, isWait, type StepSpec } from "../core/step.ts";
import { currentScope, type ProgramOptions } from "../program.ts";
import { Failures } from "./failures.ts";
import { LegacyStep, type LegacySpec } from "./step.ts";
import type { Changes } from "../core/cursor.ts";

/** A function with its input. */
export interface LegacyBody extends Changes, Pick<ProgramOptions, "intercept"> {
  readonly isStrict: boolean;
  readonly run: (replay: LegacyReplay) => Promise<unknown>;
}

export interface Ending {
  readonly kind: "returned" | "continued" | "threw";
  readonly value: unknown;
}

/** Ends a loop that catches every refusal. */
const REFUSALS_MAX = 10_000;

export class LegacyReplay extends Replay<LegacyStep> {
  readonly failures = new Failures();
  /** All steps that have a compensation. */
  readonly undoable: LegacyStep[] = [];
  /** The latest wait for each signal. */
  readonly listeners = new Map<string, LegacyStep>();
  /** Earlier ones, which nothing had awaited when the next began. */
  readonly superseded: LegacyStep[] = [];
  /** The losers of races, with the number of the record that has decided. */
  readonly cutOff = new Map<string, number>();
  /** The function has created a step, or has ended. */
  onChange: () => void = () => undefined;

  readonly #body: LegacyBody;
  readonly #fork: { readonly hidden: string | undefined } | undefined;
  /** Steps that reject without a record. */
  readonly #refused: LegacyStep[] = [];
  /** Waits whose branches have lost. Only a stop wakes those. */
  readonly #replaced: LegacyStep[] = [];
  readonly #steps = new WeakMap<Promise<unknown>, LegacyStep>();
  #delivered: LegacyStep | undefined;
  #newest: LegacyStep | undefined;
  #openedCount = 0;
  #version = 0;
  #workCount = 0;
  #refusalCount = 0;
  #ending: Ending | undefined;
  #stopReason: string | undefined;
  #isStrict: boolean;
  #isClosed = false;

  constructor(
    history: History,
    body: LegacyBody,
    fork?: { readonly of: LegacyReplay; readonly hidden: string | undefined },
  ) {
    super(history, body, fork?.of.cursor);
    this.#body = body;
    this.#fork = fork;
    this.#isStrict = body.isStrict;
  }

  /** The step of the latest delivered record. */
  get delivered(): LegacyStep | undefined {
    return this.#delivered;
  }

  /** Grows whenever the function moves. */
  get version(): number {
    return this.#version;
  }

  get ending(): Ending | undefined {
    return this.#ending;
  }

  get hasWork(): boolean {
    return this.#workCount > 0;
  }

  /** Whether a stop was delivered. */
  get isStopped(): boolean {
    return this.#stopReason !== undefined;
  }

  override get isReplaying(): boolean {
    return this.#fork !== undefined || super.isReplaying;
  }

  start(): void {
    this.#body.run(this).then(
      (value) => this.end({ kind: "returned", value }),
      (value: unknown) => this.end({ kind: "threw", value }),
    );
  }

  /** Another replay of the same history. @param hidden a step that never ends in it */
  fork(hidden?: string): LegacyReplay {
    return new LegacyReplay(this.history, this.#body, { of: this, hidden });
  }

  end(ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    this.#moved();
  }

  /** Abandons the open steps. Only those of `begin` can follow. */
  override close(): void {
    this.#isClosed = true;
    super.close();
  }

  /** A step of the function's code. @throws BatonError invalid_argument */
  create(spec: LegacySpec): LegacyStep {
    const { step: outer, isCleanUp = false, branches = [] } = currentScope.getStore() ?? {};
    if (outer instanceof LegacyStep && this.#steps.has(outer.promise))
      this.#refuse(
        `the code of step ${outer.name} creates the step ${spec.name}; use ctx only outside of steps`,
      );
    if (spec.kind === "publish") this.cursor.skipBefore(spec.name, this.after);
    const step = this.#newStep(spec, this.nameOf(spec.name), this.#delivered);
    if (this.#isClosed || (this.#ending?.kind === "continued" && !isCleanUp)) return step;
    if (this.isStopped || isCleanUp) step.cleanUp = isCleanUp ? "declared" : "undeclared";
    if (step.cleanUp === "undeclared" && this.#isStrict) step.cancellation = "stop";
    else if (branches.some(({ isLost }) => isLost)) step.cancellation = "race";
    else if (this.open.size > 0) this.#replace(this.open.get(this.cursor.nameOf(spec.name, -1)));
    if (!this.claim(step)) return step;
    if (spec.undo !== undefined) this.undoable.push(step);
    if (step.cancellation !== undefined && !this.history.steps.has(step.name)) {
      this.#refused.push(step);
      this.#moved();
      return step;
    }
    // It has started before its function became strict.
    if (step.cancellation === "stop") step.cancellation = undefined;
    for (const { steps } of branches) steps.push(step);
    if (spec.kind === "signal") {
      const previous = this.listeners.get(spec.name);
      if (!this.history.steps.has(step.name)) step.previous = previous;
      if (previous?.promise.observerCount === 0) this.superseded.push(previous);
      this.listeners.set(spec.name, step);
      // A race that is already won lets the function go on without a record.
      queueMicrotask(() => (step.openedCount = this.#openedCount));
    }
    return this.#open(step);
  }

  /** A step of the runtime, after `close`. */
  begin(spec: StepSpec): Promise<never> {
    const name = this.cursor.hasReached(spec.name) ? `${spec.name}~0` : spec.name;
    return this.#open(this.#newStep(spec, name)).promise;
  }

  stepOf(promise: Promise<unknown>): LegacyStep | undefined {
    return this.#steps.get(promise);
  }

  /** It settles when its final record comes. */
  cancel(step: LegacyStep, why: NonNullable<LegacyStep["cancellation"]>): void {
    if (this.open.get(step.name) !== step) return;
    if (why === "race" && !step.cancellation) this.cutOff.set(step.name, this.after);
    if (why === "race") step.mayFinish = false;
    if (step.cancellation !== "stop") step.cancellation = why;
    this.changed.add(step);
  }

  /** @returns a function that throws a stop which has come since this call, for code that no step would tell of it */
  watchForStop(): () => void {
    const isExempt = this.isStopped || currentScope.getStore()?.isCleanUp === true;
    return () => {
      if (this.isStopped && !isExempt) throw this.failures.watch(new Cancelled(this.#stopReason));
    };
  }

  /** Lets the function go on by one record. @param isForced also past steps that it has missed @returns false if there is none */
  deliverNext(isForced = false): boolean {
    if (this.#refused.length > 0 && !this.#isClosed) return this.#rejectRefused();
    const recorded = this.upcoming;
    if (recorded === undefined || (!isForced && this.#isEarly(recorded))) return false;
    const step = this.take();
    if (step !== undefined) this.#deliver(step, recorded);
    else if (STOPS.has(recorded.name) && !this.#isClosed) this.#stop(recorded);
    return true;
  }

  /** Ends an open step of a fork with a made-up result. */
  assume(step: LegacyStep, result: unknown): void {
    this.forget(step, "drop");
    if (step.cancellation === undefined) step.resolve(trusted(step.spec.winner ?? result));
    else this.#rejectCancelled(step);
  }

  override forget(step: LegacyStep, event: "deliver" | "drop"): void {
    super.forget(step, event);
    this.#version += 1;
    if (step.isWork) this.#workCount -= 1;
  }

  protected override match(step: LegacyStep, recorded: RecordedStep | undefined): void {
    super.match(step, recorded);
    if (recorded?.isAdded === true) this.unrecorded.add(step);
  }

  protected override makeReady(recorded: RecordedStep): void {
    // The constructor of the base class notices stops before this class has its fields.
    if (STOPS.has(recorded.name) || recorded.name !== this.#fork?.hidden) super.makeReady(recorded);
  }

  /** The end of an added step is delivered before all other records. */
  protected override rankOf({ number, isAdded }: RecordedStep): number {
    return isAdded === true ? number - 2 ** 30 : number;
  }

  #newStep(spec: LegacySpec, name: string, cause?: LegacyStep): LegacyStep {
    const own = this.#fork === undefined ? this.#body.intercept?.(spec, name) : undefined;
    return new LegacyStep(own ?? spec, name, this, cause);
  }

  /** Whether added steps must end first: otherwise this record would overtake those that follow them. */
  #isEarly({ name, number, isAdded }: RecordedStep): boolean {
    if (isAdded === true || this.#isClosed) return false;
    // A step that a stop has cancelled can have its first record after that.
    if (STOPS.has(name)) return [...this.cursor.missed()].some(({ after }) => after < number);
    const [first] = this.unrecorded.size > 0 ? this.cursor.missed() : [];
    return first !== undefined && (first.firstNumber < number || first.after === this.after);
  }

  /** @param earlier an open step with the name of a new one */
  #replace(earlier: LegacyStep | undefined): void {
    if (earlier === undefined || earlier.name === this.#fork?.hidden) return;
    const { kind, name } = earlier.spec;
    if (isValue(kind) || isPost(kind) || (isWait(kind) && earlier.cancellation !== undefined))
      return;
    const hasLost =
      earlier.loss !== undefined || (earlier.isInPlainRace && earlier.after !== this.after);
    if (isWait(kind) && hasLost) return this.cancel(earlier, "replaced");
    const advice = isWait(kind)
      ? 'await one promise in both places, or use ctx.race("name", { first: () => …, second: () => … }), which cancels its losers'
      : `give each its own name, such as \`${name} \${item.id}\``;
    this.#refuse(`two steps named ${name} run at the same time; ${advice}`);
  }

  #open(step: LegacyStep): LegacyStep {
    this.#newest = step;
    this.#openedCount += 1;
    this.#steps.set(step.promise, step);
    if (step.isWork) this.#workCount += 1;
    this.enter(step);
    this.#moved();
    return step;
  }

  #moved(): void {
    this.#version += 1;
    if (this.#delivered !== undefined && !this.#isClosed) this.#delivered.isBypassed = false;
    this.onChange();
  }

  #deliver(step: LegacyStep, recorded: RecordedStep): void {
    const { state, number, isAdded = false } = recorded;
    const { cancellation } = step;
    if (!isAdded) [this.after, this.#delivered] = [number, step];
    step.isBypassed =
      this.#newest?.after !== step.after ||
      this.#openedCount > step.openedCount ||
      this.#ending !== undefined;
    // A stopped run passes over added steps.
    const isDone =
      state === "succeeded" || state === "skipped" || (isAdded && state === "cancelled");
    if (isDone && (cancellation === undefined || (cancellation === "race" && step.loss !== "lost")))
      return step.resolve(resultOf(step.spec, recorded));
    const { fallback } = step.spec;
    if (cancellation === undefined && fallback && recorded.error?.code === "signal_timed_out")
      return step.resolve(trusted(fallback.value));
    // Nothing awaits a reply or a published value, and a loop over messages would never notice.
    if (isPost(step.spec.kind))
      return this.end({ kind: "threw", value: this.failures.of(step, recorded) });
    if (cancellation === undefined) return step.reject(this.failures.of(step, recorded));
    this.failures.noteCancelled(recorded);
    this.#rejectCancelled(step);
  }

  #rejectCancelled(step: LegacyStep): void {
    if (step.cancellation === "replaced") return void this.#replaced.push(step);
    const lost = `Step ${step.name} has lost its race. To use a branch afterwards, pass { keep: ["its key"] } to ctx.race.`;
    const reason = step.cancellation === "stop" ? this.#stopReason : lost;
    step.reject(this.failures.watch(new Cancelled(reason)));
  }

  #rejectRefused(): true {
    const steps = this.#refused.splice(0);
    this.#refusalCount += 1;
    if (this.#refusalCount < REFUSALS_MAX) for (const step of steps) this.#rejectCancelled(step);
    else if (this.isStopped) this.end({ kind: "returned", value: undefined });
    return true;
  }

  #stop({ name, number, error }: RecordedStep): void {
    if (this.isStopped && name !== HALT) return;
    [this.after, this.#delivered, this.#refusalCount] = [number, undefined, 0];
    this.#version += 1;
    this.#stopReason ??= error?.message ?? "Another branch of the function has failed.";
    this.#isStrict ||= name === HALT;
    for (const step of this.open.values()) {
      if (step.cleanUp === "declared") continue;
      const isReaction = this.history.steps.get(step.lineage.cause?.name ?? "")?.state === "failed";
      if (name === UNWIND && !this.#isStrict && step.isWork && !step.cancellation) {
        if (isReaction) step.cleanUp = "presumed";
        // Another run may never answer.
        step.mayFinish = step.spec.kind !== "ask" && step.spec.kind !== "join";
      }
      this.cancel(step, "stop");
    }
    for (const step of this.#replaced.splice(0))
      step.reject(this.failures.watch(new Cancelled(this.#stopReason)));
  }

  #refuse(message: string): never {
    throw this.failures.misuse(new BatonError("invalid_argument", message));
  }
}
