/**
 * Wake-ups between servers, such as "this lane has ready jobs". Each server collects its wake-ups, and sends them with a debounced NOTIFY.
 * A NOTIFY for each row or transaction would serialise PostgreSQL's commits. A lost wake-up costs latency, never a job, because slow polls
 * find the same changes.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "pg";
import { z } from "zod";

import { NOTIFY_DEBOUNCE_MS } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import type { SealedStream } from "../../workers/domain/worker-hello.ts";
import type { LaneRange } from "../../jobs/domain/position-ranges.ts";
import { listen, notify } from "../../jobs/store/event.ts";

/** The payload of one NOTIFY. */
const WakeUp = z.object({
  server: z.number(),
  /** Lanes that have ready jobs. */
  lanes: z.array(z.number()).optional(),
  /** Lanes whose jobs are ready again at unknown positions. `lanes` has these and those of the next field too. */
  requeued: z.array(z.number()).optional(),
  /** Jobs that are ready again at known positions: lane, priority, first position, last position. */
  returned: z.array(z.tuple([z.number(), z.number(), z.number(), z.number()])).optional(),
  /** Running attempts that should stop: job, attempt, worker, message. */
  stops: z.array(z.tuple([z.string(), z.number(), z.number(), z.string()])).optional(),
  /** A blocked worker has sealed its stream, which ends at another server. */
  sealed: z
    .object({ workerId: z.number(), connection: z.number(), begunSerial: z.number() })
    .optional(),
  /** See `Effects`. */
  hints: z.array(z.string()).optional(),
  /** The namespaces that have new outbox entries. The outbox sends this itself. */
  outbox: z.array(z.string()).optional(),
  /** A limit of jobs was defined or deleted. */
  isLimitChanged: z.boolean().optional(),
  /** A pause began or ended. */
  isHoldChanged: z.boolean().optional(),
  /** Tasks whose definition changed: namespace, name. */
  tasks: z.array(z.tuple([z.number(), z.string()])).optional(),
});
export type WakeUp = Readonly<z.infer<typeof WakeUp>>;

/** PostgreSQL takes less than 8,000 bytes in one NOTIFY. */
const PAYLOAD_BYTES_MAX = 7_000;
const RECONNECT_MS = 500;
/** Interval between checks of the connection that listens. */
const CHECK_MS = 5_000;

export interface NotifierOptions {
  readonly db: Database;
  readonly serverId: () => number;
  /** Whether another server is running. A lone server sends nothing. */
  readonly hasOthers: () => boolean;
  readonly onError: (error: unknown) => void;
}

export class Notifier {
  readonly #options: NotifierOptions;
  #lanes = new Set<number>();
  #requeued = new Set<number>();
  #returned: [number, number, number, number][] = [];
  #stops: [string, number, number, string][] = [];
  #tasks = new Map<string, [number, string]>();
  #hints = new Set<string>();
  #isLimitChanged = false;
  #isPauseChanged = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: NotifierOptions) {
    this.#options = options;
  }

  lanes(laneIds: Iterable<number>): void {
    if (!this.#options.hasOthers()) return;
    for (const id of laneIds) this.#lanes.add(id);
    this.#schedule();
  }

  requeued(laneIds: readonly number[]): void {
    if (!this.#options.hasOthers()) return;
    for (const id of laneIds) this.#requeued.add(id);
    this.lanes(laneIds);
  }

  returned(ranges: readonly LaneRange[]): void {
    if (!this.#options.hasOthers()) return;
    for (const { laneId, priority, first, last } of ranges) {
      if (this.#returned.length === RETURNED_PER_MESSAGE) this.#requeued.add(laneId);
      else this.#returned.push([laneId, priority, first, last]);
    }
    this.lanes(ranges.map(({ laneId }) => laneId));
  }

  stop(jobId: string, attempt: number, workerId: number, message: string): void {
    if (!this.#options.hasOthers()) return;
    this.#stops.push([jobId, attempt, workerId, message.slice(0, STOP_MESSAGE_CHARACTERS)]);
    this.#schedule();
  }

  sealed(workerId: number, stream: SealedStream): void {
    const { db, serverId, hasOthers, onError } = this.#options;
    const wakeUp: WakeUp = { server: serverId(), sealed: { ...stream, workerId } };
    if (hasOthers()) notify(db, JSON.stringify(wakeUp)).catch(onError);
  }

  hints(hints: readonly string[]): void {
    if (!this.#options.hasOthers()) return;
    for (const hint of hints) this.#hints.add(hint);
    this.#schedule();
  }

  pauseChanged(): void {
    if (!this.#options.hasOthers()) return;
    this.#isPauseChanged = true;
    this.#schedule();
  }

  limitChanged(): void {
    if (!this.#options.hasOthers()) return;
    this.#isLimitChanged = true;
    this.#schedule();
  }

  tasks(namespaceId: number, names: readonly string[]): void {
    if (!this.#options.hasOthers()) return;
    for (const name of names) this.#tasks.set(`${namespaceId}:${name}`, [namespaceId, name]);
    this.#schedule();
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  #schedule(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#send().catch(this.#options.onError);
    }, NOTIFY_DEBOUNCE_MS);
  }

  async #send(): Promise<void> {
    const server = this.#options.serverId();
    const wakeUps: WakeUp[] = [
      ...chunks([...this.#lanes], LANES_PER_MESSAGE).map((lanes, index) => {
        const requeued = lanes.filter((id) => this.#requeued.has(id));
        const returned = index === 0 && this.#returned.length > 0 ? this.#returned : undefined;
        return { server, lanes, requeued: requeued.length > 0 ? requeued : undefined, returned };
      }),
      ...chunks(this.#stops, STOPS_PER_MESSAGE).map((stops) => ({ server, stops })),
      ...chunks([...this.#tasks.values()], TASKS_PER_MESSAGE).map((tasks) => ({ server, tasks })),
      ...chunks([...this.#hints], HINTS_PER_MESSAGE).map((hints) => ({ server, hints })),
      ...(this.#isLimitChanged ? [{ server, isLimitChanged: true }] : []),
      ...(this.#isPauseChanged ? [{ server, isHoldChanged: true }] : []),
    ];
    this.#lanes = new Set();
    this.#requeued = new Set();
    this.#returned = [];
    this.#stops = [];
    this.#hints = new Set();
    this.#tasks = new Map();
    this.#isLimitChanged = false;
    this.#isPauseChanged = false;
    for (const wakeUp of wakeUps) await notify(this.#options.db, JSON.stringify(wakeUp));
  }
}

// Each keeps a message below PAYLOAD_BYTES_MAX: a lane id takes 11 bytes, a range 52, a stop 80 and its message, a task 145. Ranges and
// lanes share a message, in which a lane can appear twice.
const RETURNED_PER_MESSAGE = 100;
const LANES_PER_MESSAGE = Math.floor((PAYLOAD_BYTES_MAX - RETURNED_PER_MESSAGE * 52) / 22);
const STOP_MESSAGE_CHARACTERS = 80;
const STOPS_PER_MESSAGE = Math.floor(PAYLOAD_BYTES_MAX / (80 + STOP_MESSAGE_CHARACTERS * 6));
const HINTS_PER_MESSAGE = Math.floor(PAYLOAD_BYTES_MAX / 63);
const TASKS_PER_MESSAGE = Math.floor(PAYLOAD_BYTES_MAX / 145);

function chunks<Item>(items: readonly Item[], size: number): Item[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, index) =>
    items.slice(index * size, (index + 1) * size),
  );
}

export interface ListenerOptions {
  readonly db: Pick<Database, "connect">;
  readonly serverId: () => number;
  readonly onWakeUp: (wakeUp: WakeUp) => void;
  /** Called after each (re)connection: wake-ups may have been missed before. */
  readonly onConnected: () => void;
  readonly signal: AbortSignal;
  readonly onError: (error: unknown) => void;
}

/** Listens to the other servers until `signal` aborts, on one connection that is opened anew when it breaks. */
export async function runListener(options: ListenerOptions): Promise<void> {
  while (!options.signal.aborted) {
    try {
      const client = await options.db.connect("baton-listener");
      try {
        await listenUntilClosed(client, options);
      } finally {
        await client.end().catch(() => undefined);
      }
    } catch (error) {
      options.onError(error);
    }
    await sleep(RECONNECT_MS, undefined, { signal: options.signal }).catch(() => undefined);
  }
}

async function listenUntilClosed(client: Client, options: ListenerOptions): Promise<void> {
  const closing = new AbortController();
  client.once("end", () => closing.abort());
  const signal = AbortSignal.any([options.signal, closing.signal]);
  client.on("notification", ({ payload }) => {
    const wakeUp = parseWakeUp(payload ?? "");
    if (wakeUp !== undefined && wakeUp.server !== options.serverId()) options.onWakeUp(wakeUp);
  });
  await listen(client);
  options.onConnected();
  for (;;) {
    await sleep(CHECK_MS, undefined, { signal }).catch(() => undefined);
    if (signal.aborted) return;
    // A dead connection looks like a quiet one. Repeating LISTEN fails on a dead one, and the caller then reconnects.
    await listen(client);
  }
}

function parseWakeUp(payload: string): WakeUp | undefined {
  try {
    return WakeUp.parse(JSON.parse(payload));
  } catch {
    // Anyone with access to the database can send a NOTIFY. A payload that is not a wake-up is ignored.
    return undefined;
  }
}
