import { createClient, type ClientOptions, type Workflow } from "@baton/sdk";

import { reasonOf } from "../../base/error-reason.ts";
import { note } from "../output/output.ts";

/**
 * Makes these definitions the latest, and says where runs do not get the new code. A worker alone skips a definition that an earlier
 * version had, so undoing an edit would have no effect.
 */
export async function replaceDefinitions(
  connection: ClientOptions,
  workflows: readonly Workflow[],
): Promise<void> {
  if (workflows.length === 0) return;
  const client = createClient(connection);
  for (const workflow of workflows) {
    const { name, pin } = workflow;
    await client.workflows.put(workflow).catch((error: unknown) => {
      note(`The workflow "${name}" was not updated: ${reasonOf(error)}`);
    });
    if (pin === true)
      note(`"${name}" is pinned: its runs of earlier code versions wait for baton runs move.`);
  }
  client.close();
}
