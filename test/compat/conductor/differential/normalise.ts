/** Takes out of an execution or task what cannot be equal on two servers: times, and the echo of definitions. */
import { fieldsOf, isFields, listOf, type Fields } from "./json.ts";

/** Of these, only whether they are set is kept. */
const TIMES = new Set([
  "createTime",
  "createdTime",
  "endTime",
  "firstScheduledTime",
  "firstStartTime",
  "lastRetriedTime",
  "scheduledTime",
  "startTime",
  "updateTime",
]);
const DROPPED = new Set([
  "workflowDefinition",
  "taskDefinition",
  "queueWaitTime",
  "executionMetadata",
]);

/** Of an execution, a task or a line of a log. A task's `workflowTask` becomes its type. */
export function normalise(fields: Fields): Fields {
  const kept = Object.entries(fields).filter(([name]) => !DROPPED.has(name));
  return Object.fromEntries(
    kept.map(([name, value]) => [
      name,
      name === "workflowTask" ? fieldsOf(value)["type"] : normaliseValue(name, value),
    ]),
  );
}

function normaliseValue(name: string, value: unknown): unknown {
  if (TIMES.has(name) && typeof value === "number") return Math.sign(value);
  if (typeof value === "string") return value.replace(/after \d+ seconds/g, "after some seconds");
  // Sets in Conductor.
  if (name === "failedReferenceTaskNames" || name === "failedTaskNames") {
    return listOf(value).map(String).sort();
  }
  if (Array.isArray(value)) return listOf(value).map((inner) => normaliseValue("", inner));
  if (!isFields(value)) return value;
  const fields = name === "failedWorkflow" ? summaryOf(value) : value;
  return Object.fromEntries(
    Object.entries(fields).map(([key, inner]) => [key, normaliseValue(key, inner)]),
  );
}

/** The input of a failure workflow repeats a whole execution, which is compared by itself. */
function summaryOf({ workflowId, status, reasonForIncompletion, tasks }: Fields): Fields {
  const references = listOf(tasks).map((task) => fieldsOf(task)["referenceTaskName"]);
  return { workflowId, status, reasonForIncompletion, tasks: references };
}
