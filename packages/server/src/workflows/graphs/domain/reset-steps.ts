/**
 * The one mechanism behind the retry, redrive, rerun and skip of a graph: "reset" and "continue" of docs/workflow-reference.md. A step
 * that is reset becomes pending, and so do the steps that depend on it. A step that is continued keeps its progress, such as the finished
 * items of an `each`, so that those do not run twice. Callers give new idempotency keys; this file gives none.
 */
import { RefusedChange } from "../../runs/domain/decision.ts";
import { isBlock } from "../../definitions/domain/program.ts";
import { hasBegun } from "./block.ts";
import { prepareDoubt } from "./doubts.ts";
import { continueFork } from "./fork.ts";
import type { GraphRun } from "./graph-run.ts";
import type { Holds } from "./held-steps.ts";
import { trackKeys } from "./keys.ts";
import type { RunDraft } from "./run-draft.ts";
import { takeBack } from "./variables.ts";

export interface Reset {
  /** Steps that start from their beginning. */
  readonly reset?: readonly number[];
  /** Steps that have failed or were cancelled. Those without progress are reset. */
  readonly continued?: readonly number[];
  /** Also undoes operators' skips, and resets steps that another of their `needs` has started. */
  readonly isRerun?: boolean;
  /** The steps whose effects stand. They become pending like the others, but keep their results. */
  readonly holds?: Holds;
  /** The step or item that a redrive names. Its child run is continued even in a dialect that otherwise starts a new child. */
  readonly kept?: { readonly step: number; readonly branch?: number | undefined } | undefined;
}

/** Resets and continues the given steps, and resets the steps that depend on them. Running work in a reset step is cancelled. */
export function resetSteps(
  run: RunDraft,
  { reset = [], continued = [], isRerun = false, holds, kept }: Reset,
): void {
  const { state, steps, graph, facts } = run;
  trackKeys(state);
  // Describe the running steps before the reset discards their inputs. A cancelled job may still take effect, and must then be reported as
  // unresolved.
  const abandoned = new Map(
    run.runningSteps().map((step) => [step, prepareDoubt(run, step, { canUndo: true })]),
  );
  /** Steps whose results no longer hold. The last loop adds to this set while it iterates, and so reaches all later steps. */
  const changed = new Set<number>();
  const wiped = new Set<number>();
  /** Reset steps that may have set variables. Their values are taken back at the end. */
  const written = new Set<number>();

  /** Makes a step that has ended run on with its progress, and likewise the blocks around it. */
  const reopen = (step: number | undefined): void => {
    if (step === undefined || steps.get(step) === "running") return;
    reopen(run.stepAt(step).block);
    run.reopen(step);
    changed.add(step);
  };

  /** @returns whether the step keeps its result and progress @throws RefusedChange */
  const hold = (step: number, isContinued: boolean): boolean => {
    const { resume, asks, refusal } = holds?.get(step) ?? {};
    if (refusal !== undefined) throw new RefusedChange(refusal);
    if (resume === undefined) delete state.held?.[step];
    if (resume === undefined || (isContinued && resume !== "succeeded")) return false;
    // A step that only continues follows nothing that runs again, so there is nothing to ask.
    const mustAsk = asks === true && !isContinued;
    state.held = { ...state.held, [step]: { resume, asks: mustAsk ? "later" : undefined } };
    return resume !== "pending";
  };

  /** Resets a step and the steps inside it. @param isSameRequest the step only continues, so its approval links stay valid */
  const wipe = (step: number, isSameRequest = false): void => {
    wiped.add(step);
    if (steps.get(step) === "pending") {
      // The step was continued a moment ago, and now turns out to follow another one.
      if (holds?.has(step) === true && changed.has(step) && hold(step, isSameRequest)) return;
      return void delete state.children?.[step];
    }
    reopen(run.stepAt(step).block);
    let loopEnd = 0;
    for (let inner = step; inner < run.endOf(step); inner += 1) {
      // An operator's skip, answer or input for one iteration of a loop must not apply to another.
      const isInLoop = inner < loopEnd;
      if (isRerun || isInLoop) state.skips &&= state.skips.filter((one) => one !== inner);
      state.kept &&= state.kept.filter((one) => one !== inner);
      changed.add(inner);
      if (isInLoop) delete state.held?.[inner];
      else if (hold(inner, isSameRequest)) {
        if (steps.get(inner) !== "pending") run.change(inner, "pending");
        delete state.failedAt?.[inner];
        inner = run.endOf(inner) - 1;
        continue;
      }
      const isLoop = run.stepAt(inner).action.kind === "loop";
      if (isLoop) loopEnd = Math.max(loopEnd, run.endOf(inner));
      if (steps.get(inner) === "running" && run.cancelWork(inner)) abandoned.get(inner)?.();
      const mayHaveSet = isLoop
        ? state.loops[inner] !== undefined || steps.get(inner) === "ignored"
        : false;
      if (mayHaveSet || steps.get(inner) === "succeeded") written.add(inner);
      if (!isSameRequest) run.voidLinks(inner);
      if (state.ending?.by === inner) delete state.ending;
      // The input of a rerun stays if the step has not run with it yet.
      const isUnused = !isInLoop && ["pending", "blocked", "skipped"].includes(steps.get(inner));
      const input = isUnused ? state.inputs[inner] : undefined;
      run.forget(inner);
      if (input !== undefined) state.inputs[inner] = input;
      if (steps.get(inner) !== "pending") run.change(inner, "pending");
    }
  };

  /**
   * Continues a failed or cancelled step. One without progress is reset, but remembers its child run, so that it starts no second child.
   */
  const proceed = (step: number): void => {
    const { action } = run.stepAt(step);
    const fork = state.forks[step];
    // In a translated workflow (`isRepairPlain`), a retry starts a new child run instead of continuing the failed one.
    const isAnew = (branch?: number): boolean =>
      facts.dialect.isRepairPlain && (kept?.step !== step || kept.branch !== branch);
    if (fork !== undefined)
      continueFork(
        fork,
        (branch) => action.kind === "each" && action.action.kind === "run" && isAnew(branch),
      );
    if (fork !== undefined || (isBlock(action) && hasBegun(run, step))) return reopen(step);
    // Servers of 0.1.0 did not note whether there was a child.
    const child = state.children?.[step] ?? { step: run.packed(step), isRequired: false };
    wipe(step, true);
    wiped.delete(step);
    if (action.kind === "run" && !isAnew()) state.children = { ...state.children, [step]: child };
  };

  // A loop that has ended cannot go on from its middle.
  const isEndedLoop = (block: number): boolean =>
    run.stepAt(block).action.kind === "loop" && !hasBegun(run, block);
  for (const step of reset) wipe(run.blocksAround(step).findLast(isEndedLoop) ?? step);
  for (const step of continued)
    if (["failed", "cancelled"].includes(steps.get(step))) proceed(step);
  for (const step of changed) {
    for (const next of graph.next[step] ?? []) {
      const { any = [] } = graph.dependencies[next] ?? {};
      // `any` is the later step's `needsAny`. If one of those steps is still succeeded, the later step does not depend on this one, and may
      // have run already. Resetting it would repeat its effect.
      const isStartedByOther =
        any.includes(step) && any.some((one) => steps.get(one) === "succeeded");
      // A step in a case that its switch did not choose stays skipped. If it became pending, it would run beside the chosen case.
      if (wiped.has(next) || isUnchosen(run, next) || (isStartedByOther && !isRerun)) continue;
      // In a translated workflow, a retry resets only the later steps that the failure has blocked.
      if (isRerun || !facts.dialect.isRepairPlain || steps.get(next) === "blocked") wipe(next);
      else if (steps.get(next) === "skipped") changed.add(next);
    }
  }
  takeBack(run, written);
  run.touchAll();
}

/** Whether a step is in a case that its switch did not choose. */
export function isUnchosen(run: GraphRun, step: number): boolean {
  const { block, case: own } = run.stepAt(step);
  if (block === undefined || own === undefined) return false;
  const chosen = run.state.cases?.[block];
  const { action } = run.stepAt(block);
  if (chosen !== undefined && action.kind === "switch") return action.cases[chosen] !== own;
  // Servers of 0.1.0 did not note the case.
  const ofCase = run.childrenOf(block).filter((inner) => run.stepAt(inner).case === own);
  return ofCase.every((inner) => run.steps.get(inner) === "skipped");
}
