/** Decides what an event starts. Before its transaction, because the checks of jobs can need connections of their own. */
import { AppError } from "../../base/errors.ts";
import { fillInput, passesFilter } from "../../base/expression/trigger.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import type { SubmitCheck } from "../../engine/dispatch/submit/submit-check.ts";
import { quarantined, valuesOf, type NamedEvent, type Start } from "../domain/delivery.ts";
import { subscriptionList } from "../store/subscription.ts";

export interface PlanParts {
  readonly db: Database;
  readonly check: SubmitCheck;
  readonly payloadBytesMax: number;
}

/** One for each subscription; `skipped` where its filter is false. @throws AppError unavailable, resource_exhausted */
export async function planStarts(
  { db, check, payloadBytesMax: bytesMax }: PlanParts,
  event: NamedEvent,
): Promise<readonly Start[]> {
  const { namespaceId, name } = event;
  const subscriptions = await withRetry(db, () => subscriptionList(db, namespaceId, name));
  const values = valuesOf(event);
  // Most subscribers take the whole payload, and can share its text.
  const inputs = new Map<string, string>();
  const inputOf = (template: string, isForJob: boolean): string => {
    const key = `${isForJob} ${template}`;
    const input = inputs.get(key) ?? fillInput(template, values, { bytesMax, isForJob });
    inputs.set(key, input);
    return input;
  };
  const starts: Start[] = [];
  for (const { id, definition } of subscriptions) {
    const { task, workflow, filter, input: template = '"${payload}"' } = definition;
    const target = { subscriptionId: id, action: "start", task, workflow } as const;
    try {
      if (!passesFilter(filter, values)) {
        starts.push({ ...target, state: "skipped", error: "The filter is false." });
        continue;
      }
      const input = inputOf(template, task !== undefined);
      if (task !== undefined) await check.admit(namespaceId, [{ task, input }], []);
      starts.push({ ...target, state: "pending", input });
    } catch (error) {
      if (
        !(error instanceof AppError) ||
        ["unavailable", "resource_exhausted"].includes(error.code)
      )
        throw error;
      starts.push({ ...target, ...quarantined(error) });
    }
  }
  return starts;
}
