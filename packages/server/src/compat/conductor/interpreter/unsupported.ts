/** Checks the tasks that an execution takes from its data. No registration has seen them, so their unsupported fields would be ignored. */
import { checkWorkName } from "../../../base/names.ts";
import { ConductorWorkflow, type ConductorTask } from "../domain/definition.ts";
import { nestedTasks, unsupportedOfWorkflow } from "../domain/unsupported-fields.ts";
import { Failure, type Execution } from "./execution.ts";

/** @throws Failure */
export async function refuseUnsupportedTasks(
  { host, memo }: Execution,
  tasks: readonly ConductorTask[],
): Promise<void> {
  if (memo.rules === undefined) return;
  const registered = new Map<string, unknown>();
  for (const { name, taskDefinition } of nestedTasks(tasks))
    if (taskDefinition && name && checkWorkName("name", name) === undefined)
      registered.set(name, (await host.taskDefinition(name))?.origin);
  const [problem] = unsupportedOfWorkflow({ tasks }, (name) => registered.get(name));
  if (problem !== undefined) throw new Failure(problem.message);
}

/** A definition that cannot be read passes, because its start refuses it. @throws Failure */
export function refuseUnsupportedWorkflow(execution: Execution, given: unknown): Promise<void> {
  return refuseUnsupportedTasks(execution, ConductorWorkflow.safeParse(given).data?.tasks ?? []);
}
