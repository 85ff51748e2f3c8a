/**
 * The rules of `workflow({ run })`: all that happens between its steps. Whenever no record is left to deliver, it decides whether
 * the code fits the history, whether branches must unwind, and whether the function is over.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

import { warnOnce } from "../../base/warn-once.ts";
import { Fatal } from "../../jobs/control-errors.ts";
import { messageOf } from "../../worker/job-error.ts";
import { failureOf } from "../core/failure.ts";
import { FAILURE, HALT, SECOND_STOP, STOP, UNWIND } from "../core/fold-record.ts";
import { KeptEffects, shiftedLoop } from "../core/kept-effects.ts";
import type { History } from "../core/history.ts";
import type { Intent } from "../core/scheduler.ts";
import { isAction } from "../core/step.ts";
import type { FunctionEnd } from "../core/undoing.ts";
import { keyOf } from "../core/step-keys.ts";
import type { Program, ProgramOptions } from "../program.ts";
import { warningsOf } from "./check-warnings.ts";
import { compensate, type Undoing } from "./compensation.ts";
import { reviewCode, reviewRetry, THREW_AFTER } from "./deployment.ts";
import { fail, succeed, type Failure } from "./finish.ts";
import { anything, awaitsOther, lookAhead } from "./look-ahead.ts";
import { LegacyReplay, type Ending, type LegacyBody } from "./replay.ts";
import type { LegacyStep } from "./step.ts";
import { passOnSignal } from "./unread-signals.ts";
import { cleanUpOf, STRICT_ADVICE } from "./unwinding.ts";

export interface LegacyOptions extends ProgramOptions, Pick<Undoing, "late"> {
  /** Before a mismatch counts: how long a branch may await something that is no step. */
  readonly mismatchDelayMs: number;
}

const HAS_FAILED = "The run has failed and begun its compensations, but the code no longer fails.";
const UNSTEADY =
  "Two replays of the code have taken different paths. Move clocks, random numbers and I/O into steps.";

/** Each costs a replay. Later ones only close the past. */
const CLEARED_MAX = 20;
const THROWS =
  "The code throws outside of its steps, perhaps on a result that older code has recorded. Deploy a fix, or cancel the run to compensate it:";

export class LegacyProgram implements Program {
  readonly replay: LegacyReplay;
  readonly rules: string;
  /** The reason of a pause that waits for a marker. */
  departure: string | undefined;
  readonly #options: LegacyOptions;
  readonly #isStrict: boolean;
  #phase: "new" | "running" | "closed" = "new";
  #atEnd: Omit<Failure, "isStrict"> | undefined;
  #end: FunctionEnd | undefined;
  #reviewedVersion = -1;
  #effects: KeptEffects | undefined;
  /** While the code is behind its history: the only steps that may start. */
  #added: ReadonlySet<string> | undefined;
  /** Steps that are known to be clean-up. */
  #cleanUp: ReadonlySet<string> = new Set();
  #hasWarned = false;
  /** Steps of `ctx.cleanup` that are known not to react to a faulty deployment. */
  readonly #cleared = new Set<LegacyStep>();

  constructor(history: History, body: LegacyBody, options: LegacyOptions) {
    const replay = new LegacyReplay(history, body);
    this.replay = replay;
    this.rules = body.isStrict ? "strict" : "lenient";
    this.#options = options;
    this.#isStrict = body.isStrict;
    replay.onChange = () => {
      if (replay.ending) this.#atEnd ??= { last: replay.delivered, wasStopped: replay.isStopped };
      options.waiter.moved();
    };
  }

  get end(): FunctionEnd | undefined {
    const { mismatch } = this.replay;
    return mismatch === undefined ? this.#end : { kind: "mismatch", value: mismatch };
  }

  /** Whether it waits for something that no record brings. */
  get awaitsOther(): boolean {
    return this.#phase === "closed" ? this.replay.open.size === 0 : awaitsOther(this.replay);
  }

  intentOf(step: LegacyStep): Intent {
    if (this.#phase !== "closed" && !this.#admits(step)) return "hold";
    const goesOn =
      step.cleanUp === "presumed" || (step.mayFinish && !this.replay.history.steps.has(STOP));
    // Release 0.2 cancelled such a step, and a function may rely on that. A reaction to the error is meant to finish.
    if (goesOn && step.cleanUp === undefined && !step.isPassedOver)
      warnOnce(
        `A function has thrown while its step ${step.name} is open, and that step still finishes`,
        "To cancel open steps when the function throws, set strict: true in workflow(), or use durable().",
      );
    return step.isPassedOver || (step.cancellation !== undefined && !goesOn) ? "cancel" : "start";
  }

  stall(message: string): void {
    this.replay.end({ kind: "threw", value: new Fatal(message, { code: "function_stalled" }) });
  }

  keepResult({ name }: LegacyStep, result: Promise<unknown>): void {
    this.#options.late.add(this.#undoing.keyOf(name), result);
  }

  warnings(): Promise<readonly string[]> {
    return warningsOf(this.replay);
  }

  /** Does the next thing. @returns when the function has reacted; undefined if only steps can go on */
  advance(): Promise<unknown> | undefined {
    const { replay } = this;
    if (this.end !== undefined) return undefined;
    if (this.#phase === "new") {
      this.#phase = "running";
      replay.start();
      return nextTurn();
    }
    const { ending, cursor } = replay;
    // Waits that a function has left behind are not delivered.
    const isOver =
      this.#phase === "running" && this.#hasSucceeded() && cursor.firstMissed === undefined;
    if (!isOver && replay.deliverNext()) return nextTurn();
    if (this.#phase === "closed") return undefined;
    if (cursor.firstMissed === undefined) this.#added = undefined;
    else if (awaitsOther(replay)) return void (this.#added = new Set());
    else return this.#reviewedVersion === replay.version ? undefined : this.#reviewCode();
    if (this.#options.undo !== undefined) return awaitsOther(replay) ? undefined : this.#undoOne();
    if (ending === undefined && replay.history.steps.has(FAILURE) && !awaitsOther(replay))
      return replay.reject(HAS_FAILED);
    const shifted = shiftedLoop(replay);
    if (shifted !== undefined) return replay.reject(shifted);
    return (
      (ending && this.#conclude(ending)) ??
      this.#reviewRetry() ??
      this.#reviewCleanUp() ??
      this.#reviewSteps()
    );
  }

  get #undoing(): Undoing {
    const [{ replay }, { late, keyPrefix }] = [this, this.#options];
    return { replay, late, keyOf: (step) => keyOf(keyPrefix, replay, step) };
  }

  /** Whether a step may start, or get its first record. */
  #admits(step: LegacyStep): boolean {
    if (step.previous !== undefined) return false;
    return this.#added?.has(step.name) ?? this.#options.undo === undefined;
  }

  #hasSucceeded(): boolean {
    const { ending, hasWork, failures, history } = this.replay;
    if (ending === undefined || ending.kind === "threw" || hasWork) return false;
    return failures.hidden === undefined && !history.steps.has(STOP);
  }

  #conclude({ kind, value }: Ending): Promise<unknown> | undefined {
    const { replay } = this;
    const { steps } = replay.history;
    const hasFailed = steps.has(FAILURE);
    if (kind !== "threw" && this.#hasSucceeded())
      return hasFailed
        ? replay.reject(HAS_FAILED)
        : this.#close(succeed(this.#undoing, kind, value));
    if (kind !== "threw" && replay.hasWork && !hasFailed) return undefined;
    const error = kind === "threw" ? value : replay.failures.hidden;
    const mustPause = this.#mayStemFromDeployment(error);
    if (mustPause) this.departure = `${THROWS} ${messageOf(error)}`;
    if (!this.#closePast(mustPause)) return undefined;
    if (this.departure !== undefined) return replay.reject(this.departure);
    if (replay.open.size > 0 && !hasFailed)
      return void (replay.isStopped || replay.cursor.mark(UNWIND));
    const { last, wasStopped = false } = this.#atEnd ?? {};
    const thrown = kind === "threw" || error !== undefined ? { error } : undefined;
    return this.#close(fail(this.#undoing, { thrown, last, wasStopped, isStrict: this.#isStrict }));
  }

  /** Notes the step that may have been on the way out of the error. @returns whether that is committed */
  #closePast(mustPause: boolean): boolean {
    const { cursor, history } = this.replay;
    const { last } = this.#atEnd ?? {};
    if (last === undefined || this.isEnding || !isAction(last.spec.kind)) return true;
    if (!mustPause && last.cleanUp !== "declared") return true;
    return cursor.mark(THREW_AFTER + last.name) && history.steps.has(THREW_AFTER + last.name);
  }

  /** Compensating for such an error would turn a bad deployment into refunds. */
  #mayStemFromDeployment(error: unknown, { failures } = this.replay): boolean {
    if (failureOf(error).kind !== "bug" && !failures.isMisused) return false;
    return this.#isAtRisk();
  }

  #isAtRisk(): boolean {
    const { history, undoable } = this.replay;
    if (this.#options.isCodeChanged() !== true || this.isEnding) return false;
    return undoable.some(({ name }) => history.steps.get(name)?.state === "succeeded");
  }

  /** Pauses before the clean-up that a faulty deployment would cause, such as an `unlock` in `finally`. */
  #reviewCleanUp(): Promise<unknown> | undefined {
    const { replay } = this;
    const steps = [...replay.unrecorded].filter(
      (step) => step.cleanUp === "declared" && isAction(step.spec.kind) && !this.#cleared.has(step),
    );
    if (steps.length === 0 || this.#cleared.size >= CLEARED_MAX || !this.#isAtRisk())
      return undefined;
    for (const step of steps) this.#cleared.add(step);
    // Only the clean-up gets made-up results, which no other code has seen.
    const assumed = ({ open }: LegacyReplay): LegacyStep[] =>
      [...open.values()].filter(({ cleanUp }) => cleanUp === "declared");
    const errorWith = async (result: unknown): Promise<string | undefined> => {
      const { fork } = await lookAhead(replay, { assumed, result });
      const { kind, value } = fork.ending ?? {};
      return kind === "threw" && this.#mayStemFromDeployment(value, fork)
        ? messageOf(value)
        : undefined;
    };
    // An error that is already on its way does not depend on these results.
    return errorWith(anything()).then(async (message) => {
      if (message !== undefined && message === (await errorWith(undefined)))
        replay.reject(`${THROWS} ${message}`);
    });
  }

  /** Whether the run only cleans up. */
  get isEnding(): boolean {
    const { steps } = this.replay.history;
    return (
      this.#options.undo !== undefined || [STOP, UNWIND, FAILURE].some((one) => steps.has(one))
    );
  }

  #undoOne(): Promise<unknown> {
    const { undo } = this.#options;
    const steps = this.replay.undoable.filter(({ name }) => name === undo);
    const warning =
      steps.length > 0 ? undefined : `Cannot undo ${undo}: the code does not reach that step.`;
    this.replay.close();
    const undone = compensate({ ...this.#undoing, isRequested: true }, steps);
    return this.#close(undone.then(() => ({ kind: "stopped", warning })));
  }

  #close(finishing: Promise<FunctionEnd>): Promise<unknown> {
    this.#phase = "closed";
    void finishing.then((end) => {
      this.#end = end;
      this.#options.waiter.moved();
    });
    return nextTurn();
  }

  async #reviewCode(): Promise<unknown> {
    const { replay } = this;
    const { version } = replay;
    const verdict = await reviewCode(replay, this.isEnding);
    const isDoubtful = verdict.kind === "mismatch" || verdict.removed.length > 0;
    if (isDoubtful && !replay.ending && version === replay.version)
      await this.#options.waiter.wait(this.#options.mismatchDelayMs);
    if (version !== replay.version) return nextTurn();
    if (verdict.kind === "mismatch")
      return this.#options.undo === undefined ? replay.reject(verdict.reason) : this.#undoOne();
    for (const name of verdict.removed) replay.cursor.mark(`(removed) ${name}`);
    const isBlocked = [...replay.unrecorded].some(({ name }) => verdict.added.has(name));
    // After a reordering, later records lead to the missed steps.
    if (!isBlocked && replay.deliverNext(true)) return nextTurn();
    if (!isBlocked && replay.cursor.firstMissed !== undefined)
      return (
        (await this.#options.waiter.wait(this.#options.mismatchDelayMs)) || replay.reject(UNSTEADY)
      );
    [this.#reviewedVersion, this.#added] = [version, verdict.added];
    for (const step of replay.unrecorded) {
      step.isAdded = verdict.added.has(step.name);
      step.isPassedOver = step.isAdded && verdict.canSkip && this.isEnding && !step.cleanUp;
      if (step.isAdded && !step.isPassedOver && !replay.history.steps.has(step.name))
        step.attached = {
          ...step.attached,
          warning: `A deployment has added the step ${step.name}, which ran although the run was past it. To leave it out for such runs, use if (ctx.patched("name")).`,
        };
    }
    return undefined;
  }

  #reviewRetry(): Promise<unknown> | undefined {
    const { replay } = this;
    if (replay.history.resets.size === 0 || this.isEnding) return undefined;
    if (this.#reviewedVersion === replay.version) return undefined;
    this.#reviewedVersion = replay.version;
    this.#effects ??= new KeptEffects(
      replay,
      (name) => this.#options.isCodeChanged(name) !== false,
    );
    return reviewRetry(replay, this.#effects).then((reason) => reason && replay.reject(reason));
  }

  #reviewSteps(): Promise<unknown> | undefined {
    const { replay } = this;
    for (const step of replay.unrecorded) {
      const { previous } = step;
      if (previous === undefined || replay.open.has(previous.name)) continue;
      step.previous = undefined;
      return passOnSignal(replay, step, previous);
    }
    if (!replay.isStopped || this.#isStrict || replay.cursor.marker(HALT)) return undefined;
    const undeclared = [...replay.open.values()].filter(({ cleanUp }) => cleanUp === "undeclared");
    const [first] = undeclared;
    if (first !== undefined && !this.#hasWarned) {
      const warning = `The function started steps after it was stopped. ${STRICT_ADVICE}`;
      first.attached = { ...first.attached, warning };
      this.#hasWarned = true;
    }
    const mustEnd = replay.ending !== undefined || replay.history.steps.has(SECOND_STOP);
    if (!mustEnd || undeclared.every(({ name }) => this.#cleanUp.has(name))) return undefined;
    return cleanUpOf(replay).then((steps) => {
      if (steps === undefined) replay.cursor.mark(HALT);
      else this.#cleanUp = new Set([...undeclared, ...steps].map(({ name }) => name));
    });
  }
}
