/**
 * A durable function in memory, driven by its history. It starts no step, so it can be repeated freely.
 *
 * A step settles only through a committed record, live and in replay alike. Records are delivered one at a time, always the earliest
 * one that an open step has, and the function runs until it waits again before the next one. So concurrent branches interleave in
 * every replay as they did the first time.
 */
import { BatonError } from "../base/errors.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import { Cancelled } from "../jobs/control-errors.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { Failures } from "./failures.ts";
import { HALT, isFinal, STOP, UNWIND } from "./fold-record.ts";
import { History, type RecordedStep } from "./history.ts";
import { currentScope, isPost, isWait, Step, trusted, type StepSpec } from "./step.ts";
import { Trail, type Changes } from "./trail.ts";

/** A function with its input. */
export interface FunctionBody extends Changes {
  readonly isStrict: boolean;
  readonly run: (replay: Replay) => Promise<unknown>;
}

export interface Ending {
  readonly kind: "returned" | "continued" | "threw";
  readonly value: unknown;
}

/** Their order does not matter, so concurrent ones can share a name. */
const VALUE_KINDS: ReadonlySet<string> = new Set(["now", "random", "uuid"]);
const STOPS: ReadonlySet<string> = new Set([STOP, UNWIND, HALT]);
/** Ends a loop that catches every refusal. */
const REFUSALS_MAX = 10_000;

export class Replay {
  readonly history: History;
  readonly trail: Trail;
  readonly failures = new Failures();
  /** Steps that the function has created, and whose results are not delivered. */
  readonly open = new Map<string, Step>();
  /** Open steps that may have to be started or cancelled. */
  readonly changed = new Set<Step>();
  /** Open steps that have no record, or that a deployment has added. */
  readonly unplaced = new Set<Step>();
  /** All steps that have a compensation. */
  readonly undoable: Step[] = [];
  /** The latest wait for each signal. */
  readonly listeners = new Map<string, Step>();
  /** Earlier ones, which nothing had awaited when the next began. */
  readonly superseded: Step[] = [];
  /** The losers of races, with the number of the record that has decided. */
  readonly cutOff = new Map<string, number>();
  /** The function has created a step, or has ended. */
  onChange: () => void = () => undefined;

  readonly #body: FunctionBody;
  readonly #fork: { readonly hidden: string | undefined } | undefined;
  /** Final records of open steps, and stops; the earliest is last. */
  readonly #ready: RecordedStep[] = [];
  /** Steps that reject without a record. */
  readonly #refused: Step[] = [];
  /** Waits whose branches have lost. Only a stop wakes those. */
  readonly #replaced: Step[] = [];
  readonly #steps = new WeakMap<Promise<unknown>, Step>();
  #after = 0;
  #delivered: Step | undefined;
  #newest: Step | undefined;
  #openedCount = 0;
  #version = 0;
  #workCount = 0;
  #refusalCount = 0;
  #ending: Ending | undefined;
  #stopReason: string | undefined;
  #mismatch: string | undefined;
  #isStrict: boolean;
  #isClosed = false;

  constructor(
    body: FunctionBody,
    fork?: { readonly of: Replay; readonly hidden: string | undefined },
  ) {
    this.#body = body;
    this.#fork = fork;
    this.#isStrict = body.isStrict;
    this.history = fork?.of.history ?? new History();
    this.trail = new Trail(this.history, body, fork?.of.trail);
    this.#notice(this.history.steps.keys());
  }

  /** The number of the latest delivered record. */
  get after(): number {
    return this.#after;
  }

  /** The step of that record. */
  get delivered(): Step | undefined {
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

  /** Why the code does not fit the history. */
  get mismatch(): string | undefined {
    return this.#mismatch;
  }

  /** Whether the function has been here before. */
  get isReplaying(): boolean {
    return this.#fork !== undefined || this.#after <= this.history.reactedTo;
  }

  start(): void {
    this.#body.run(this).then(
      (value) => this.end({ kind: "returned", value }),
      (value: unknown) => this.end({ kind: "threw", value }),
    );
  }

  /** Another replay of the same history. @param hidden a step that never ends in it */
  fork(hidden?: string): Replay {
    return new Replay(this.#body, { of: this, hidden });
  }

  end(ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    this.#moved();
  }

  reject(mismatch: string): undefined {
    this.#mismatch ??= mismatch;
  }

  /** Abandons the open steps. Only those of `begin` can follow. */
  close(): void {
    this.#isClosed = true;
    for (const steps of [this.open, this.changed, this.unplaced]) steps.clear();
  }

  add(records: readonly StepRecord[]): void {
    const names = new Set<string>();
    for (const record of records) {
      if (record.state === "reset") names.delete(record.name);
      else if (!isFinal(this.history.steps.get(record.name))) names.add(record.name);
      this.history.add(record);
    }
    this.#notice(names);
  }

  /** A step of the function's code. @throws BatonError invalid_argument */
  create(spec: StepSpec): Step {
    const { step: outer, isCleanUp = false, branches = [] } = currentScope.getStore() ?? {};
    if (outer !== undefined && this.#steps.has(outer.promise))
      this.#refuse(
        `the code of step ${outer.name} creates the step ${spec.name}; use ctx only outside of steps`,
      );
    if (spec.kind === "publish") this.trail.skipBefore(spec.name, this.#after);
    const step = new Step(spec, this.trail.nameOf(spec.name), this.#after, this.#delivered);
    if (this.#isClosed || (this.#ending?.kind === "continued" && !isCleanUp)) return step;
    if (this.isStopped || isCleanUp) step.cleanUp = isCleanUp ? "declared" : "undeclared";
    if (step.cleanUp === "undeclared" && this.#isStrict) step.cancellation = "stop";
    else if (branches.some(({ isLost }) => isLost)) step.cancellation = "race";
    else if (this.open.size > 0) this.#replace(this.open.get(this.trail.nameOf(spec.name, -1)));
    this.trail.reach(spec.name, step.name);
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
    const name = this.trail.hasReached(spec.name) ? `${spec.name}~0` : spec.name;
    return this.#open(new Step(spec, name, this.#after)).promise;
  }

  stepOf(promise: Promise<unknown>): Step | undefined {
    return this.#steps.get(promise);
  }

  /** It settles when its final record comes. */
  cancel(step: Step, why: NonNullable<Step["cancellation"]>): void {
    if (this.open.get(step.name) !== step) return;
    if (why === "race" && !step.cancellation) this.cutOff.set(step.name, this.#after);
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
    // A stop that finds no step would reach no branch of the function.
    const recorded = this.open.size === 0 ? undefined : this.#ready.at(-1);
    if (recorded === undefined || (!isForced && this.#isEarly(recorded))) return false;
    this.#ready.pop();
    // A page can end between a stop and the repair that has discarded it.
    if (this.history.steps.get(recorded.name) !== recorded) return true;
    const step = this.open.get(recorded.name);
    if (step !== undefined) this.#deliver(step, recorded);
    else if (STOPS.has(recorded.name) && !this.#isClosed) this.#stop(recorded);
    return true;
  }

  /** Ends an open step of a fork with a made-up result. */
  assume(step: Step, result: unknown): void {
    this.#forget(step);
    if (step.cancellation === undefined) step.resolve(trusted(step.spec.winner ?? result));
    else this.#rejectCancelled(step);
  }

  resultOf({ spec }: Step, recorded: RecordedStep): never {
    const { output } = recorded;
    return trusted(spec.resultOf?.(recorded) ?? (output && parseTrusted(String(output), "result")));
  }

  /** Whether added steps must end first: otherwise this record would overtake those that follow them. */
  #isEarly({ name, number, isAdded }: RecordedStep): boolean {
    if (isAdded === true || this.#isClosed) return false;
    // A step that a stop has cancelled can have its first record after that.
    if (STOPS.has(name)) return [...this.trail.missed()].some(({ after }) => after < number);
    const [first] = this.unplaced.size > 0 ? this.trail.missed() : [];
    return first !== undefined && (first.firstNumber < number || first.after === this.#after);
  }

  #notice(names: Iterable<string>): void {
    for (const name of names) {
      const recorded = this.history.steps.get(name);
      const step = this.open.get(name);
      if (step !== undefined) this.#match(step, recorded);
      else if (STOPS.has(name) && recorded !== undefined) this.#makeReady(recorded);
      else this.trail.expect(name);
    }
  }

  /** @param earlier an open step with the name of a new one */
  #replace(earlier: Step | undefined): void {
    if (earlier === undefined || earlier.name === this.#fork?.hidden) return;
    const { kind, name } = earlier.spec;
    if (
      VALUE_KINDS.has(kind) ||
      isPost(kind) ||
      (isWait(kind) && earlier.cancellation !== undefined)
    )
      return;
    const hasLost =
      earlier.loss !== undefined || (earlier.isInPlainRace && earlier.after !== this.#after);
    if (isWait(kind) && hasLost) return this.cancel(earlier, "replaced");
    const advice = isWait(kind)
      ? 'await one promise in both places, or use ctx.race("name", { first: () => …, second: () => … }), which cancels its losers'
      : `give each its own name, such as \`${name} \${item.id}\``;
    this.#refuse(`two steps named ${name} run at the same time; ${advice}`);
  }

  #open(step: Step): Step {
    this.#newest = step;
    this.#openedCount += 1;
    this.#steps.set(step.promise, step);
    this.open.set(step.name, step);
    if (step.isWork) this.#workCount += 1;
    this.#match(step, this.history.steps.get(step.name));
    this.#moved();
    return step;
  }

  #moved(): void {
    this.#version += 1;
    if (this.#delivered !== undefined && !this.#isClosed) this.#delivered.isBypassed = false;
    this.onChange();
  }

  #forget(step: Step): void {
    this.#version += 1;
    this.open.delete(step.name);
    this.changed.delete(step);
    this.unplaced.delete(step);
    if (step.isWork) this.#workCount -= 1;
  }

  #deliver(step: Step, recorded: RecordedStep): void {
    const { state, number, isAdded = false } = recorded;
    const { cancellation } = step;
    this.#forget(step);
    if (!isAdded) [this.#after, this.#delivered] = [number, step];
    step.isBypassed =
      this.#newest?.after !== step.after ||
      this.#openedCount > step.openedCount ||
      this.#ending !== undefined;
    // A stopped run passes over added steps.
    const isDone =
      state === "succeeded" || state === "skipped" || (isAdded && state === "cancelled");
    if (isDone && (cancellation === undefined || (cancellation === "race" && step.loss !== "lost")))
      return step.resolve(this.resultOf(step, recorded));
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

  #rejectCancelled(step: Step): void {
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
    [this.#after, this.#delivered, this.#refusalCount] = [number, undefined, 0];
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

  #match(step: Step, recorded: RecordedStep | undefined): void {
    const { kind, target = "" } = step.spec;
    if (recorded === undefined || recorded.isAdded === true) this.unplaced.add(step);
    else this.unplaced.delete(step);
    if (recorded !== undefined) step.attached = undefined;
    if (
      recorded !== undefined &&
      (recorded.kind !== kind || (recorded.target !== target && kind !== "failure"))
    ) {
      const was = `${recorded.kind} ${recorded.target}`.trim();
      this.reject(
        `Step ${step.name} is recorded as "${was}", but the code makes it "${`${kind} ${target}`.trim()}".`,
      );
    } else if (recorded === undefined || !isFinal(recorded)) this.changed.add(step);
    else if (step.name !== this.#fork?.hidden) this.#makeReady(recorded);
  }

  #makeReady(recorded: RecordedStep): void {
    let [low, high] = [0, this.#ready.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (rankOf(this.#ready[middle] ?? recorded) > rankOf(recorded)) low = middle + 1;
      else high = middle;
    }
    this.#ready.splice(low, 0, recorded);
  }

  #refuse(message: string): never {
    throw this.failures.misuse(new BatonError("invalid_argument", message));
  }
}

function rankOf({ number, isAdded }: RecordedStep): number {
  return isAdded === true ? number - 2 ** 30 : number;
}
