/** What status listeners get, in the forms of Conductor's publishers. */
import { memberOf } from "../../../api/http/json-body.ts";
import { javaText } from "../domain/java-values.ts";
import type { StatusChange } from "../domain/published.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Conductor posts a summary. Its Kafka publisher wraps that of a workflow, and keeps input and output as JSON. */
export function statusMessage(change: StatusChange, isPosted: boolean): object {
  if ("task" in change) return taskSummary(change.task);
  const { event: eventType, execution } = change;
  const summary = workflowSummary(execution);
  if (isPosted) return { ...summary, statusNotifier: null };
  const { workflowName, input = {}, output = {} } = execution;
  return { workflowName, eventType, payload: { ...summary, input, output } };
}

function workflowSummary(execution: Fields): object {
  const { createTime, updateTime, endTime, failedReferenceTaskNames: failed } = execution;
  const input = javaText(execution["input"] ?? {});
  const output = javaText(execution["output"] ?? {});
  return {
    ...shared(execution),
    ...picked(execution, ["workflowId", "event", "priority", "createdBy", "idempotencyKey"]),
    workflowType: execution["workflowName"],
    version: execution["workflowVersion"],
    startTime: instant(createTime),
    updateTime: updateTime ? instant(updateTime) : null,
    endTime: endTime ? instant(endTime) : null,
    ...{ input, output, inputSize: input.length, outputSize: output.length },
    failedReferenceTaskNames: Array.isArray(failed) ? failed.join(",") : "",
    failedTaskNames: execution["failedTaskNames"] ?? [],
    taskToDomain: execution["taskToDomain"] ?? {},
    parentWorkflowId: execution["parentWorkflowId"] ?? "",
    classifier: "workflow",
  };
}

function taskSummary(task: Fields): object {
  const times = ["scheduledTime", "startTime", "updateTime", "endTime"];
  return {
    ...shared(task),
    ...picked(task, ["taskId", "taskType", "taskDefName", "referenceTaskName", "retryCount"]),
    ...picked(task, ["workflowType", "workflowPriority", "queueWaitTime", "domain"]),
    ...Object.fromEntries(times.map((name) => [name, instant(task[name])] as const)),
    workflowId: task["workflowInstanceId"],
    input: javaText(task["inputData"] ?? {}),
    output: javaText(task["outputData"] ?? {}),
    workflowTaskType: memberOf(task["workflowTask"], "type") ?? null,
    taskDescription: memberOf(task["workflowTask"], "description") ?? null,
  };
}

function shared(fields: Fields): object {
  const { startTime, endTime } = fields;
  return {
    ...picked(fields, ["status", "correlationId", "reasonForIncompletion"]),
    ...picked(fields, ["externalInputPayloadStoragePath", "externalOutputPayloadStoragePath"]),
    executionTime: endTime ? Number(endTime) - Number(startTime ?? 0) : 0,
  };
}

function picked(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(names.map((name) => [name, fields[name] ?? null]));
}

function instant(ms: unknown): string {
  return new Date(Number(ms ?? 0)).toISOString();
}
