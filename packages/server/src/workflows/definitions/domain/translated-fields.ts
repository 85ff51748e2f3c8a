import type { z } from "zod";

import type { SpecProblem } from "../../../base/names.ts";
import {
  STEP_FIELDS,
  WORKFLOW_FIELDS,
  type StepDefinition,
  type WorkflowDefinition,
} from "./definition.ts";

const markedIn = (fields: Readonly<Record<string, z.ZodType>>): readonly string[] =>
  Object.keys(fields).filter((name) => fields[name]?.meta()?.deprecated === true);

const OF_WORKFLOW = markedIn(WORKFLOW_FIELDS);
const OF_STEP = markedIn(STEP_FIELDS);

/** The fields of a native definition that only translations from Conductor may have. They exist for the runs that schema 0075 has stored. */
export function translatedFieldProblems(definition: WorkflowDefinition): readonly SpecProblem[] {
  if (definition.dialect !== undefined) return [];
  return [
    ...OF_WORKFLOW.filter((name) => name in definition),
    ...inSteps("steps", definition.steps),
    ...inSteps("finally", definition.finally),
  ].map((field) => ({
    field,
    message: `${field} is only for workflows that were translated from Conductor. Remove it`,
  }));
}

function inSteps(at: string, steps: WorkflowDefinition["steps"] = {}): readonly string[] {
  return Object.entries(steps).flatMap(([name, step]) => inStep(`${at}.${name}`, step));
}

function inStep(at: string, step: StepDefinition): readonly string[] {
  const own = [
    ...OF_STEP.filter((name) => name in step),
    ...(step.loop?.outputs === undefined ? [] : ["loop.outputs"]),
    ...(step.retry?.isTimeoutFatal === undefined ? [] : ["retry.isTimeoutFatal"]),
  ];
  return [
    ...own.map((name) => `${at}.${name}`),
    ...(step.compensate === undefined ? [] : inStep(`${at}.compensate`, step.compensate)),
    ...inSteps(`${at}.steps`, step.steps),
    ...Object.entries(step.cases ?? {}).flatMap(([name, steps]) =>
      inSteps(`${at}.cases.${name}`, steps),
    ),
  ];
}
