/** Inputs, and references to them. */
import type { Fields } from "../json.ts";
import type { Place, Task } from "./draft.ts";

const OF_WORKFLOW = [
  "workflow.input.n",
  "workflow.input.word",
  "workflow.input.list",
  "workflow.input.list[1]",
  "workflow.input.list.length()",
  "workflow.input.nested",
  "workflow.input.nested.items[*].id",
  "workflow.input.nested.items[?(@.id > 1)].tag",
  "workflow.input.absent",
  "workflow.variables.v",
  "workflow.variables",
  "workflow.workflowId",
  "workflow.parentWorkflowId",
  "workflow.correlationId",
  "workflow.workflowType",
  "workflow.version",
  "workflow.status",
  "CPEWF_TASK_ID",
];

/** The input of every workflow has this shape. */
export function workflowInput({ draft: { dice } }: Pick<Place, "draft">): Fields {
  return {
    n: dice.between(1, 3),
    word: dice.pick(["a", "b", "c"]),
    list: [10, 20, 30].slice(0, dice.pick([0, 1, 2, 2, 2, 3])),
    nested: { items: [1, 2].map((id) => ({ id, tag: `tag${id}` })) },
  };
}

/** The input of a child, from that of its parent. */
export function childInput(place: Place): Fields {
  return {
    n: "${workflow.input.n}",
    word: place.draft.dice.pick(["a", "b", "${workflow.input.word}"]),
    list: "${workflow.input.list}",
    ...parameters(place),
  };
}

/** Up to two parameters. */
export function parameters(place: Place): Fields {
  const names = ["p", "q"].slice(0, place.draft.dice.between(0, 2));
  return Object.fromEntries(names.map((name) => [name, parameter(place)]));
}

export function parameter(place: Place): unknown {
  const { dice } = place.draft;
  return dice.weighted<unknown>([
    [8, () => reference(place)],
    [1, () => dice.pick([7, 1.5, true, "plain", "$${escaped}"])],
    [1, () => "${workflow.input.word}-${workflow.input.n}/${workflow.input.absent}"],
    [0.15, () => "in ${workflow.input.nested}"],
    [1, () => ({ inner: [reference(place), 1] })],
  ]);
}

/** What later tasks can read of `task`. */
export function readableOf(task: Task): readonly string[] {
  // The input of a dynamic fork or of an inline child holds whole definitions, which would only make records large.
  const paths = ["output", "output", "output.v", "output.result", "status", "input.p"];
  const ofWorkers = ["taskId", "retryCount", "reasonForIncompletion", "taskType", "output.v"];
  return [...paths, ...(task.type === "SIMPLE" ? ofWorkers : [])].map(
    (path) => `${task.taskReferenceName}.${path}`,
  );
}

function reference({ draft: { dice }, readable }: Place): string {
  return `\${${dice.pick(readable.length > 0 && dice.chance(0.65) ? readable : OF_WORKFLOW)}}`;
}
