/** What a server shows of a scenario at one moment, with names in place of ids. */
import { fieldsOf, listOf, textOf, type Fields } from "./json.ts";

/** Executions by their path, and tasks by `path:reference`. An execution's `tasks` are the keys of its tasks. */
export type State = Readonly<Record<string, Fields>>;

export interface Entry {
  readonly key: string;
  readonly status: string;
  readonly fields: Fields;
}

export interface TaskEntry extends Entry {
  readonly execution: string;
  /** The type in the definition. */
  readonly type: string;
  /** As in the definition: without the iteration. */
  readonly reference: string;
}

const OPEN = new Set(["RUNNING", "PAUSED", "SCHEDULED", "IN_PROGRESS"]);
const SUCCESSFUL = new Set(["COMPLETED", "COMPLETED_WITH_ERRORS", "SKIPPED"]);

export function isOpen(entry: Entry): boolean {
  return OPEN.has(entry.status);
}

export function hasFailed(entry: Entry): boolean {
  return !isOpen(entry) && !SUCCESSFUL.has(entry.status);
}

export function isForWorkers(task: TaskEntry): boolean {
  return task.type === "SIMPLE" || task.type === "DYNAMIC";
}

export function executionsOf(state: State): readonly Entry[] {
  return Object.keys(state)
    .filter((key) => !key.includes(":"))
    .sort()
    .map((key) => entryOf(state, key));
}

export function entryOf(state: State, key: string): Entry {
  const fields = state[key] ?? {};
  return { key, status: textOf(fields["status"]), fields };
}

export function taskOf(state: State, key: string): TaskEntry {
  const entry = entryOf(state, key);
  return {
    ...entry,
    execution: key.replace(/:.*/, ""),
    type: textOf(entry.fields["workflowTask"]),
    reference: textOf(entry.fields["referenceTaskName"]).replace(/__\d+$/, ""),
  };
}

/** In the order of the server. Without `execution`, those of all executions. */
export function tasksOf(state: State, execution?: string): readonly TaskEntry[] {
  if (execution === undefined) return executionsOf(state).flatMap(({ key }) => tasksOf(state, key));
  return listOf(state[execution]?.["tasks"]).map((key) =>
    taskOf(state, `${execution}:${textOf(key)}`),
  );
}

/** The path of the execution that a `SUB_WORKFLOW` has started, or "". */
export function childOf(task: TaskEntry): string {
  return textOf(task.fields["subWorkflowId"]).slice(1, -1);
}

/** The latest attempts of the tasks that a `JOIN` waits for; undefined for one that has not been scheduled. */
export function membersOf(state: State, join: TaskEntry): readonly (TaskEntry | undefined)[] {
  const tasks = tasksOf(state, join.execution);
  const iteration = /__\d+$/.exec(textOf(join.fields["referenceTaskName"]))?.[0] ?? "";
  return listOf(fieldsOf(join.fields["inputData"])["joinOn"]).map((reference) =>
    tasks.findLast((task) => task.fields["referenceTaskName"] === textOf(reference) + iteration),
  );
}
