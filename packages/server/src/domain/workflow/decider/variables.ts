/** `set`, and how a reset takes it back. */
import { readJson } from "../../exact-json.ts";
import { RUN_VARIABLES_CHARACTERS_MAX } from "../../limits.ts";
import { unpackStep } from "../program.ts";
import { StepProblem } from "../step-problem.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord } from "./run-values.ts";

/** @throws StepProblem */
export function setVariables(
  run: RunDraft,
  step: number,
  set: Readonly<Record<string, unknown>>,
): void {
  const { state, values } = run;
  const text = values.write({ ...state.variables, ...set });
  if (text.length > RUN_VARIABLES_CHARACTERS_MAX) {
    const most = `at most ${RUN_VARIABLES_CHARACTERS_MAX} characters as JSON`;
    throw new StepProblem(
      "variables_too_large",
      `the variables of a run must have ${most}, got ${text.length}`,
    );
  }
  if (!run.facts.dialect.isRepairPlain) {
    const by = run.packed(step);
    const before = (all: object = {}): object =>
      Object.fromEntries(Object.entries(all).filter(([name]) => Object.hasOwn(set, name)));
    const value = values.write({
      by,
      variables: before(state.variables),
      setBy: before(state.setBy),
    });
    const replaced = (state.replaced ??= {});
    delete replaced[step];
    if (values.fitsState(value, replaced)) replaced[step] = readJson(value);
    else values.save({ step, what: "replaced", value });
    state.setBy = {
      ...state.setBy,
      ...Object.fromEntries(Object.keys(set).map((name) => [name, by])),
    };
  }
  state.variables = { ...asRecord(readJson(text)) };
}

/** Gives the variables that these steps wrote last their previous values. */
export function takeBack(run: RunDraft, steps: ReadonlySet<number>): void {
  const { state, values } = run;
  if (state.setBy === undefined) return;
  const variables = new Map(Object.entries(state.variables));
  const setBy = new Map(Object.entries(state.setBy));
  const inRows = (): readonly { step: number; what: "replaced" }[] =>
    [...steps]
      .filter((step) => run.stepAt(step).action.kind === "set")
      .map((step) => ({ step, what: "replaced" }));
  // A map visits a name again that is deleted and set.
  for (const [name, by] of setBy) {
    const { step } = unpackStep(by);
    if (!steps.has(step)) continue;
    const before = asRecord(
      state.replaced?.[step] ?? values.read({ step, what: "replaced" }, inRows),
    );
    // That of an earlier iteration is gone.
    if (before["by"] !== by) continue;
    const [old, writers] = [asRecord(before["variables"]), asRecord(before["setBy"])];
    if (Object.hasOwn(old, name)) variables.set(name, old[name]);
    else variables.delete(name);
    setBy.delete(name);
    if (typeof writers[name] === "number") setBy.set(name, writers[name]);
  }
  state.variables = Object.fromEntries(variables);
  state.setBy = Object.fromEntries(setBy);
}
