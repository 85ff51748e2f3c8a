/**
 * Server-sent events (WHATWG HTML §9.2), with backpressure: while the socket is full, nothing is read from the source. A client that reads
 * nothing for too long is disconnected. While there are no events, comment lines serve as heartbeats.
 */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { FastifyReply, FastifyRequest } from "fastify";
import { EVENT_STREAM_RETRY_MS } from "../../base/limits.ts";
import { inlined, needsInlining } from "../values/inline-values.ts";
import { asAppError, pathOf, problemJson } from "./problem.ts";
import { DOWNLOAD_BYTES } from "./request-memory.ts";
import type { RouteOptions } from "./routes.ts";

/** The memory of an event as a multiple of its size. Until the client has read it, it is in its source, in its text and in the socket. */
const EVENT_COPIES = 4;

export interface ServerSentEvent {
  readonly event: string;
  /** Any text; lines are kept. */
  readonly data: string;
  /** What a browser gives back as Last-Event-ID when it reconnects. One line. */
  readonly id?: string | undefined;
}

/** Only sets the Last-Event-ID of a client, which dispatches no event for it. */
export interface ResumePoint {
  readonly id: string;
}

/**
 * Answers a request with events until they end, the signal aborts or the reader stalls. Never rejects.
 *
 * @param events a string is the finished text of some events
 * @param signal aborts when the client is gone or the server stops
 */
export async function sendEvents(
  reply: FastifyReply,
  events: AsyncIterable<ServerSentEvent | ResumePoint | string>,
  signal: AbortSignal,
  { heartbeatMs, stallMsMax }: RouteOptions,
): Promise<void> {
  const { raw } = reply.hijack();
  const { memory } = reply.request;
  // The client may go at any time, also between two writes.
  raw.on("error", () => raw.destroy());
  raw.writeHead(200, {
    ...definedHeaders(reply),
    "content-type": "text/event-stream; charset=utf-8",
    "cache-control": "no-store, no-transform",
    // nginx would hold events back otherwise.
    "x-accel-buffering": "no",
  });
  raw.write(`retry: ${EVENT_STREAM_RETRY_MS}\n\n`);
  const ended = new AbortController();
  const end = (): void => ended.abort();
  signal.addEventListener("abort", end, { once: true });
  const state = { isInEvent: false };
  const heartbeats = sendHeartbeats(raw, state, heartbeatMs, ended.signal);
  try {
    for await (const event of events) {
      if (signal.aborted) break;
      const text = typeof event === "string" ? event : eventText(event);
      const isInlined = needsInlining(reply.request, text);
      memory.resize(text.length * EVENT_COPIES + (isInlined ? DOWNLOAD_BYTES : 0));
      if (isInlined) {
        for await (const part of inlined(reply.request, text)) {
          state.isInEvent = true;
          if (!raw.write(part)) await drained(raw, signal, stallMsMax);
        }
        state.isInEvent = false;
      } else if (!raw.write(text)) await drained(raw, signal, stallMsMax);
      memory.resize(0);
    }
  } catch (error) {
    if (state.isInEvent) raw.destroy();
    if (!signal.aborted && !raw.destroyed) raw.write(eventText(problemEvent(error, reply.request)));
  }
  signal.removeEventListener("abort", end);
  end();
  await heartbeats;
  raw.end();
}

/**
 * Yields an event for the first view of a watch, which the caller has already read, and for each later view. Closes the watch at the end.
 */
export async function* viewEvents<View>(
  first: View,
  rest: AsyncIterator<View>,
  eventOf: (view: View) => ServerSentEvent | Promise<ServerSentEvent>,
): AsyncGenerator<ServerSentEvent> {
  let result: IteratorResult<View> = { done: false, value: first };
  try {
    while (result.done !== true) {
      yield await eventOf(result.value);
      result = await rest.next();
    }
  } finally {
    await rest.return?.();
  }
}

/** The last event of a stream that failed. */
function problemEvent(error: unknown, request: FastifyRequest): ServerSentEvent {
  return { event: "problem", data: problemJson(asAppError(error, request), pathOf(request.url)) };
}

/** The lines of one event. */
function eventText(event: ServerSentEvent | ResumePoint): string {
  const id = event.id === undefined ? "" : `id: ${event.id}\n`;
  if (!("data" in event)) return `${id}\n`;
  const data = event.data.split(/\r\n|\r|\n/).map((line) => `data: ${line}\n`);
  return `event: ${event.event}\n${id}${data.join("")}\n`;
}

async function sendHeartbeats(
  raw: ServerResponse,
  state: { readonly isInEvent: boolean },
  heartbeatMs: number,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    await sleep(heartbeatMs, undefined, { signal }).catch(() => undefined);
    if (!signal.aborted && !raw.writableNeedDrain && !state.isInEvent) raw.write(": heartbeat\n\n");
  }
}

/** Waits until the client has read what was written. Disconnects a client that takes longer than `msMax`. */
async function drained(raw: ServerResponse, signal: AbortSignal, msMax: number): Promise<void> {
  const patience = AbortSignal.timeout(msMax);
  await once(raw, "drain", { signal: AbortSignal.any([signal, patience]) }).catch(
    (error: unknown) => {
      if (patience.aborted) raw.destroy();
      throw error;
    },
  );
}

function definedHeaders(reply: FastifyReply): Record<string, number | string | string[]> {
  const headers: Record<string, number | string | string[]> = {};
  for (const [name, value] of Object.entries(reply.getHeaders())) {
    if (value !== undefined) headers[name] = value;
  }
  return headers;
}
