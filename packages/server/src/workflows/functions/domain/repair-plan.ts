/**
 * Says which records the repair of a function discards, and which steps get new idempotency keys. It changes nothing; reset-steps.ts carries
 * it out.
 *
 * The server does not know the function's code. So every step that has started after the failure, or after a step that runs again, counts
 * as affected: it may be in a `catch` block, or may have used the old result. An affected step whose effect stands is held instead of discarded.
 */
import { ACCEPTED, baseOf } from "@baton/sdk/internal";

import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { repeats } from "../../repair-rules/domain/survey.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { Instruction } from "../../runs/domain/retry-plan.ts";
import type { FunctionFacts } from "./function-draft.ts";
import {
  compensationOf,
  FAILURE,
  inOrder,
  isAction,
  isDone,
  isFinal,
  isInDoubt,
  isMarker,
  isValue,
  MARKERS_OF_ENDS,
  stepsKeptAhead,
  STOP,
  unreachedEffects,
  UNWIND,
  type RecordedStep,
} from "./history.ts";
import { ReplayOrder } from "./replay-order.ts";

export type History = Pick<FunctionFacts, "steps" | "resets">;

export interface RepairRequest {
  readonly rerun?: RecordedStep | undefined;
  readonly skipped?: RecordedStep | undefined;
  /** The run has another input, so none of its records holds. */
  readonly isAll?: boolean | undefined;
  readonly hasSucceeded?: boolean | undefined;
  readonly hasLostSignal?: (step: RecordedStep) => boolean;
  readonly instructions?: readonly Instruction[] | undefined;
}

export class RepairPlan {
  /** All steps, in the order of their last records. */
  readonly steps: readonly RecordedStep[];
  readonly order: ReplayOrder;
  /** The steps whose compensations have finished. A dismissed step is not among them, because its effect stays. */
  readonly undone: ReadonlySet<RecordedStep>;
  /** The steps that the function may not come to again, or only after an earlier step has run again. */
  readonly affected: ReadonlySet<RecordedStep>;
  /** The affected steps whose records are discarded. Each runs again if the function comes to it. */
  readonly discarded: ReadonlySet<RecordedStep>;
  readonly instructions: ReadonlyMap<string, Instruction>;
  readonly #history: History;
  readonly #request: RepairRequest;
  readonly #keptAhead: ReadonlySet<RecordedStep>;
  /** On the scale of `order`: when the code has learnt of its failure or stop, and when the first step that runs again had ended. */
  readonly #failedAt: number;
  readonly #from: number;
  #spent: ReadonlySet<number | undefined> | undefined;

  constructor(history: History, request: RepairRequest) {
    const { steps } = history;
    [this.#history, this.#request, this.#keptAhead] = [history, request, stepsKeptAhead(steps)];
    [this.steps, this.order] = [inOrder(steps), new ReplayOrder(steps)];
    this.instructions = new Map(request.instructions?.map((one) => [one.step, one]));
    this.undone = new Set(
      this.steps.filter(({ name }) => {
        const undo = steps.get(compensationOf(name));
        return undo !== undefined && isDone(undo) && undo.isDismissed !== true;
      }),
    );
    const firstEnd = (some: readonly RecordedStep[]): number =>
      some.reduce((least, one) => Math.min(least, this.order.endOf(one)), Infinity);
    this.#failedAt = firstEnd(
      [STOP, UNWIND, ...causesOf(steps)].flatMap((name) => steps.get(name) ?? []),
    );
    const repeated = new Set(this.steps.filter((step) => this.#isRepeated(step)));
    this.#from = request.isAll === true ? 0 : Math.min(this.#failedAt, firstEnd([...repeated]));
    this.affected = new Set(
      this.steps.filter((step) => repeated.has(step) || this.#isAffected(step)),
    );
    this.discarded = this.affected.difference(this.#kept());
  }

  /** Whether a step has started after the failure. */
  isLate(step: RecordedStep): boolean {
    // A step that is kept ahead has its place behind the failure too, but its record is older.
    return step.number > this.#failedAt && this.#startsAfter(step, this.#failedAt);
  }

  endsAfterFailure(step: RecordedStep): boolean {
    return this.order.endOf(step) > this.#failedAt;
  }

  /** Whether a value comes directly before a step that gets a new key. It is then probably the key that the step sends to its service. */
  isSpent({ number }: RecordedStep): boolean {
    this.#spent ??= new Set(
      this.steps.flatMap((one) =>
        this.undone.has(one) || (!isValue(one) && this.instructions.get(one.name)?.isNewKey)
          ? one.after
          : [],
      ),
    );
    return this.#spent.has(number);
  }

  /** Whether a step comes after one that runs again, or after the failure. */
  isFollower(step: RecordedStep): boolean {
    // A step that was kept from a `catch` block gives its result at once, so its record does not say where the code has last reached it.
    const isFloating = this.#history.steps.get(ACCEPTED + step.name)?.target === FAILURE;
    return isFloating || this.#startsAfter(step, this.#from);
  }

  /** Whether a step is the one that a rerun names, or has started after it. */
  isRerun(step: RecordedStep): boolean {
    const { rerun } = this.#request;
    return (
      rerun !== undefined && (step === rerun || this.#startsAfter(step, this.order.endOf(rerun)))
    );
  }

  /** Whether a step may have had its effect, although it has not succeeded. */
  isInDoubt(step: RecordedStep): boolean {
    const { kind, state, number, after = 0, isUndoable, isIdempotent } = step;
    // An ordinary step does not record its start. If it was open when the run was stopped, it may have run.
    const stoppedAt = this.#history.steps.get(STOP)?.number ?? 0;
    const wasOpen =
      kind === "step" && state === "cancelled" && after < stoppedAt && number > stoppedAt;
    return (
      isInDoubt(step) ||
      (wasOpen && !isUndoable && isIdempotent !== false && !this.#wasDeferred(step))
    );
  }

  /** Whether a discarded step gets a new idempotency key. Under its old key, its service would return the old result without acting again. */
  hasNewKey(step: RecordedStep): boolean {
    const instruction = this.instructions.get(step.name);
    if (this.undone.has(step) || instruction?.isNewKey === true) return true;
    if (instruction?.children !== undefined) return false;
    if (step === this.#request.rerun || (isDone(step) && this.isRerun(step))) return true;
    // Suppose that a loop has paid one item as `pay` and has failed at the next as `pay~2`, and that `pay` runs again. The loop may then take
    // another course, so `pay~2` can be another item, for which the old key would return nothing new. A step in doubt needs an answer for that.
    const base = baseOf(step.name);
    const mayShift = !isDone(step) && (!this.isInDoubt(step) || repeats(instruction?.answer));
    return (
      mayShift &&
      this.instructions.values().some(({ step: name, isNewKey }) => {
        const other = isNewKey === true && baseOf(name) === base && this.#history.steps.get(name);
        return other && isDone(other);
      })
    );
  }

  /** Whether an operator has said that a step without a result has taken effect, and the function must go on from there. */
  isConfirmed(step: RecordedStep): boolean {
    const { answer, result, children } = this.instructions.get(step.name) ?? {};
    if (answer === undefined || repeats(answer) || children !== undefined || isValue(step))
      return false;
    // The call of an unfinished child goes on in that child, unless the operator gives its result.
    return (
      result !== undefined || (!isDone(step) && step.kind !== "workflow" && !this.#isPast(step))
    );
  }

  /** Whether a step has succeeded, and keeps its record. */
  stands(step: RecordedStep): boolean {
    const { answer, children } = this.instructions.get(step.name) ?? {};
    const isGone = this.undone.has(step) || repeats(answer) || children !== undefined;
    return isAction(step) && isDone(step) && !isGone && step !== this.#request.rerun;
  }

  #startsAfter(step: RecordedStep, at: number): boolean {
    // Behind a kept step, `after` names a record from before the repair. Only the step's own number then says when it ran.
    return this.order.startOf(step) >= at || (step.number > at && this.#keptAhead.has(step));
  }

  /** Whether the function has caught the failure of a step in doubt, and has gone on. A fact about the step does not take it back there. */
  #isPast(step: RecordedStep): boolean {
    const hasThrown = this.#failedAt === Infinity && this.#history.steps.has(FAILURE);
    return (
      isFinal(step) && isInDoubt(step) && !hasThrown && this.order.endOf(step) < this.#failedAt
    );
  }

  #isRepeated(step: RecordedStep): boolean {
    const { rerun, skipped, hasSucceeded, hasLostSignal } = this.#request;
    const { answer, children } = this.instructions.get(step.name) ?? {};
    if (step === rerun || step === skipped || children === "revisited" || hasLostSignal?.(step))
      return true;
    if (this.undone.has(step)) return hasSucceeded !== true;
    return answer === "again" || (repeats(answer) && !this.#isPast(step)) || this.isConfirmed(step);
  }

  #isAffected(step: RecordedStep): boolean {
    const { name, compensates, isAborted, target } = step;
    // The other markers say which code the run follows. An `(accepted)` without a target lasts only until the next repair.
    if (isMarker(name))
      return MARKERS_OF_ENDS.has(name) || (name.startsWith(ACCEPTED) && target !== FAILURE);
    if (compensates !== undefined || isAborted === true || !isFinal(step)) return true;
    // A failure that `Promise.all` has hidden behind the first one is retried too, and so is the loser of a race that runs again.
    return this.isFollower(step) || (!isDone(step) && this.order.endOf(step) >= this.#from);
  }

  /** A worker does not start a new step while an effect from before an earlier repair lies ahead. */
  #wasDeferred(step: RecordedStep): boolean {
    const { steps, resets } = this.#history;
    if ((step.round ?? 0) > 0) return false;
    const isAhead = (one: RecordedStep): boolean =>
      isAction(one) &&
      isDone(one) &&
      !steps.has(ACCEPTED + one.name) &&
      !this.order.follows(step, one);
    return unreachedEffects(steps, resets).length > 0 || this.#keptAhead.values().some(isAhead);
  }

  /**
   * The affected records that stay: the effects that stand, and the caught failures that have led to one. Suppose that a card was declined,
   * and that a voucher has paid instead. If the card were tried again, both could pay.
   */
  #kept(): ReadonlySet<RecordedStep> {
    const { steps, resets } = this.#history;
    const kept = new Set(this.steps.filter((step) => this.stands(step) || this.isConfirmed(step)));
    const standing = this.steps.filter((step) => {
      const { answer, children } = this.instructions.get(step.name) ?? {};
      const isOpen = isAction(step) && this.isInDoubt(step) && !repeats(answer);
      return (
        !this.isLate(step) && (kept.has(step) || isOpen || (children && answer === "happened"))
      );
    });
    const lastStart = [
      ...standing.map((step) => this.order.startOf(step)),
      ...unreachedEffects(steps, resets).map(({ target = "" }) => steps.get(target)?.number ?? -1),
    ].reduce((most, one) => Math.max(most, one), -1);
    for (const step of this.affected) {
      const end = this.order.endOf(step);
      const isWanted = this.isRerun(step) || this.#isRepeated(step);
      if (
        step.state === "failed" &&
        !step.compensates &&
        end < this.#failedAt &&
        end <= lastStart &&
        !isWanted
      )
        kept.add(step);
    }
    // An undone step that keeps its record keeps its compensation's record too. Otherwise a refunded charge would count as paid again, and
    // a later failure would refund it a second time.
    for (const undo of this.steps) {
      const step = steps.get(undo.compensates ?? "");
      if (step && this.undone.has(step) && (kept.has(step) || !this.affected.has(step)))
        kept.add(undo);
    }
    return kept;
  }

  /** Refuses what the records do not allow. Call it before the plan is carried out. @throws RefusedChange */
  requireConsistent(): void {
    requireSameNumbers(this.steps, this.affected);
    // Suppose that a loop runs `pay` and `mail` for each item, and has gone on after the first `pay` failed. The second item has then
    // recorded `pay~2` and `mail`. If both are kept and the first `pay` succeeds, the first item takes the record of `mail`: it gets no
    // mail, and the second item gets two. If the failed and the kept steps all have one base name, the repair is allowed.
    const { steps } = this.#history;
    const kept = this.steps.filter(
      (one) => this.instructions.has(one.name) && this.stands(one) && this.isLate(one),
    );
    const numbered = kept.find(({ name }) => steps.has(`${baseOf(name)}~2`));
    if (
      numbered &&
      new Set([...kept.map(({ name }) => name), ...causesOf(steps)].map(baseOf)).size > 1
    )
      throw new RefusedChange(
        `Steps such as ${numbered.name} have followed the failure, and only their positions identify them, so their results could go to other work. Start a new run for the work that is left.`,
      );
    for (const step of this.steps) {
      if (!isDone(step) || this.instructions.get(step.name)?.result === undefined) continue;
      const isBuiltOn = this.steps.some((one) => this.stands(one) && this.order.follows(one, step));
      if (step.isDecided !== true || isBuiltOn)
        throw new RefusedChange(`Step ${step.name} has a result already. Leave out the new one.`);
    }
  }
}

/** The steps whose failures have ended the function. */
export function causesOf(steps: History["steps"]): ReadonlySet<string> {
  const { target = "", output = "null" } = steps.get(FAILURE) ?? {};
  const summary = readJson(output);
  const causes: unknown = isJsonObject(summary) && summary["causes"];
  // If the error has no cause, the target is only the last failure that the code has seen. A stop can come just after the replay of a
  // failure that the code had caught, and that an earlier repair has kept. That failure is no cause. Otherwise the next retry would try a
  // declined card again, although a voucher has paid instead.
  const last = steps.get(target);
  const wasCaught =
    last && steps.has(STOP) && Array.isArray(causes) && stepsKeptAhead(steps).has(last);
  return new Set([
    ...(wasCaught ? [] : [target]),
    ...(Array.isArray(causes) ? causes.map(String) : []),
  ]);
}

/**
 * Concurrent branches can use one name in turn. If a repair delays an earlier one of those steps, a later one that is kept would get
 * its number and run again, and its result would go to the other branch.
 *
 * @throws RefusedChange
 */
function requireSameNumbers(
  steps: readonly RecordedStep[],
  affected: ReadonlySet<RecordedStep>,
): void {
  const discarded = new Set(affected.values().map(({ number }) => number));
  const numbered = steps.map((step) => {
    const [, base = step.name, count = 1] = /^(.*)~(\d+)$/.exec(step.name) ?? [];
    return { step, base, count: Number(count) };
  });
  for (const [base, alike] of Map.groupBy(numbered, (one) => one.base)) {
    const keptMax = alike.reduce(
      (most, { step, count }) => (discarded.has(step.number) ? most : Math.max(most, count)),
      0,
    );
    if (
      // A discarded step is delayed only if the step before it runs again too. Otherwise the replay creates it at the same point as before,
      // and it gets its old number.
      alike.some(
        ({ step, count }) =>
          count < keptMax && discarded.has(step.number) && discarded.has(step.after ?? 0),
      )
    )
      throw new RefusedChange(
        `Concurrent branches have steps named ${base}, which this would mix up. Restart the run instead, which repeats all its steps.`,
      );
  }
}
