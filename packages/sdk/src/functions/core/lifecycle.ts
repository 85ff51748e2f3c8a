/**
 * The rules of `durable`, as a synchronous state machine. It decides which record the code gets next, whether open steps may start, and how
 * the function ends: with success, with a pause, or with a failure or stop and the compensations.
 *
 * durable-program.ts reports what the code does (`created`, `awaited`, `raced`, `ended`), and carries out the commands of `next`. This
 * class never runs that code, and has no promise or clock. The cases of test/conformance/core-cases.yaml specify it.
 */
import type { PlannedUndo, PlanRequest } from "../../gen/baton/v1/function.ts";
import { errorOf } from "../step-failed.ts";
import { NOT_ADOPTED, obstacleAt, obstacleIn } from "./adoption.ts";
import { ClosedPast } from "./closed-past.ts";
import { correctableSteps } from "./correctable-steps.ts";
import { failureOf, LEFTOVER_CODES, misuse, type Failure } from "./failure.ts";
import { FAILURE, HELD, STOP, UNWIND } from "./fold-record.ts";
import type { RecordedStep } from "./history.ts";
import { KeptEffects } from "./kept-effects.ts";
import type { Replay } from "./replay.ts";
import type { Intent } from "./scheduler.ts";
import { Signals } from "./signals.ts";
import { StepFailures } from "./step-failures.ts";
import { isPost, isValue, isWait, type Step } from "./step.ts";
import { Undoing, type FunctionEnd, type UndoCommand } from "./undoing.ts";

export type Ending =
  | { readonly kind: "returned" | "continued"; readonly value: unknown }
  | { readonly kind: "threw"; readonly failure: Failure };

export type Command<Own> =
  | { readonly kind: "start" }
  | { readonly kind: "resolve" | "reject"; readonly step: Own; readonly recorded: RecordedStep }
  /** The steps reject with `Cancelled`. If the list is empty, the code has nothing to react to. */
  | { readonly kind: "cancel"; readonly steps: readonly Own[] }
  | UndoCommand<Own>;

export interface Circumstances {
  /** See `History.hasOtherCode`. */
  readonly isCodeChanged: (discarded?: string) => boolean;
  /**
   * Whether this code version is known to have made all records. If the records have no version, this and `isCodeChanged` are both false.
   */
  readonly isSameCode?: () => boolean;
  /** The run has ended, and only this step is undone. */
  readonly undo?: string | undefined;
  /** See `History.isOlder`. */
  readonly isOlder?: boolean;
}

/**
 * After a stop, each new step is refused: it rejects at once. Code that catches this in a loop would spin for ever, so after this many
 * refusals the steps no longer reject, and a stopped function counts as ended.
 */
const REFUSALS_MAX = 10_000;
/** How many of the steps that a stop has kept from running are reported. Code that catches each refusal can ask for any number. */
const NOT_RUN_MAX = 100;
/** A command that settles no step. The caller then asks for the next command. */
const NOTHING = { kind: "cancel", steps: [] } as const;

export class Lifecycle<Own extends Step> {
  readonly replay: Replay<Own>;
  /**
   * How the code departs from the history at the moment. Unlike `Replay.mismatch`, this is provisional: the code may await something that
   * is no step, and create the missing step afterwards. The run pauses only if the code does nothing more.
   */
  departure: string | undefined;
  /** The message of the first stop that was delivered. Undefined until then. */
  stopReason: string | undefined;
  /** The latest delivered record. */
  delivered: RecordedStep | undefined;
  /** The history is of the older form, and the code has yet to reach its end. Nothing may be recorded meanwhile, see adoption.ts. */
  isAdopting: boolean;
  readonly #circumstances: Circumstances;
  readonly #effects: KeptEffects;
  readonly #past: ClosedPast;
  readonly #signals: Signals;
  /** By name, the steps that have a compensation. */
  readonly #undoable = new Map<string, Own>();
  /** Open steps that the code awaits. */
  readonly #awaited = new Set<Step>();
  /** The open steps that must end before the function can succeed: all but the waits outside of clean-up. */
  readonly #work = new Set<Step>();
  readonly #failures = new StepFailures();
  /** The refused steps, which the next command rejects. They never start, and get no record. */
  #refused: Own[] = [];
  #refusalCount = 0;
  /** The code that runs now reacts to a stop, as a `finally` or `catch` block does. */
  #isUnwinding = false;
  /** The steps after which the code is unwinding: those that a stop has rejected, and the clean-up that followed them. */
  readonly #unwinding = new WeakSet<Step>();
  /** The steps that could not start because the code was unwinding after a stop. The key is the step's name in the code. */
  readonly #notRun = new Map<string, string>();
  /**
   * The first step that a stop has refused before the code was unwinding. It is the ordinary next step, or a step in a `finally` block
   * behind a step that has succeeded in spite of the stop. The two look the same, so the server only warns of it.
   */
  #refusedNext: string | undefined;
  #hasStarted = false;
  #ending: Ending | undefined;
  /** The first failure that the code cannot catch, such as a misuse of `ctx`. It fails the function even if that returns. */
  #fault: Failure | undefined;
  #undoing: Undoing<Own> | undefined;

  constructor(replay: Replay<Own>, circumstances: Circumstances) {
    [this.replay, this.#circumstances] = [replay, circumstances];
    this.#effects = new KeptEffects(replay, circumstances.isCodeChanged);
    this.#past = new ClosedPast(replay, this.#effects, () => circumstances.isSameCode?.() === true);
    this.#signals = new Signals(replay.history);
    this.isAdopting = circumstances.isOlder === true;
    const obstacle = this.isAdopting ? obstacleIn(replay.history) : undefined;
    if (obstacle !== undefined) replay.reject(obstacle);
  }

  /** The result of the function's job. Undefined while the code or its compensations go on. */
  get end(): FunctionEnd | undefined {
    const { mismatch, isMismatchSteady } = this.replay;
    if (mismatch === undefined) return this.#undoing?.end;
    return { kind: "mismatch", value: mismatch, ...(isMismatchSteady && { isSteady: true }) };
  }

  /** Whether the run only cleans up. */
  get isEnding(): boolean {
    const { steps } = this.replay.history;
    const isUndoing = this.#circumstances.undo !== undefined;
    return isUndoing || steps.has(STOP) || steps.has(UNWIND) || steps.has(FAILURE);
  }

  /** Whether the code goes on, and has awaited each step that has failed. */
  get hasSeenFailures(): boolean {
    return (
      this.#failures.unseen.size === 0 &&
      (this.#ending ?? this.#fault) === undefined &&
      !this.isEnding
    );
  }

  /** Whether the code awaits something that is no step, and nothing else. */
  get awaitsOther(): boolean {
    return this.#awaited.size === 0 && (this.#ending ?? this.#fault ?? this.#undoing) === undefined;
  }

  /** The reason of a pause as operators see it. */
  explained(reason: string): string {
    return this.isAdopting ? NOT_ADOPTED + reason : reason;
  }

  /**
   * The code has created a step, with a name from `replay.nameOf`.
   *
   * @param isLost the step is in a branch that has lost its race
   */
  created(step: Own, isLost = false): void {
    const { cursor, history, open } = this.replay;
    const { name, kind, undo } = step.spec;
    // Branches can go on running after the function is over. Their steps are ignored: they never start and never settle.
    if (this.#undoing || (this.#ending?.kind === "continued" && !step.isCleanUp)) return;
    if (!step.isCleanUp && (this.stopReason !== undefined || isLost))
      step.cancellation = isLost ? "race" : "stop";
    else this.#requireUnique(open.get(cursor.nameOf(name, -1)));
    if (!this.replay.claim(step)) return;
    // An operator's undo only looks for a compensation, and reuses no result.
    if (history.lastReset > 0 && history.steps.has(HELD + step.name) && !this.#circumstances.undo)
      return this.replay.reject(this.replay.offer(`Step ${step.name} is held.`, HELD + step.name));
    const obstacle = this.isAdopting ? obstacleAt(history, step) : undefined;
    if (obstacle !== undefined) return this.replay.reject(obstacle);
    if (this.#isUnwinding) this.#askedWhileUnwinding(step);
    else if (step.cancellation === "stop" && !history.steps.has(step.name))
      this.#refusedNext ??= step.name;
    if (undo !== undefined) this.#undoable.set(step.name, step);
    this.#moved(step);
    const doubt = kind === "signal" ? this.#signals.doubt(name) : undefined;
    if (doubt !== undefined) this.misused(misuse(doubt, "doubt"));
    // An unwanted step that has a record was started by an earlier execution, so it is opened, and its real end is delivered. If it were
    // refused, the code would get `Cancelled` for a step that may have succeeded, and would not release what that step has acquired.
    if (step.cancellation && !history.steps.has(step.name)) return void this.#refused.push(step);
    if (!isWait(kind) || step.isCleanUp) this.#work.add(step);
    this.#past.created(step);
    this.replay.enter(step);
  }

  /** The code awaits a step. It therefore sees the step's failure, or reads its signal. */
  awaited(step: Own): void {
    if (step.state !== "settled") this.#awaited.add(step);
    else if (this.#unwinding.has(step)) this.unwinds();
    this.#failures.awaited(step);
    this.#signals.awaited(step, this.replay.turn);
  }

  /** The code learns of a stop without a step that rejects now, as when `ctx.cleanup` throws the stop afterwards. */
  unwinds(): void {
    this.#isUnwinding = true;
  }

  /** The failures of these steps have reached a branch that nothing awaits. Until the code has ended, it may still await that branch. */
  unhandled(names: readonly string[]): void {
    const { failsUnhandled } = this.replay.history;
    this.#failures.unhandled(names, failsUnhandled && this.#ending !== undefined);
  }

  /**
   * A race is decided, and its losers are cancelled.
   *
   * @param race the step that records the race, which the code has just created
   * @param losers the losing steps, whether they are open or have already settled
   */
  raced(race: Own, losers: readonly Own[]): void {
    for (const step of losers) {
      if (step.state !== "settled" && !this.replay.open.has(step.name)) continue;
      if (step.cancellation !== "race") this.#signals.lost(step, race);
      this.#cancel(step, "race");
    }
  }

  /** A branch that is a function has lost a race. @param steps all steps that this branch has created */
  branchLost(steps: readonly Step[], race: string): void {
    this.#signals.readByLoser(steps, race);
  }

  /** The code has returned, thrown or called `continueAsNew`. Only the first ending counts. */
  ended(ending: Ending): void {
    this.#ending ??= ending;
    this.#moved();
    const doubt = ending.kind === "continued" ? this.#signals.doubt() : undefined;
    if (doubt !== undefined) this.misused(misuse(doubt, "doubt"));
  }

  misused(failure: Failure): void {
    this.#fault ??= failure;
  }

  planned(plan: readonly PlannedUndo[]): void {
    this.#undoing?.planned(plan);
  }

  /**
   * The next command. Call it only when the code has reacted to the previous command, and waits again.
   *
   * @returns undefined if there is nothing to deliver, and the function has either ended or must wait
   */
  next(): Command<Own> | undefined {
    const command = this.#next();
    if (command?.kind === "resolve" || command?.kind === "reject")
      this.#isUnwinding = this.#unwinding.has(command.step);
    if (command?.kind !== "cancel" || command.steps.length === 0) return command;
    for (const step of command.steps) if (step.cancellation !== "race") this.#unwinding.add(step);
    this.#isUnwinding = command.steps.some((step) => this.#unwinding.has(step));
    return command;
  }

  #next(): Command<Own> | undefined {
    const { replay } = this;
    if (replay.mismatch !== undefined) return undefined;
    if (this.#undoing !== undefined) return this.#undoing.next();
    if (!this.#hasStarted) return ((this.#hasStarted = true), { kind: "start" });
    if (this.#refused.length > 0) return this.#refuse();
    const { upcoming } = replay;
    const missed = replay.cursor.firstMissed;
    // Once the function has succeeded, the waits that it has left open get no record. Their signals stay unread.
    const isOver = missed === undefined && this.#hasSucceeded();
    // No record is delivered that is later than the first record of a missed step: unchanged code would have created that step by now.
    // Only this catches reordered steps. Suppose that a run has recorded `charge` and then `check`, and that a deployment swaps them. Given
    // the result of `check`, the code would create `charge`. Nothing would be missed, and the run would go on as if it had checked first.
    if (!isOver && upcoming && upcoming.number < (missed?.firstNumber ?? Infinity))
      return this.#deliver(upcoming);
    if ((missed || replay.history.steps.has(FAILURE)) && this.#refuseUnrecorded())
      return this.#refuse();
    // The code awaits something that is no step, such as an import, and may still create the missed step or throw its recorded failure.
    // Going on would do harm in two cases: with `(failure)` recorded, `#conclude` would pause unchanged code as no longer failing, and an
    // operator's undo would be given up before its step is reached. A missed step alone would only set the provisional `departure`, which
    // execution.ts ignores while `awaitsOther` is true.
    if (this.awaitsOther && (missed || this.isEnding)) return undefined;
    const { undo } = this.#circumstances;
    // For an operator's undo, the replay only had to find the step's compensation. The function itself must not go on.
    const closeForUndo = () => this.#close({ kind: "stopped" }, { isKept: false, undo });
    if (undo !== undefined && !this.isAdopting) return closeForUndo();
    const ending =
      this.#ending?.kind === "threw" ? this.#ending.failure : this.#ending && "returned";
    this.departure = this.#past.departure(this.#fault ?? ending);
    if (this.departure !== undefined || !this.#adopts()) return undefined;
    return undo === undefined ? this.#conclude() : closeForUndo();
  }

  /** Tells the scheduler what to do with an open step. */
  intentOf(step: Step): Intent {
    const { cancellation, state } = step;
    // The steps of the code are closed by now, so this is the failure's record, a recovery or a compensation.
    if (this.#undoing !== undefined) return "start";
    const { cursor, history } = this.replay;
    const isOver = this.#circumstances.undo !== undefined || history.steps.has(FAILURE);
    // No step may start in a run that has begun its compensations, or while the code does not fit the history. In the second case, the step
    // could be a recorded one under another name, and would repeat its effect under a new key.
    if (isOver || this.departure !== undefined || cursor.firstMissed !== undefined) return "hold";
    if (this.#effects.mustWait(step)) return "hold";
    // While a signal may be on its way back from the loser of a race, no step starts. A new wait could otherwise get a later signal first.
    if (cancellation === undefined)
      return this.#signals.isReturning && state === "ready" ? "hold" : "start";
    // When another branch has thrown, begun work may finish, so that it has a result for its compensation. A stop from outside aborts it.
    return cancellation === "throw" && !history.steps.has(STOP) ? "finish" : "cancel";
  }

  /**
   * Ends an adoption, now that the code has reached every record. A bug or a misuse of `ctx` pauses the run instead. It can be something
   * that only the older form allows, such as `Promise.race` over a signal, and failing would compensate a healthy run.
   *
   * @returns whether the run goes on
   */
  #adopts(): boolean {
    if (!this.isAdopting) return true;
    const thrown = this.#ending?.kind === "threw" ? this.#ending.failure : undefined;
    const problem = this.#fault ?? (thrown?.kind === "bug" ? thrown : undefined);
    if (problem === undefined) this.isAdopting = false;
    else this.replay.reject(`The code fails outside of its steps: ${problem.message}`);
    return problem === undefined;
  }

  /**
   * A step in a plain `finally` block is refused like any other, and the machine that it was to destroy stays up. So it is reported. The
   * ordinary next step of a stopped function is not, because it follows a result and no `Cancelled`.
   */
  #askedWhileUnwinding(step: Own): void {
    const { name, spec, cancellation, isCleanUp } = step;
    if (isCleanUp) this.#unwinding.add(step);
    if (cancellation !== "stop" || this.replay.history.steps.has(name)) return;
    if (this.#notRun.size < NOT_RUN_MAX && !this.#notRun.has(spec.name))
      this.#notRun.set(spec.name, name);
  }

  /** The code has created a step or has ended, so an earlier departure must be judged again. */
  #moved(step?: Step): void {
    this.departure = undefined;
    this.#signals.moved(this.replay.turn, step);
  }

  /**
   * Fails the function if two steps of one name are open together. Their numbers would depend on timing, so in a replay each could get the
   * other's result and key.
   *
   * @param earlier the open step that has the name of the new one, if there is one
   */
  #requireUnique(earlier: Step | undefined): void {
    if (earlier === undefined || earlier.cancellation !== undefined) return;
    const { kind, name } = earlier.spec;
    if (isValue(kind) || isPost(kind) || kind === "race") return;
    const advice = isWait(kind)
      ? 'await one promise in both places, or use ctx.race("name", { first: () => …, second: () => … }), which cancels its losers'
      : `give each its own name, such as \`${name} \${item.id}\``;
    this.misused(misuse(`two steps named ${name} run at the same time; ${advice}`));
  }

  #cancel(step: Own, why: "stop" | "throw" | "race"): void {
    // A lost race overrides other reasons: the loser's result must not reach the code, and its effect must be undone.
    if (why === "race" || step.cancellation === undefined) step.cancellation = why;
    if (step.state !== "settled") this.replay.changed.add(step);
  }

  /**
   * Refuses the open steps that a stop has cancelled and that have no record.
   *
   * Suppose that a stop came during step A, so that the following step B was refused, and that a deployment then removes A. In the replay,
   * B is already open when the stop is delivered. It would wait for a `cancelled` record, but nothing is recorded while a step is missed or
   * after `(failure)`. So the code would never reach its recorded clean-up.
   *
   * @returns whether there are such steps
   */
  #refuseUnrecorded(): boolean {
    for (const step of this.replay.unrecorded) {
      if (step.cancellation === undefined || step.cancellation === "race") continue;
      this.#work.delete(step);
      this.#refused.push(step);
    }
    return this.#refused.length > 0;
  }

  #refuse(): Command<Own> {
    const steps = this.#refused;
    this.#refused = [];
    for (const step of steps) {
      this.replay.forget(step, "drop");
      this.#awaited.delete(step);
    }
    if ((this.#refusalCount += 1) < REFUSALS_MAX) return { kind: "cancel", steps };
    if (this.stopReason !== undefined) this.ended({ kind: "returned", value: undefined });
    return NOTHING;
  }

  /** Takes the upcoming record, and decides what the code gets for it: a result, an error or a cancellation. */
  #deliver(recorded: RecordedStep): Command<Own> {
    const { replay } = this;
    const { name, state, kind, error } = recorded;
    const step = replay.take();
    // After `continueAsNew`, no step could act on the signal any more. So it stays unread, and goes to the next generation.
    if (
      this.#ending?.kind === "continued" &&
      kind === "signal" &&
      step?.isCleanUp === false &&
      !step.cancellation
    )
      return NOTHING;
    replay.after = recorded.number;
    this.delivered = recorded;
    replay.turn += 1;
    this.#signals.delivered(step);
    // The record is a stop. The steps that it cancels settle later, each through its own final record.
    if (step === undefined) {
      this.stopReason ??= error?.message ?? "Another branch of the function has failed.";
      for (const one of replay.open.values())
        if (!one.isCleanUp) this.#cancel(one, name === STOP ? "stop" : "throw");
      return NOTHING;
    }
    this.#work.delete(step);
    const isAwaited = this.#awaited.delete(step);
    const { cancellation } = step;
    const isFallback = step.spec.fallback !== undefined && error?.code === "signal_timed_out";
    const isDone = state === "succeeded" || state === "skipped" || isFallback;
    // A step that has succeeded in spite of a stop gives its result, because the code may have to release what the step has acquired. The
    // losers of races and cancelled waits give none.
    if (isDone && (cancellation === undefined || (cancellation !== "race" && !isWait(kind))))
      return { kind: "resolve", step, recorded };
    // A cancelled child run whose compensations have failed has left effects behind, so it fails this run. Otherwise a run whose child has
    // lost a race could succeed, although the child's charge was never refunded.
    const isLeftover = kind === "workflow" && LEFTOVER_CODES.has(error?.code ?? "");
    if (cancellation !== undefined && !isLeftover) return { kind: "cancel", steps: [step] };
    const failure = failureOf(errorOf(recorded));
    // The code cannot handle these failures: it gets only `Cancelled` for such a child, and does not await a reply or a published value.
    if (cancellation !== undefined || isPost(kind)) this.misused(failure);
    else if (!isAwaited || (this.#ending && this.#isFailing()))
      this.#failures.add(step, failure, "unseen");
    else this.#failures.add(step, failure, this.#ending ? "late" : "seen");
    return cancellation ? { kind: "cancel", steps: [step] } : { kind: "reject", step, recorded };
  }

  /**
   * Whether the history shows that the function has failed. In the stored runs of releases before 0.5, any late failure of a step has
   * failed the run. The replay of such a run must fail too, or it would pause as code that no longer fails.
   */
  #isFailing(): boolean {
    const { steps } = this.replay.history;
    return steps.has(UNWIND) || (steps.has(FAILURE) && !steps.has(STOP));
  }

  /** Whether the code has returned or continued as new, its work has ended, and nothing has failed or stopped it. */
  #hasSucceeded(): boolean {
    const isBad =
      this.#fault !== undefined || this.#failures.unseen.size > 0 || this.#ending?.kind === "threw";
    const isStopped = this.stopReason !== undefined || this.replay.history.steps.has(STOP);
    return this.#ending !== undefined && this.#work.size === 0 && !isBad && !isStopped;
  }

  /** With nothing left to deliver, decides whether the function succeeds, fails, pauses or keeps waiting. */
  #conclude(): Command<Own> | undefined {
    const { cursor, history, open } = this.replay;
    const ending = this.#ending;
    const hasFailed = history.steps.has(FAILURE);
    if (ending !== undefined && ending.kind !== "threw")
      this.#fault ??= this.#failures.unseen.values().next().value;
    const failure = this.#fault ?? (ending?.kind === "threw" ? ending.failure : undefined);
    const isStopped =
      ending !== undefined && (this.stopReason !== undefined || history.steps.has(STOP));
    if (failure === undefined && !isStopped) {
      // Some effects may be undone already. Code that went on would, for example, ship an order whose charge was refunded.
      if (hasFailed)
        return this.replay.reject(
          "The run has failed and begun its compensations, but the code no longer fails.",
        );
      return ending?.kind !== "threw" && ending && this.#hasSucceeded()
        ? this.#succeed(ending)
        : undefined;
    }
    const pause = failure && this.#reasonToPause(failure);
    if (pause !== undefined) return this.replay.reject(pause, { isSteady: true });
    // Open steps must end before the compensations are planned, or an effect could arrive after them. Unless a stop has cancelled those
    // steps, the marker `(unwind)` does, at the same point in every replay. Once `(failure)` is recorded, no open step is started or
    // cancelled any more (see `intentOf`), so waiting for one would block the remaining compensations.
    if (open.size > 0 && !hasFailed) return void (this.stopReason ?? cursor.mark(UNWIND));
    // Code that only rethrows the `Cancelled` of a stop has no failure of its own. The run ends with the reason of the stop.
    const own = failure?.kind === "stop" && history.steps.has(STOP) ? undefined : failure;
    const last = this.delivered?.state === "failed" ? this.delivered.name : "";
    const end: FunctionEnd = own ? { kind: "failed", error: own } : { kind: "stopped" };
    const { causes = [] } = failure ?? {};
    const summary = {
      causes,
      error: own ? { code: own.code, message: own.message } : null,
      unread: this.#signals.unread,
      ...(this.#notRun.size > 0 && { notRun: [...this.#notRun.values()] }),
      ...(this.#refusedNext !== undefined && { refusedNext: this.#refusedNext }),
    };
    return this.#close(end, { isKept: false }, { target: causes[0] ?? last, summary });
  }

  /**
   * Why the run must pause instead of failing. A failure runs the compensations, which would turn a bad deployment, or a typo in a result
   * that an operator has given, into refunds. A run that is already ending does not pause for this.
   */
  #reasonToPause({ kind, message }: Failure): string | undefined {
    if (this.isEnding) return undefined;
    const { history } = this.replay;
    const given = kind === "bug" ? correctableSteps(this.replay) : [];
    if (given.length > 0)
      return `The code fails after the result that was given for ${given.join(", ")}. Retry with the right result, or deploy a fix: ${message}`;
    // A signal that may be lost (`doubt`) is a reason to pause in any code. A programming error (`bug`) is one only in changed code, which
    // a rollback can mend. Either pauses the run only if a step with a compensation has succeeded, so that failing would undo real work.
    const mustNotCompensate =
      kind === "doubt" || (kind === "bug" && this.#circumstances.isCodeChanged());
    const hasSucceeded = (name: string) => history.steps.get(name)?.state === "succeeded";
    return mustNotCompensate && [...this.#undoable.keys()].some(hasSucceeded)
      ? `The code fails outside of its steps. Deploy a fix, or cancel the run to compensate it: ${message}`
      : undefined;
  }

  /** Ends a function that has succeeded. Only the losers of its races are undone. */
  #succeed(ending: Exclude<Ending, { readonly kind: "threw" }>): Command<Own> | undefined {
    const { cursor, history } = this.replay;
    const undoable = [...this.#undoable.values()];
    const hasLosers = undoable.some(({ cancellation }) => cancellation === "race");
    // A step can be marked as undoable without a compensation in this code, as the tools of chats are.
    const marked = [...history.steps.values()].filter(({ isUndoable }) => isUndoable);
    // This makes the server read the history and list the unresolved steps, which it usually skips for a run that succeeds. Without it, no
    // operator would learn of a charge that is in doubt, or of a loser whose compensation has failed.
    const isUnsettled =
      hasLosers || [...undoable, ...marked].some(({ name }) => history.isInDoubt(name));
    // `unread` lacks a wait to whose signal the code has not reacted, and a wait that a deployment has removed. This flag makes the server
    // look for such waits in the history. Without it, their messages would be dropped without a warning.
    const isUnsure =
      this.#signals.doubt() !== undefined ||
      cursor.unused.some(({ kind }) => kind === "signal") ||
      this.#hasHalfOfWaits();
    const [late] = this.#failures.late.keys();
    const end = {
      ...ending,
      ...(late && {
        warning: `Step ${late.name} has failed after the function had gone on without it.`,
      }),
      unread: this.#signals.unread,
      ...(isUnsure && { isUnsure }),
      ...(isUnsettled && { isUnsettled }),
    };
    return this.#close(end, hasLosers ? { isKept: true } : undefined);
  }

  /** Whether a wait has got its signal beside a step that is still open, as in a `Promise.all` that the function has left behind. */
  #hasHalfOfWaits(): boolean {
    const { history, open } = this.replay;
    const places = new Set([...open.values()].map(({ after }) => after));
    return (
      places.size > 0 &&
      [...history.steps.values()].some(
        ({ kind, state, after }) => kind === "signal" && state === "succeeded" && places.has(after),
      )
    );
  }

  /** Abandons the steps of the code, and hands over to `Undoing`. @param request absent if nothing is to be undone */
  #close(
    end: FunctionEnd,
    request: PlanRequest | undefined,
    failure?: { readonly target: string; readonly summary: object },
  ): Command<Own> | undefined {
    this.replay.close();
    this.#undoing = new Undoing(this.replay, this.#undoable, { end, request, failure });
    return this.#undoing.next();
  }
}
