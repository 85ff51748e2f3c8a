/** `set`, and how a reset takes it back. */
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
  // A variable that is set to an absent field must not keep its value.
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

/** A loop starts, whose steps may set variables. */
export function noteLoopVariables(run: RunDraft, loop: number): void {
  const inner = run.program.steps.slice(loop, run.endOf(loop));
  const names = inner.flatMap(({ action }) =>
    action.kind === "set" ? Object.keys(asRecord(action.variables)) : [],
  );
  noteVariables(run, loop, new Set(names));
}

/** Keeps what these variables are before a step. @returns whether a reset will take them back */
function noteVariables(
  { state, values, facts }: RunDraft,
  step: number,
  names: ReadonlySet<string>,
): boolean {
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

/** Gives the variables that these `set` steps and loops wrote last their previous values. */
export function takeBack(run: RunDraft, steps: ReadonlySet<number>): void {
  const { state, values } = run;
  if (state.setBy === undefined) return;
  const variables = new Map(Object.entries(state.variables));
  const setBy = new Map(Object.entries(state.setBy));
  const isKind = (step: number, kind: string): boolean =>
    steps.has(step) && run.stepAt(step).action.kind === kind;
  const inRows = (): readonly { step: number; what: "replaced" }[] =>
    [...steps].filter((step) => isKind(step, "set")).map((step) => ({ step, what: "replaced" }));
  // A map visits a name again that is deleted and set.
  for (const [name, by] of setBy) {
    const { step: writer, execution } = unpackStep(by);
    const step = run.blocksAround(writer).findLast((block) => isKind(block, "loop")) ?? writer;
    if (!steps.has(step)) continue;
    const before = asRecord(
      state.replaced?.[step] ?? values.read({ step, what: "replaced" }, inRows),
    );
    // An earlier execution has written it.
    if (!(Number(before["execution"]) <= execution)) continue;
    const [old, writers] = [asRecord(before["variables"]), asRecord(before["setBy"])];
    if (Object.hasOwn(old, name)) variables.set(name, old[name]);
    else variables.delete(name);
    setBy.delete(name);
    if (typeof writers[name] === "number" && writers[name] < by) setBy.set(name, writers[name]);
  }
  state.variables = Object.fromEntries(variables);
  state.setBy = Object.fromEntries(setBy);
}
