/** What Conductor does when an event comes: conditions, and actions whose texts refer to the event's payload. */
import { z } from "zod";

import { canonicalJson, isJsonNumber, isJsonObject } from "../../../base/json/exact-json.ts";
import { followPath } from "./json-path.ts";
import { flag, Domains, option, Payload } from "./json-schemas.ts";
import { resolveParameters } from "./parameters.ts";
import { parseJson } from "./system-output.ts";

/** What a payload fills in may be a number. */
const text = z.union([z.string(), z.custom(isJsonNumber).transform(canonicalJson)]).nullish();
const values = Payload.nullish();

const TaskEnd = z.object({
  workflowId: text,
  taskRefName: text,
  taskId: text,
  output: values,
  reasonForIncompletion: text,
});

export const EventAction = z
  .object({
    action: z.enum([
      ...["start_workflow", "complete_task", "fail_task", "terminate_workflow"],
      ...["update_workflow_variables", "start_agent"],
    ] as const),
    start_workflow: z
      .object({
        name: z.string().min(1),
        version: option(z.int32()).nullish(),
        correlationId: text,
        input: values,
        taskToDomain: Domains.nullish(),
      })
      .nullish(),
    complete_task: TaskEnd.nullish(),
    fail_task: TaskEnd.nullish(),
    terminate_workflow: z.object({ workflowId: text, terminationReason: text }).nullish(),
    // Conductor only stores the first. The second is refused in new handlers, but stored ones can have it.
    update_workflow_variables: values,
    start_agent: values,
    expandInlineJSON: flag.transform(Boolean),
  })
  .refine((action) => action[action.action], "needs the object that its action names");
export type EventAction = z.infer<typeof EventAction>;

export const EventHandler = z.looseObject({
  name: z.string().min(1, "Missing event handler name"),
  event: z.string().min(1, "Missing event location"),
  condition: text,
  evaluatorType: text,
  actions: z
    .array(EventAction)
    .min(1, "No actions specified. Please specify at-least one action")
    .max(100),
  active: flag.transform(Boolean),
});
export type EventHandler = z.infer<typeof EventHandler>;

export type FilledAction =
  | { readonly kind: "action"; readonly action: EventAction }
  | { readonly kind: "problem"; readonly problem: string };

/** An action with what its texts name in the payload. What is missing there is null. */
export function fillAction(action: EventAction, payload: object): FilledAction {
  const members = Object.entries(action.expandInlineJSON ? expanded(payload) : payload);
  const parsed = EventAction.safeParse(resolveParameters(action, new Map(members), followPath));
  if (parsed.success) return { kind: "action", action: parsed.data };
  const [issue] = parsed.error.issues;
  return { kind: "problem", problem: `${issue?.path.join(".")}: ${issue?.message}` };
}

/** Parses members that hold JSON in a string, at any depth. Strings in arrays are not parsed. */
export function expanded(payload: object): object {
  const inner = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(inner);
    return isJsonObject(value) ? expanded(value) : value;
  };
  const member = (value: unknown): unknown =>
    typeof value === "string" && /^\s*[[{]/.test(value)
      ? (parseJson(value) ?? value)
      : inner(value);
  return Object.fromEntries(Object.entries(payload).map(([name, value]) => [name, member(value)]));
}
