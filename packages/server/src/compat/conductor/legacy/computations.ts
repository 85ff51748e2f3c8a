/** What steps compute from their input in the decision that starts them. Programs are kept, so these names stay. */
import type { Ended } from "../../../workflows/runs/domain/decision.ts";
import type { ComputationFacts } from "../../../workflows/definitions/domain/dialect.ts";
import type { Computation, SystemType } from "../../../workflows/definitions/domain/program.ts";
import { readTask } from "../domain/definition.ts";
import { CANCELLATIONS, failureInput } from "../domain/failure.ts";
import { joinForked, planFork } from "./forked-tasks.ts";
import { findByLegacyPath } from "./legacy-json-path.ts";
import { looseText, memberOf } from "../domain/references.ts";
import { asObject, parseJson, systemOutput } from "../domain/system-output.ts";
import { attemptsOf, jobOptionsOf } from "../domain/task-definition.ts";
import { waitEnd } from "../domain/wait-time.ts";

/** @throws StepProblem */
export const COMPUTATIONS: Readonly<
  Record<Computation, (input: unknown, facts: ComputationFacts) => unknown>
> = {
  conductor_fork: (input, { onDemand }) => planFork(input, onDemand),
  conductor_join: joinForked,
  conductor_exclusive_join: firstSucceeded,
  conductor_failure: failureInput,
  conductor_status: (input) => TASK_STATUS[looseText(memberOf(input, ["state"]))] ?? null,
  conductor_wait: (input, { nowMs }) => waitEnd(input, nowMs),
  json_path: (input) =>
    findByLegacyPath(memberOf(input, ["value"]), looseText(memberOf(input, ["path"]))),
};

/** What other tasks see of one whose job or child run has ended. @returns JSON text; undefined when there is none */
export function taskOutput(
  { state, result, error, childId }: Ended,
  type: SystemType | undefined,
): string | undefined {
  if (type !== undefined) {
    const given = state === "succeeded" ? (parseJson(result) ?? null) : undefined;
    return JSON.stringify(systemOutput(type, given, error?.message));
  }
  if (childId !== undefined) {
    return JSON.stringify({ subWorkflowId: childId, ...asObject(parseJson(result)) });
  }
  if (state === "succeeded") return result;
  // An attempt that failed has no result: its output is kept with its error.
  return parseJson(error?.stack) === undefined ? undefined : error?.stack;
}

/** Whether a task is not tried again after an error. A workflow only fails with the terminal error of its task. */
export function isFinalError(code: string, isOfWorkflow: boolean): boolean {
  return CANCELLATIONS.has(code) || (code === "FAILED_WITH_TERMINAL_ERROR" && !isOfWorkflow);
}

/** The retries and timeouts of a branch's job. @param options of the branch; null without */
export function branchOptions(options: unknown): ReturnType<typeof jobOptionsOf> {
  const { taskDefinition, retryCount } = (options === null ? undefined : readTask(options)) ?? {};
  return {
    ...(taskDefinition && jobOptionsOf(taskDefinition)),
    ...(typeof retryCount === "number" && { maxAttempts: attemptsOf(retryCount) }),
  };
}

/** Of the states of steps that have ended. */
const TASK_STATUS: Readonly<Record<string, string>> = {
  succeeded: "COMPLETED",
  ignored: "COMPLETED_WITH_ERRORS",
  failed: "FAILED",
  cancelled: "CANCELED",
};

/** @param members of the JOIN, each with `state` and `output` */
function firstSucceeded(members: unknown): unknown {
  const list: readonly unknown[] = Array.isArray(members) ? members : [];
  const first = list.find((member) => memberOf(member, ["state"]) === "succeeded");
  return memberOf(first, ["output"]) ?? {};
}
