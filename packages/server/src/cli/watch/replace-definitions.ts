import { createClient, type ClientOptions, type Task, type Workflow } from "@baton/sdk";
import { subscriptionsOf } from "@baton/sdk/internal";

import { reasonOf } from "../../base/error-reason.ts";
import { note } from "../output/output.ts";

/**
 * Stores these definitions as the latest, and prints a note where runs do not get the new code. A connecting worker does not store a
 * definition that equals an earlier version, so without this call, undoing an edit would have no effect.
 */
export async function replaceDefinitions(
  connection: ClientOptions,
  workflows: readonly Workflow[],
  tasks: readonly Task[],
): Promise<void> {
  const subscriptions = subscriptionsOf(tasks, workflows);
  if (workflows.length + subscriptions.length === 0) return;
  const client = createClient(connection);
  for (const workflow of workflows) {
    const { name, pin } = workflow;
    await client.workflows.put(workflow).catch((error: unknown) => {
      note(`The workflow "${name}" was not updated: ${reasonOf(error)}`);
    });
    if (pin === true)
      note(`"${name}" is pinned: its runs of earlier code versions wait for baton runs move.`);
  }
  for (const { subject, spec } of subscriptions)
    await client.appEvents.subscribe(spec).catch((error: unknown) => {
      note(`The subscription of ${subject} was not updated: ${reasonOf(error)}`);
    });
  client.close();
}
