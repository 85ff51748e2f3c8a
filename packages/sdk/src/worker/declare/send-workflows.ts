/** Tells a server that knows no manifests of the workflows that a worker brings along. */
import { refusalOfDeclared } from "../../app-events/register.ts";
import { jsonText } from "../../base/json-text.ts";
import { openServices } from "../../transport/services.ts";
import { callUnary, REPEATED } from "../../transport/unary.ts";
import { WORKFLOW, type Workflow } from "../../workflows/typed-workflow.ts";
import type { WorkerSettings } from "../options.ts";

/**
 * Never rejects: a workflow that the server refuses is told to the author, and the worker goes on with its jobs. A definition
 * that any version had changes nothing, so that old and new workers do not replace each other's during a rollout.
 *
 * @returns the first refusal of a workflow that declares app events
 */
export async function sendWorkflows(settings: WorkerSettings): Promise<Error | undefined> {
  const { connection, workflows, logger } = settings;
  if (workflows.length === 0) return undefined;
  let refusal: Error | undefined;
  const services = openServices(connection);
  try {
    for (const one of workflows) {
      const removed = { names: [...(one[WORKFLOW].function?.removed ?? [])] };
      const request = { definition: jsonText("definition", one), isNewOnly: true, removed };
      try {
        const { workflow, isNew } = await callUnary(
          services,
          services.workflows.put,
          request,
          REPEATED,
        );
        if (isNew) {
          logger.info("workflow updated", { workflow: one.name, version: workflow?.version });
        }
      } catch (error) {
        const own = workflowRefused(settings, one, error);
        refusal ??= own;
      }
    }
  } finally {
    services.close();
  }
  return refusal;
}

/** Reports it. @returns an error if the worker must not start */
export function workflowRefused(
  { logger, onError }: WorkerSettings,
  workflow: Workflow,
  error: unknown,
): Error | undefined {
  const reason = error instanceof Error ? error.message : String(error);
  logger.error(`the workflow was refused: ${reason}`, { workflow: workflow.name });
  onError(error, undefined);
  return refusalOfDeclared(workflow, error);
}
