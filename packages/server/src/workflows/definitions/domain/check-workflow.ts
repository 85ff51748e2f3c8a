import { checkWorkName, type SpecProblem } from "../../../base/names.ts";
import { compileWorkflow } from "./compile-workflow.ts";
import type { WorkflowDefinition } from "./definition.ts";
import { readDefinition } from "./read-definition.ts";
import { ruleProblems } from "./event-rules.ts";
import { translatedFieldProblems } from "./translated-fields.ts";

export type CheckedWorkflow =
  | {
      readonly kind: "definition";
      readonly definition: WorkflowDefinition;
    }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

/** Bounds the problems that are reported: a tool that generates definitions may make the same mistake in each step. */
const PROBLEMS_MAX = 100;

/** Everything that is wrong with a workflow that comes from outside, in its shape and in its meaning. */
export function checkWorkflow(value: unknown): CheckedWorkflow {
  const { definition, problems: ofShape } = readDefinition(value);
  const compiled = compileWorkflow(definition);
  const ofMeaning = compiled.kind === "problems" ? compiled.problems : compiled.warnings;
  // Steps that could not be read are missing from what was compiled. So if the shape has problems, the compiler's complaint about `steps`
  // as a whole ("at least one step") would mislead, and is filtered out below.
  const badName = definition.name === "" ? undefined : checkWorkName("name", definition.name);
  const problems = [
    ...(badName === undefined ? [] : [badName]),
    ...ofShape,
    ...(ofShape.length === 0
      ? [...ruleProblems(definition), ...translatedFieldProblems(definition)]
      : []),
    ...ofMeaning.filter(({ field }) => ofShape.length === 0 || field !== "steps"),
  ];
  if (problems.length === 0) return { kind: "definition", definition };
  return { kind: "problems", problems: problems.slice(0, PROBLEMS_MAX) };
}
