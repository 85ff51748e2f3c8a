/** A run during one decision: its state, what it has decided so far, and the changes that all kinds of steps share. */
import { cutText, storableText } from "../../../base/cut-text.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type {
  AwaitedSignal,
  Budget,
  Decided,
  Decision,
  Ended,
  KnownValues,
  RunEnd,
  StartedJob,
  StartedChild,
  StartedTimer,
  StepChange,
} from "../../runs/domain/decision.ts";
import type { DialectFacts } from "../../definitions/domain/dialect.ts";
import {
  approvalOf,
  EXECUTIONS_MAX,
  isBlock,
  packStep,
  type Program,
} from "../../definitions/domain/program.ts";
import {
  hasEnded,
  runningStep,
  type Ending,
  type RunState,
  type StepState,
} from "../../runs/domain/run-state.ts";
import { GraphRun } from "./graph-run.ts";
import { RunValues } from "./run-values.ts";

/** Errors of failed steps that no other step reads. */
const KEPT_ERRORS_MAX = 100;
const ERROR_CHARACTERS_MAX = 1_000;
/** The end of a timeout that has not begun. */
export const NOT_YET = Number.MAX_SAFE_INTEGER;

/** The state fields that belong to the latest execution of a step. */
const OF_EXECUTIONS = [
  "open",
  "forks",
  "loops",
  "lists",
  "errors",
  "inputs",
  "listedAtMs",
  "retries",
  "children",
  "entered",
  "requests",
] as const;

export class RunDraft extends GraphRun<DialectFacts> {
  readonly values: RunValues;
  jobs: StartedJob[] = [];
  runs: StartedChild[] = [];
  readonly timers: StartedTimer[] = [];
  readonly awaited: AwaitedSignal[] = [];
  end: RunEnd | undefined;
  plan: Decided["plan"];
  /** Items of `each` that it has started. */
  branchCount = 0;
  readonly #stopped: number[] = [];
  readonly #changes: StepChange[] = [];
  /** 1 for each step that may be able to go on. */
  readonly #touched: Uint8Array;
  #touchedFrom = 0;
  #failures: Map<number, StepChange["failure"]> | undefined;

  constructor(program: Program, facts: DialectFacts, state: RunState, known: KnownValues) {
    super(program, facts, state);
    this.values = new RunValues(this, known);
    this.#touched = new Uint8Array(program.steps.length);
  }

  result(): Decided {
    const { state, jobs, runs, timers, awaited, end } = this;
    state.steps = this.steps.toString();
    if (timers.length > 0) state.hasTimers = true;
    return {
      ...{ kind: "decided", state, jobs, runs, timers, awaited, end, spent: this.spent() },
      ...{
        values: this.values.saved,
        stopped: this.#stopped,
        changes: this.#changes,
        plan: this.plan,
      },
    };
  }

  spent(): Budget {
    return { characters: this.values.characters, changes: this.#changes.length + this.branchCount };
  }

  isSpent(): boolean {
    const { characters, changes } = this.spent();
    const { budget, isOutOfTime } = this.facts;
    return characters >= budget.characters || changes >= budget.changes || isOutOfTime?.() === true;
  }

  touch(step: number): void {
    this.#touched[step] = 1;
    this.#touchedFrom = Math.min(this.#touchedFrom, step);
  }

  touchAll(): void {
    this.#touched.fill(1);
    this.#touchedFrom = 0;
  }

  /** Touches the block around a step that has ended, and what depends on it or on a step in it. */
  #touchAfter(first: number): void {
    // It grows while it is walked: a step that was skipped ahead of its turn may end with this one.
    const ended = new Set([first]);
    for (const step of ended) {
      const { block } = this.stepAt(step);
      if (block !== undefined) this.touch(block);
      for (let inner = step; inner < this.endOf(step); inner += 1) {
        for (const next of this.graph.next[inner] ?? []) {
          if (this.isPassedOver(next) || this.isKept(next)) ended.add(next);
          else this.touch(next);
        }
      }
    }
  }

  /** Whether a step was skipped ahead of its turn, so that later steps still wait for its dependencies. */
  isPassedOver(step: number): boolean {
    if (this.steps.get(step) !== "skipped") return false;
    return this.isSkippedByHand(step) || this.facts.dialect.isPassedOver(this.stepAt(step));
  }

  /** See `RunState.kept`. */
  isKept(step: number): boolean {
    return this.state.kept?.includes(step) === true && this.steps.get(step) === "succeeded";
  }

  isSkippedByHand(step: number): boolean {
    return this.state.skips?.includes(step) === true;
  }

  nextTouched(): number | undefined {
    const step = this.#touched.indexOf(1, this.#touchedFrom);
    this.#touchedFrom = step < 0 ? this.#touched.length : step;
    if (step < 0) return undefined;
    this.#touched[step] = 0;
    return step;
  }

  runningStep(packed: number): number | undefined {
    return runningStep(this.state, this.steps, packed);
  }

  /** The latest execution of a step. */
  packed(step: number): number {
    return packStep({ step, execution: this.state.open[step] ?? 0 });
  }

  /** Whether nothing goes on until the run is resumed, or has a permit of its limit. */
  isHeld(): boolean {
    return (this.facts.isPaused || this.facts.isWaiting) && this.state.ending === undefined;
  }

  /** Whether a step must not run any more, because its run ends. */
  isStopped(step: number): boolean {
    return (
      this.state.ending !== undefined && (!this.isFinally(step) || this.state.isForced === true)
    );
  }

  /** Gives the run its whole `timeoutMs` from now on, or from when it has a permit of its limit. */
  limitTime(): void {
    if (this.program.timeoutMs === undefined) return;
    if (this.facts.isWaiting) return void (this.state.timeoutAtMs = NOT_YET);
    const dueMs = this.facts.nowMs + this.program.timeoutMs;
    this.state.timeoutAtMs = dueMs;
    if (this.timers.some(({ what }) => what === "run_timeout")) return;
    this.timers.push({ step: 0, what: "run_timeout", dueMs });
  }

  change(step: number, state: StepState): void {
    this.steps.set(step, state);
    const iteration = this.state.loops[step]?.iteration;
    const execution = this.state.open[step] ?? 0;
    const failure = state === "failed" ? this.#failures?.get(step) : undefined;
    this.#changes.push({
      step,
      state,
      execution,
      ...(iteration !== undefined && { iteration }),
      ...(failure && { failure }),
    });
    if (hasEnded(state) || state === "cancelled") this.#touchAfter(step);
  }

  /** Adds a job to the history if its step fails in this decision. */
  noteFailure(step: number, { jobId, error }: Ended): void {
    const reason = error && storableText(cutText(error.message, ERROR_CHARACTERS_MAX));
    (this.#failures ??= new Map()).set(step, { jobId, reason });
  }

  /** Adds a decision to the history, at the latest change of its step. */
  record(step: number, decision: Decision): void {
    const index = this.#changes.findLastIndex((change) => change.step === step);
    const change = this.#changes[index];
    if (change !== undefined) this.#changes[index] = { ...change, decision };
  }

  /** Begins an execution of a step. */
  open(step: number): void {
    this.nextExecution(step);
    this.change(step, "running");
  }

  /** Fences off the jobs, timers and child runs that a step has had so far. */
  nextExecution(step: number): void {
    // The number must fit its column also in compensations and after restarts.
    this.state.open[step] = (this.state.executions % EXECUTIONS_MAX) + 1;
    this.state.executions += 1;
  }

  settle(step: number, state: "succeeded" | "failed" | "ignored" | "cancelled"): void {
    this.change(step, state);
    delete this.state.retries?.[step];
    // What failed or was cancelled can be continued.
    if (state === "succeeded" || state === "ignored") this.forget(step);
  }

  /** Drops what belongs to the latest execution of a step. */
  forget(step: number): void {
    for (const name of OF_EXECUTIONS) delete this.state[name]?.[step];
  }

  /** A link is for one request: those made so far cannot decide about what a step asks next. */
  voidLinks(step: number): void {
    if (approvalOf(this.stepAt(step)) === undefined) return;
    this.state.linksFrom = { ...this.state.linksFrom, [step]: (this.state.executions += 1) };
  }

  /** @param output JSON text; see {@link RunValues.hasOutput} */
  fail(step: number, error: JobError, output?: string): void {
    const { isOptional = false, isPermissive = false } = this.stepAt(step);
    this.settle(step, isOptional ? "ignored" : "failed");
    this.keepError(step, error);
    if (this.values.hasOutput(step)) this.values.keep(step, output);
    if (isOptional || isPermissive || this.program.isFailFast !== true || this.isFinally(step))
      return;
    if (this.blocksAround(step).some((block) => this.stepAt(block).isOptional === true)) return;
    this.stop({ state: "failed", error: this.failureOf(step, error), failed: step });
  }

  keepError(step: number, { code, message }: JobError, { isNeeded = false } = {}): void {
    const { errors } = this.state;
    if (!isNeeded && !this.values.isRead(step) && Object.keys(errors).length >= KEPT_ERRORS_MAX)
      return;
    errors[step] = { code, message: cutText(message, ERROR_CHARACTERS_MAX) };
  }

  failureOf(step: number, error = this.state.errors[step]): JobError {
    const { code, message } = error ?? { code: "failed", message: "no details were kept" };
    return { code, message: `Step ${this.stepAt(step).name} failed: ${message}` };
  }

  /** The failure of the step that started first among those of these that failed. */
  firstFailure(steps: readonly number[]): JobError | undefined {
    const first = this.firstFailed(steps);
    return first === undefined ? undefined : this.failureOf(first);
  }

  firstFailed(steps: readonly number[]): number | undefined {
    const { open } = this.state;
    return steps
      .filter((step) => this.steps.get(step) === "failed")
      .sort((a, b) => (open[a] ?? 0) - (open[b] ?? 0))[0];
  }

  /** Ends the run before all its steps have run. */
  stop(ending: Ending): void {
    this.state.ending ??= ending;
    this.touchAll();
    for (const step of this.runningSteps()) {
      const { action } = this.stepAt(step);
      if (!this.isStopped(step) || isBlock(action)) continue;
      const isBetweenAttempts = this.state.retries?.[step]?.isDelayed === true;
      const isIdle = isBetweenAttempts || !this.cancelWork(step);
      if (isIdle && action.kind !== "each") this.settle(step, "cancelled");
    }
  }

  /** Cancels the jobs and child runs of a step. Those of this decision never start. @returns whether others are still to end */
  cancelWork(step: number): boolean {
    const { kind } = this.stepAt(step).action;
    if (kind !== "job" && kind !== "run" && kind !== "each") return false;
    const packed = this.packed(step);
    const withdrawn = [...this.jobs, ...this.runs].filter((work) => work.step === packed);
    for (const work of withdrawn) if ("job" in work) work.onWithdrawn?.();
    this.jobs = this.jobs.filter((job) => job.step !== packed);
    this.runs = this.runs.filter((child) => child.step !== packed);
    const fork = this.state.forks[step];
    if (fork !== undefined) {
      fork.isStopping = true;
      fork.running -= withdrawn.length;
      for (const { branch = 0, ...work } of withdrawn) {
        (fork.again ??= []).push(branch);
        if (!("earlier" in work)) fork.childless?.push(branch);
      }
    }
    const hasWork = fork === undefined ? withdrawn.length === 0 : fork.running > 0;
    if (hasWork) this.#stopped.push(packed);
    return hasWork;
  }
}
