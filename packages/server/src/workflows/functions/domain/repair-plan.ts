/**
 * Applies the rule of repairs (repair-rules/domain/dangers.ts) to the records of a function. A `RepairPlan` says which records a repair
 * discards, which steps get new idempotency keys, and about which steps an operator must decide. It changes nothing; reset-steps.ts
 * carries it out. A record that is wrongly kept loses an effect, and a key that is wrongly renewed repeats one.
 *
 * repairs.ts makes the plan that is carried out. Before that, function-summary.ts in the feature repairs plans the functions of the same
 * tree of runs, child runs of graphs included, to find their questions and reactions.
 */
import { baseOf, type Danger } from "@baton/sdk/internal";

import { RefusedChange } from "../../runs/domain/decision.ts";
import { dangerOf, needsNewKey, requireReversible } from "../../repair-rules/domain/dangers.ts";
import type { DecisionFor } from "../../repair-rules/domain/decisions.ts";
import type { RetryDecision } from "../../runs/domain/retry-plan.ts";
import {
  affectedSteps,
  causesOf,
  requireSameNumbers,
  unrecordedStarts,
  type Affected,
} from "./affected-steps.ts";
import type { FunctionFacts } from "./function-draft.ts";
import {
  compensationOf,
  inOrder,
  isAction,
  isDone,
  isInDoubt,
  isValue,
  unreachedEffects,
  type RecordedStep,
} from "./history.ts";
import { ReplayOrder } from "./replay-order.ts";

export interface RepairRequest {
  /** The step of a rerun. It and the steps that started after it repeat their effects without a question. */
  readonly rerun?: RecordedStep | undefined;
  readonly skipped?: RecordedStep | undefined;
  /** The run has another input, so none of its records holds. */
  readonly isAll?: boolean | undefined;
  /** A run above or below it has reacted to the failure. */
  readonly hasOuterReaction?: boolean | undefined;
  readonly hasSucceeded?: boolean;
  readonly hasLostSignal?: (step: RecordedStep) => boolean;
  readonly decisionFor: DecisionFor;
}

export class RepairPlan {
  /** All steps, in the order of their last records. */
  readonly steps: readonly RecordedStep[];
  /** The steps whose compensations have finished. A dismissed step is not among them, because its effect stays. */
  readonly undone: ReadonlySet<RecordedStep>;
  readonly dangers = new Map<RecordedStep, Danger>();
  readonly decisions = new Map<RecordedStep, RetryDecision>();
  /** The steps whose records are discarded. Each runs again if the function comes to it. */
  readonly discarded: ReadonlySet<RecordedStep>;
  /** Whether one of its steps may have reversed others. */
  hasReaction = false;
  readonly #history: Pick<FunctionFacts, "steps" | "resets">;
  readonly #request: RepairRequest;
  readonly #unrecorded: ReadonlySet<RecordedStep>;
  readonly #order: ReplayOrder;
  /** The names, without a suffix such as `~2`, of the succeeded steps that a decision makes take effect again. */
  readonly #renewedNames = new Set<string>();
  readonly #affected: Affected;

  constructor(history: Pick<FunctionFacts, "steps" | "resets">, request: RepairRequest) {
    [this.#history, this.#request] = [history, request];
    [this.steps, this.#order] = [inOrder(history.steps), new ReplayOrder(history.steps)];
    this.#unrecorded = unrecordedStarts(history.steps, history.resets);
    this.undone = new Set(
      this.steps.filter(({ name }) => {
        const undo = history.steps.get(compensationOf(name));
        return undo !== undefined && isDone(undo) && undo.isDismissed !== true;
      }),
    );
    // One decision can raise further questions. A step that runs again outdates the steps after it. One of those can be a clean-up, such
    // as an unlock, which puts the steps before it in question. So the search repeats until no new decision applies.
    let decidedCount: number;
    do {
      decidedCount = this.decisions.size;
      this.#affected = this.#findAffected();
      this.#ask();
      this.#askAboutValues();
    } while (this.decisions.size > decidedCount);
    this.discarded = this.#affected.all.difference(this.#kept());
  }

  get undecided(): readonly RecordedStep[] {
    return this.steps.filter((step) => this.dangers.has(step) && !this.decisions.has(step));
  }

  /** Dangers that need no decision: the operator has named a rerun, or steps are declared harmless to repeat. */
  *warnings(): Generator<string> {
    const order = this.#order;
    const effects = this.steps.filter((step) => this.#hasEffect(step));
    const reaction = effects.find((one) => this.#affected.reactions.has(one) && this.isRerun(one));
    const kept = effects.findLast((one) => !this.discarded.has(one) && !this.dangers.has(one));
    if (reaction && kept)
      yield `Step ${reaction.name} had reacted to the end of the run. If it has reversed ${kept.name} or an earlier step, the run goes on without that effect.`;
    const repeated = [...this.undone].filter((one) => this.discarded.has(one));
    const before = (step: RecordedStep | undefined): readonly RecordedStep[] =>
      repeated.filter((one) => step !== undefined && order.follows(step, one));
    const last = this.hasReaction ? undefined : effects.findLast(isDone);
    const inner = before(last).at(-1);
    const first = inner && effects.findLast((one) => this.#stays(one) && order.follows(inner, one));
    if (last && inner && first)
      yield `Step ${inner.name} takes effect again after ${last.name} has. If ${last.name} has reversed ${first.name} or an earlier step, as an unlock does, the retry needs the decision to run both again.`;
    const keyed = effects.findLast((one) => this.#stays(one) && !this.dangers.has(one));
    // A list that is read again can give the first item of a loop the key of another item. The records do not show that loop.
    const isRelisted = (one: RecordedStep): boolean =>
      isDone(one) && mayBeList(one) && this.hasNewKey(one);
    const source =
      before(keyed).findLast(hasResult) ??
      this.steps.findLast((one) => keyed && isRelisted(one) && order.follows(keyed, one));
    if (keyed && source)
      yield `Step ${source.name} may give another result, but ${keyed.name} keeps its key. If that result decides what ${keyed.name} does, its service may answer for the earlier work.`;
  }

  /** Whether a step is the one that a rerun names, or has started after it. */
  isRerun(step: RecordedStep): boolean {
    const { rerun } = this.#request;
    return rerun !== undefined && (step === rerun || this.#order.follows(step, rerun));
  }

  /**
   * Whether a discarded step gets a new idempotency key. Under its old key, its service would return the old result without acting again.
   */
  hasNewKey(step: RecordedStep): boolean {
    const { answer } = this.decisions.get(step) ?? {};
    if (this.undone.has(step) || step === this.#request.rerun) return true;
    if (isDone(step) && this.isRerun(step)) return true;
    if (answer === "happened") return false;
    const danger = this.dangers.get(step);
    // Suppose that a loop has paid one item as `pay` and has failed at the next as `pay~2`, and that an operator makes `pay` run again. The
    // loop may then take another course, so `pay~2` can be another item. Under the old key, its service would answer for the earlier item,
    // and the new one would not be paid. So an unfinished step gets a new key if it shares its base name with such a step. A step in doubt
    // needs an answer for that: it may have paid, and a new key could pay twice. For a reaction, `needsNewKey` gives the same result.
    if (!isDone(step) && (danger === "reaction" || this.#renewedNames.has(baseOf(step.name))))
      return answer !== undefined || !this.#isInDoubt(step);
    return needsNewKey({ hasSucceeded: isDone(step), danger }, answer);
  }

  /** Whether a step may still have had its effect. Only the answer `not_happened` ends that doubt. */
  staysInDoubt(step: RecordedStep): boolean {
    return this.#isInDoubt(step) && this.decisions.get(step)?.answer !== "not_happened";
  }

  /**
   * The numbers of the records directly before the steps that were undone, or that a decision repeats. A `ctx.uuid` or `ctx.random` there
   * is probably the key that the step sends to its service, so it gets a new value if the repair discards it anyway.
   */
  spentNumbers(): ReadonlySet<number | undefined> {
    const steps = [...this.undone, ...this.decisions.keys()].filter((one) => !isValue(one));
    return new Set(steps.flatMap((one) => (this.hasNewKey(one) ? one.after : [])));
  }

  /** The steps that may have taken effect before, and must take effect again. */
  #repeatedEffects(): readonly RecordedStep[] {
    return this.steps.filter(
      (one) =>
        (this.undone.has(one) || this.#hasEffect(one)) &&
        this.#affected.all.has(one) &&
        this.hasNewKey(one),
    );
  }

  /**
   * The random values that stay the same unless an operator decides otherwise, although a step after them takes effect again. Such a value
   * may be the key that the step sends to its service, or an order number that other steps have used. The old value could lose the
   * repeated step, and a new one could repeat the others. The records do not say which.
   */
  #reusedValues(): readonly RecordedStep[] {
    const order = this.#order;
    const lastStart = this.#repeatedEffects().reduce(
      (latest, one) => Math.max(latest, order.startOf(one)),
      -Infinity,
    );
    const spent = this.spentNumbers();
    const isRenewed = (one: RecordedStep): boolean =>
      this.isRerun(one) || (this.#affected.all.has(one) && spent.has(one.number));
    return this.steps.filter(
      (one) => isValue(one) && order.endOf(one) <= lastStart && !isRenewed(one),
    );
  }

  #isInDoubt(step: RecordedStep): boolean {
    return isInDoubt(step) || this.#unrecorded.has(step);
  }

  #hasEffect(step: RecordedStep): boolean {
    return isAction(step) && !this.undone.has(step) && (isDone(step) || this.#isInDoubt(step));
  }

  /** Whether a step's effect remains after the repair, so that the function is expected to come back to the step under the same key. */
  #stays(step: RecordedStep): boolean {
    const isGone = this.hasNewKey(step) || this.decisions.get(step)?.answer === "not_happened";
    return this.#hasEffect(step) && !isGone;
  }

  /** Finds the records that no longer hold, given the decisions that are known so far. */
  #findAffected(): Affected {
    const { rerun, isAll, hasSucceeded, hasLostSignal } = this.#request;
    const isRepeated = (step: RecordedStep): boolean =>
      step === rerun ||
      (this.undone.has(step) && hasSucceeded !== true) ||
      (this.decisions.get(step)?.answer ?? "happened") !== "happened";
    // Every step that started after the first repeated step had ended may have used its result. A decision about an unfinished step does
    // not count here: what follows that step has reacted to it, and other branches do not depend on it.
    const from = this.steps
      .filter((one) => isRepeated(one) && (isDone(one) || !this.decisions.has(one)))
      .reduce((least, one) => Math.min(least, this.#order.endOf(one)), Infinity);
    return affectedSteps(
      this.#history.steps,
      (step) => isAll === true || this.#order.startOf(step) >= from,
      (step) =>
        isRepeated(step) ||
        this.isRerun(step) ||
        (this.decisions.has(step) && !isDone(step)) ||
        hasLostSignal?.(step) === true,
    );
  }

  /** Gives each effect its danger, and looks up the operator's decisions. A step keeps the first danger that it gets. */
  #ask(): void {
    const { all, reactions, outdated, hasThrown } = this.#affected;
    const { skipped, rerun, decisionFor } = this.#request;
    const effects = this.steps.filter(
      (one) => this.#hasEffect(one) && !this.isRerun(one) && one !== skipped,
    );
    // If the function has thrown an error without a cause, the records do not show where its `catch` began. An outdated effect after
    // another effect may then be a refund.
    this.hasReaction = effects.some(
      (one, index) => reactions.has(one) || (hasThrown && index > 0 && outdated.has(one)),
    );
    const isRerunReaction = (one: RecordedStep): boolean =>
      reactions.has(one) && this.#hasEffect(one) && this.isRerun(one) && one !== rerun;
    const hasReaction =
      this.hasReaction ||
      this.#request.hasOuterReaction === true ||
      this.steps.some(isRerunReaction);
    const laterEffect = this.#followerAmong(effects);
    for (const step of effects) {
      const effect = {
        hasSucceeded: isDone(step),
        isReaction: reactions.has(step),
        isDiscarded: all.has(step),
        isNumbered: outdated.has(step) && this.#isNumbered(step),
        isDeduplicated: step.kind !== "step" && step.kind !== "task",
        isIdempotent: step.isIdempotent,
        feedsLaterEffect: hasResult(step) && laterEffect(step) !== undefined,
      };
      const danger = this.dangers.get(step) ?? dangerOf(effect, hasReaction);
      if (danger !== undefined) this.dangers.set(step, danger);
    }
    for (const step of this.steps.filter(isAction)) {
      const decision = decisionFor({
        name: step.name,
        isAsked: this.dangers.has(step),
        hasSucceeded: isDone(step),
      });
      if (decision === undefined) continue;
      this.decisions.set(step, decision);
      if (isDone(step) && decision.answer !== "happened") this.#renewedNames.add(baseOf(step.name));
    }
  }

  /** A value that is no question can still get a decision by its full name. */
  #askAboutValues(): void {
    const { decisionFor } = this.#request;
    for (const value of this.#reusedValues()) this.dangers.set(value, "reused_value");
    for (const value of this.steps.filter(isValue)) {
      const isAsked = this.dangers.has(value);
      const decision = decisionFor({ name: value.name, isAsked, hasSucceeded: true });
      if (decision !== undefined) this.decisions.set(value, decision);
    }
  }

  /** Whether an operator has given this step's result, and no later step has succeeded with that result. */
  #isCorrectable(step: RecordedStep): boolean {
    const isBuiltOn = (one: RecordedStep): boolean =>
      isDone(one) && this.#stays(one) && this.#order.follows(one, step);
    return step.isDecided === true && !this.steps.some(isBuiltOn);
  }

  /** Whether the function has used this step's name more than once, so that only a suffix such as `~2` tells the steps apart. */
  #isNumbered(step: RecordedStep): boolean {
    const { steps, resets } = this.#history;
    return steps.has(`${baseOf(step.name)}~2`) || resets.has(`${baseOf(step.name)}~2`);
  }

  /**
   * Returns a function that names an effect which may depend on a given step's result. Effects that remain from before an earlier repair
   * count too.
   */
  #followerAmong(effects: readonly RecordedStep[]): (step: RecordedStep) => string | undefined {
    const { steps, resets } = this.#history;
    const [open] = unreachedEffects(steps, resets);
    const order = this.#order;
    const last = effects.toSorted((a, b) => order.startOf(a) - order.startOf(b)).at(-1);
    return (step) => (last !== undefined && order.follows(last, step) ? last : open)?.name;
  }

  /**
   * The affected records that stay: the results that an operator keeps, and the caught failures that have led to a remaining effect.
   * Suppose that a card was declined and a voucher paid instead. If the card were tried again, both could pay.
   */
  #kept(): ReadonlySet<RecordedStep> {
    const { all, unfinished, reactions } = this.#affected;
    const kept = new Set<RecordedStep>();
    const { steps, resets } = this.#history;
    const open = unreachedEffects(steps, resets);
    // `leading` collects the numbers of the records from which a chain of `after` leads to a remaining effect. It starts with the effects
    // that an earlier repair has left open, and the loop follows the chains backwards.
    const leading = new Set(open.map(({ target = "" }) => steps.get(target)?.number));
    for (const step of this.steps.toReversed()) {
      const { answer } = this.decisions.get(step) ?? {};
      // A discarded value needs no place in the history to stay the same: its reset carries it.
      if (answer === "happened" && isDone(step) && !isValue(step)) kept.add(step);
      if (this.#stays(step) || leading.has(step.number)) leading.add(step.after);
      const isCaught = step.state === "failed" && !unfinished.has(step) && !reactions.has(step);
      const isWanted = this.isRerun(step) || answer === "again" || answer === "happened";
      if (isCaught && leading.has(step.number) && !isWanted) kept.add(step);
    }
    // An undone step that keeps its record keeps its compensation's record too. Otherwise a refunded charge would count as paid again, and
    // a later failure would refund it a second time.
    for (const undo of this.steps) {
      const step = steps.get(undo.compensates ?? "");
      if (step && this.undone.has(step) && (kept.has(step) || !all.has(step))) kept.add(undo);
    }
    return kept;
  }

  /** Refuses decisions that contradict the records or each other. Call it before the plan is carried out. @throws RefusedChange */
  requireConsistent(): void {
    requireSameNumbers(this.steps, this.#affected);
    if (this.undecided.length > 0) return;
    const laterEffect = this.#followerAmong(
      this.steps.filter((one) => this.#stays(one) && this.dangers.get(one) !== "reaction"),
    );
    const withDanger = (danger: Danger) =>
      this.steps.filter((one) => this.dangers.get(one) === danger);
    for (const [step, { answer, result }] of this.decisions) {
      const { name } = step;
      if (answer === "happened" && this.undone.has(step))
        throw new RefusedChange(`Step ${name} was undone, so its effect cannot be kept.`);
      if (result !== undefined && isDone(step) && !this.#isCorrectable(step))
        throw new RefusedChange(`Step ${name} has a result already. Leave out the new one.`);
      const needsResult = !isDone(step) && step.isUndoable === true && step.isUndoneByKey !== true;
      if (answer === "happened" && needsResult && result === undefined)
        throw new RefusedChange(
          `The compensation of ${name} needs its result. Give the result of ${name} with your answer, or null if the step returns nothing.`,
        );
      // A second result, such as a shorter list, could shift the work of later steps, which would still use their old keys and results.
      const isRead =
        answer === "again" && isAction(step) && hasResult(step) && !this.undone.has(step);
      const later = isRead && this.dangers.get(step) !== "reaction" ? laterEffect(step) : undefined;
      if (later !== undefined)
        throw new RefusedChange(
          `If ${name} ran again and returned another result, the idempotency key or the result of the later step ${later} could go to other work. Answer "happened" to keep the result of ${name}, or "not happened" if its effect is gone.`,
        );
    }
    const reversed = withDanger("maybe_reversed").find((one) => isDone(one) && this.hasNewKey(one));
    const reactions = withDanger("reaction");
    // Suppose that a loop runs `pay` and `mail` for each item, and has gone on after the first `pay` failed. The second item has then
    // recorded `pay~2` and `mail`. If both are kept and the first `pay` succeeds, the first item takes the record of `mail`: it gets no
    // mail, and the second item gets two. If the failed and the kept steps all have one base name, the repair is allowed.
    const kept = reactions.filter((one) => this.#stays(one));
    const numbered = kept.find((one) => this.#isNumbered(one));
    const names = [...kept.map(({ name }) => name), ...causesOf(this.#history.steps)];
    if (numbered && new Set(names.map(baseOf)).size > 1)
      throw new RefusedChange(
        `Steps such as ${numbered.name} have followed the failure, and only their positions identify them, so their results could go to other work. Start a new run for the work that is left.`,
      );
    requireReversible(
      reversed?.name,
      reactions.map((one) => ({ name: one.name, isKept: this.#stays(one) })),
    );
  }
}

/** Whether a step's result may be a list. A large or encrypted result cannot be read here, so it counts as one. */
function mayBeList({ output = "", outputStart = output }: RecordedStep): boolean {
  return /^\s*(?:\[|\{"\$baton)/.test(outputStart);
}

function hasResult({ output = "null", outputBytes }: RecordedStep): boolean {
  return output !== "null" || outputBytes !== undefined;
}
