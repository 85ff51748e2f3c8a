/**
 * Lets one step of a graph do what it can: a pending step starts or is left out, an `each` starts more items, and a block ends when its
 * steps have ended. `decide` calls it for each touched step. Calling it for a step that cannot go on changes nothing.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { namesIn } from "../../../base/expression/template-input.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { EXECUTIONS_MAX, isBlock, type InstantAction } from "../../definitions/domain/program.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { limitAttempt } from "./attempts.ts";
import { endBlock, startBlock } from "./block.ts";
import { succeed } from "./compensate.ts";
import { advanceFork, startFork } from "./fork.ts";
import { passHeld } from "./held-steps.ts";
import { readiness } from "./readiness.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord, asText } from "./run-values.ts";
import { startWork } from "./start-work.ts";
import { setVariables } from "./variables.ts";
import { startWait } from "./wait.ts";

export function advanceStep(run: RunDraft, step: number): void {
  const { action, compensates } = run.stepAt(step);
  const state = run.steps.get(step);
  // A compensation is a step of the program too, but only the undo log starts it: see compensate.ts.
  if (compensates !== undefined) return;
  try {
    if (state === "pending") consider(run, step);
    else if (state === "running" && action.kind === "each") advanceFork(run, step, action);
    else if (state === "running" && isBlock(action)) endBlock(run, step, action);
  } catch (error) {
    if (!(error instanceof StepProblem)) throw error;
    // An invalid template or condition fails only this step. The step gets an execution first, so that the history shows it as started and
    // failed.
    if (run.steps.get(step) !== "running") run.open(step);
    run.fail(step, { code: error.code, message: error.message });
  }
}

/** Starts a step, or leaves it out, when what it depends on has ended. */
function consider(run: RunDraft, step: number): void {
  const { block, if: condition } = run.stepAt(step);
  // A step in a block can start only while the block runs, and a step in `finally` only after the other steps have ended. `readiness` does
  // not check that, and a wake-up touches all steps. So without this, a step would run although the `if` of its group is false, and an
  // unlock in `finally` would run beside the work that needs the lock.
  const isBlockOpen =
    block === undefined
      ? !run.isFinally(step) || run.state.isClosing === true
      : run.steps.get(block) === "running";
  if (!isBlockOpen || run.isStopped(step)) return;
  const verdict = run.isSkippedByHand(step) ? "skipped" : readiness(run, step);
  if (verdict === "pending") return;
  if (verdict !== "ready") return run.change(step, verdict);
  if (isTooLong(run, step)) return;
  const context = run.values.contextOf(step);
  if (condition !== undefined && !run.values.isTrue(condition, context)) {
    return run.change(step, "skipped");
  }
  if (run.state.held !== undefined && !passHeld(run, step, context)) return;
  start(run, step, context);
  limitAttempt(run, step);
}

/**
 * Stops a run that has used up its executions, as in an endless loop. The limit for `finally` is three times as high, so that a run which
 * was stopped here can still run its compensations and clean up.
 */
function isTooLong(run: RunDraft, step: number): boolean {
  const { executions, executionsBefore = 0 } = run.state;
  const isFinally = run.isFinally(step);
  if (executions - executionsBefore < EXECUTIONS_MAX * (isFinally ? 3 : 1)) return false;
  // Only a forced stop also stops the steps in `finally`. Without the force, the run would wait for ever for this step, which cannot start.
  if (isFinally) run.state.isForced = true;
  const message = `A run executes at most ${EXECUTIONS_MAX} steps.`;
  run.stop({ state: "failed", error: { code: "run_too_long", message } });
  return true;
}

function start(run: RunDraft, step: number, context: ExpressionContext): void {
  const { action } = run.stepAt(step);
  run.open(step);
  switch (action.kind) {
    case "job":
    case "run": {
      // If an earlier execution of the step has a failed child run, that child is retried. A new one would repeat its succeeded steps.
      const child = run.state.children?.[step];
      return startWork(run, step, action, context, {
        earlier: child && { ...child, order: "continued" },
      });
    }
    case "each":
      return startFork(run, step, action, context);
    case "group":
    case "switch":
    case "loop":
      return startBlock(run, step, action, context);
    case "wait":
      return startWait(run, step, action, context);
    case "set":
      setVariables(run, step, action.variables, context);
      return succeed(run, step, undefined);
    case "pass":
      return pass(run, step, action, context);
    case "end":
      return end(run, step, action, context);
  }
}

function pass(
  run: RunDraft,
  step: number,
  { output = null, compute, onDemand: templates = {} }: Extract<InstantAction, { kind: "pass" }>,
  context: ExpressionContext,
): void {
  const { values, facts } = run;
  // A computation of a translated workflow asks for some of these templates by name. Only the outputs that they refer to are read.
  const onDemand = (names: readonly string[]): Readonly<Record<string, unknown>> => {
    const wanted = names.filter((name) => Object.hasOwn(templates, name));
    const some = Object.fromEntries(wanted.map((name) => [name, templates[name]]));
    const named = namesIn(some);
    const reads = run.stepAt(step).mayRead?.filter((read) => named.has(run.stepAt(read).name));
    return asRecord(values.fill(some, values.context(reads ?? [])));
  };
  const filled = values.fill(output, context);
  const result =
    compute === undefined
      ? filled
      : facts.dialect.compute(compute, filled, { nowMs: facts.nowMs, onDemand });
  succeed(run, step, values.write(result));
}

function end(
  run: RunDraft,
  step: number,
  { state, ...action }: Extract<InstantAction, { kind: "end" }>,
  context: ExpressionContext,
): void {
  const output = readJson(run.values.write(run.values.fill(action.output ?? null, context)));
  const reason = run.values.fill(action.reason ?? null, context);
  const message =
    reason === null ? `The step ${run.stepAt(step).name} ended the run.` : asText(reason);
  succeed(run, step, undefined);
  // A run whose compensation has begun cannot succeed. This matters for a run that has failed without being stopped, because a stopped run
  // keeps its first `ending` anyway. An `end` step in its `finally` would otherwise report success for work that was undone.
  if (state === "succeeded" && run.state.undo?.undone !== undefined) return;
  const error = state === "succeeded" ? undefined : { code: `run_${state}`, message };
  run.stop({ state, output, error, by: step });
}
