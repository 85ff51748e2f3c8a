/** What a failure workflow learns of the execution that failed. */
import { SYSTEM_QUEUE } from "../../../engine/jobs/domain/check-spec.ts";
import { EVENT_TASK } from "../../../engine/jobs/domain/new-job.ts";
import { FATAL_TIMEOUT } from "../../../engine/jobs/domain/retry.ts";
import type { Extensions } from "../../../workflows/definitions/domain/dialect.ts";
import { looseText, memberOf } from "./references.ts";

/** The member of the output of an execution that names its failure workflow. */
export const FAILURE_WORKFLOW = "conductor.failure_workflow";

/** Error codes of jobs and runs that Conductor shows as TIMED_OUT. */
export const TIMEOUTS: ReadonlySet<string | undefined> = new Set([
  "timed_out",
  "heartbeat_timed_out",
  "deadline_exceeded",
  "queue_timed_out",
  "run_timed_out",
  FATAL_TIMEOUT,
]);

/** Error codes of tasks that are CANCELED, and of workflows that are terminated. */
export const CANCELLATIONS: ReadonlySet<string | undefined> = new Set([
  "CANCELED",
  "run_cancelled",
]);

/** @param given `workflowId` and `error` */
export function failureInput(given: unknown): object {
  const code = String(memberOf(given, ["error", "code"]));
  const failure = TIMEOUTS.has(code) ? "TIMED_OUT" : "FAILED";
  return {
    workflowId: memberOf(given, ["workflowId"]),
    reason: memberOf(given, ["error", "message"]) ?? null,
    failureStatus: CANCELLATIONS.has(code) ? "TERMINATED" : failure,
  };
}

/** Whether an ended execution is followed by its failure workflow. */
export function hasFailureWorkflow({
  state,
  output,
}: {
  readonly state: string;
  readonly output: unknown;
}): boolean {
  // Of cancelled runs, only one that its own step ended has an output.
  return state === "failed" || (state === "cancelled" && output !== undefined);
}

/** An execution as Conductor shows it, as far as its size matters. */
export interface ShownExecution {
  readonly tasks: readonly object[];
  readonly [member: string]: unknown;
}

/** Leaves out what makes an execution too large: first definitions, then what tasks got and gave, then all payloads, then the tasks. */
export function fitExecution(execution: ShownExecution, charactersMax: number): object {
  const { tasks } = execution;
  const plain = { ...execution, workflowDefinition: undefined };
  const bare = tasks.map((task) => ({
    ...task,
    workflowTask: undefined,
    taskDefinition: undefined,
  }));
  const empty = bare.map((task) => ({ ...task, inputData: {}, outputData: {} }));
  const small = { ...plain, input: {}, output: {}, variables: {} };
  const choices: readonly object[] = [
    execution,
    { ...plain, tasks: bare },
    { ...plain, tasks: empty },
    { ...small, tasks: empty },
  ];
  const fitting = choices.find((one) => JSON.stringify(one).length <= charactersMax);
  const { workflowId, workflowName, status } = execution;
  return fitting ?? { workflowId, workflowName, status, tasks: [] };
}

/**
 * The name of the workflow that follows a failed execution.
 *
 * @param name as in its definition: also `$workflow.input.<member>`
 */
export function followerName(name: string, input: object): string {
  const [, member] = /^\$\{?workflow\.input\.([^}]+)\}?$/.exec(name) ?? [];
  return member === undefined ? name : looseText(memberOf(input, member.split(".")));
}

/** With the default backoff, the start of a failure workflow is retried for days. */
const FAILURE_ATTEMPTS_MAX = 100;

/** For an execution that ends without the interpreter. */
export const failureJob: Extensions["failureJob"] = (
  { onFailure, onFailureCompute },
  end,
  { id, depth },
) => {
  if (onFailure === undefined || onFailureCompute === undefined || !hasFailureWorkflow(end))
    return undefined;
  const input = JSON.stringify({ failedRunId: id, depth: depth + 1 });
  return { task: EVENT_TASK, queue: SYSTEM_QUEUE, maxAttempts: FAILURE_ATTEMPTS_MAX, input };
};
