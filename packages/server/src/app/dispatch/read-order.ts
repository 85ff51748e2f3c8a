/** Reads the limits, subscriptions and runs from which domain/order-keys.ts works out which outbox entries must wait for each other. */
import { setImmediate as nextTurn } from "node:timers/promises";

import type { OrderKeys, VersionedKeys } from "@baton/sdk/internal";

import { AppError } from "../../base/errors.ts";
import { hashText } from "../../base/hash-text.ts";
import { isUuid } from "../../base/job-id.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import type { Lanes } from "../../engine/queues/dispatch/lanes.ts";
import type { AroundSubmit } from "../../engine/jobs/domain/job-spec.ts";
import { queueOf } from "../../engine/jobs/domain/new-job.ts";
import { keyHashOf } from "../../workflows/runs/domain/message.ts";
import { attempt, type Intent, type IntentOf } from "../domain/order-intent.ts";
import { orderKeysOf, type OrderFacts } from "../domain/order-keys.ts";
import { eventFactsRead, reachedRunList, ruleKeysInUse } from "../store/order-facts.ts";

export interface OrderParts {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly aroundSubmit?: AroundSubmit | undefined;
  readonly payloadBytesMax: number;
}

interface OrderRequest {
  readonly namespaceId: number;
  readonly intents: readonly Intent[];
  /** @default true */
  readonly seesRuns?: boolean;
  /** Whether the keys may show that an event finds a run. @default true */
  readonly mayEmit?: boolean;
}

/** Reading many large inputs without a break could outlast the server's lease. */
const TURN_MS = 20;
/** The length of a task's name and a queue's name together. No valid names are that long. */
const NAMES_CHARACTERS_MAX = 1_000;
const JSON_TYPE = /^(application\/json\s*(;.*)?)?$/i;

/** @throws AppError unavailable */
export async function readOrder(
  parts: OrderParts,
  { namespaceId, intents, seesRuns = true, mayEmit = true }: OrderRequest,
): Promise<VersionedKeys> {
  const { db, lanes, aroundSubmit, payloadBytesMax } = parts;
  const named = (nameOf: (intent: Intent) => string | false | undefined): string[] =>
    [...new Set(intents.map(nameOf))].flatMap((name) => (name && !name.includes("\0") ? name : []));
  const addressOf = ({ to }: IntentOf<"message">): string | false =>
    typeof to === "string" ? isUuid(to) && to : keyHashOf(namespaceId, { ...to, start: undefined });
  const events = named((one) => one.kind === "event" && one.name);
  const workflows = named((one) =>
    one.kind === "run" ? one.workflow : one.kind === "message" && one.start?.workflow,
  );
  const addresses = named((one) => seesRuns && one.kind === "message" && addressOf(one));
  const [ofEvents, runs] = await withRetry(db, () =>
    Promise.all([
      eventFactsRead(db, namespaceId, events, workflows),
      addresses.length === 0 ? [] : reachedRunList(db, namespaceId, addresses),
    ]),
  );
  if (lanes.limits.has(namespaceId)) {
    const subscribers = ofEvents.subscriptions.flatMap(({ task }) => task ?? []);
    const tasks = named((one) => one.kind === "job" && one.task);
    await lanes.requireTasks(namespaceId, new Set([...tasks, ...subscribers]));
  }
  const runsByAddress = new Map<string | false, (typeof runs)[number]>(
    runs.map((run) => [run.address, run]),
  );
  const facts: Omit<OrderFacts, "findsRun"> = {
    ...ofEvents,
    payloadBytesMax,
    hasMiddleware: aroundSubmit !== undefined,
    permitsOf: (job) => permitsOf(lanes, namespaceId, job),
    runOf: (message) => runsByAddress.get(addressOf(message)),
  };

  const ofLimits = limitsVersion(lanes, namespaceId);
  const entries: OrderKeys[] = [];
  let turnAtMs = performance.now() + TURN_MS;
  const rest = async (): Promise<void> => {
    await nextTurn();
    turnAtMs = performance.now() + TURN_MS;
  };
  // The first pass shows which runs to look for. Only events that find one are read again.
  const asked: { index: number; ruleId: string; key: string }[] = [];
  for (const [index, intent] of intents.entries()) {
    const findsRun = (ruleId: string, key: string): boolean => {
      if (mayEmit && !key.includes("\0")) asked.push({ index, ruleId, key });
      return false;
    };
    entries.push(orderKeysOf(intent, { ...facts, findsRun }));
    if (performance.now() >= turnAtMs) await rest();
  }
  const inUse = asked.length === 0 ? [] : await withRetry(db, () => ruleKeysInUse(db, asked));
  const found = Map.groupBy(inUse, ({ index }) => index);
  for (const [index, intent] of intents.entries()) {
    const own = found.get(index);
    if (own === undefined) continue;
    const findsRun = (id: string): boolean => own.some(({ ruleId }) => ruleId === id);
    entries[index] = orderKeysOf(intent, { ...facts, findsRun });
    if (performance.now() >= turnAtMs) await rest();
  }
  // If a limit has changed meanwhile, these keys mix the old order with the new one, and jobs that must take turns could overtake each
  // other.
  if (limitsVersion(lanes, namespaceId) !== ofLimits)
    throw new AppError("unavailable", "The limits have just changed. Try again.");
  // A relay caches keys while this version stays the same, also across a restart that gives the server middleware. So the version covers
  // that too.
  const version = `${namespaceId} ${ofEvents.version} ${ofLimits} ${facts.hasMiddleware}`;
  return { entries, version: hashText(version).slice(0, 12) };
}

/** Whether it is a job that waits for no entry. It takes no statement, and does not read the input. */
export function isIndependent(lanes: Lanes, namespaceId: number, intent: Intent): boolean {
  if (intent.kind !== "job") return false;
  if ((intent.idempotencyKey ?? intent.uniqueKey ?? intent.debounceId) !== undefined) return false;
  if (mayBeOrdered(lanes, namespaceId, intent)) return false;
  return lanes.limits
    .all(namespaceId)
    .every(
      ({ task = intent.task, whenFull = "wait" }) => task !== intent.task || whenFull === "wait",
    );
}

/**
 * Whether an ordered limit may apply to a job. If this server does not know the task yet, the queue is unknown too, so any such limit may.
 */
export function mayBeOrdered(
  lanes: Lanes,
  namespaceId: number,
  { task: name, queue }: Pick<IntentOf<"job">, "task" | "queue">,
): boolean {
  const task = lanes.task(namespaceId, name);
  return task === undefined
    ? lanes.limits.all(namespaceId).some(({ ordered }) => ordered)
    : lanes.limits.isOrdered(namespaceId, queueOf({ queue: queue || undefined }, task), name);
}

/** @returns undefined if the job is ordered by an input that is unknown */
export function permitsOf(
  lanes: Lanes,
  namespaceId: number,
  job: IntentOf<"job">,
): ReturnType<OrderFacts["permitsOf"]> {
  const { task, tags, input, inputContentType: type = "" } = job;
  const queue = queueOf({ queue: job.queue || undefined }, lanes.task(namespaceId, task));
  // `limits.of` caches by these names, which nothing has validated yet, so very long ones would fill the memory.
  if (task.length + queue.length > NAMES_CHARACTERS_MAX) return {};
  const limited = lanes.limits.of(namespaceId, queue, task);
  const inputContentType = JSON_TYPE.test(type) ? undefined : type;
  const found: NonNullable<ReturnType<OrderFacts["permitsOf"]>> =
    attempt(() =>
      limited.permitsOf({ task, tags, inputContentType, input: input ?? "null" }, queue),
    ) ?? {};
  const isUnknown = input === undefined && (limited.readsInput || found.problem !== undefined);
  return isUnknown && lanes.limits.isOrdered(namespaceId, queue, task) ? undefined : found;
}

function limitsVersion(lanes: Lanes, namespaceId: number): string {
  const limits = lanes.limits
    .all(namespaceId)
    .filter(({ ordered, whenFull }) => ordered || whenFull);
  const hasQueues = limits.some(({ queue }) => queue !== undefined);
  const tasks = hasQueues
    ? lanes.tasks(namespaceId).filter(({ queue }) => queue !== undefined)
    : [];
  const parts = [...limits, ...tasks.map(({ name, queue }) => [name, queue])];
  return parts
    .map((part) => JSON.stringify(part))
    .sort()
    .join();
}
