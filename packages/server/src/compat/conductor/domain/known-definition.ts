/** Definitions that were taken, read once: each execution and each poll looks into the one that it belongs to. */
import { allTasks, ConductorWorkflow, stepNames, type ConductorTask } from "./definition.ts";

export interface KnownDefinition {
  readonly workflow: ConductorWorkflow;
  /** Names of steps, by reference names. */
  readonly names: ReadonlyMap<string, string>;
  /** Tasks by the names of their steps. */
  readonly tasks: ReadonlyMap<string, ConductorTask>;
}

const known = new WeakMap<object, KnownDefinition>();

/** @param origin what a workflow was translated from @returns undefined for one that was not Conductor's */
export function knownDefinition(origin: unknown): KnownDefinition | undefined {
  if (typeof origin !== "object" || origin === null) return undefined;
  const found = known.get(origin);
  if (found !== undefined) return found;
  const parsed = ConductorWorkflow.safeParse(origin);
  if (!parsed.success) return undefined;
  const workflow = parsed.data;
  const names = stepNames(workflow.tasks);
  const tasks = new Map(
    allTasks(workflow.tasks).map((task) => [names.get(task.taskReferenceName) ?? "", task]),
  );
  const made = { workflow, names, tasks };
  known.set(origin, made);
  return made;
}
