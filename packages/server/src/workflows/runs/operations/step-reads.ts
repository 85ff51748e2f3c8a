/** The operation that shows one step of a run. */
import assert from "node:assert/strict";

import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { omitted } from "../../../base/payloads.ts";
import { isPermitted } from "../../../base/scope.ts";
import { withRetry } from "../../../db/retry.ts";
import { withoutOutput } from "../../../engine/jobs/operations/job-policy.ts";
import { attemptList } from "../../../engine/jobs/store/job-read.ts";
import type { StepDetailsView } from "../domain/run-history.ts";
import type { StepView } from "../domain/run-view.ts";
import { requireStep, SHOWN_ATTEMPTS_MAX } from "../../decisions/transactions/deciders/decider.ts";
import type { WorkflowContext } from "../../context.ts";
import { readRun, stepsOfRun, type OpenedRun } from "./run-reads.ts";

export const STEP_READS = {
  /** A step with its attempts and its whole output. Those of a job need `jobs:read`. @throws AppError run_not_found, step_not_found */
  stepGet: operation({
    ...IN_NAMESPACE,
    permission: "runs:read",
    object: itself,
    payloads: { output: omitted, error: withoutOutput, attempts: { error: withoutOutput } },
    run: (
      context: WorkflowContext,
      runId: string,
      name: string,
      generation?: number,
    ): Promise<StepDetailsView> =>
      readRun(
        context,
        runId,
        async (run) => {
          const steps = await stepsOfRun(context, run);
          const index = steps.findIndex((one) => one.name === name);
          const step = steps[requireStep(index, name)] ?? assert.fail("the step was found");
          const jobId = isPermitted(context.caller, "jobs:read") ? step.jobId : undefined;
          return withRetry(context.db, () => detailsOf(context, run, { ...step, jobId }, index));
        },
        generation,
      ),
  }),
};

async function detailsOf(
  { db, namespaceId }: WorkflowContext,
  { row, decider }: OpenedRun,
  step: StepView,
  index: number,
): Promise<StepDetailsView> {
  const { name, state, error, jobId } = step;
  const own = await decider.stepDetails(db, row, step, index);
  const attempts =
    jobId === undefined
      ? own.attempts.slice(-SHOWN_ATTEMPTS_MAX)
      : await attemptList(db, namespaceId, jobId, SHOWN_ATTEMPTS_MAX);
  // The state of a graph stores errors without their stacks, so the stack comes from the last attempt.
  const stack = error?.stack || attempts.at(-1)?.error?.stack;
  return { ...own, name, state, attempts, error: error && { ...error, stack } };
}
