/**
 * A graph's run during one decision. The draft has the state that the decision changes, and collects the jobs, child runs and timers to
 * start. Its methods are the transitions that all kinds of steps share: open, settle, fail, stop and cancel.
 *
 * A change touches the steps that it may let go on, and `decide` looks only at touched steps. The marks are not stored: after a wake-up,
 * all steps are touched.
 */
import { cutText, storableText } from "../../../base/cut-text.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type {
  AwaitedSignal,
  Budget,
  Decided,
  ApprovalDecision,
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
  type Program,
  type Step,
} from "../../definitions/domain/program.ts";
import {
  hasEnded,
  TOP,
  runningStep,
  type Ending,
  type RunState,
  type StepState,
} from "../../runs/domain/run-state.ts";
import { GraphRun } from "./graph-run.ts";
import { RunValues } from "./run-values.ts";

/** Bounds the errors in the run's state. Beyond it, an error is kept only if another step reads it, or the run's end depends on it. */
const KEPT_ERRORS_MAX = 100;
const ERROR_CHARACTERS_MAX = 1_000;
/** The value of `timeoutAtMs` while the run waits for its limit, so that the wait does not count for its timeout. */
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
  "failedAt",
] as const;

export class RunDraft extends GraphRun<DialectFacts> {
  readonly values: RunValues;
  jobs: StartedJob[] = [];
  runs: StartedChild[] = [];
  readonly timers: StartedTimer[] = [];
  readonly awaited: AwaitedSignal[] = [];
  end: RunEnd | undefined;
  plan: Decided["plan"];
  askedStep: number | undefined;
  /** What the branches that this decision has started count for in its budget. */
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
        askedStep: this.askedStep,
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
    // The set grows while it is walked. A step that was skipped or kept in advance only passes on the end of its dependencies, so the steps
    // after it are touched instead. Otherwise they would not start until something else touched all steps, such as a resume.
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

  /** Whether a step was skipped before its dependencies had ended, so that later steps must still wait for those. */
  isPassedOver(step: number): boolean {
    if (this.steps.get(step) !== "skipped") return false;
    return this.isSkippedByHand(step) || this.facts.dialect.isPassedOver(this.stepAt(step));
  }

  isSkippedByHand(step: number): boolean {
    return this.state.skips?.includes(step) === true;
  }

  /** Removes and returns the touched step that comes first in the program. */
  nextTouched(): number | undefined {
    const step = this.#touched.indexOf(1, this.#touchedFrom);
    this.#touchedFrom = step < 0 ? this.#touched.length : step;
    if (step < 0) return undefined;
    this.#touched[step] = 0;
    return step;
  }

  /** The step of a job, timer or child run. Undefined if that execution has ended or was reset, so that late events change nothing. */
  runningStep(packed: number): number | undefined {
    return runningStep(this.state, this.steps, packed);
  }

  /**
   * Whether no step may start, because the run is paused or waits for its limit. A stopped run goes on, so that a cancel needs no resume.
   */
  isHeld(): boolean {
    return (this.facts.isPaused || this.facts.isWaiting) && this.state.ending === undefined;
  }

  /** Whether a step must not run any more, because its run is stopped. Steps in `finally` still run, unless the stop is forced. */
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

  /**
   * Records the job and error in the history, if the step fails in this decision. A retry continues a job in doubt under its id, and the
   * job's own row then no longer shows this failure.
   */
  noteFailure(step: number, { jobId, error }: Ended): void {
    const reason = error && storableText(cutText(error.message, ERROR_CHARACTERS_MAX));
    (this.#failures ??= new Map()).set(step, { jobId, reason });
  }

  /** Adds the decision about an approval to the history, at the latest change of its step. */
  record(step: number, decision: ApprovalDecision): void {
    const index = this.#changes.findLastIndex((change) => change.step === step);
    const change = this.#changes[index];
    if (change !== undefined) this.#changes[index] = { ...change, decision };
  }

  /** Begins an execution of a step. */
  open(step: number): void {
    this.nextExecution(step);
    this.#noteStart(step);
    this.change(step, "running");
  }

  /** Lets a step that has failed or was cancelled go on with its progress. */
  reopen(step: number): void {
    if (this.state.open[step] === undefined) this.nextExecution(step);
    delete this.state.errors[step];
    delete this.state.failedAt?.[step];
    if (isBlock(this.stepAt(step).action)) (this.state.entered ??= {})[step] = true;
    this.change(step, "running");
  }

  /** Records when a step, or with `TOP` the run, has failed. A repair asks its questions if any work has started since. */
  noteFailureOf(step: number): void {
    (this.state.failedAt ??= {})[step] ??= this.state.executions;
  }

  #noteStart(step: number): void {
    const { state } = this;
    const isBesideEach = Object.keys(state.forks).some((each) => Number(each) !== step);
    if ((state.failedAt !== undefined || isBesideEach) && this.startsWork(step))
      (state.startedAt ??= {})[step] = state.executions;
  }

  /** Fences off the jobs, timers and child runs that a step has had so far. */
  nextExecution(step: number): void {
    // The number wraps around, because `packStep` must fit a 32-bit column, and compensations and restarts can exceed EXECUTIONS_MAX.
    this.state.open[step] = (this.state.executions % EXECUTIONS_MAX) + 1;
    this.state.executions += 1;
  }

  settle(step: number, state: "succeeded" | "failed" | "ignored" | "cancelled"): void {
    this.change(step, state);
    delete this.state.retries?.[step];
    // A failed or cancelled step keeps its progress, such as its branches or iteration, so that a retry can continue there.
    if (state === "failed") this.noteFailureOf(step);
    if (state !== "succeeded" && state !== "ignored") return;
    this.forget(step);
    // A child run that ends after a failure beside it may have started steps since that failure.
    if (this.state.failedAt === undefined || !hasChildRuns(this.stepAt(step))) return;
    this.state.executions += 1;
    this.#noteStart(step);
  }

  /** Drops what belongs to the latest execution of a step. */
  forget(step: number): void {
    for (const name of OF_EXECUTIONS) delete this.state[name]?.[step];
  }

  /** Makes the existing links of an approval step invalid. A link is for one request, and must not approve what the step asks next. */
  voidLinks(step: number): void {
    if (approvalOf(this.stepAt(step)) === undefined) return;
    this.state.linksFrom = { ...this.state.linksFrom, [step]: (this.state.executions += 1) };
  }

  /**
   * Fails a step. With `failFast` that stops the run, unless the step or a block around it tolerates the failure, or the step is in
   * `finally`. An `optional` step ends as `ignored`. A permissive step, which is for translated workflows, ends as `failed` and
   * does not stop the run.
   *
   * @param output JSON text; see {@link RunValues.hasOutput}
   */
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

  /**
   * Stops the run before all its steps have run. The first cause decides its final state. A step with live work stays `running` until that
   * work has ended, because a cancelled job can still succeed and must then be undone.
   */
  stop(ending: Ending): void {
    this.state.ending ??= ending;
    this.noteFailureOf(TOP);
    this.touchAll();
    for (const step of this.runningSteps()) {
      const { action } = this.stepAt(step);
      if (!this.isStopped(step) || isBlock(action)) continue;
      const isBetweenAttempts = this.state.retries?.[step]?.isDelayed === true;
      const isIdle = isBetweenAttempts || !this.cancelWork(step);
      // No end will arrive for a step without live work, such as a wait for a signal. It is cancelled here, or the stopped run would go on
      // waiting for it. An `each` is ended by `advanceFork`.
      if (isIdle && action.kind !== "each") this.settle(step, "cancelled");
    }
  }

  /**
   * Cancels the jobs and child runs of a step. Those that this same decision has started are withdrawn, and never reach the database.
   *
   * @returns whether work from earlier decisions has still to report its end
   */
  cancelWork(step: number): boolean {
    const { kind } = this.stepAt(step).action;
    if (kind !== "job" && kind !== "run" && kind !== "each") return false;
    const packed = this.packed(step);
    const withdrawn = [...this.jobs, ...this.runs].filter((work) => work.step === packed);
    // A withdrawn job has had no effect, so it gives back the key that it has spent.
    for (const work of withdrawn) if ("job" in work) work.onWithdrawn?.();
    this.jobs = this.jobs.filter((job) => job.step !== packed);
    this.runs = this.runs.filter((child) => child.step !== packed);
    const fork = this.state.forks[step];
    if (fork !== undefined) {
      fork.isStopping = true;
      fork.running -= withdrawn.length;
      // A retry must run the withdrawn branches. Those that were new have no child run that it could continue.
      for (const { branch = 0, ...work } of withdrawn) {
        (fork.again ??= []).push(branch);
        if (!("earlier" in work)) fork.childless?.push(branch);
      }
    }
    // Withdrawn work never reports an end. If it counted as live, a run that starts a step and is stopped in the same decision would wait
    // for that end for ever.
    const hasWork = fork === undefined ? withdrawn.length === 0 : fork.running > 0;
    if (hasWork) this.#stopped.push(packed);
    return hasWork;
  }
}

export function hasChildRuns({ action }: Step): boolean {
  return (action.kind === "each" ? action.action : action).kind === "run";
}
