/** Lets one step do what it can: start, start more items, or end with its steps. */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { namesIn } from "../../../base/expression/template-input.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { EXECUTIONS_MAX, isBlock, type InstantAction } from "../../definitions/domain/program.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { limitAttempt } from "./attempts.ts";
import { endBlock, startBlock } from "./block.ts";
import { succeed } from "./compensate.ts";
import { advanceFork, startFork } from "./fork.ts";
import { readiness } from "./readiness.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord, asText } from "./run-values.ts";
import { startWork } from "./start-work.ts";
import { setVariables } from "./variables.ts";
import { startWait } from "./wait.ts";

export function advanceStep(run: RunDraft, step: number): void {
  const { action, compensates } = run.stepAt(step);
  const state = run.steps.get(step);
  if (compensates !== undefined) return;
  try {
    if (state === "pending") consider(run, step);
    else if (state === "running" && action.kind === "each") advanceFork(run, step, action);
    else if (state === "running" && isBlock(action)) endBlock(run, step, action);
  } catch (error) {
    if (!(error instanceof StepProblem)) throw error;
    if (run.steps.get(step) !== "running") run.open(step);
    run.fail(step, { code: error.code, message: error.message });
  }
}

/** Starts a step, or leaves it out, when what it depends on has ended. */
function consider(run: RunDraft, step: number): void {
  const { block, if: condition } = run.stepAt(step);
  const isTurn =
    block === undefined
      ? !run.isFinally(step) || run.state.isClosing === true
      : run.steps.get(block) === "running";
  if (!isTurn || run.isStopped(step)) return;
  const verdict = run.isSkippedByHand(step) ? "skipped" : readiness(run, step);
  if (verdict === "pending") return;
  if (verdict !== "ready") return run.change(step, verdict);
  if (isTooLong(run, step)) return;
  const context = run.values.contextOf(step);
  if (condition !== undefined && !run.values.isTrue(condition, context)) {
    return run.change(step, "skipped");
  }
  start(run, step, context);
  limitAttempt(run, step);
}

/** Stops a run that has used up its executions. `finally` has a higher limit, which leaves room for compensations. */
function isTooLong(run: RunDraft, step: number): boolean {
  const { executions, executionsBefore = 0 } = run.state;
  const isFinally = run.isFinally(step);
  if (executions - executionsBefore < EXECUTIONS_MAX * (isFinally ? 3 : 1)) return false;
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
  // Only the outputs are read that these templates name.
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
  if (state === "succeeded" && run.state.undo?.undone !== undefined) return;
  const error = state === "succeeded" ? undefined : { code: `run_${state}`, message };
  run.stop({ state, output, error, by: step });
}
