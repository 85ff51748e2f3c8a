/** Starts and ends blocks: groups, switches and loops. A block runs until all steps in it have ended. loop.ts has the iterations. */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { canonicalJson } from "../../../base/json/exact-json.ts";
import type { BlockAction } from "../../definitions/domain/program.ts";
import { isDone } from "../../runs/domain/run-state.ts";
import { succeed } from "./compensate.ts";
import type { GraphRun } from "./graph-run.ts";
import { endIteration, startLoop } from "./loop.ts";
import { isOver, passedState } from "./readiness.ts";
import type { RunDraft } from "./run-draft.ts";
import { asText } from "./run-values.ts";

export function startBlock(
  run: RunDraft,
  step: number,
  action: BlockAction,
  context: ExpressionContext,
): void {
  if (action.kind === "switch") {
    // The case "null" tests for a missing field, as a comparison with null does in a condition.
    const value = action.cases.includes("null")
      ? run.values.fill(action.on, context)
      : run.values.fillRequired(action.on, context);
    // Cases are texts. A value that is not a text matches by its JSON, as written or in canonical form.
    const spellings = typeof value === "string" ? [value] : [asText(value), canonicalJson(value)];
    const chosen = spellings.find((text) => action.cases.includes(text)) ?? "default";
    run.values.keep(step, JSON.stringify({ case: chosen }));
    run.state.cases = { ...run.state.cases, [step]: action.cases.indexOf(chosen) };
    for (const inner of run.childrenOf(step)) {
      if (run.stepAt(inner).case !== chosen && !run.isKept(inner)) run.change(inner, "skipped");
    }
  }
  if (action.kind === "loop") startLoop(run, step, action, context);
  else (run.state.entered ??= {})[step] = true;
  run.touch(step);
  for (const inner of run.childrenOf(step)) run.touch(inner);
  // Steps outside the block may have waited for a kept step inside it.
  if (run.state.kept?.length) run.touchAll();
}

/** Ends a block, or the iteration of a loop, if its steps have ended. */
export function endBlock(run: RunDraft, step: number, action: BlockAction): void {
  if (!isOver(run, step)) return;
  const inner = run.childrenOf(step);
  const isGood = inner.every((one) => isDone(passedState(run, one)));
  // In a run that is stopping, an unfinished block is cancelled, so that a retry continues it. A loop counts as unfinished even after a
  // good iteration: it must not begin the next one.
  if (run.isStopped(step) && (!isGood || action.kind === "loop"))
    return run.settle(step, "cancelled");
  const failure = run.firstFailure(inner);
  if (failure !== undefined) run.fail(step, failure);
  // No step in the block has failed, but one is blocked by a failure outside. The block passes that on to the steps that depend on it.
  else if (!isGood) run.change(step, "blocked");
  else if (action.kind === "loop") endIteration(run, step, action);
  else succeed(run, step, undefined, { isKept: action.kind === "switch" });
}

/** Whether a block has progress from which a retry can continue, such as its case or its iteration. */
export function hasBegun(run: GraphRun, block: number): boolean {
  if (run.stepAt(block).action.kind === "loop") return run.state.loops[block] !== undefined;
  if (run.state.entered?.[block] === true) return true;
  return run
    .childrenOf(block)
    .some((inner) => run.steps.get(inner) !== "pending" && !run.isKept(inner));
}
