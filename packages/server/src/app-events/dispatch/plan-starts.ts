/** Decides what an event starts. Before its transaction, because the checks of jobs can need connections of their own. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { HEAP_BYTES } from "@baton/sdk/internal";

import { AppError } from "../../base/errors.ts";
import { fillInput, passesFilter } from "../../base/expression/trigger.ts";
import { heldBytesOf } from "../../base/json/json-outline.ts";
import { PROCESS_BUDGET, TEXT_FACTOR } from "../../base/memory/memory-budget.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { SubmitCheck } from "../../engine/dispatch/submit/submit-check.ts";
import { quarantined, valuesOf, type NamedEvent, type Start } from "../domain/delivery.ts";
import { subscriptionList } from "../store/subscription.ts";
import { INLINE_RUNS_MAX } from "../transactions/deliver.ts";

const WHOLE_PAYLOAD = '"${payload}"';
/** Of the inputs that one transaction holds until its commit. */
const INPUTS_BYTES_MAX = HEAP_BYTES / 3;
/** Filling in larger inputs without a break could outlast the server's lease. */
const TURN_CHARACTERS = 64 * 1024;

export interface PlanParts {
  readonly db: Database;
  readonly check: SubmitCheck;
  readonly payloadBytesMax: number;
}

/** Runs a transaction, with retries. */
type Transact<Result> = (
  work: (tx: Transaction, isRepeat: boolean) => Promise<Result>,
) => Promise<Result>;

/**
 * Calls `write` with a start for each subscription, when the memory budget has room for them. One is `skipped` where its filter is false.
 *
 * @param only ids of subscriptions
 * @throws AppError unavailable, resource_exhausted
 */
export async function withStarts<Result>(
  parts: PlanParts,
  { event, only }: { readonly event: NamedEvent; readonly only?: ReadonlySet<string> },
  write: (starts: readonly Start[], transact: Transact<Result>) => Promise<Result>,
): Promise<Result> {
  const { db } = parts;
  const { namespaceId, name, payload } = event;
  const all = await withRetry(db, () => subscriptionList(db, namespaceId, name));
  const subscriptions = all.filter(({ id }) => only?.has(id) ?? true);
  const payloadBytes = heldBytesOf(payload);
  let bytes = payloadBytes + INLINE_RUNS_MAX * TEXT_FACTOR * payload.length;
  // Each reference can stand for the whole payload.
  for (const { input = WHOLE_PAYLOAD } of subscriptions.map((one) => one.definition))
    bytes += TEXT_FACTOR * input.length + (input.split("${").length - 1) * payloadBytes;
  const answer = Promise.withResolvers<Result>();
  void PROCESS_BUDGET.inTurn("app events", bytes, async () => {
    let latest: Promise<Result> | undefined;
    const transact: Transact<Result> = (work) =>
      withRetry(db, (isRepeat) => (latest = db.transaction((tx) => work(tx, isRepeat))));
    await planStarts(parts, event, subscriptions)
      .then((starts) => write(starts, transact))
      .then(answer.resolve, answer.reject);
    // A slow transaction keeps its inputs after its caller was told to try again.
    await latest?.catch(() => undefined);
  });
  return answer.promise;
}

async function planStarts(
  { check, payloadBytesMax: bytesMax }: PlanParts,
  event: NamedEvent,
  subscriptions: Awaited<ReturnType<typeof subscriptionList>>,
): Promise<readonly Start[]> {
  const { namespaceId } = event;
  const values = valuesOf(event);
  // Most subscribers take the whole payload, and can share its text.
  const inputs = new Map<string, string>();
  let heldBytes = 0;
  const inputOf = (template: string, isForJob: boolean): string => {
    if (heldBytes > INPUTS_BYTES_MAX) throw tooManyInputs();
    const key = `${isForJob} ${template}`;
    const input = inputs.get(key) ?? fillInput(template, values, { bytesMax, isForJob });
    // A run copies its input into its first job.
    const copyCount = Number(!inputs.has(key)) + Number(!isForJob);
    heldBytes +=
      copyCount * input.length * (Buffer.byteLength(input) === input.length ? 1 : TEXT_FACTOR);
    inputs.set(key, input);
    return input;
  };
  const starts: Start[] = [];
  for (const { id, definition } of subscriptions) {
    const { task, workflow, filter, input: template = WHOLE_PAYLOAD } = definition;
    const target = { subscriptionId: id, action: "start", task, workflow } as const;
    try {
      if (!passesFilter(filter, values)) {
        starts.push({ ...target, state: "skipped", error: "The filter is false." });
        continue;
      }
      const input = inputOf(template, task !== undefined);
      if (input.length > TURN_CHARACTERS) await nextTurn();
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

function tooManyInputs(): AppError {
  return new AppError(
    "payload_too_large",
    "The inputs of this event's subscribers do not fit into the server's memory together. Retry the event to deliver the next ones.",
  );
}
