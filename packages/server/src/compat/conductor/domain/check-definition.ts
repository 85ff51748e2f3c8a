/** The definitions that Conductor refuses. */
import type { SpecProblem } from "../../../base/names.ts";
import { allTasks, type ConductorWorkflow } from "./definition.ts";

export function checkDefinition({ tasks }: ConductorWorkflow): readonly SpecProblem[] {
  const byReference = Map.groupBy(allTasks(tasks), (task) => task.taskReferenceName);
  return [...byReference]
    .filter(([, same]) => same.length > 1)
    .map(([field]) => ({
      field,
      message: `${field} must be the reference name of one task, got several`,
    }));
}
