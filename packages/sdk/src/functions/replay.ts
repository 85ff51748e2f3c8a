/**
 * A durable function in memory, driven by its history.
 *
 * A step settles only through a committed record, live and in replay alike. Records are delivered one at a time, always the earliest
 * one that an open step has, and the function runs until it waits again before the next one. So concurrent branches interleave in
 * every replay as they did the first time.
 */
import { deferred, type Deferred } from "../base/deferred.ts";
import { BatonError } from "../base/errors.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import { Cancelled } from "../jobs/control-errors.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { wireError } from "../worker/job-error.ts";
import { FAILURE, History, isFinal, STOP, type RecordedStep } from "./history.ts";
import { currentStep } from "./step-attempt.ts";
import { StepFailed } from "./step-failed.ts";
import { Step, type StepSpec } from "./step.ts";
import { watchRejections } from "./unhandled-failures.ts";

/** Their order does not matter, so concurrent ones can share a name. */
const VALUE_KINDS: ReadonlySet<string> = new Set(["now", "random", "uuid"]);

/** Of runs that have ended with unfinished compensations. */
export const LEFTOVER_CODES: ReadonlySet<string> = new Set([
  "compensation_failed",
  "child_compensation_failed",
]);

export class Replay {
  readonly history = new History();
  /** Steps that the function has created, and whose results are not delivered. */
  readonly open = new Map<string, Step>();
  /** Open steps that may have to be started or cancelled. */
  readonly changed = new Set<Step>();
  /** Steps that have succeeded and have a compensation, with the numbers of their records. */
  readonly undoable: { readonly step: Step; readonly result: never; readonly number: number }[] =
    [];
  /** Failures that were delivered. */
  readonly failed: { readonly step: Step; readonly error: StepFailed }[] = [];
  /** Promises of the function that have rejected with the error of a step, and that nothing awaits. */
  readonly unhandled = new Map<Promise<unknown>, unknown>();
  /** The failure of a child run that was cancelled and could not undo its steps. The function has only seen `Cancelled`. */
  leftover: StepFailed | undefined;
  /** The function continues as new, so further steps are ignored. */
  isHalted = false;
  /** The latest delivered record. */
  last: RecordedStep | undefined;
  /** Why the code does not fit the history. Nothing is delivered from then on. */
  mismatch: string | undefined;
  /** A misuse of `ctx`, which fails the function even if it is caught. */
  fault: BatonError | undefined;
  onStep: () => void = () => undefined;

  /** Final records of open steps, and the stop; the earliest is last. */
  readonly #ready: RecordedStep[] = [];
  readonly #counts = new Map<string, number>();
  readonly #created = new Set<string>();
  readonly #steps = new WeakMap<Promise<unknown>, Step>();
  #workCount = 0;
  #closing: Deferred<void> | undefined;
  #isClosed = false;

  /** Whether the function has been here before. */
  get isReplaying(): boolean {
    return (this.last?.number ?? 0) <= this.history.reactedTo;
  }

  /** Recorded steps that the function has not created. */
  get unused(): readonly RecordedStep[] {
    return [...this.history.steps.values()].filter(
      ({ name }) => !this.#created.has(name) && name !== STOP && name !== FAILURE,
    );
  }

  add(records: readonly StepRecord[]): void {
    const names = new Set<string>();
    for (const record of records) {
      if (record.state === "reset" || !isFinal(this.history.steps.get(record.name)))
        names.add(record.name);
      this.history.add(record);
    }
    // A page can end between a stop and the repair that has discarded it.
    const stopIndex = this.#ready.findIndex(({ name }) => name === STOP);
    if (stopIndex >= 0 && names.has(STOP)) this.#ready.splice(stopIndex, 1);
    for (const name of names) {
      const recorded = this.history.steps.get(name);
      const step = this.open.get(name);
      if (step !== undefined) this.#match(step, recorded);
      else if (name === STOP && recorded !== undefined) this.#makeReady(recorded);
    }
  }

  /** @throws BatonError invalid_argument */
  create(spec: StepSpec): Promise<never> {
    const outer = currentStep.getStore();
    if (outer !== undefined && this.#steps.has(outer.promise))
      this.#refuse(
        `the code of step ${outer.name} creates the step ${spec.name}; use ctx only outside of steps`,
      );
    const count = (this.#counts.get(spec.name) ?? 0) + 1;
    if (this.open.has(numbered(spec.name, count - 1)) && !VALUE_KINDS.has(spec.kind))
      this.#refuse(
        `two steps named ${spec.name} run at the same time; give each its own name, such as \`${spec.name} \${item.id}\`, or use ctx.race`,
      );
    const step = new Step(spec, numbered(spec.name, count), this.last?.number ?? 0);
    if (
      (this.#isClosed || this.isHalted) &&
      spec.compensates === undefined &&
      spec.name !== FAILURE
    )
      return step.promise;
    this.#counts.set(spec.name, count);
    this.#created.add(step.name);
    this.#steps.set(step.promise, step);
    this.open.set(step.name, step);
    if (step.isWork) this.#workCount += 1;
    this.#match(step, this.history.steps.get(step.name));
    this.onStep();
    return step.promise;
  }

  /** Cancels the loser of a race, if it is a step. @returns that step */
  drop(promise: Promise<unknown>): Step | undefined {
    const step = this.#steps.get(promise);
    if (step !== undefined && this.open.get(step.name) === step) this.#cancel(step, "race");
    return step;
  }

  /** Resolves when no step or call is open. Waits are abandoned then, and only compensations can follow. */
  close(): Promise<void> {
    this.#closing = deferred();
    this.onStep();
    return this.#closing.promise;
  }

  /** Lets the function go on by one record. @returns false if there is none */
  deliverNext(): boolean {
    if (this.#closing !== undefined && !this.#isClosed && this.#workCount === 0) {
      this.#isClosed = true;
      this.open.clear();
      this.changed.clear();
      this.#closing.resolve();
      return true;
    }
    // A stop that finds no step would reach no branch of the function.
    const recorded = this.open.size === 0 ? undefined : this.#ready.pop();
    if (recorded === undefined) return false;
    const step = this.open.get(recorded.name);
    if (step !== undefined || recorded.name === STOP) this.last = recorded;
    if (step !== undefined) this.#deliver(step, recorded);
    else if (recorded.name === STOP && !this.#isClosed)
      for (const one of this.open.values()) this.#cancel(one, "stop");
    return true;
  }

  #deliver(step: Step, recorded: RecordedStep): void {
    this.open.delete(step.name);
    this.changed.delete(step);
    if (step.isWork) this.#workCount -= 1;
    const { state, output } = recorded;
    const isDone = state === "succeeded" || state === "skipped";
    const { resultOf, undo } = step.spec;
    const result = isDone
      ? resultFrom(resultOf ? resultOf(recorded) : output && parseTrusted(String(output), "result"))
      : undefined;
    // The function may change its own copy.
    if (state === "succeeded" && undo !== undefined)
      this.undoable.push({
        step,
        result: resultFrom(structuredClone(result)),
        number: recorded.number,
      });
    if (isDone && step.cancellation !== "stop") return step.resolve(resultFrom(result));
    const error = this.#errorOf(step, recorded);
    watchRejections(error, this.unhandled);
    step.reject(error);
  }

  #errorOf(step: Step, recorded: RecordedStep): Error {
    const error = new StepFailed(
      step.name,
      recorded.error ?? wireError("cancelled", "It was cancelled."),
    );
    if (step.cancellation === undefined) {
      this.failed.push({ step, error });
      return error;
    }
    if (recorded.kind === "workflow" && LEFTOVER_CODES.has(error.code)) this.leftover ??= error;
    const stop = this.history.steps.get(STOP)?.error?.message;
    return new Cancelled(
      step.cancellation === "stop" ? stop : `Step ${step.name} has lost its race.`,
    );
  }

  #match(step: Step, recorded: RecordedStep | undefined): void {
    const { kind, target = "" } = step.spec;
    if (
      recorded !== undefined &&
      (recorded.kind !== kind || (recorded.target !== target && kind !== "failure"))
    ) {
      const was = `${recorded.kind} ${recorded.target}`.trim();
      this.mismatch ??= `Step ${step.name} is recorded as "${was}", but the code makes it "${`${kind} ${target}`.trim()}".`;
    } else if (recorded !== undefined && isFinal(recorded)) this.#makeReady(recorded);
    else this.changed.add(step);
  }

  #cancel(step: Step, why: "stop" | "race"): void {
    if (step.cancellation !== "stop") step.cancellation = why;
    this.changed.add(step);
  }

  #makeReady(recorded: RecordedStep): void {
    let [low, high] = [0, this.#ready.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ready[middle]?.number ?? 0) > recorded.number) low = middle + 1;
      else high = middle;
    }
    this.#ready.splice(low, 0, recorded);
  }

  #refuse(message: string): never {
    const error = new BatonError("invalid_argument", message);
    this.fault ??= error;
    throw error;
  }
}

function numbered(name: string, count: number): string {
  return count === 1 ? name : `${name}~${count}`;
}

/** The function states the type of a result; it is trusted, not checked. */
function resultFrom(value: unknown): never {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- See above.
  return value as never;
}
