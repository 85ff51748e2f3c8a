import type { RunView } from "../../../workflows/runs/domain/run-view.ts";
import type { ConductorTask } from "./definition.ts";
import { knownDefinition } from "./known-definition.ts";

/** The reference name of the first WAIT of a run that only a signal ends; undefined when it is at none. */
export function blockedTask({ origin, steps }: RunView): string | undefined {
  const tasks = knownDefinition(origin)?.tasks;
  const step = steps.find(({ name, state }) => state === "running" && isBlocking(tasks?.get(name)));
  return step && tasks?.get(step.name)?.taskReferenceName;
}

function isBlocking(task: ConductorTask | undefined): boolean {
  const { duration, until } = task?.inputParameters ?? {};
  return task?.type === "WAIT" && duration === undefined && until === undefined;
}
