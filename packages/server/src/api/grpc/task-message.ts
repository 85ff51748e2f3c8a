/** Between TaskDefinition messages and the domain's task definitions. */
import type {
  Wants as WantsMessage,
  TaskDefinition as TaskDefinitionMessage,
} from "@baton/sdk/contract";
import { parseJsonText } from "../../base/json/json-text.ts";
import { TaskOptions, type TaskDefinition } from "../../engine/queues/domain/task-view.ts";
import type { WorkerSelector } from "../../engine/jobs/domain/worker-selector.ts";
import { fromMessage, requireJson } from "../../requests/present.ts";
import type { Fields } from "./serve.ts";
import { wantsFromMessage } from "../../requests/job-spec-message.ts";

/**
 * Translates a definition; ranges are checked by the operation.
 *
 * @throws AppError invalid_argument, malformed_json, payload_too_large (an input schema above 1 MiB)
 */
export function taskDefinitionFromMessage(message: TaskDefinitionMessage): TaskDefinition {
  return {
    name: message.name,
    ...fromMessage(TaskOptions, { ...message, ...wantsFromMessage(message.wants) }),
    inputSchema: schemaText(message.inputSchema),
  };
}

export function wantsMessage({
  requires,
  prefers,
  slots,
}: WorkerSelector): Fields<WantsMessage> | undefined {
  if (requires === undefined && prefers === undefined && slots === undefined) return undefined;
  return { requires, prefers, slots };
}

export function taskDefinitionMessage(task: TaskDefinition): Fields<TaskDefinitionMessage> {
  return { ...task, inputSchema: Buffer.from(task.inputSchema ?? ""), wants: wantsMessage(task) };
}

function schemaText(bytes: Buffer): string | undefined {
  if (bytes.length === 0) return undefined;
  return requireJson(parseJsonText(bytes), "inputSchema", "inputSchema must be JSON").text;
}
