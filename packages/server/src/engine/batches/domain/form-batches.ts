/**
 * Groups ready jobs into batches. Jobs share a batch only if they have the same batch key and the same maximum size, and fit into one
 * message together.
 *
 * The items of a failed batch are limited to half of its size, which usually keeps them apart from new jobs. But if a worker declares a
 * size that is no larger than that half, both have the same maximum size, and can share a batch.
 */
import { hash } from "node:crypto";

import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { OPAQUE_KEY, textOf } from "../../limits/domain/job-limit.ts";

/** The maximum size of all inputs of one batch, stored values included. A batch must fit into one message. */
export const INPUT_BYTES_MAX = 4 * 1024 * 1024;

export interface Item {
  readonly id: string;
  /** The version of the job's row. Debouncing can change the input of a queued job, and so its key. */
  readonly version: string;
  /** The batch key. Undefined: the job has none that the server can read, so it runs alone. */
  readonly key: string | undefined;
  /** The largest batch that it may be in. */
  readonly sizeMax: number;
  readonly bytes: number;
  /** The job's ticket in an ordered key whose limit counts batches. The position is a bigint, as text. */
  readonly turn?: { readonly key: string; readonly position: string } | undefined;
  /** Only for an item of a failed batch: the latest time until which it can wait for the end of an outage. */
  readonly patientUntilMs?: number | undefined;
  /** When the job stops waiting for its batch to fill, by the monotonic clock. */
  readonly dueAtMs: number;
}

export interface FormedBatch {
  readonly items: Item[];
  bytes: number;
  isFull: boolean;
  dueAtMs: number;
  /** The earliest `patientUntilMs` of its items. Minus infinity if the batch has a new job, because new jobs do not wait for an outage. */
  patientUntilMs: number;
}

/** The batch key of a job. A long key is hashed to bound the memory, and the prefixes keep a hash from matching a short key. */
export function keyOf(template: string, context: ExpressionContext): string | undefined {
  const key = textOf(template, context);
  if (key === undefined || key === OPAQUE_KEY) return undefined;
  return key.length > KEY_CHARACTERS_MAX ? `#${hash("sha256", key)}` : `=${key}`;
}

/** @param items the most urgent first @returns in the order of their first items */
export function formBatches(items: Iterable<Item>): readonly FormedBatch[] {
  const batches: FormedBatch[] = [];
  const latest = new Map<string, FormedBatch>();
  for (const item of inTicketOrder([...items])) {
    // A job without a readable key runs alone. If such jobs were grouped, the handler could get the items of different tenants in one call.
    // A job that reaches the size bound by itself runs alone too, and does not close the batch that its key is filling.
    const isAlone = item.key === undefined || item.bytes >= INPUT_BYTES_MAX;
    const kind = isAlone ? "" : `${item.sizeMax} ${item.key}`;
    let batch = latest.get(kind);
    if (batch !== undefined && batch.bytes + item.bytes > INPUT_BYTES_MAX) batch.isFull = true;
    if (batch === undefined || batch.isFull) {
      batch = { items: [], bytes: 0, isFull: false, dueAtMs: Infinity, patientUntilMs: Infinity };
      batches.push(batch);
      latest.set(kind, batch);
    }
    batch.items.push(item);
    batch.bytes += item.bytes;
    batch.isFull = isAlone || batch.items.length === item.sizeMax;
    batch.patientUntilMs = Math.min(batch.patientUntilMs, item.patientUntilMs ?? -Infinity);
    batch.dueAtMs = Math.min(batch.dueAtMs, item.dueAtMs);
  }
  return batches;
}

/**
 * Sorts the jobs of each ordered key by their tickets. Retries and priorities can give them another order in the lane. This only keeps
 * batches large. The lease enforces the order in any case: it starts an item only behind its predecessor in the same batch, so it would
 * park all items behind the first gap.
 */
function inTicketOrder(items: readonly Item[]): readonly Item[] {
  if (items.every(({ turn: ticket }) => ticket === undefined)) return items;
  const positionOf = ({ turn: ticket }: Item): bigint => BigInt(ticket?.position ?? 0);
  return [...Map.groupBy(items, ({ id, turn: ticket }) => ticket?.key ?? id).values()].flatMap(
    (own) => own.sort((a, b) => Number(positionOf(a) - positionOf(b))),
  );
}
