/** What an event means for one subscription. */
import { cutText, storableText } from "../../base/cut-text.ts";
import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import { STRICT, type ExpressionContext } from "../../base/expression/evaluate-expression.ts";
import { fillKey, passesFilter } from "../../base/expression/trigger.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { REASON_CHARACTERS_MAX } from "../../base/limits.ts";
import { tagValues } from "../../engine/limits/domain/job-limit.ts";
import type { EventRule } from "../../workflows/definitions/domain/program.ts";
import type { DeliveryView, NewAppEvent } from "./app-event.ts";

export interface NamedEvent extends NewAppEvent {
  readonly namespaceId: number;
  readonly id: string;
  /** For receipts and stored values. */
  readonly uuid: string;
  readonly emittedBy: string;
}

export interface StoredEvent extends NamedEvent {
  readonly number: number;
}

export interface Delivery extends DeliveryView {
  readonly subscriptionId: string;
}

export type Outcome = Pick<Delivery, "state" | "errorCode" | "error" | "jobId" | "runId">;

/** What filters and templates can name. */
export function valuesOf({
  name,
  id,
  payload,
  tags = [],
}: Pick<NamedEvent, "name" | "id" | "payload" | "tags">): ExpressionContext {
  return { payload: readJson(payload), event: { name, id }, tags: tagValues(tags), [STRICT]: true };
}

type Tagged = Pick<NewAppEvent, "tags">;

/** Of a job or run. The subscription's come last, because the last of a name gives its value. */
export function startTags(event: Tagged, options: Tagged | undefined): Tagged["tags"] {
  const own = options?.tags;
  return event.tags === undefined
    ? own
    : [...event.tags.filter((tag) => !own?.includes(tag)), ...(own ?? [])];
}

export function quarantined(error: unknown): Outcome {
  return {
    state: "quarantined",
    errorCode: error instanceof AppError ? error.code : "internal",
    error: storableText(cutText(reasonOf(error), REASON_CHARACTERS_MAX)),
  };
}

/** The delivery of a rule before its runs are looked for. @returns undefined if its filter is false */
export function ruleDelivery(
  rule: {
    readonly id: string;
    readonly workflow: string;
    readonly definition: EventRule;
    readonly isInactive?: boolean;
  },
  values: ExpressionContext,
): Delivery | undefined {
  const { filter, key, signal } = rule.definition;
  const action = signal === undefined ? "cancel" : "signal";
  const target = { subscriptionId: rule.id, workflow: rule.workflow, action, signal } as const;
  try {
    if (!passesFilter(filter, values)) return undefined;
    return { ...target, state: "unmatched", key: fillKey("key", key, values) };
  } catch (error) {
    // The rule may have been rolled back because of this very error.
    return rule.isInactive === true ? undefined : { ...target, ...quarantined(error) };
  }
}

/** The `startedBy` of what an event starts or signals. Absent: no erasure can reach the event, so a link would only cost time. */
export function linkTo({ uuid, tags, startedBy }: NamedEvent): string | undefined {
  return (tags ?? startedBy) === undefined ? undefined : uuid;
}
