/**
 * The rules of `durable`, as a synchronous state machine. Its methods are the events of the function's code, and `next` gives the
 * next command. It never runs that code, and has no promise or clock. The cases of test/conformance/core-cases.yaml specify it.
 */
import type { PlannedUndo, PlanRequest } from "../../gen/baton/v1/function.ts";
import { errorOf } from "../step-failed.ts";
import { ClosedPast } from "./closed-past.ts";
import { correctableSteps } from "./correctable-steps.ts";
import { failureOf, LEFTOVER_CODES, misuse, type Failure } from "./failure.ts";
import { FAILURE, STOP, UNWIND } from "./fold-record.ts";
import type { RecordedStep } from "./history.ts";
import { KeptEffects } from "./kept-effects.ts";
import type { Replay } from "./replay.ts";
import type { Intent } from "./scheduler.ts";
import { Signals } from "./signals.ts";
import { isPost, isValue, isWait, type Step } from "./step.ts";
import { Undoing, type FunctionEnd, type UndoCommand } from "./undoing.ts";

export type Ending =
  | { readonly kind: "returned" | "continued"; readonly value: unknown }
  | { readonly kind: "threw"; readonly failure: Failure };

export type Command<Own> =
  | { readonly kind: "start" }
  | { readonly kind: "resolve" | "reject"; readonly step: Own; readonly recorded: RecordedStep }
  /** The steps reject with `Cancelled`. Without any, the code has nothing to react to. */
  | { readonly kind: "cancel"; readonly steps: readonly Own[] }
  | UndoCommand<Own>;

export interface Circumstances {
  /** See `History.hasOtherCode`. */
  readonly isCodeChanged: (discarded?: string) => boolean;
  /** The run has ended, and only this step is undone. */
  readonly undo?: string | undefined;
}

/** Ends a loop that catches every refusal. */
const REFUSALS_MAX = 10_000;
const NOTHING = { kind: "cancel", steps: [] } as const;

export class Lifecycle<Own extends Step> {
  readonly replay: Replay<Own>;
  /** Why the run must pause, unless the code still moves. */
  departure: string | undefined;
  /** Of the delivered stop. */
  stopReason: string | undefined;
  /** The latest delivered record. */
  delivered: RecordedStep | undefined;
  readonly #circumstances: Circumstances;
  readonly #effects: KeptEffects;
  readonly #past: ClosedPast;
  readonly #signals: Signals;
  /** By name, the steps that have a compensation. */
  readonly #undoable = new Map<string, Own>();
  /** Open steps that the code awaits. */
  readonly #awaited = new Set<Step>();
  /** Open steps that a function which has returned waits for. */
  readonly #work = new Set<Step>();
  /** Failures that the code has not seen. */
  readonly #unseen = new Map<Step, Failure>();
  /** Failures of awaited steps after the code has ended. `Promise.all`, for one, takes them without telling. */
  readonly #late = new Map<Step, Failure>();
  /** Steps that reject without a record. */
  #refused: Own[] = [];
  #refusalCount = 0;
  #hasStarted = false;
  #ending: Ending | undefined;
  /** It fails the function, whatever the code does. */
  #fault: Failure | undefined;
  #undoing: Undoing<Own> | undefined;

  constructor(replay: Replay<Own>, circumstances: Circumstances) {
    [this.replay, this.#circumstances] = [replay, circumstances];
    this.#effects = new KeptEffects(replay, circumstances.isCodeChanged);
    this.#past = new ClosedPast(replay, this.#effects);
    this.#signals = new Signals(replay.history);
  }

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
    return this.#unseen.size === 0 && (this.#ending ?? this.#fault) === undefined && !this.isEnding;
  }

  /** Whether the code awaits something that is no step, and nothing else. */
  get awaitsOther(): boolean {
    return this.#awaited.size === 0 && (this.#ending ?? this.#fault ?? this.#undoing) === undefined;
  }

  /** Its name is from `replay.nameOf`. @param isLost it is in a branch that has lost its race */
  created(step: Own, isLost = false): void {
    const { cursor, history, open } = this.replay;
    const { name, kind, undo } = step.spec;
    if (this.#undoing || (this.#ending?.kind === "continued" && !step.isCleanUp)) return;
    if (!step.isCleanUp && (this.stopReason !== undefined || isLost))
      step.cancellation = isLost ? "race" : "stop";
    else this.#requireUnique(open.get(cursor.nameOf(name, -1)));
    if (!this.replay.claim(step)) return;
    if (undo !== undefined) this.#undoable.set(step.name, step);
    this.#moved(step);
    const doubt = kind === "signal" ? this.#signals.doubt(name) : undefined;
    if (doubt !== undefined) this.misused(misuse(doubt, "doubt"));
    if (step.cancellation && !history.steps.has(step.name)) return void this.#refused.push(step);
    if (!isWait(kind) || step.isCleanUp) this.#work.add(step);
    this.#past.created(step);
    this.replay.enter(step);
  }

  awaited(step: Own): void {
    if (step.state !== "settled") this.#awaited.add(step);
    this.#unseen.delete(step);
    this.#late.delete(step);
    this.#signals.awaited(step, this.replay.turn);
  }

  /** The failures of these steps have reached a branch that nothing awaits. */
  unhandled(names: readonly string[]): void {
    for (const [step, failure] of this.#late)
      if (names.includes(step.name)) this.#unseen.set(step, failure);
  }

  /** @param race its record, which the code has just created @param losers open, or given to the race as they were */
  raced(race: Own, losers: readonly Own[]): void {
    for (const step of losers) {
      if (step.state !== "settled" && !this.replay.open.has(step.name)) continue;
      if (step.cancellation !== "race") this.#signals.lost(step, race);
      this.#cancel(step, "race");
    }
  }

  /** @param steps all of a function that has lost this race */
  branchLost(steps: readonly Step[], race: string): void {
    this.#signals.readByLoser(steps, race);
  }

  /** The first ending counts. */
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

  /** Call it when the code has come to rest. @returns undefined if only steps can go on */
  next(): Command<Own> | undefined {
    const { replay } = this;
    if (replay.mismatch !== undefined) return undefined;
    if (this.#undoing !== undefined) return this.#undoing.next();
    if (!this.#hasStarted) return ((this.#hasStarted = true), { kind: "start" });
    if (this.#refused.length > 0) return this.#refuse();
    const { upcoming } = replay;
    const missed = replay.cursor.firstMissed;
    // Waits that a function has left behind are not delivered.
    const isOver = missed === undefined && this.#hasSucceeded();
    if (!isOver && upcoming && upcoming.number < (missed?.firstNumber ?? Infinity))
      return this.#deliver(upcoming);
    if ((missed || replay.history.steps.has(FAILURE)) && this.#refuseUnrecorded())
      return this.#refuse();
    if (this.awaitsOther && (missed || this.isEnding)) return undefined;
    const { undo } = this.#circumstances;
    if (undo !== undefined) return this.#close({ kind: "stopped" }, { isKept: false, undo });
    const ending =
      this.#ending?.kind === "threw" ? this.#ending.failure : this.#ending && "returned";
    this.departure = this.#past.departure(this.#fault ?? ending);
    return this.departure === undefined ? this.#conclude() : undefined;
  }

  intentOf(step: Step): Intent {
    const { cancellation, state } = step;
    if (this.#undoing !== undefined) return "start";
    const { cursor, history } = this.replay;
    const isOver = this.#circumstances.undo !== undefined || history.steps.has(FAILURE);
    if (isOver || this.departure !== undefined || cursor.firstMissed !== undefined) return "hold";
    if (this.#effects.mustWait(step)) return "hold";
    if (cancellation === undefined)
      return this.#signals.isReturning && state === "ready" ? "hold" : "start";
    return cancellation === "throw" && !history.steps.has(STOP) ? "finish" : "cancel";
  }

  #moved(step?: Step): void {
    this.departure = undefined;
    this.#signals.moved(this.replay.turn, step);
  }

  /** @param earlier an open step with the name of a new one, whose number would depend on timing */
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
    if (why === "race" || step.cancellation === undefined) step.cancellation = why;
    if (step.state !== "settled") this.replay.changed.add(step);
  }

  /** Without a step that is `removed`, the next one is open at a stop that had refused it. @returns whether there are such steps */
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

  #deliver(recorded: RecordedStep): Command<Own> {
    const { replay } = this;
    const { name, state, kind, error } = recorded;
    const step = replay.take();
    // No step could follow the signal any more, so it stays unread for the next generation.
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
    // A stop hides no result: the code may have to release what the step has taken.
    if (isDone && (cancellation === undefined || (cancellation !== "race" && !isWait(kind))))
      return { kind: "resolve", step, recorded };
    const isLeftover = kind === "workflow" && LEFTOVER_CODES.has(error?.code ?? "");
    if (cancellation !== undefined && !isLeftover) return { kind: "cancel", steps: [step] };
    const failure = failureOf(errorOf(recorded));
    if (cancellation !== undefined || isPost(kind)) this.misused(failure);
    else if (!isAwaited || (this.#ending && this.#isFailing())) this.#unseen.set(step, failure);
    else if (this.#ending !== undefined) this.#late.set(step, failure);
    return cancellation ? { kind: "cancel", steps: [step] } : { kind: "reject", step, recorded };
  }

  /** Whether the records say so. Workers of earlier releases fail a run for any late failure, and its replay must agree. */
  #isFailing(): boolean {
    const { steps } = this.replay.history;
    return steps.has(UNWIND) || (steps.has(FAILURE) && !steps.has(STOP));
  }

  #hasSucceeded(): boolean {
    const isBad =
      this.#fault !== undefined || this.#unseen.size > 0 || this.#ending?.kind === "threw";
    const isStopped = this.stopReason !== undefined || this.replay.history.steps.has(STOP);
    return this.#ending !== undefined && this.#work.size === 0 && !isBad && !isStopped;
  }

  #conclude(): Command<Own> | undefined {
    const { cursor, history, open } = this.replay;
    const ending = this.#ending;
    const hasFailed = history.steps.has(FAILURE);
    if (ending !== undefined && ending.kind !== "threw")
      this.#fault ??= this.#unseen.values().next().value;
    const failure = this.#fault ?? (ending?.kind === "threw" ? ending.failure : undefined);
    const isStopped =
      ending !== undefined && (this.stopReason !== undefined || history.steps.has(STOP));
    if (failure === undefined && !isStopped) {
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
    if (open.size > 0 && !hasFailed) return void (this.stopReason ?? cursor.mark(UNWIND));
    const own = failure?.kind === "stop" && history.steps.has(STOP) ? undefined : failure;
    const last = this.delivered?.state === "failed" ? this.delivered.name : "";
    const end: FunctionEnd = own ? { kind: "failed", error: own } : { kind: "stopped" };
    const { causes = [] } = failure ?? {};
    const summary = {
      causes,
      error: own ? { code: own.code, message: own.message } : null,
      unread: this.#signals.unread,
    };
    return this.#close(end, { isKept: false }, { target: causes[0] ?? last, summary });
  }

  /** Compensating for such an error would turn a bad deployment, or an operator's typo, into refunds. */
  #reasonToPause({ kind, message }: Failure): string | undefined {
    if (this.isEnding) return undefined;
    const { history } = this.replay;
    const given = kind === "bug" ? correctableSteps(this.replay) : [];
    if (given.length > 0)
      return `The code fails after the result that was given for ${given.join(", ")}. Retry with the right result, or deploy a fix: ${message}`;
    const isSuspect = kind === "doubt" || (kind === "bug" && this.#circumstances.isCodeChanged());
    const hasSucceeded = (name: string) => history.steps.get(name)?.state === "succeeded";
    return isSuspect && [...this.#undoable.keys()].some(hasSucceeded)
      ? `The code fails outside of its steps. Deploy a fix, or cancel the run to compensate it: ${message}`
      : undefined;
  }

  #succeed(ending: Exclude<Ending, { readonly kind: "threw" }>): Command<Own> | undefined {
    const { cursor, history } = this.replay;
    const undoable = [...this.#undoable.values()];
    const hasLosers = undoable.some(({ cancellation }) => cancellation === "race");
    // A step can be marked as undoable without a compensation in this code, as the tools of chats are.
    const marked = [...history.steps.values()].filter(({ isUndoable }) => isUndoable);
    const isUnsettled =
      hasLosers || [...undoable, ...marked].some(({ name }) => history.isInDoubt(name));
    // A deployment may have removed a wait.
    const isUnsure =
      this.#signals.doubt() !== undefined || cursor.unused.some(({ kind }) => kind === "signal");
    const [late] = this.#late.keys();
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
