/**
 * The course of a durable function from its start to its end: all that happens between its steps. Whenever no record is left to
 * deliver, it decides whether the code fits the history, whether branches must unwind, and whether the function is over.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

import { messageOf } from "../worker/job-error.ts";
import { compensate, type Undoing } from "./compensation.ts";
import { isBug, reviewCode, reviewRetry } from "./deployment.ts";
import { fail, succeed, type Failure, type FunctionEnd } from "./finish.ts";
import { FAILURE, HALT, SECOND_STOP, STOP, UNWIND } from "./fold-record.ts";
import { isAdrift, within } from "./look-ahead.ts";
import { Replay, type Ending, type FunctionBody } from "./replay.ts";
import type { Step } from "./step.ts";
import { passOnSignal } from "./unread-signals.ts";
import { cleanUpOf, STRICT_ADVICE } from "./unwinding.ts";

export interface CourseOptions extends Pick<Undoing, "late"> {
  /** The beginning of its steps' idempotency keys. */
  readonly keyPrefix: string;
  /** This process has begun the run. */
  readonly isOriginal: boolean;
  /** Absent: the history keeps none, and all code but the original counts as changed. */
  readonly codeVersion?: string | undefined;
  /** Before a mismatch counts: how long a branch may await something that is no step. */
  readonly patienceMs: number;
  /** The run has ended, and only this step is undone. */
  readonly undo?: string | undefined;
}

const HAS_FAILED = "The run has failed and begun its compensations, but the code no longer fails.";
const UNSTEADY =
  "Two replays of the code have taken different paths. Move clocks, random numbers and I/O into steps.";

export class Course {
  readonly replay: Replay;
  /** The function has moved, or is over. */
  onChange: () => void = () => undefined;
  readonly #options: CourseOptions;
  readonly #isStrict: boolean;
  #phase: "new" | "running" | "closed" = "new";
  #atEnd: Omit<Failure, "isStrict"> | undefined;
  #end: FunctionEnd | undefined;
  #reviewedVersion = -1;
  /** While the code is behind its history: the only steps that may start. */
  #added: ReadonlySet<string> | undefined;
  /** Steps that are known to be clean-up. */
  #cleanUp: ReadonlySet<string> = new Set();
  #hasWarned = false;
  #wake: (() => void) | undefined;

  constructor(body: FunctionBody, options: CourseOptions) {
    const replay = new Replay(body);
    this.replay = replay;
    this.#options = options;
    this.#isStrict = body.isStrict;
    replay.onChange = () => {
      if (replay.ending) this.#atEnd ??= { last: replay.delivered, wasStopped: replay.isStopped };
      this.wake();
      this.onChange();
    };
  }

  get end(): FunctionEnd | undefined {
    const { mismatch } = this.replay;
    return mismatch === undefined ? this.#end : { kind: "mismatch", value: mismatch };
  }

  /** Whether it waits for something that no record brings. */
  get isAdrift(): boolean {
    return this.#phase === "closed" ? this.replay.open.size === 0 : isAdrift(this.replay);
  }

  readonly keyOf = (step: string): string =>
    `${this.#options.keyPrefix}:${this.replay.history.roundOf(step)}:${step}`;

  /** Whether a step may start, or get its first record. Ask when `advance` has nothing to do. */
  admits(step: Step): boolean {
    if (this.#phase === "closed") return true;
    if (step.previous !== undefined) return false;
    return this.#added?.has(step.name) ?? this.#options.undo === undefined;
  }

  /** Waits until the function has moved, or for `wake`. @returns false if the time is over first */
  async wait(ms: number): Promise<boolean> {
    // The function may be in the middle of a reaction.
    return (await within(ms, (done) => (this.#wake = done))) && nextTurn(true);
  }

  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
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
    const { ending, trail } = replay;
    // Waits that a function has left behind are not delivered.
    const isOver = this.#phase === "running" && this.#hasSucceeded() && !trail.isBehind();
    if (!isOver && replay.deliverNext()) return nextTurn();
    if (this.#phase === "closed") return undefined;
    if (!trail.isBehind()) this.#added = undefined;
    else if (isAdrift(replay)) return void (this.#added = new Set());
    else return this.#reviewedVersion === replay.version ? undefined : this.#reviewCode();
    if (this.#options.undo !== undefined) return isAdrift(replay) ? undefined : this.#undoOne();
    if (ending === undefined && replay.history.steps.has(FAILURE) && !isAdrift(replay))
      return replay.reject(HAS_FAILED);
    return (ending && this.#conclude(ending)) ?? this.#reviewRetry() ?? this.#reviewSteps();
  }

  get #undoing(): Undoing {
    return { replay: this.replay, late: this.#options.late, keyOf: this.keyOf };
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
    if (this.#mayStemFromDeployment(error))
      return replay.reject(
        `The code throws outside of its steps, perhaps on a result that older code has recorded. Deploy a fix, or cancel the run to compensate it: ${messageOf(error)}`,
      );
    if (replay.open.size > 0 && !hasFailed)
      return void (replay.isStopped || replay.trail.mark(UNWIND));
    const { last, wasStopped = false } = this.#atEnd ?? {};
    const thrown = kind === "threw" || error !== undefined ? { error } : undefined;
    return this.#close(fail(this.#undoing, { thrown, last, wasStopped, isStrict: this.#isStrict }));
  }

  /** Compensating for such an error would turn a bad deployment into refunds. */
  #mayStemFromDeployment(error: unknown): boolean {
    const { history, undoable } = this.replay;
    if (this.#isCodeChanged !== true || !isBug(error) || this.isEnding) return false;
    return undoable.some(({ name }) => history.steps.get(name)?.state === "succeeded");
  }

  /** Whether other code has made some of the records; undefined for a history from workers that report no version. */
  get #isCodeChanged(): boolean | undefined {
    const { codeVersion, isOriginal } = this.#options;
    const { codeVersions } = this.replay.history;
    if (codeVersion === undefined) return !isOriginal;
    if (codeVersions.size === 0) return isOriginal ? false : undefined;
    return codeVersions.size > 1 || !codeVersions.has(codeVersion);
  }

  /** The version that the next records must report. */
  get unrecordedVersion(): string | undefined {
    const { codeVersion } = this.#options;
    return this.replay.history.codeVersions.has(codeVersion ?? "") ? undefined : codeVersion;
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
      this.wake();
      this.onChange();
    });
    return nextTurn();
  }

  async #reviewCode(): Promise<unknown> {
    const { replay } = this;
    const { version } = replay;
    const verdict = await reviewCode(replay, this.isEnding);
    const isDoubtful = verdict.kind === "mismatch" || verdict.removed.length > 0;
    if (isDoubtful && !replay.ending && version === replay.version)
      await this.wait(this.#options.patienceMs);
    if (version !== replay.version) return nextTurn();
    if (verdict.kind === "mismatch")
      return this.#options.undo === undefined ? replay.reject(verdict.reason) : this.#undoOne();
    for (const name of verdict.removed) replay.trail.retire(name);
    const isBlocked = [...replay.unplaced].some(({ name }) => verdict.added.has(name));
    // After a reordering, later records lead to the missed steps.
    if (!isBlocked && replay.deliverNext(true)) return nextTurn();
    if (!isBlocked && replay.trail.isBehind())
      return (await this.wait(this.#options.patienceMs)) || replay.reject(UNSTEADY);
    [this.#reviewedVersion, this.#added] = [version, verdict.added];
    for (const step of replay.unplaced) {
      step.isAdded = verdict.added.has(step.name);
      step.isPassedOver = step.isAdded && verdict.canSkip && this.isEnding && !step.cleanUp;
    }
    return undefined;
  }

  #reviewRetry(): Promise<unknown> | undefined {
    const { replay } = this;
    if (replay.history.resets.size === 0 || this.#isCodeChanged === false || this.isEnding)
      return undefined;
    if (this.#reviewedVersion === replay.version) return undefined;
    this.#reviewedVersion = replay.version;
    return reviewRetry(replay).then((reason) => reason && replay.reject(reason));
  }

  #reviewSteps(): Promise<unknown> | undefined {
    const { replay } = this;
    for (const step of replay.unplaced) {
      const { previous } = step;
      if (previous === undefined || replay.open.has(previous.name)) continue;
      step.previous = undefined;
      return passOnSignal(replay, step, previous);
    }
    if (!replay.isStopped || this.#isStrict || replay.trail.marker(HALT)) return undefined;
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
      if (steps === undefined) replay.trail.mark(HALT);
      else this.#cleanUp = new Set([...undeclared, ...steps].map(({ name }) => name));
    });
  }
}
