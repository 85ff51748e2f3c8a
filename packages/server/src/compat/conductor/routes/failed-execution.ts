/** Starts the failure workflow of an execution that has ended without the interpreter, and tells it what failed. */
import { z } from "zod";

import type { Operations } from "../../../app/operations.ts";
import { ignoring } from "../../../base/errors.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import {
  FAILURE_WORKFLOW,
  failureInput,
  fitExecution,
  followerName,
  hasFailureWorkflow,
} from "../domain/failure.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { memberOf } from "../domain/references.ts";
import { asObject, parseJson } from "../domain/system-output.ts";
import { startExecution } from "./executions.ts";
import { FAILURES, readExecution } from "./read-execution.ts";

/** The input of the job that starts it. Events have other members. Everything else is read from the run: jobs can be forged. */
export const FailedRun = z.strictObject({
  failedRunId: z.string(),
  /** Of the run that follows. */
  depth: z.int().min(1),
});
export type FailedRun = z.infer<typeof FailedRun>;

/** What else the input has: names, ids and the reason. */
const OTHER_BYTES_MAX = 8_192;

/**
 * Starts it once for each failure, however often this is called.
 *
 * @param payloadBytesMax of its input
 * @returns false when there is nothing to start: the run has not failed, or goes on after a retry
 * @throws AppError run_not_found, workflow_not_found, invalid_argument: too many failure workflows in a row
 */
export async function startFailureWorkflow(
  operations: Operations,
  { failedRunId, depth }: FailedRun,
  payloadBytesMax: number,
): Promise<boolean> {
  const run = await operations.runGet(failedRunId);
  const { input: text, correlationId, origin, error, finishedAt } = run;
  const { failureWorkflow, failureWorkflowVersion } = knownDefinition(origin)?.workflow ?? {};
  if (!failureWorkflow || finishedAt === undefined || !hasFailureWorkflow(run)) return false;
  // The interpreter has started it.
  if (memberOf(parseJson(run.output), [FAILURE_WORKFLOW]) !== undefined) return false;
  const input = asObject(readJson(text));
  const left = payloadBytesMax - Buffer.byteLength(text) - OTHER_BYTES_MAX;
  // A character takes up to three bytes, and a task of the workflow gets more than this.
  const charactersMax = Math.max(0, Math.floor(Math.min(left / 3, payloadBytesMax / 4)));
  const execution = await readExecution(operations, failedRunId, true, charactersMax);
  const last = execution.tasks.findLast((task) => FAILURES.has(String(memberOf(task, ["status"]))));
  // On a conflict, an earlier try has started it, when the execution still looked different: some of its tasks end later.
  await startExecution(operations, {
    name: followerName(failureWorkflow, input),
    version: failureWorkflowVersion,
    correlationId,
    input: {
      ...input,
      ...failureInput({ workflowId: failedRunId, error }),
      failureTaskId: memberOf(last, ["taskId"]) ?? null,
      failedWorkflow: fitExecution(execution, charactersMax),
    },
    depth,
    idempotencyKey: `failure of ${failedRunId} at ${finishedAt.toISOString()}`,
    idempotencyStrategy: "RETURN_EXISTING",
  }).catch(ignoring("idempotency_conflict"));
  return true;
}
