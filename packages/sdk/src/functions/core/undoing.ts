/**
 * What follows when the code of a function is over: it records the failure, asks the server for a plan, and runs the planned recoveries and
 * compensations one at a time. The server plans from the records. The code of each compensation comes from the replay, so only a step that
 * the code has reached can be undone.
 *
 * It runs after a success too, where only the losers of races are undone, and for an operator's undo of one step of a run that has ended.
 */
import type { PlannedUndo, PlanRequest } from "../../gen/baton/v1/function.ts";
import type { Failure } from "./failure.ts";
import { FAILURE, STOP, UNDOABLE } from "./fold-record.ts";
import type { RecordedStep } from "./history.ts";
import type { Replay } from "./replay.ts";
import { posting, type Step, type StepSpec } from "./step.ts";

/** The result of the job that has run a function, see docs/protocol.md; or the error of that job. */
export type FunctionEnd =
  | {
      readonly kind: "returned" | "continued";
      readonly value: unknown;
      /** The waits whose signals go back to the buffer. */
      readonly unread?: readonly string[] | undefined;
      /** The signals of other waits may be unread too, and the server reports the messages among them. */
      readonly isUnsure?: true | undefined;
      readonly isUnsettled?: true | undefined;
      readonly warning?: string | undefined;
    }
  /** @param isSteady see `Replay.isMismatchSteady` */
  | { readonly kind: "mismatch"; readonly value: string; readonly isSteady?: true | undefined }
  | { readonly kind: "stopped"; readonly warning?: string | undefined }
  | { readonly kind: "failed"; readonly error: Pick<Failure, "code" | "message" | "stack"> };

/** `plan` asks the server what to undo. Each other command asks the caller to create a step, and to pass it to `replay.enter`. */
export type UndoCommand<Own> =
  | { readonly kind: "plan"; readonly request: PlanRequest }
  | { readonly kind: "record"; readonly spec: StepSpec }
  | { readonly kind: "recover"; readonly step: Own }
  /** @param result undefined if the step is undone by its key */
  | { readonly kind: "compensate"; readonly step: Own; readonly result: RecordedStep | undefined };

interface Closing {
  readonly end: FunctionEnd;
  /** Absent: nothing is to be undone. */
  readonly request: PlanRequest | undefined;
  readonly failure: { readonly target: string; readonly summary: object } | undefined;
}

export class Undoing<Own extends Step> {
  end: FunctionEnd | undefined;
  readonly #replay: Replay<Own>;
  readonly #undoable: ReadonlyMap<string, Own>;
  readonly #closing: Closing;
  /** The failure, until the command for its record was given. */
  #failure: Closing["failure"];
  /** What is left to undo, with the next entry last. Undefined until the server has answered. */
  #plan: PlannedUndo[] | undefined;
  /** The first compensation that has failed. It does not stop the others. */
  #problem: RecordedStep | undefined;

  constructor(replay: Replay<Own>, undoable: ReadonlyMap<string, Own>, closing: Closing) {
    [this.#replay, this.#undoable, this.#closing] = [replay, undoable, closing];
    this.#failure = closing.failure;
    if (closing.request === undefined || undoable.size === 0) this.#plan = [];
  }

  /** Takes the server's plan, which is in the order of execution. */
  planned(plan: readonly PlannedUndo[]): void {
    const { steps } = this.#replay.history;
    const planned = new Set(plan.map(({ step }) => step));
    // The record of a race does not list a loser that had already ended and had no compensation. If a deployment has since added one, the
    // server cannot know that the step has lost. Such steps are undone after the server's plan.
    // `isKept` says that the function has succeeded. In any other plan, it does not matter who has lost a race.
    const unlisted = [...(this.#closing.request?.isKept ? this.#undoable.values() : [])]
      .filter(({ name, cancellation }) => cancellation === "race" && !planned.has(name))
      .filter(({ name }) => steps.has(UNDOABLE + name) && steps.get(name)?.state === "succeeded")
      .map(({ name }) => ({ step: name, isRecovery: false }));
    this.#plan = [...unlisted, ...plan.toReversed()];
  }

  /** The next command. Undefined while a step or marker is under way, and when `end` is set. */
  next(): UndoCommand<Own> | undefined {
    const replay = this.#replay;
    for (let ended = replay.upcoming; ended !== undefined; ended = replay.upcoming) {
      replay.take();
      if (ended.name.endsWith(".compensate") && ended.state === "failed") this.#problem ??= ended;
    }
    if (replay.open.size > 0) return undefined;
    if (this.#plan === undefined && this.#markAdded()) return undefined;
    // `(failure)` is committed before any compensation, so that no later replay lets the function go on with undone effects.
    if (this.#failure !== undefined) {
      const { target, summary } = this.#failure;
      this.#failure = undefined;
      const work = posting(JSON.stringify(summary));
      return { kind: "record", spec: { name: FAILURE, kind: "failure", target, work } };
    }
    if (this.#plan === undefined)
      return { kind: "plan", request: this.#closing.request ?? { isKept: true } };
    for (let next = this.#plan.pop(); next !== undefined; next = this.#plan.pop()) {
      const step = this.#undoable.get(next.step);
      if (step === undefined) continue;
      // The plan follows the records, but a deployment may have withdrawn `idempotent`. A recovery could then repeat the effect.
      if (next.isRecovery && step.spec.kind === "step" && step.spec.isIdempotent === false)
        continue;
      if (next.isRecovery) return { kind: "recover", step };
      if (step.spec.undo?.by === "key") return { kind: "compensate", step, result: undefined };
      // The compensation needs a result, from the step or from its recovery. Without one it is left out, and the step stays unresolved.
      const result = [step.name, `${step.name}.recover`]
        .map((name) => replay.history.steps.get(name))
        .find((one) => one?.state === "succeeded");
      if (result !== undefined) return { kind: "compensate", step, result };
    }
    this.end = this.#finalEnd();
    return undefined;
  }

  /**
   * Marks the recorded steps to which a deployment has added a compensation. The server plans from the records, and would leave them out.
   *
   * @returns whether there are such steps, so that the plan must wait for their markers
   */
  #markAdded(): boolean {
    const { cursor, history } = this.#replay;
    const added = [...this.#undoable.keys()].filter(
      (name) => history.steps.get(name)?.isUndoable === false,
    );
    for (const name of added) cursor.mark(UNDOABLE + name);
    return added.length > 0;
  }

  #finalEnd(): FunctionEnd {
    const { end, request } = this.#closing;
    const { undo, isKept = true } = request ?? {};
    if (undo !== undefined && !this.#undoable.has(undo))
      return {
        kind: "stopped",
        warning: `Cannot undo ${undo}: the code does not reach that step.`,
      };
    // A failed compensation changes the outcome only if the function has failed or was stopped. In the other cases, the server lists the
    // step as unresolved.
    if (this.#problem === undefined || isKept || undo !== undefined) return end;
    const { name, error } = this.#problem;
    const cause = end.kind === "failed" ? end.error : this.#replay.history.steps.get(STOP)?.error;
    const message = `Step ${name} failed: ${error?.message} The run ended because: ${cause?.message}`;
    return {
      kind: "failed",
      error: { code: "compensation_failed", message, stack: error?.stack ?? "" },
    };
  }
}
