/**
 * Sends all events to a topic, in order and at least once. One server at a time does: it holds the reader's place for a while. When it
 * dies, the next one sends the latest events again, with the same ids.
 */
import { randomUUID } from "node:crypto";

import { SLOW_POLL_MS } from "../base/limits.ts";
import type { Database } from "../db/db.ts";
import { isDatabaseTrouble } from "../db/errors.ts";
import { isolate } from "../db/isolate.ts";
import {
  eventPageAll,
  readerCreate,
  readerHold,
  readerMove,
  type AnyEventRow,
} from "../engine/store/event-reader.ts";
import { laneGet } from "../engine/store/lane.ts";
import { namespaceNames } from "../engine/store/namespace.ts";
import { setAsideNote } from "../engine/store/set-aside.ts";
import type { KafkaRecord } from "./connection.ts";
import { isRecordError } from "./kafka-error.ts";
import { exportPage, readerRelease } from "./store/kafka.ts";

/** An event about one thing, for programs elsewhere. */
interface ExportedEvent {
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
  readonly topic: string;
  /** Resolves when the broker has them. */
  readonly send: (records: readonly KafkaRecord[]) => Promise<void>;
  readonly onLag: (lagMs: number) => void;
}

export const EXPORT_LOOP = "kafka_export";

const PAGE = { rowsMax: 200, jobsMax: 5_000 };
/** Of one request. A quarter of what a broker takes by default; a topic that takes less gets halves of it. */
const SEND_BYTES_MAX = 256 * 1024;
const HOLD_MS = 30_000;
/** Interval between looks for new events. */
const POLL_MS = 500;

export class EventExporter {
  readonly #options: EventExporterOptions;
  /** Of its cursor. */
  readonly #name: string;
  readonly #holder = randomUUID();
  #isCreated = false;

  constructor(options: EventExporterOptions) {
    this.#options = options;
    this.#name = `kafka ${options.topic}`;
  }

  /** Sends one page. @returns milliseconds until the next pass */
  readonly passOnce = async (): Promise<number> => {
    const { db, onLag } = this.#options;
    if (!this.#isCreated) await readerCreate(db, this.#name);
    this.#isCreated = true;
    const [reader] = await readerHold(db, this.#name, this.#holder, HOLD_MS);
    if (reader === undefined) {
      onLag(0);
      return SLOW_POLL_MS;
    }
    const range = {
      afterSequence: Math.min(reader.sequence, reader.horizon),
      upToSequence: reader.horizon,
    };
    const [page] = await exportPage(db, range, PAGE);
    onLag(page?.age_ms ?? 0);
    if (page !== undefined && page.floor > reader.sequence)
      await this.#noteDeleted(reader.sequence);
    const end = page?.end_sequence ?? undefined;
    const rows =
      end === undefined
        ? []
        : await eventPageAll(db, { ...range, upToSequence: end, limit: PAGE.rowsMax });
    const events = await isolate(
      rows,
      (some) => exportedOf(db, some),
      (row, error) => this.#setAside(`${row.sequence}-${row.number}`, row, error).then(() => []),
      isDatabaseTrouble,
    );
    for (const chunk of chunksOf(events.flat())) {
      await isolate(
        chunk,
        (some) => this.#send(some),
        (event, error) => this.#setAside(event.id, event, error),
        (error) => !isRecordError(error),
      );
      // A slow broker must not let another server take over unnoticed.
      if ((await readerHold(db, this.#name, this.#holder, HOLD_MS)).length === 0)
        return SLOW_POLL_MS;
    }
    const sequence = end ?? reader.horizon;
    if (sequence !== reader.sequence) await readerMove(db, this.#name, this.#holder, sequence);
    return rows.length >= PAGE.rowsMax || events.flat().length >= PAGE.jobsMax ? 0 : POLL_MS;
  };

  /** Lets the next server continue at once. */
  async close(): Promise<void> {
    // Without the database, the hold ends by itself.
    await readerRelease(this.#options.db, this.#name, this.#holder).catch(() => undefined);
  }

  #send(events: readonly ExportedEvent[]): Promise<void> {
    const { send, topic } = this.#options;
    return send(
      events.map(({ key, fields, ...event }) => ({
        topic,
        key,
        value: JSON.stringify({ ...event, ...fields }),
      })),
    );
  }

  async #setAside(id: string, event: object, error: unknown): Promise<void> {
    const note = { item: `event ${id}`, content: JSON.stringify(event), error };
    await setAsideNote(this.#options.db, { ...note, loop: EXPORT_LOOP, isRetried: false });
  }

  /** Retention waits for a running export, but not for one that was off for long, and 7599a007 does not wait. */
  async #noteDeleted(sequence: number): Promise<void> {
    const { db, topic } = this.#options;
    const error = `Retention deleted events before they were sent to ${topic}.`;
    await setAsideNote(db, {
      loop: EXPORT_LOOP,
      item: `events after ${sequence}`,
      error,
      isRetried: false,
    });
  }
}

function chunksOf(events: readonly ExportedEvent[]): readonly (readonly ExportedEvent[])[] {
  let bytes = 0;
  const chunkOf = (event: ExportedEvent): number =>
    Math.floor((bytes += Buffer.byteLength(JSON.stringify(event))) / SEND_BYTES_MAX);
  return [...Map.groupBy(events, chunkOf).values()];
}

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
