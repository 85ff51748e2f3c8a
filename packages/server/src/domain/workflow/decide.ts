/**
 * Decides what follows from what happened to a run: which steps start, and whether the run ends. Pure: the caller stores the new
 * state and carries out the rest in one transaction.
 */
import type { ExpressionContext } from "../expression/evaluate-expression.ts";
import { namesIn } from "../expression/template-input.ts";
import { checkWorkName } from "../check-spec.ts";
import { cutText } from "../cut-text.ts";
import type { JobError } from "../job.ts";
import { RUN_SIGNALS_CHARACTERS_MAX, RUN_VARIABLES_CHARACTERS_MAX } from "../limits.ts";
import { FATAL_TIMEOUT, retryDelayMs } from "../retry.ts";
import type { JobTarget } from "../schedule-spec.ts";
import {
  branchOptions,
  COMPUTATIONS,
  isFinalError,
  taskOutput,
} from "../conductor/computations.ts";
import type {
  Decided,
  Happening,
  KnownValues,
  Needs,
  RunEnd,
  RunFacts,
  StartedJob,
  StartedRun,
  StartedTimer,
  StepChange,
  TimerKind,
} from "./decision.ts";
import { approvedStep } from "./approval-link.ts";
import { graphOf, type ProgramGraph } from "./program-graph.ts";
import {
  EXECUTIONS_MAX,
  packStep,
  unpackStep,
  type BlockAction,
  type EachAction,
  type JobAction,
  type Program,
  type RunAction,
  type Step,
  type WaitAction,
} from "./program.ts";
import {
  StepStates,
  TOP,
  type Ending,
  type Fork,
  type RunState,
  type StepState,
} from "./run-state.ts";
import { RunValues, UnknownValue } from "./run-values.ts";
import { StepProblem } from "./step-problem.ts";

/** Branches that one decision starts; the others follow at once, by a timer. */
const BRANCHES_PER_DECISION = 2_000;
/** Items of one list that a step goes through. */
const LIST_ITEMS_MAX = 100_000;
/** Signals of one name that wait for a step, and ids of signals that are remembered. */
const KEPT_SIGNALS_MAX = 100;
/** Errors of failed steps that no other step reads. */
const KEPT_ERRORS_MAX = 100;
const ERROR_CHARACTERS_MAX = 1_000;

/**
 * @param state is changed and becomes that of the answer, unless the answer is that values are needed
 * @param known values that an earlier answer asked for
 */
export function decide(
  program: Program,
  facts: RunFacts,
  state: RunState,
  happenings: readonly Happening[],
  known: KnownValues = new Map(),
): Decided | Needs {
  // Only of runs with values in rows may the decision have to begin once more.
  const draft = state.hasRows === true ? structuredClone(state) : state;
  const decision = new Decision(program, facts, draft, known);
  try {
    for (const happening of happenings) decision.take(happening);
    return decision.result();
  } catch (error) {
    if (error instanceof UnknownValue) return { kind: "needs", values: error.refs };
    throw error;
  }
}

/** A requested change of a run is not possible. */
export class RefusedChange extends Error {}

type Ended = Extract<Happening, { readonly kind: "ended" }>;
type LoopAction = Extract<BlockAction, { readonly kind: "loop" }>;

class Decision {
  readonly #program: Program;
  readonly #graph: ProgramGraph;
  readonly #facts: RunFacts;
  readonly #state: RunState;
  readonly #steps: StepStates;
  readonly #values: RunValues;
  /** Steps that ended, whose followers were not looked at yet. */
  #ended: number[] = [];
  /** Blocks that may have ended with them. */
  readonly #touched = new Set<number>();
  readonly #jobs: StartedJob[] = [];
  readonly #runs: StartedRun[] = [];
  readonly #timers: StartedTimer[] = [];
  readonly #stopped: number[] = [];
  readonly #changes: StepChange[] = [];
  #end: RunEnd | undefined;

  constructor(program: Program, facts: RunFacts, state: RunState, known: KnownValues) {
    this.#program = program;
    this.#graph = graphOf(program);
    this.#facts = facts;
    this.#state = state;
    this.#steps = new StepStates(state.steps);
    this.#values = new RunValues(program, this.#graph, facts, state, this.#steps, known);
  }

  result(): Decided {
    this.#goOn();
    this.#state.steps = this.#steps.toString();
    if (this.#timers.length > 0) this.#state.hasTimers = true;
    return {
      kind: "decided",
      state: this.#state,
      jobs: this.#jobs,
      runs: this.#runs,
      timers: this.#timers,
      values: this.#values.saved,
      stopped: this.#stopped,
      changes: this.#changes,
      end: this.#end,
    };
  }

  take(happening: Happening): void {
    if (this.#state.isStarted !== true && !this.#begins(happening)) return;
    switch (happening.kind) {
      case "started":
        return;
      case "ended":
        return this.#workEnded(happening);
      case "due":
        return this.#timerDue(happening.step, happening.what);
      case "signalled":
        return this.#signalled(happening);
      case "resumed":
        return this.#resume();
      case "cancelled":
        return this.#cancel(happening);
      case "retried":
        return this.#retry();
      case "restarted":
        return this.#restart();
      case "rerun":
        return this.#rerun(happening.step, happening.input);
      case "skipped":
        return this.#skip(happening.step);
    }
  }

  /** Starts a run, which can hear of something else first. @returns false when that is all that happens */
  #begins(happening: Happening): boolean {
    if (happening.kind === "cancelled") {
      // Nothing has run, so there is nothing to clean up.
      this.#state.isStarted = true;
      this.#state.isForced = true;
      return true;
    }
    if (!this.#facts.isWaiting && !this.#facts.isPaused) {
      this.#start();
      return true;
    }
    if (happening.kind === "signalled") return true;
    if (happening.kind === "rerun" || happening.kind === "skipped") {
      throw new RefusedChange("The run has not started yet.");
    }
    return false;
  }

  #start(): void {
    this.#state.isStarted = true;
    this.#limitTime();
    this.#touched.add(TOP);
    for (const step of this.#graph.first.get(TOP) ?? []) this.#consider(step);
  }

  #limitTime(): void {
    const { timeoutMs } = this.#program;
    if (timeoutMs === undefined || this.#timers.some(({ what }) => what === "run_timeout")) return;
    this.#timers.push({ step: 0, what: "run_timeout", dueMs: this.#facts.nowMs + timeoutMs });
  }

  // What happened to steps.

  #workEnded(ended: Ended): void {
    const step = this.#runningStep(ended.step);
    if (step === undefined) return;
    const { action } = this.#stepAt(step);
    const isFatal = this.#program.dialect === "conductor" && ended.error?.code === FATAL_TIMEOUT;
    if (isFatal) return this.#timeOut(step, errorOf(ended), ended.branch);
    if (action.kind === "each") return this.#branchEnded(step, action, ended);
    if (ended.state === "succeeded") {
      this.#values.keep(step, this.#outputOf(ended));
      this.#settle(step, "succeeded");
    } else if (ended.state === "cancelled" && this.#isStopped(step)) {
      this.#settle(step, "cancelled");
    } else {
      this.#failAttempt(step, errorOf(ended), this.#outputOf(ended));
    }
  }

  #outputOf(ended: Ended): string | undefined {
    if (this.#program.dialect === "conductor") {
      return taskOutput(ended, this.#stepAt(unpackStep(ended.step).step).outputAs);
    }
    return ended.state === "succeeded" ? ended.result : undefined;
  }

  /** The run times out with a step or branch. That runs again after a retry, also if it is optional. */
  #timeOut(step: number, error: JobError, branch = 0): void {
    const fork = this.#state.forks[step];
    if (fork === undefined) {
      this.#settle(step, "failed");
      this.#keepError(step, error);
    } else {
      fork.running -= 1;
      fork.failed.push(branch);
    }
    const { message } = this.#failureOf(step, error);
    this.#stop({ state: "failed", error: { code: "run_timed_out", message } });
  }

  #timerDue(packed: number, what: TimerKind): void {
    if (what === "run_timeout") {
      const message = `The run took longer than ${this.#program.timeoutMs} ms.`;
      return this.#stop({ state: "failed", error: { code: "run_timed_out", message } });
    }
    const step = this.#runningStep(packed);
    if (step === undefined) return;
    if (what === "step_timeout") return this.#attemptTimedOut(step);
    if (what === "step_retry") return this.#nextAttempt(step);
    const { action } = this.#stepAt(step);
    if (action.kind === "each") return this.#advanceFork(step, action);
    if (action.kind !== "wait") return;
    // In Conductor, a wait succeeds with whichever comes first.
    if (action.signal === undefined || this.#program.dialect === "conductor") {
      this.#values.keep(step, undefined);
      return this.#settle(step, "succeeded");
    }
    const message = `Timed out waiting for signal ${JSON.stringify(action.signal)}.`;
    this.#fail(step, { code: "signal_timed_out", message });
  }

  #signalled(told: Extract<Happening, { readonly kind: "signalled" }>): void {
    const { signal, payload, id, error } = told;
    const { signalIds, signals } = this.#state;
    const approved = approvedStep(signal);
    if (id !== undefined && signalIds.includes(id)) {
      if (approved !== undefined)
        throw new RefusedChange("This decision has already been recorded.");
      return;
    }
    const waiting = this.#runningSteps().find((step) => {
      const { action } = this.#stepAt(step);
      return action.kind === "wait" && action.signal === signal;
    });
    if (waiting === undefined && approved !== undefined) {
      // Kept, it would decide about what the approver has not seen yet: the next iteration, or the step after a retry.
      throw new RefusedChange(`Step ${approved} is not awaiting approval.`);
    }
    if (id !== undefined) {
      signalIds.push(id);
      if (signalIds.length > KEPT_SIGNALS_MAX) signalIds.shift();
    }
    if (error !== undefined) {
      // A step that waits later did not fail by it.
      if (waiting !== undefined) this.#failAttempt(waiting, error, JSON.stringify(payload));
      return;
    }
    if (waiting === undefined) {
      const kept = signals[signal] ?? [];
      if (kept.length >= KEPT_SIGNALS_MAX) {
        const name = JSON.stringify(signal);
        throw new RefusedChange(`${KEPT_SIGNALS_MAX} signals ${name} are already buffered.`);
      }
      const all = { ...signals, [signal]: [...kept, payload] };
      if (JSON.stringify(all).length > RUN_SIGNALS_CHARACTERS_MAX) {
        const most = `at most ${RUN_SIGNALS_CHARACTERS_MAX} characters`;
        throw new RefusedChange(`Buffered signals must have ${most} together.`);
      }
      this.#state.signals = all;
      return;
    }
    this.#take(waiting, payload);
  }

  /** What a step waited for has come. An approval that was refused fails its step. */
  #take(step: number, payload: unknown): void {
    const { action } = this.#stepAt(step);
    const isApproval = action.kind === "wait" && action.isApproval === true;
    const { isApproved = true, comment = "" } = isApproval ? decisionOf(payload) : {};
    if (!isApproved) {
      const message = comment === "" ? "It was rejected." : `It was rejected: ${comment}`;
      return this.#fail(step, { code: "rejected", message });
    }
    this.#values.keep(step, JSON.stringify(payload));
    this.#settle(step, "succeeded");
  }

  /** The step that a job, a timer or a child run belongs to, if that execution of it still runs. */
  #runningStep(packed: number): number | undefined {
    const { step, execution } = unpackStep(packed);
    const isCurrent = this.#state.open[step] === execution;
    return isCurrent && this.#steps.get(step) === "running" ? step : undefined;
  }

  // Attempts of steps that are no jobs.

  #limitAttempt(step: number): void {
    const timeoutMs = this.#stepAt(step).attempts?.timeoutMs ?? 0;
    if (timeoutMs === 0 || this.#steps.get(step) !== "running") return;
    const dueMs = this.#facts.nowMs + timeoutMs;
    this.#timers.push({ step: this.#packedOpen(step), what: "step_timeout", dueMs });
  }

  #attemptTimedOut(step: number): void {
    const { action, attempts } = this.#stepAt(step);
    const error = { code: "timed_out", message: `It took longer than ${attempts?.timeoutMs} ms.` };
    if (isWork(action)) this.#stopWork(step);
    if (attempts?.retry.isTimeoutFatal === true) this.#timeOut(step, error);
    else this.#failAttempt(step, error);
  }

  /** Fails a step, unless it has another attempt. It counts as running until that starts. */
  #failAttempt(step: number, error: JobError, output?: string): void {
    const { action, attempts } = this.#stepAt(step);
    const count = (this.#state.retries?.[step]?.count ?? 0) + 1;
    const isLast = attempts === undefined || count >= attempts.count;
    const isFinal = isFinalError(error.code, action.kind === "run");
    if (isLast || isFinal || this.#isStopped(step)) return this.#fail(step, error, output);
    this.#state.retries = { ...this.#state.retries, [step]: { count, isDelayed: true } };
    this.#keepError(step, error);
    // Timers and the child run of the failed attempt must change nothing.
    const execution = this.#nextExecution();
    this.#state.open[step] = execution;
    const dueMs = this.#facts.nowMs + retryDelayMs(attempts.retry, count, 0);
    this.#timers.push({ step: packStep({ step, execution }), what: "step_retry", dueMs });
  }

  #nextAttempt(step: number): void {
    const { block = TOP } = this.#stepAt(step);
    const retry = this.#state.retries?.[step];
    if (retry !== undefined) retry.isDelayed = false;
    delete this.#state.errors[step];
    this.#state.running[block] = (this.#state.running[block] ?? 1) - 1;
    this.#touched.add(block);
    this.#change(step, "pending");
    this.#consider(step);
  }

  // What people do to a run.

  #resume(): void {
    this.#ended.push(...this.#state.held);
    this.#state.held = [];
    this.#touched.add(TOP);
    for (const step of this.#runningSteps()) {
      const { action } = this.#stepAt(step);
      if (isBlock(action)) this.#touched.add(step);
      if (action.kind === "each") this.#advanceFork(step, action);
    }
    this.#considerAll();
  }

  #cancel({ reason, isForced }: Extract<Happening, { readonly kind: "cancelled" }>): void {
    if (isForced ?? this.#state.isCancelled === true) this.#state.isForced = true;
    // Others cancel as often as they like: only people mean it the second time.
    if (isForced === undefined) this.#state.isCancelled = true;
    const error = { code: "run_cancelled", message: reason ?? "The run was cancelled." };
    this.#stop({ state: "cancelled", error });
  }

  #restart(): void {
    this.#revive([]);
    for (let step = 0; step < this.#program.steps.length; step += 1) this.#reset(step);
    this.#state.variables = { ...this.#program.variables };
    this.#state.signals = {};
    this.#state.inputs = {};
    this.#state.held = [];
    this.#start();
  }

  #retry(): void {
    this.#limitTime();
    this.#revive(["failed", "cancelled"]);
    this.#considerAll();
  }

  #rerun(step: number, input: unknown): void {
    this.#requireBegunBlocks(step);
    this.#limitTime();
    this.#revive(["cancelled"]);
    if (input !== undefined) this.#state.inputs[step] = input;
    this.#reopenBlocks(step);
    for (const follower of this.#followersOf(step)) this.#reset(follower);
    this.#considerAll();
  }

  #skip(step: number): void {
    this.#requireBegunBlocks(step);
    this.#limitTime();
    this.#revive(["cancelled"]);
    const state = this.#steps.get(step);
    if (state !== "succeeded" && state !== "skipped") {
      this.#reopenBlocks(step);
      for (const follower of this.#followersOf(step)) {
        if (this.#steps.get(follower) === "blocked") this.#change(follower, "pending");
      }
      this.#reset(step);
      this.#leaveOut(step, "skipped");
    }
    this.#considerAll();
  }

  /** @throws RefusedChange when a block around the step has not run, or is a loop that has ended: it would start from its middle */
  #requireBegunBlocks(step: number): void {
    for (let { block } = this.#stepAt(step); block !== undefined; { block } = this.#stepAt(block)) {
      if (["pending", "skipped", "blocked"].includes(this.#steps.get(block))) {
        const [inner, outer] = [this.#stepAt(step).name, this.#stepAt(block).name];
        throw new RefusedChange(`Step ${inner} is in ${outer}, which has not run.`);
      }
      if (this.#stepAt(block).action.kind === "loop" && this.#state.loops[block] === undefined) {
        const [inner, outer] = [this.#stepAt(step).name, this.#stepAt(block).name];
        throw new RefusedChange(`Step ${inner} is in the loop ${outer}, which has ended.`);
      }
    }
  }

  /** Lets a run that ended, or is about to, go on. @param again states of steps that run again */
  #revive(again: readonly StepState[]): void {
    delete this.#state.ending;
    delete this.#state.isCancelled;
    delete this.#state.isForced;
    this.#touched.add(TOP);
    const { finallyFrom, steps } = this.#program;
    if (this.#state.isClosing === true) {
      delete this.#state.isClosing;
      for (let step = finallyFrom; step < steps.length; step += 1) this.#reset(step);
    }
    for (let step = 0; step < finallyFrom; step += 1) {
      const state = this.#steps.get(step);
      if (!this.#canGoOn(step)) continue;
      if (state === "blocked" && again.includes("failed")) this.#change(step, "pending");
      if (again.includes(state)) this.#runAgain(step);
    }
  }

  /** Whether no block around a step is done with: the failure of an optional one is accepted. */
  #canGoOn(step: number): boolean {
    const { block } = this.#stepAt(step);
    if (block === undefined) return true;
    const isOpen = ["running", "failed", "cancelled"].includes(this.#steps.get(block));
    return isOpen && this.#canGoOn(block);
  }

  /** Lets a step that failed or was cancelled go on where it was. */
  #runAgain(step: number): void {
    const { action } = this.#stepAt(step);
    const fork = this.#state.forks[step];
    this.#reopenBlocks(step);
    if (isBlock(action)) return this.#reopen(step);
    if (action.kind !== "each" || fork === undefined) return this.#change(step, "pending");
    this.#reopen(step);
    fork.again = [...(fork.again ?? []), ...fork.failed];
    fork.failed = [];
    delete fork.isStopping;
    this.#advanceFork(step, action);
  }

  #considerAll(): void {
    for (let step = 0; step < this.#program.finallyFrom; step += 1) {
      const { block } = this.#stepAt(step);
      if (block === undefined || this.#steps.get(block) === "running") this.#consider(step);
    }
  }

  /** Lets the blocks around a step run again, the outermost first. */
  #reopenBlocks(step: number): void {
    const { block } = this.#stepAt(step);
    if (block === undefined) return;
    this.#reopenBlocks(block);
    this.#reopen(block);
  }

  /** Goes on with an execution that failed or was cancelled, or with a new one where it succeeded. */
  #reopen(step: number): void {
    if (this.#steps.get(step) === "running") return;
    const { block = TOP, action } = this.#stepAt(step);
    this.#state.running[block] = (this.#state.running[block] ?? 0) + 1;
    this.#state.open[step] ??= this.#nextExecution();
    if (isBlock(action)) this.#touched.add(step);
    this.#change(step, "running");
  }

  /** Makes a step as if it had never run, and all steps in it. */
  #reset(step: number): void {
    const end = this.#graph.end[step] ?? step;
    for (let inner = end - 1; inner >= step; inner -= 1) {
      if (this.#steps.get(inner) === "pending") continue;
      if (this.#steps.get(inner) === "running") {
        const { block = TOP, action } = this.#stepAt(inner);
        this.#state.running[block] = (this.#state.running[block] ?? 1) - 1;
        if (isWork(action)) this.#stopWork(inner);
      }
      this.#forget(inner);
      this.#change(inner, "pending");
    }
  }

  /** A step and all that run after it, because they need it or the block that it is in. */
  #followersOf(step: number): ReadonlySet<number> {
    const followers = new Set([step]);
    for (const follower of followers) {
      for (const next of this.#graph.next[follower] ?? []) followers.add(next);
      const { block } = this.#stepAt(follower);
      for (const next of block === undefined ? [] : (this.#graph.next[block] ?? [])) {
        followers.add(next);
      }
    }
    return followers;
  }

  /** Ends the run before all its steps have run: what runs is told to stop. */
  #stop(ending: Ending): void {
    this.#state.ending ??= ending;
    this.#touched.add(TOP);
    this.#ended.push(...this.#state.held);
    this.#state.held = [];
    for (const step of this.#runningSteps()) {
      if (!this.#isStopped(step)) continue;
      const { action } = this.#stepAt(step);
      const fork = this.#state.forks[step];
      if (isBlock(action)) this.#touched.add(step);
      if (isWork(action)) this.#stopWork(step);
      if (fork !== undefined) fork.isStopping = true;
      const isIdle = fork?.running === 0 || this.#state.retries?.[step]?.isDelayed === true;
      if (action.kind === "wait" || isIdle) this.#settle(step, "cancelled");
    }
  }

  #stopWork(step: number): void {
    this.#stopped.push(packStep({ step, execution: this.#state.open[step] ?? 0 }));
  }

  // From step to step.

  /** Looks at what follows from steps that ended, until nothing more does. */
  #goOn(): void {
    if (this.#isHeld()) {
      this.#state.held.push(...this.#ended.splice(0));
      return;
    }
    for (;;) {
      while (this.#ended.length > 0) {
        for (const step of this.#ended.splice(0)) {
          this.#touched.add(this.#stepAt(step).block ?? TOP);
          for (const next of this.#graph.next[step] ?? []) this.#reach(next);
        }
      }
      // The innermost block first: the blocks around it may end with it.
      const block = Math.max(...this.#touched);
      if (this.#end !== undefined || !this.#touched.delete(block)) return;
      if ((this.#state.running[block] ?? 0) > 0) continue;
      if (block === TOP) this.#endPhase();
      else if (this.#steps.get(block) === "running") this.#endBlock(block);
    }
  }

  /** A step that this one needs has ended. */
  #reach(step: number): void {
    if (!this.#isPassedOver(step)) this.#consider(step);
    else if (!this.#ended.includes(step)) this.#ended.push(step);
  }

  /** Starts a step, or leaves it out, when what it needs has ended. */
  #consider(step: number): void {
    if (this.#steps.get(step) !== "pending" || this.#isStopped(step) || this.#isHeld()) return;
    const decided = this.#readiness(step);
    if (decided === "not_yet") return;
    if (decided !== "ready") return this.#leaveOut(step, decided);
    try {
      const { if: condition } = this.#stepAt(step);
      if (condition !== undefined && !this.#values.isTrue(condition, this.#contextOf(step))) {
        return this.#leaveOut(step, "skipped");
      }
      this.#run(step);
      this.#limitAttempt(step);
    } catch (error) {
      if (!(error instanceof StepProblem)) throw error;
      if (this.#steps.get(step) !== "running") this.#open(step);
      this.#fail(step, { code: error.code, message: error.message });
    }
  }

  #readiness(step: number): "ready" | "not_yet" | "skipped" | "blocked" {
    const { needs = [], needsAny = false, when } = this.#stepAt(step);
    if (needs.length === 0) return "ready";
    const states = needs.map((need) => this.#stateFor(need));
    if (needsAny && states.includes("succeeded")) return "ready";
    if (states.some((state) => state === "pending" || state === "running")) return "not_yet";
    const hasFailed = needs.some((need, index) =>
      states[index] === "failed"
        ? when !== undefined || this.#stepAt(need).isPermissive !== true
        : states[index] === "blocked",
    );
    if (when === "ended") return "ready";
    if (when === "failed") return hasFailed ? "ready" : "skipped";
    if (hasFailed) return "blocked";
    return needsAny ? "skipped" : "ready";
  }

  /** The state of a step for those that need it. One that was skipped ahead of time still passes on what it needs itself. */
  #stateFor(need: number): StepState {
    if (!this.#isPassedOver(need)) return this.#steps.get(need);
    const readiness = this.#readiness(need);
    if (readiness === "not_yet") return "pending";
    return readiness === "blocked" ? "blocked" : "skipped";
  }

  #isPassedOver(step: number): boolean {
    if (this.#program.dialect !== "conductor") return false;
    // Steps of a case that was not chosen are skipped too, and pass nothing on.
    return this.#steps.get(step) === "skipped" && this.#stepAt(step).case === undefined;
  }

  /** Whether nothing starts until the run is resumed. A run that ends does so though it is paused. */
  #isHeld(): boolean {
    return this.#facts.isPaused && this.#state.ending === undefined;
  }

  /** Whether a step must not run any more, because its run ends. Steps for the end run all the same, unless they are stopped too. */
  #isStopped(step: number): boolean {
    if (this.#state.ending === undefined) return false;
    return step < this.#program.finallyFrom || this.#state.isForced === true;
  }

  #leaveOut(step: number, state: "skipped" | "blocked"): void {
    this.#change(step, state);
    this.#ended.push(step);
  }

  #run(step: number): void {
    const { action } = this.#stepAt(step);
    const context = this.#contextOf(step);
    switch (action.kind) {
      case "job":
      case "run":
        return this.#startWork(step, action, undefined, context);
      case "each":
        return this.#fork(step, action, context);
      case "group":
        this.#open(step);
        return this.#enter(step);
      case "switch":
        return this.#choose(step, action, context);
      case "loop":
        return this.#loop(step, action, context);
      case "wait":
        return this.#wait(step, action, context);
      case "set": {
        const set = asRecord(this.#values.fill(action.variables, context));
        const variables = { ...this.#state.variables, ...set };
        requireFew("the variables of a run", variables, RUN_VARIABLES_CHARACTERS_MAX);
        this.#open(step);
        this.#state.variables = variables;
        return this.#settle(step, "succeeded");
      }
      case "pass": {
        const { compute, onDemand = {} } = action;
        const filled = this.#values.fill(action.output ?? null, context);
        const facts = {
          nowMs: this.#facts.nowMs,
          onDemand: (names: readonly string[]) => this.#fillSome(step, onDemand, names),
        };
        const output = compute === undefined ? filled : COMPUTATIONS[compute](filled, facts);
        this.#open(step);
        this.#values.keep(step, JSON.stringify(output));
        return this.#settle(step, "succeeded");
      }
      case "end": {
        const output = this.#values.fill(action.output ?? null, context);
        const reason = this.#values.fill(action.reason ?? null, context);
        this.#open(step);
        this.#settle(step, "succeeded");
        const message =
          reason === null ? `The step ${this.#stepAt(step).name} ended the run.` : asText(reason);
        const error = { code: `run_${action.state}`, message };
        return this.#stop({
          state: action.state,
          output,
          error: action.state === "succeeded" ? undefined : error,
        });
      }
    }
  }

  /** Only the outputs are read that these templates name. */
  #fillSome(
    step: number,
    templates: Readonly<Record<string, unknown>>,
    names: readonly string[],
  ): Readonly<Record<string, unknown>> {
    const some = Object.fromEntries(
      names.filter((name) => Object.hasOwn(templates, name)).map((name) => [name, templates[name]]),
    );
    const steps = namesIn(some);
    const reads = (this.#stepAt(step).mayRead ?? []).filter((read) =>
      steps.has(this.#stepAt(read).name),
    );
    return asRecord(this.#values.fill(some, this.#values.context(reads)));
  }

  #open(step: number): number {
    const execution = this.#nextExecution();
    const { block = TOP } = this.#stepAt(step);
    this.#state.open[step] = execution;
    this.#state.running[block] = (this.#state.running[block] ?? 0) + 1;
    this.#change(step, "running");
    return execution;
  }

  #nextExecution(): number {
    this.#state.executions += 1;
    if (this.#state.executions === EXECUTIONS_MAX) {
      const message = `A run executes at most ${EXECUTIONS_MAX} steps.`;
      this.#stop({ state: "failed", error: { code: "run_too_long", message } });
    }
    return this.#state.executions;
  }

  #settle(step: number, state: "succeeded" | "failed" | "ignored" | "cancelled"): void {
    const { block = TOP } = this.#stepAt(step);
    this.#state.running[block] = (this.#state.running[block] ?? 1) - 1;
    this.#change(step, state);
    delete this.#state.retries?.[step];
    // What failed or was cancelled can go on after a retry.
    if (state === "succeeded" || state === "ignored") this.#forget(step);
    if (state === "succeeded") this.#values.moveReadBy(step);
    this.#ended.push(step);
  }

  #forget(step: number): void {
    delete this.#state.open[step];
    delete this.#state.forks[step];
    delete this.#state.loops[step];
    delete this.#state.lists[step];
    delete this.#state.retries?.[step];
    delete this.#state.running[step];
    delete this.#state.errors[step];
  }

  /** @param output JSON text; see {@link RunValues.hasOutput} */
  #fail(step: number, error: JobError, output?: string): void {
    const { isOptional = false, isPermissive = false } = this.#stepAt(step);
    this.#settle(step, isOptional ? "ignored" : "failed");
    this.#keepError(step, error);
    if (this.#values.hasOutput(step)) this.#values.keep(step, output);
    if (isOptional || isPermissive) return;
    if (this.#program.isFailFast === true && this.#isFatal(step)) {
      this.#stop({ state: "failed", error: this.#failureOf(step, error) });
    }
  }

  #keepError(step: number, { code, message }: JobError): void {
    const { errors } = this.#state;
    if (!this.#values.isRead(step) && Object.keys(errors).length >= KEPT_ERRORS_MAX) return;
    errors[step] = { code, message: cutText(message, ERROR_CHARACTERS_MAX) };
  }

  /** The failure of a block: that of the step in it that started first. */
  #failureIn(block: number): JobError | undefined {
    const end = block === TOP ? this.#program.steps.length : (this.#graph.end[block] ?? 0);
    let first: number | undefined;
    for (let step = block + 1; step < end; step += 1) {
      if (this.#steps.get(step) !== "failed" || (this.#stepAt(step).block ?? TOP) !== block)
        continue;
      const { open } = this.#state;
      if (first === undefined || (open[step] ?? 0) < (open[first] ?? 0)) first = step;
    }
    if (first === undefined) return undefined;
    return this.#failureOf(
      first,
      this.#state.errors[first] ?? { code: "failed", message: "no details were kept" },
    );
  }

  /** Whether the failure of a step fails the run: no block around it is optional. */
  #isFatal(step: number): boolean {
    const { block } = this.#stepAt(step);
    if (block === undefined) return step < this.#program.finallyFrom;
    return this.#stepAt(block).isOptional !== true && this.#isFatal(block);
  }

  // Jobs and child runs: one, or one for each item of a list.

  #startWork(
    step: number,
    action: JobAction | RunAction,
    branch: number | undefined,
    context: ExpressionContext,
  ): void {
    const input = this.#state.inputs[step];
    if (action.kind === "run") {
      const text = JSON.stringify(this.#values.fill(input ?? action.input, context));
      const packed = this.#packedOpen(step);
      const { workflow: given, isDetached, queues } = action;
      const workflow = this.#workflowFrom(given, context);
      this.#runs.push({ step: packed, branch, workflow, isDetached, queues, input: text });
      return;
    }
    const template = input === undefined ? action.job.input : JSON.stringify(input);
    const { tags } = action.job;
    const job: JobTarget = {
      ...action.job,
      ...(action.optionsFrom !== undefined &&
        branchOptions(this.#values.fill(action.optionsFrom, context))),
      ...(tags && { tags: tags.map((tag) => asText(this.#values.fill(tag, context))) }),
      task: this.#nameFrom("task", action.job.task, context),
      input: template.includes("${")
        ? JSON.stringify(this.#values.fill(JSON.parse(template), context))
        : template,
    };
    this.#jobs.push({ step: this.#packedOpen(step), branch, job, delayMs: action.delayMs });
  }

  #workflowFrom(given: RunAction["workflow"], context: ExpressionContext): StartedRun["workflow"] {
    if ("programHash" in given) return given;
    if ("conductor" in given) return { conductor: this.#values.fill(given.conductor, context) };
    return {
      name: this.#nameFrom("workflow", given.name, context),
      version: versionOf(this.#values.fill(given.version ?? null, context)),
    };
  }

  /** A name that nothing can have would wait for a worker for ever. */
  #nameFrom(field: string, template: string, context: ExpressionContext): string {
    if (!template.includes("${")) return template;
    const name = this.#values.fill(template, context);
    if (typeof name !== "string") {
      const shown = JSON.stringify(name).slice(0, 100);
      throw new StepProblem("invalid_reference", `${field} must be a name, got ${shown}`);
    }
    const problem = checkWorkName(field, name);
    if (problem !== undefined) throw new StepProblem("invalid_reference", problem.message);
    return name;
  }

  /** The execution of a step that runs or starts now. */
  #packedOpen(step: number): number {
    const isOpen = this.#steps.get(step) === "running";
    const execution = isOpen ? (this.#state.open[step] ?? 0) : this.#open(step);
    return packStep({ step, execution });
  }

  #fork(step: number, action: EachAction, context: ExpressionContext): void {
    const list = this.#listFrom(step, action.items, context);
    this.#open(step);
    this.#values.keepList(step, list);
    this.#state.forks[step] = { count: list.length, started: 0, running: 0, failed: [] };
    this.#advanceFork(step, action);
  }

  #branchEnded(step: number, action: EachAction, ended: Ended): void {
    const fork = this.#forkAt(step);
    fork.running -= 1;
    this.#values.keepBranch(step, ended.branch ?? 0, this.#outputOf(ended));
    if (ended.state !== "succeeded") {
      // In Conductor, an execution is terminated with its branch.
      const isCause = this.#program.dialect === "conductor" && fork.isStopping !== true;
      const error = ended.state === "dead" || isCause ? errorOf(ended) : undefined;
      this.#branchFailed(step, action, ended.branch ?? 0, error);
    }
    this.#advanceFork(step, action);
  }

  #branchFailed(
    step: number,
    { optionalIf }: EachAction,
    branch: number,
    error: JobError | undefined,
  ): void {
    const fork = this.#forkAt(step);
    // One that was stopped with its fork runs again when the run is retried.
    const isStopped = error === undefined && fork.isStopping === true;
    if (optionalIf !== undefined && !isStopped) {
      const item = this.#values.listOf(step)[branch] ?? null;
      if (this.#values.isTrue(optionalIf, { item })) return;
    }
    fork.failed.push(branch);
    if (error !== undefined) fork.error = error;
  }

  /** Starts branches while there is room for them, and ends the step after the last one. */
  #advanceFork(step: number, action: EachAction): void {
    const fork = this.#forkAt(step);
    const isFailed = (): boolean => fork.failed.length > (action.failuresMax ?? 0);
    if (fork.isStopping !== true && !this.#facts.isPaused && !isFailed()) {
      this.#startBranches(step, action, fork);
    }
    const hasFailed = isFailed();
    if (hasFailed && fork.isStopping !== true) {
      fork.isStopping = true;
      if (fork.running > 0) this.#stopWork(step);
    }
    const isStarted = fork.started === fork.count && (fork.again ?? []).length === 0;
    if (fork.running > 0 || (!isStarted && fork.isStopping !== true)) return;
    if (this.#isStopped(step)) return this.#settle(step, "cancelled");
    if (hasFailed) {
      const reason = fork.error === undefined ? "" : ` The last failure: ${fork.error.message}`;
      const message = `${fork.failed.length} of ${fork.count} branches failed.${reason}`;
      // The status of Conductor's execution tells how the branch failed.
      const code = this.#program.dialect === "conductor" ? fork.error?.code : undefined;
      return this.#fail(step, { code: code ?? "branches_failed", message });
    }
    if (this.#values.isRead(step)) this.#state.values[step] = { branchCount: fork.count };
    this.#settle(step, "succeeded");
  }

  #startBranches(step: number, action: EachAction, fork: Fork): void {
    const { again = [] } = fork;
    const { parallelMax = Number.POSITIVE_INFINITY } = action;
    const hasNext = (): boolean =>
      fork.running < parallelMax && (again.length > 0 || fork.started < fork.count);
    if (!hasNext()) return;
    const list = this.#values.listOf(step);
    const context = this.#contextOf(step);
    // One that cannot start leaves its room to the next.
    for (let left = BRANCHES_PER_DECISION; left > 0 && hasNext(); left -= 1) {
      const branch = again.shift() ?? fork.started++;
      const item = { item: list[branch] ?? null, index: branch };
      try {
        this.#startWork(step, action.action, branch, { ...context, ...item });
        fork.running += 1;
      } catch (error) {
        if (!(error instanceof StepProblem)) throw error;
        const { code, message } = error;
        this.#values.keepBranch(step, branch, undefined);
        this.#branchFailed(step, action, branch, { code, message });
      }
    }
    if (!hasNext()) return;
    this.#timers.push({ step: this.#packedOpen(step), what: "branches", dueMs: this.#facts.nowMs });
  }

  #listFrom(step: number, template: unknown, context: ExpressionContext): readonly unknown[] {
    const list = this.#values.fill(template, context);
    const { name } = this.#stepAt(step);
    if (!Array.isArray(list)) {
      const problem = `the items of ${name} must be a list, got ${JSON.stringify(list).slice(0, 100)}`;
      throw new StepProblem("not_a_list", problem);
    }
    if (list.length > LIST_ITEMS_MAX) {
      const problem = `the items of ${name} must be at most ${LIST_ITEMS_MAX}, got ${list.length}`;
      throw new StepProblem("list_too_long", problem);
    }
    return list;
  }

  // Blocks.

  /** Looks at the first steps of a block that runs. */
  #enter(block: number): void {
    this.#touched.add(block);
    for (const step of this.#graph.first.get(block) ?? []) this.#consider(step);
  }

  #choose(
    step: number,
    { on, cases }: Extract<BlockAction, { readonly kind: "switch" }>,
    context: ExpressionContext,
  ): void {
    const value = asText(this.#values.fill(on, context));
    const chosen = cases.includes(value) ? value : "default";
    this.#open(step);
    this.#values.keep(step, JSON.stringify({ case: chosen }));
    for (let inner = step + 1; inner < (this.#graph.end[step] ?? 0); inner += 1) {
      const { block, case: ofCase } = this.#stepAt(inner);
      if (block === step && ofCase !== chosen) this.#change(inner, "skipped");
    }
    this.#enter(step);
  }

  #loop(step: number, action: LoopAction, context: ExpressionContext): void {
    const list =
      action.items === undefined ? undefined : this.#listFrom(step, action.items, context);
    this.#open(step);
    if (list !== undefined) this.#values.keepList(step, list);
    this.#state.loops[step] = { iteration: 0, ...(list && { count: list.length }), kept: [] };
    if (list?.length === 0) this.#endLoop(step);
    else this.#iterate(step);
  }

  #iterate(step: number): void {
    const loop = this.#loopAt(step);
    loop.iteration += 1;
    for (let inner = step + 1; inner < (this.#graph.end[step] ?? 0); inner += 1) {
      this.#forget(inner);
      this.#steps.set(inner, "pending");
    }
    this.#change(step, "running");
    this.#enter(step);
  }

  /** The steps of a loop have ended once. */
  #endIteration(step: number, action: LoopAction): void {
    const loop = this.#loopAt(step);
    const context = this.#contextOf(step);
    if (action.keptMax > 0 && this.#values.isRead(step)) {
      const outputs =
        action.outputs === undefined
          ? this.#outputsIn(step, context)
          : asRecord(this.#values.fill(this.#ranIn(step, action.outputs), context));
      const slot = loop.iteration % action.keptMax;
      loop.kept.push(this.#values.keepIteration(step, slot, outputs));
      if (loop.kept.length > action.keptMax) loop.kept.shift();
    }
    const hasItem = loop.count === undefined || loop.iteration < loop.count;
    const goesOn =
      action.while === undefined
        ? loop.count !== undefined
        : this.#values.isTrue(action.while, context);
    if (!hasItem || !goesOn) return this.#endLoop(step);
    if (loop.iteration < action.iterationsMax) return this.#iterate(step);
    const message = `The loop did not end within ${action.iterationsMax} iterations.`;
    this.#fail(step, { code: "loop_too_long", message });
  }

  /** Of the wanted outputs, those of steps that ran in this iteration: the steps of other cases did not. */
  #ranIn(block: number, outputs: unknown): Readonly<Record<string, unknown>> {
    const leftOut = new Set<string>();
    for (let inner = block + 1; inner < (this.#graph.end[block] ?? 0); inner += 1) {
      const state = this.#steps.get(inner);
      if (state === "skipped" || state === "pending") leftOut.add(this.#stepAt(inner).name);
    }
    if (leftOut.size === 0) return asRecord(outputs);
    const ran = Object.entries(asRecord(outputs)).filter(([, template]) =>
      leftOut.isDisjointFrom(namesIn(template)),
    );
    return Object.fromEntries(ran);
  }

  #outputsIn(block: number, context: ExpressionContext): Readonly<Record<string, unknown>> {
    const outputs: Record<string, unknown> = {};
    for (let inner = block + 1; inner < (this.#graph.end[block] ?? 0); inner += 1) {
      const { name } = this.#stepAt(inner);
      if (!Object.hasOwn(context, name)) continue;
      outputs[name] = this.#values.fill(`\${${name}.output}`, context);
    }
    return outputs;
  }

  #endLoop(step: number): void {
    const { iteration, count, ...loop } = this.#loopAt(step);
    const kept = this.#values.iterationsOf(step, loop.kept);
    const { action } = this.#stepAt(step);
    const isNumbered = action.kind === "loop" && action.outputs !== undefined;
    const loopIndex = iteration - 1;
    const item = count !== undefined &&
      count > 0 && { loopItem: this.#values.listOf(step)[loopIndex], loopIndex };
    const output = isNumbered
      ? {
          ...Object.fromEntries(
            kept.map((one, index) => [iteration - kept.length + index + 1, one]),
          ),
          ...item,
          iteration,
        }
      : { iterations: iteration, last: kept.at(-1) ?? null, kept };
    this.#values.keep(step, JSON.stringify(output));
    this.#settle(step, "succeeded");
  }

  /** No step of a block runs any more. */
  #endBlock(block: number): void {
    const { action } = this.#stepAt(block);
    if (this.#isStopped(block)) return this.#settle(block, "cancelled");
    const failure = this.#failureIn(block);
    if (failure !== undefined) return this.#fail(block, failure);
    if (action.kind !== "loop") return this.#settle(block, "succeeded");
    try {
      this.#endIteration(block, action);
    } catch (error) {
      if (!(error instanceof StepProblem)) throw error;
      this.#fail(block, { code: error.code, message: error.message });
    }
  }

  #wait(step: number, action: WaitAction, context: ExpressionContext): void {
    const dueMs = this.#dueOf(action, context);
    const packed = this.#packedOpen(step);
    const signals = action.signal === undefined ? undefined : this.#state.signals[action.signal];
    if (signals !== undefined && signals.length > 0) {
      return this.#take(step, signals.shift() ?? null);
    }
    if (dueMs === undefined) return;
    if (dueMs > this.#facts.nowMs) this.#timers.push({ step: packed, what: "wait", dueMs });
    else this.#timerDue(packed, "wait");
  }

  #dueOf({ forMs, until }: WaitAction, context: ExpressionContext): number | undefined {
    if (forMs !== undefined) return this.#facts.nowMs + forMs;
    if (until === undefined) return undefined;
    const text = asText(this.#values.fill(until, context));
    const dueMs = Date.parse(text);
    if (!Number.isNaN(dueMs)) return dueMs;
    throw new StepProblem(
      "not_an_instant",
      `until must be an instant, got ${JSON.stringify(text)}`,
    );
  }

  // The end.

  /** No step runs any more: the steps for the end follow, and then the end. */
  #endPhase(): void {
    const { steps, finallyFrom } = this.#program;
    if (this.#state.isClosing !== true && finallyFrom < steps.length) {
      this.#state.isClosing = true;
      this.#touched.add(TOP);
      for (let step = finallyFrom; step < steps.length; step += 1) {
        const { needs = [], block } = this.#stepAt(step);
        if (needs.length === 0 && block === undefined) this.#consider(step);
      }
      return;
    }
    this.#end = this.#endOf();
  }

  #endOf(): RunEnd {
    const { ending } = this.#state;
    if (ending !== undefined) {
      const { state, output, error } = ending;
      return { state, output: output === undefined ? undefined : JSON.stringify(output), error };
    }
    const failure = this.#failureIn(TOP);
    if (failure !== undefined) return failed(failure);
    try {
      const { output, outputReads } = this.#program;
      const filled = this.#values.fill(output ?? null, this.#values.context(outputReads));
      return { state: "succeeded", output: JSON.stringify(filled), error: undefined };
    } catch (error) {
      if (!(error instanceof StepProblem)) throw error;
      return failed({
        code: "invalid_output",
        message: `Cannot evaluate the output: ${error.message}`,
      });
    }
  }

  #failureOf(step: number, { code, message }: JobError): JobError {
    return { code, message: `Step ${this.#stepAt(step).name} failed: ${message}` };
  }

  // Small things.

  #change(step: number, state: StepState): void {
    this.#steps.set(step, state);
    const iteration = this.#state.loops[step]?.iteration;
    const execution = this.#state.open[step] ?? 0;
    this.#changes.push({ step, state, execution, ...(iteration !== undefined && { iteration }) });
  }

  #contextOf(step: number): ExpressionContext {
    return this.#values.contextOf(step);
  }

  #runningSteps(): readonly number[] {
    return Object.keys(this.#state.open)
      .map(Number)
      .filter((step) => this.#steps.get(step) === "running");
  }

  #stepAt(number: number): Step {
    const step = this.#program.steps[number];
    if (step === undefined) throw new Error(`the program has no step ${number}`);
    return step;
  }

  #forkAt(step: number): Fork {
    const fork = this.#state.forks[step];
    if (fork === undefined) throw new Error(`step ${step} has no branches`);
    return fork;
  }

  #loopAt(step: number): NonNullable<RunState["loops"][number]> {
    const loop = this.#state.loops[step];
    if (loop === undefined) throw new Error(`step ${step} has no iterations`);
    return loop;
  }
}

/** @throws StepProblem when the JSON of a value is too long */
function requireFew(what: string, value: unknown, charactersMax: number): void {
  const { length } = JSON.stringify(value);
  if (length <= charactersMax) return;
  const problem = `${what} must have at most ${charactersMax} characters as JSON, got ${length}`;
  throw new StepProblem("variables_too_large", problem);
}

function decisionOf(payload: unknown): { isApproved?: boolean; comment?: string } {
  if (typeof payload !== "object" || payload === null) return {};
  const { isApproved, comment }: { isApproved?: unknown; comment?: unknown } = payload;
  return {
    ...(typeof isApproved === "boolean" && { isApproved }),
    ...(typeof comment === "string" && { comment }),
  };
}

function isBlock(action: Step["action"]): action is BlockAction {
  return action.kind === "group" || action.kind === "switch" || action.kind === "loop";
}

function isWork(action: Step["action"]): action is JobAction | RunAction | EachAction {
  return action.kind === "job" || action.kind === "run" || action.kind === "each";
}

function errorOf({ state, error }: Ended): JobError {
  return error ?? { code: state, message: `Its work is ${state}.` };
}

function failed(error: JobError): RunEnd {
  return { state: "failed", output: undefined, error };
}

function asRecord(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null
    ? Object.fromEntries(Object.entries(value))
    : {};
}

/** @throws StepProblem */
function versionOf(value: unknown): number | undefined {
  if (value === null) return undefined;
  const version = Number(value);
  if (Number.isInteger(version) && version > 0) return version;
  const got = JSON.stringify(value);
  throw new StepProblem("invalid_version", `a version of a workflow is a number, got ${got}`);
}

function asText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
