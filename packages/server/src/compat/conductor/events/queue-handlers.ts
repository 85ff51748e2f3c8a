/** Messages of brokers become jobs of the task `conductor-event`, in each namespace that has a handler for their queue. */
import { isUtf8 } from "node:buffer";

import type { Entrance } from "../../../app/entrance.ts";
import { AppError } from "../../../base/errors.ts";
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { asData } from "../../../base/json/opaque-json.ts";
import { heldBytesOf, PARSED_FACTOR_MAX } from "../../../base/json/json-outline.ts";
import { PAYLOAD_BYTES_MAX_DEFAULT } from "../../../base/limits.ts";
import { PROCESS_BUDGET } from "../../../base/memory/memory-budget.ts";
import type { Caller } from "../../../base/scope.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import { submitDefining } from "../../submit-defining.ts";
import { EventHandler } from "../domain/event-handler.ts";

const CALLER: Caller = { name: "event handlers", permissions: "all" };

/** The active handlers of one event in one namespace. */
export interface Subscriber {
  readonly namespace: string;
  readonly event: string;
  /** When the oldest of them was saved. */
  readonly sinceMs: number;
}

interface Handlers {
  readonly subscribers: () => Promise<readonly Subscriber[]>;
  /** @throws AppError malformed_json, payload_too_large */
  readonly submit: (
    to: Omit<Subscriber, "sinceMs">,
    body: Buffer | undefined,
    key: string,
  ) => Promise<void>;
}

export function queueHandlers(entrance: Pick<Entrance, "enterAs">): Handlers {
  return {
    subscribers: async () => {
      const subscribers: Subscriber[] = [];
      const root = await entrance.enterAs(CALLER, undefined);
      for (const { name: namespace } of await root.namespaceList()) {
        const operations = await entrance.enterAs(CALLER, namespace);
        const since = new Map<string, number>();
        for (const { value, updatedAt } of await operations.recordList("event_handler")) {
          const { event = "", active } = EventHandler.safeParse(value).data ?? {};
          if (!active) continue;
          const sinceMs = Math.min(updatedAt.getTime(), since.get(event) ?? Infinity);
          // Deleting first moves the event to the end of the map. kafka-events.ts relies on this order, by each event's last handler.
          since.delete(event);
          since.set(event, sinceMs);
        }
        for (const [event, sinceMs] of since) subscribers.push({ namespace, event, sinceMs });
      }
      return subscribers;
    },
    submit: async ({ namespace, event }, body, idempotencyKey) => {
      const operations = await entrance.enterAs(CALLER, namespace);
      const bytes = heldBytesOf(body ?? "");
      if (body !== undefined && body.length > PAYLOAD_BYTES_MAX_DEFAULT)
        requireParsable(body, bytes, (await operations.valueLimits()).payloadBytesMax);
      await PROCESS_BUDGET.inTurn("brokers", bytes, async () => {
        const payload = { ...payloadOf(body), event_produced: event };
        const input = JSON.stringify(payload);
        const job = { task: EVENT_TASK, queue: SYSTEM_QUEUE, input, idempotencyKey };
        await submitDefining(operations, job, {});
      });
    },
  };
}

/** A longer body than the limit can still fit without its white space, but not one that costs more than the densest input. */
function requireParsable({ length: bytes }: Buffer, heldBytes: number, bytesMax: number): void {
  if (bytes <= bytesMax || heldBytes <= bytesMax * PARSED_FACTOR_MAX) return;
  const message = `The message must be at most ${bytesMax} bytes, got ${bytes}.`;
  throw new AppError("payload_too_large", message, { bytes, bytesMax });
}

/** What is no JSON object is put under `payload`. @throws AppError malformed_json */
function payloadOf(bytes: Buffer | undefined): object {
  if (bytes === undefined) return {};
  if (!isUtf8(bytes)) throw new AppError("malformed_json", "The message is not valid UTF-8.");
  const text = bytes.toString();
  try {
    const value: unknown = readJson(asData(text));
    return isJsonObject(value) ? value : { payload: value };
  } catch {
    return { payload: text };
  }
}
