/**
 * Runs `set` steps, and restores the variables when a repair resets such a step. Otherwise a step that adds an amount to a total would add
 * it twice after a rerun.
 *
 * For that, each `set` step and each loop saves the values that it replaces, and `state.setBy` records which execution wrote each variable
 * last.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { RUN_VARIABLES_CHARACTERS_MAX } from "../../../base/limits.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord } from "./run-values.ts";

/** @throws StepProblem */
export function setVariables(
  run: RunDraft,
  step: number,
  template: unknown,
  context: ExpressionContext,
): void {
  const { state, values } = run;
  // Filling in a template drops a member that refers to an absent field. That variable must become null, instead of keeping its old value.
  const nulls = Object.fromEntries(Object.keys(asRecord(template)).map((name) => [name, null]));
  const set = { ...nulls, ...asRecord(values.fill(template, context)) };
  const text = values.write({ ...state.variables, ...set });
  if (text.length > RUN_VARIABLES_CHARACTERS_MAX) {
    const most = `at most ${RUN_VARIABLES_CHARACTERS_MAX} characters as JSON`;
    throw new StepProblem(
      "variables_too_large",
      `the variables of a run must have ${most}, got ${text.length}`,
    );
  }
  const names = Object.keys(set);
  if (noteVariables(run, step, new Set(names))) {
    state.setBy = {
      ...state.setBy,
      ...Object.fromEntries(names.map((name) => [name, run.packed(step)])),
    };
  }
  state.variables = { ...asRecord(readJson(text)) };
}

/**
 * Saves the variables that the steps of a starting loop may set. A reset of the whole loop restores the values from before its first
 * iteration.
 */
export function noteLoopVariables(run: RunDraft, loop: number): void {
  const inner = run.program.steps.slice(loop, run.endOf(loop));
  const names = inner.flatMap(({ action }) =>
    action.kind === "set" ? Object.keys(asRecord(action.variables)) : [],
  );
  noteVariables(run, loop, new Set(names));
}

/** Saves the values and writers that these variables have before a step. @returns whether a reset will restore them */
function noteVariables(
  { state, values, facts }: RunDraft,
  step: number,
  names: ReadonlySet<string>,
): boolean {
  // `isRepairPlain` marks a translated workflow, whose variables a reset does not restore.
  if (names.size === 0 || facts.dialect.isRepairPlain) return false;
  const before = (all: object = {}): object =>
    Object.fromEntries(Object.entries(all).filter(([name]) => names.has(name)));
  const execution = state.open[step];
  const value = values.write({
    execution,
    variables: before(state.variables),
    setBy: before(state.setBy),
  });
  const replaced = (state.replaced ??= {});
  delete replaced[step];
  if (values.fitsState(value, replaced)) replaced[step] = readJson(value);
  else values.save({ step, what: "replaced", value });
  return true;
}

/** Restores the variables that these `set` steps and loops wrote last. A variable that another step has written since keeps its value. */
export function takeBack(run: RunDraft, steps: ReadonlySet<number>): void {
  const { state, values } = run;
  if (state.setBy === undefined) return;
  const variables = new Map(Object.entries(state.variables));
  const setBy = new Map(Object.entries(state.setBy));
  const isKind = (step: number, kind: string): boolean =>
    steps.has(step) && run.stepAt(step).action.kind === kind;
  const inRows = (): readonly { step: number; what: "replaced" }[] =>
    [...steps].filter((step) => isKind(step, "set")).map((step) => ({ step, what: "replaced" }));
  // A Map visits a name again when it is deleted and set. So a variable goes back through all its writers that are reset, the latest first.
  for (const [name, by] of setBy) {
    const { step: writer, execution } = unpackStep(by);
    const step = run.blocksAround(writer).findLast((block) => isKind(block, "loop")) ?? writer;
    if (!steps.has(step)) continue;
    const before = asRecord(
      state.replaced?.[step] ?? values.read({ step, what: "replaced" }, inRows),
    );
    // A step saves only what its latest execution has replaced, and `execution` is the one that wrote the variable. Suppose that two `set`
    // steps in a running loop write one variable, and both are reset. Going back through them leads to a write of the previous iteration,
    // whose saved value is gone. The variable stays at that write. Otherwise it would get a value from the iteration that is being reset.
    if (!(Number(before["execution"]) <= execution)) continue;
    const [old, writers] = [asRecord(before["variables"]), asRecord(before["setBy"])];
    if (Object.hasOwn(old, name)) variables.set(name, old[name]);
    else variables.delete(name);
    setBy.delete(name);
    // Going back only to earlier writers makes sure that this loop ends.
    if (typeof writers[name] === "number" && writers[name] < by) setBy.set(name, writers[name]);
  }
  state.variables = Object.fromEntries(variables);
  state.setBy = Object.fromEntries(setBy);
}
