/**
 * Sends all events elsewhere, in order and at least once. One server at a time does: it holds the reader's place for a while. When it
 * dies, the next one sends the latest events again, with the same ids.
 */
import { randomUUID } from "node:crypto";

import { SLOW_POLL_MS } from "../base/limits.ts";
import type { Database } from "../db/db.ts";
import {
  eventPageAll,
  readerCreate,
  readerHold,
  readerMove,
  type AnyEventRow,
} from "../engine/store/event-reader.ts";
import { laneGet } from "../engine/store/lane.ts";
import { namespaceNames } from "../engine/store/namespace.ts";

/** An event about one thing, for programs elsewhere. */
export interface ExportedEvent {
  /** The same each time it is sent. */
  readonly id: string;
  readonly at: string;
  readonly event: string;
  readonly namespace: string;
  /** Of the job, run or schedule: events with one key are in order. */
  readonly key: string;
  readonly fields: Readonly<Record<string, string | number>>;
}

export interface EventExporterOptions {
  readonly db: Database;
  /** Of its cursor. */
  readonly name: string;
  /** Resolves when they are safe elsewhere. */
  readonly send: (events: readonly ExportedEvent[]) => Promise<void>;
}

const PAGE_EVENTS = 200;
const HOLD_MS = 30_000;

export class EventExporter {
  readonly #options: EventExporterOptions;
  readonly #holder = randomUUID();
  #isCreated = false;

  constructor(options: EventExporterOptions) {
    this.#options = options;
  }

  /** One pass. @returns milliseconds until the next one */
  readonly passOnce = async (): Promise<number> => {
    const { db, name, send } = this.#options;
    if (!this.#isCreated) await readerCreate(db, name);
    this.#isCreated = true;
    const [reader] = await readerHold(db, name, this.#holder, HOLD_MS);
    if (reader === undefined) return SLOW_POLL_MS;
    const page = {
      afterSequence: Math.min(reader.sequence, reader.horizon),
      upToSequence: reader.horizon,
      limit: PAGE_EVENTS,
    };
    const rows = await eventPageAll(db, page);
    if (rows.length > 0) await send(await exportedOf(db, rows));
    const isFull = rows.length >= PAGE_EVENTS;
    const sequence = isFull ? (rows.at(-1)?.sequence ?? reader.horizon) : reader.horizon;
    if (sequence !== reader.sequence) await readerMove(db, name, this.#holder, sequence);
    return isFull ? 0 : POLL_MS;
  };
}

/** Interval between looks for new events. */
const POLL_MS = 500;

async function exportedOf(
  db: Database,
  rows: readonly AnyEventRow[],
): Promise<readonly ExportedEvent[]> {
  const laneIds = [...new Set(rows.flatMap((row) => row.lane_ids ?? []))];
  const lanes = new Map((await laneGet(db, laneIds)).map((lane) => [lane.id, lane]));
  const names = await namespaceNames(db, [
    ...[...lanes.values()].map((lane) => lane.namespaceId),
    ...rows.flatMap((row) => row.namespace_id ?? []),
  ]);
  return rows.flatMap((row): readonly ExportedEvent[] => {
    const base = { at: row.at.toISOString() };
    const idOf = (index: number): string => `${row.sequence}-${row.number}-${index}`;
    if (row.job_ids !== null) {
      return row.job_ids.flatMap((jobId, index) => {
        const lane = lanes.get(row.lane_ids?.[index] ?? -1);
        if (lane === undefined) return [];
        const { task, queue, namespaceId } = lane;
        const attempt = row.attempts?.[index] ?? 0;
        const namespace = names.get(namespaceId) ?? "";
        const fields = { jobId, task, queue, attempt };
        return {
          ...base,
          id: idOf(index),
          event: `job_${row.kind}`,
          namespace,
          key: jobId,
          fields,
        };
      });
    }
    const namespace = names.get(row.namespace_id ?? -1) ?? "";
    const { runIds = [], workflows = [], scheduleIds = [], workers = [] } = row.data ?? {};
    return [
      ...runIds.map((runId, index) => ({
        key: runId,
        fields: { runId, workflow: workflows[index] ?? "" },
      })),
      ...scheduleIds.map((scheduleId) => ({ key: scheduleId, fields: { scheduleId } })),
      ...workers.map((worker) => ({ key: worker, fields: { worker } })),
    ].map((one, index) => ({ ...base, ...one, id: idOf(index), event: row.kind, namespace }));
  });
}
