/** What workflows refer to and a server does not have. */
import type { Client } from "@baton/sdk";

import type {
  StepDefinitions,
  WorkflowDefinition,
} from "../../workflows/definitions/domain/definition.ts";

/** A sentence for each task that no connected worker has, and each workflow that does not exist. */
export async function missingParts(
  client: Client,
  definitions: readonly WorkflowDefinition[],
): Promise<readonly string[]> {
  const tasks = new Set<string>();
  const workflows = new Set<string>();
  for (const { steps, finally: last = {}, onFailure } of definitions) {
    addNames(steps, tasks, workflows);
    addNames(last, tasks, workflows);
    if (onFailure !== undefined) workflows.add(onFailure);
  }
  const workers = await client.workers();
  const served = new Set(
    workers.filter(({ state }) => state === "active").flatMap((worker) => worker.tasks),
  );
  for (const { name } of definitions) workflows.delete(name);
  const known = new Set<string>();
  if (workflows.size > 0) for await (const { name } of client.workflows.list()) known.add(name);
  return [
    ...[...tasks.difference(served)].map((name) => `No connected worker has the task ${name}.`),
    ...[...workflows.difference(known)].map((name) => `The workflow ${name} does not exist yet.`),
  ];
}

/** Names that are only known when a run has its input are left out. */
function addNames(steps: StepDefinitions, tasks: Set<string>, workflows: Set<string>): void {
  for (const { task, workflow, steps: inner = {}, cases = {} } of Object.values(steps)) {
    if (task !== undefined && !task.includes("${")) tasks.add(task);
    if (workflow !== undefined && !workflow.includes("${")) workflows.add(workflow);
    for (const block of [inner, ...Object.values(cases)]) addNames(block, tasks, workflows);
  }
}
