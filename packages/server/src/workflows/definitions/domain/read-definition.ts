/**
 * Reads an untrusted definition, and returns all problems with its shape: types, nesting, and fields that do not go together. It also
 * returns whatever was readable, so that `compile-workflow.ts` can report the problems with its meaning in the same answer.
 */
import { optionsAt } from "@baton/sdk/internal";
import { z } from "zod";

import { isJsonObject } from "../../../base/json/exact-json.ts";
import { problemAt, type SpecProblem } from "../../../base/names.ts";
import { readShape } from "../../../base/shape/read-shape.ts";
import { fields, needsOneOf, optional, record, refuseAt } from "../../../base/shape/shapes.ts";
import {
  STEP_FIELDS,
  translated,
  WORKFLOW_FIELDS,
  type StepDefinition,
  type StepDefinitions,
  type WorkflowDefinition,
} from "./definition.ts";
import { PROGRAM_STEPS_MAX } from "./program.ts";

export interface ReadDefinition {
  /** Only the fields that could be read. */
  readonly definition: WorkflowDefinition;
  readonly problems: readonly SpecProblem[];
}

/** How deeply blocks can be nested. */
const BLOCK_DEPTH_MAX = 20;

/** What a step can do: it has exactly one of these. `steps` may also stand beside `each` and `loop`. */
const ACTION_FIELDS = [
  "task",
  "script",
  "jq",
  "http",
  "container",
  "workflow",
  "steps",
  "switch",
  "loop",
  "wait",
  "approval",
  "set",
  "end",
  "pass",
] as const satisfies readonly (keyof StepDefinition)[];

const JOB_FIELDS = Object.keys(optionsAt("step"));

/** The actions that run a job. */
const JOB_ACTIONS = ["task", "script", "jq", "http", "container"];

/** For each of these fields, the fields of which the step needs at least one. Otherwise the field would be ignored without notice. */
const BELONGS_TO: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(JOB_FIELDS.map((name) => [name, JOB_ACTIONS])),
  input: ["task", "script", "jq", "workflow"],
  largeIntegers: ["script"],
  workflowVersion: ["workflow"],
  workflowVersionFrom: ["workflow"],
  compute: ["pass"],
  onDemand: ["compute"],
  definition: ["workflow"],
  definitionFrom: ["workflow"],
  setFrom: ["set"],
  detached: ["workflow"],
  each: [...JOB_ACTIONS, "workflow", "steps"],
  parallelMax: ["each"],
  failuresMax: ["each"],
  optionalIf: ["each"],
  outputAs: ["task"],
  attempts: ["wait", "workflow"],
  queues: ["workflow"],
  optionsFrom: ["each"],
  cases: ["switch"],
  keyOnFailure: [...JOB_ACTIONS, "workflow"],
};

const GRAPH_FIELDS = ["finally", "output", "variables", "failFast", "dialect"] as const;
const COMPENSATION_ACTIONS = [...JOB_ACTIONS, "workflow"];
const COMPENSATION_FIELDS = [
  ...COMPENSATION_ACTIONS,
  "workflowVersion",
  "input",
  "largeIntegers",
  ...JOB_FIELDS,
];

/** The default of `steps`. `checkBody` compares by identity, to tell a missing field from an empty one. */
const NO_STEPS: StepDefinitions = Object.freeze({});

const Compensation: z.ZodType<StepDefinition> = fields(
  optional(
    Object.fromEntries(
      Object.entries(STEP_FIELDS).filter(([name]) => COMPENSATION_FIELDS.includes(name)),
    ),
  ),
  (step, context) => {
    const problem = `must have one action: ${JOB_ACTIONS.join(", ")} or workflow; got none`;
    if (COMPENSATION_ACTIONS.some((name) => name in step)) checkStep(step, context);
    else needsOneOf(COMPENSATION_ACTIONS, problem)(step, context);
  },
).describe("A job or a workflow that undoes the step if the run fails or is cancelled.");

const Workflow = workflowShape(BLOCK_DEPTH_MAX);
const LoneStep = stepShape(stepsShape(BLOCK_DEPTH_MAX - 1, Workflow), Workflow);

/** The definition in a JSON value, without fields that are null, and everything that is wrong with its shape. */
export function readDefinition(value: unknown): ReadDefinition {
  const { readable, problems } = readShape(Workflow, value);
  return {
    definition: { ...readable, name: readable.name ?? "", steps: readable.steps ?? NO_STEPS },
    problems: problems.map((one) => (one.field === "" ? problemAt("workflow", one.message) : one)),
  };
}

/** Reads a single step outside a definition, as a durable function requests it. */
export function readLoneStep(value: unknown): {
  readonly step: StepDefinition;
  readonly problems: readonly SpecProblem[];
} {
  const { readable, problems } = readShape(LoneStep, value, { path: "request" });
  return { step: readable, problems };
}

/**
 * The schema of a whole definition.
 *
 * @param depthMax how deeply blocks can be nested. Each level has its own schema. With Infinity, one schema refers to itself, as the JSON
 *   Schema for editors needs it.
 */
export function workflowShape(depthMax: number): z.ZodType<WorkflowDefinition> {
  const workflow: z.ZodType<WorkflowDefinition> = z.lazy(() => {
    const steps = stepsShape(depthMax, workflow);
    const others = optional({ ...WORKFLOW_FIELDS, finally: steps });
    const all = { ...others, name: WORKFLOW_FIELDS.name, steps: steps.default(() => NO_STEPS) };
    return fields(all, checkBody);
  });
  return workflow;
}

function stepsShape(
  depthLeft: number,
  workflow: z.ZodType<WorkflowDefinition>,
): z.ZodType<StepDefinitions> {
  if (depthLeft < 0) return z.never(`must be at most ${BLOCK_DEPTH_MAX} blocks deep`);
  const step = z.lazy(() =>
    stepShape(depthLeft === Infinity ? steps : stepsShape(depthLeft - 1, workflow), workflow),
  );
  const steps: z.ZodType<StepDefinitions> = z.preprocess(
    (value, context) => {
      const { length } = Object.keys(isJsonObject(value) ? value : {});
      if (length > PROGRAM_STEPS_MAX)
        context.addIssue(`must be at most ${PROGRAM_STEPS_MAX} steps, got ${length}`);
      return value;
    },
    record(step, { expected: "an object of steps by their names", blank: {} }),
  );
  return steps;
}

function stepShape(
  steps: z.ZodType<StepDefinitions>,
  workflow: z.ZodType<WorkflowDefinition>,
): z.ZodType<StepDefinition> {
  const cases = record(steps, { blank: {} }).describe("Steps by value; default for all others.");
  const nested = { compensate: Compensation, definition: translated(workflow), steps, cases };
  return fields(optional({ ...STEP_FIELDS, ...nested }), checkStep);
}

/** A workflow has steps or a function. */
function checkBody(workflow: Partial<WorkflowDefinition>, context: z.RefinementCtx): void {
  const { name = "", steps = {} } = workflow;
  if ("function" in workflow) {
    const others = GRAPH_FIELDS.filter((field) => field in workflow);
    for (const field of Object.keys(steps).length > 0 ? ["steps", ...others] : others)
      refuseAt(context, [field], "is not for a workflow with function");
  } else if ("pin" in workflow) {
    refuseAt(context, ["pin"], "is only for a workflow with function");
  } else if (steps === NO_STEPS) {
    context.addIssue({ code: "custom", path: ["steps"], input: undefined, message: "is missing" });
  }
  // The compiler also runs on a definition with problems, and needs `name` and `steps` even if they were refused.
  Object.assign(workflow, { name, steps });
}

/** A step has one action, and only fields that go with it. */
function checkStep(step: object, context: z.RefinementCtx): void {
  const has = (name: string): boolean => name in step;
  const given = ACTION_FIELDS.filter(has);
  // The compiler takes one action and ignores the others. Without this check, a step with `task` and `wait` would be saved and never run
  // its task, and a step without an action would succeed without doing anything. Only `loop` and `steps` go together.
  if (given.length !== (has("loop") && has("steps") ? 2 : 1)) {
    const problem = `must have exactly one action: ${ACTION_FIELDS.join(", ")}; got ${given.join(" and ") || "none"}`;
    if (given.length === 0) return needsOneOf(ACTION_FIELDS, problem)(step, context);
    refuseAt(context, [], problem);
  }
  for (const name of Object.keys(step)) {
    const owners = BELONGS_TO[name];
    if (owners?.some(has) === false)
      refuseAt(context, [name], `is only for steps with ${owners.join(" or ")}`);
  }
  if (has("switch") && !has("cases")) refuseAt(context, [], "must have cases, got none");
}
