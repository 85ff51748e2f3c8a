/**
 * Lets a broker's refused message block its ordered keys as a dead job does: a withdrawal would otherwise overtake its deposit. The message
 * gets a dead ticket, under an id that follows from its position. A resend inherits that ticket, and `baton dlq skip` deletes it.
 */
import { hash } from "node:crypto";

import { turnHold, turnIsHeld, turnPass } from "../../app-events/store/held-turn.ts";
import { isUuid } from "../../base/job-id.ts";
import { exactJson, isJsonObject } from "../../base/json/exact-json.ts";
import { parseJsonText } from "../../base/json/json-text.ts";
import type { Database } from "../../db/db.ts";
import { namespaceFind } from "../../engine/jobs/store/namespace.ts";
import type { Effects } from "../../engine/jobs/transactions/effects.ts";
import { limitKeyLock } from "../../engine/limits/store/permit.ts";
import { locksOf } from "../../engine/limits/transactions/key-locks.ts";
import { wakeFirst } from "../../engine/ordering/transactions/tickets.ts";
import type { Lanes } from "../../engine/queues/dispatch/lanes.ts";
import { intentOfEntry, type IntentOf } from "../domain/order-intent.ts";
import { permitsOf } from "./read-order.ts";

/** `key` identifies the message. Both calls are safe to repeat. */
export interface RefusedMessages {
  /** Does nothing if the message is no job, or its ordered keys cannot be read. */
  readonly block: (key: string, namespace: string, body: Buffer) => Promise<void>;
  /** Moves the job of a resent message ahead of those that have waited for it. */
  readonly unblock: (key: string, jobId: string) => Promise<void>;
}

export function refusedMessages(
  db: Database,
  { lanes, announce }: { readonly lanes: Lanes; readonly announce: (effects: Effects) => void },
): RefusedMessages {
  return {
    block: async (key, namespace, body) => {
      const job = jobOf(body);
      // PostgreSQL would refuse such text at each try, which would stop the partition.
      if (job === undefined || (namespace + job.task).includes("\0")) return;
      const namespaceId = await namespaceFind(db, namespace);
      if (namespaceId === undefined) return;
      await lanes.requireTasks(namespaceId, new Set([job.task]));
      const { orderedKeys = [], problem } = permitsOf(lanes, namespaceId, job) ?? {};
      if (problem !== undefined) return;
      const keys = orderedKeys.filter((one) => !one.includes("\0"));
      const heldId = heldIdOf(key);
      if (keys.length > 0 && !(await turnIsHeld(db, heldId))) await turnHold(db, heldId, keys);
    },
    unblock: async (key, jobId) => {
      // The id of an app event can be any text.
      if (!isUuid(jobId)) return;
      const effects = await db.transaction(async (tx) => {
        const keys = await turnPass(tx, heldIdOf(key), jobId);
        if (keys.length > 0) await limitKeyLock(tx, locksOf(keys));
        return wakeFirst(tx, keys);
      });
      announce(effects);
    },
  };
}

/** Reads only what decides the ordered keys, because anything else may be why the message was refused. */
function jobOf(body: Buffer): IntentOf<"job"> | undefined {
  const json = parseJsonText(body);
  if (json.kind === "invalid") return undefined;
  const job: unknown = exactJson(json.value, json.text);
  if (!isJsonObject(job)) return undefined;
  const { task, input = null, queue, tags, inputContentType } = job;
  if (typeof task !== "string") return undefined;
  const options = JSON.stringify({ queue, tags, inputContentType });
  const intent = intentOfEntry({ id: "", kind: "job", name: task, content: "", options });
  return intent.kind === "job" ? { ...intent, input: JSON.stringify(input) } : undefined;
}

/** A UUIDv8, which no job from a broker has. */
function heldIdOf(key: string): string {
  return hash("sha256", key, "hex").replace(
    /^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/,
    "$1-$2-8$3-8$4-$5",
  );
}
