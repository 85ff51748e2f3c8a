/** Decides which ready jobs share a batch. */
import { hash } from "node:crypto";

import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { OPAQUE_KEY, textOf } from "../../limits/domain/job-limit.ts";

/** Of the inputs of one batch, stored values included. A batch must fit into one message. */
export const INPUT_BYTES_MAX = 4 * 1024 * 1024;

export interface Item {
  readonly id: string;
  /** Of its row. Debouncing can change the input of a queued job, and so its key. */
  readonly version: string;
  /** Undefined: it has none that the server can read. */
  readonly key: string | undefined;
  /** The largest batch that it may be in. */
  readonly sizeMax: number;
  readonly bytes: number;
  /** Of an ordered key whose jobs can share a batch. The position is a bigint. */
  readonly turn?: { readonly key: string; readonly position: string } | undefined;
  /** Of an item of a batch that has failed: until when it can wait for the end of an outage. */
  readonly patientUntilMs?: number | undefined;
  /** When it has waited enough, by the monotonic clock. */
  readonly dueAtMs: number;
}

export interface FormedBatch {
  readonly items: Item[];
  bytes: number;
  isFull: boolean;
  dueAtMs: number;
  /** The least of its items. */
  patientUntilMs: number;
}

/** The key of a job, of bounded length. */
export function keyOf(template: string, context: ExpressionContext): string | undefined {
  const key = textOf(template, context);
  if (key === undefined || key === OPAQUE_KEY) return undefined;
  return key.length > KEY_CHARACTERS_MAX ? `#${hash("sha256", key)}` : `=${key}`;
}

/** @param items the most urgent first @returns in the order of their first items */
export function formBatches(items: Iterable<Item>): readonly FormedBatch[] {
  const batches: FormedBatch[] = [];
  const latest = new Map<string, FormedBatch>();
  for (const item of inTurns([...items])) {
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

/** Retries and priorities shuffle the jobs of an ordered key in their lane. A batch that lacked one could not take those behind it. */
function inTurns(items: readonly Item[]): readonly Item[] {
  if (items.every(({ turn }) => turn === undefined)) return items;
  const positionOf = ({ turn }: Item): bigint => BigInt(turn?.position ?? 0);
  return [...Map.groupBy(items, ({ id, turn }) => turn?.key ?? id).values()].flatMap((own) =>
    own.sort((a, b) => Number(positionOf(a) - positionOf(b))),
  );
}
