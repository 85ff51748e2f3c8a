/** The streams of runs and jobs, as server-sent events. */
import { Type } from "@fastify/type-provider-typebox";
import type { FastifyReply } from "fastify";

import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { refTo, resource } from "../../base/schema.ts";
import {
  StreamInfo,
  type StreamEntry,
  type StreamPage,
  type StreamQuery,
} from "../../streams/domain/stream.ts";
import type { HttpApp } from "../http/app.ts";
import type { RouteOptions } from "../http/routes.ts";
import { sendEvents } from "../http/sse.ts";
import { refusals } from "../rest/refusals.ts";
import { routesOf } from "../rest/route.ts";

const OWNERS = [
  { path: "runs", noun: "Run", ownerOf: (runId: string) => ({ runId }) },
  { path: "jobs", noun: "Job", ownerOf: (jobId: string) => ({ jobId }) },
] as const;

export function streamRoutes(app: HttpApp, options: RouteOptions): void {
  for (const { path, noun, ownerOf } of OWNERS) {
    const route = routesOf(app, path);
    route(`GET /${path}/:id/streams`, {
      operationId: `list${noun}Streams`,
      summary: `Lists the streams of a ${noun.toLowerCase()}`,
      response: { 200: resource({ items: Type.Array(refTo(StreamInfo)) }), ...refusals(400, 404) },
      handler: async ({ operations, params }) => ({
        items: [...(await operations.streamList(ownerOf(params.id)))],
      }),
    });
    route(`GET /${path}/:id/streams/:name`, {
      operationId: `read${noun}Stream`,
      summary: `Reads a stream of a ${noun.toLowerCase()}`,
      description:
        "Server-sent events named `chunk`, `reset` and `end`, whose id is their position. A stream that " +
        "has no chunk yet is waited for. Close the connection after `end`.",
      query: {
        after: Type.Optional(
          Type.Integer({
            minimum: 0,
            maximum: Number.MAX_SAFE_INTEGER,
            description: "A position. Default: 0. The Last-Event-ID header takes precedence.",
          }),
        ),
        follow: Type.Optional(Type.Boolean({ description: "false: only what is stored now." })),
      },
      response: {
        200: Type.Unsafe<string>({
          description: "The data of each event is JSON, as described in docs/streams.md.",
          content: { "text/event-stream": { schema: { type: "string" } } },
        }),
        ...refusals(400, 404, 429),
      },
      handler: async ({ operations, params: { id, name }, query }, reply) => {
        await sendStream(reply, operations, { ...query, owner: ownerOf(id), name }, options);
        return reply;
      },
    });
  }
}

/**
 * Answers a request with the events of a stream. Its Last-Event-ID takes precedence over `query.after`.
 *
 * @throws AppError before anything is sent
 */
export async function sendStream(
  reply: FastifyReply,
  operations: Pick<Operations, "streamRead">,
  query: StreamQuery,
  options: RouteOptions,
): Promise<void> {
  const after = positionOf(reply.request.headers["last-event-id"]) ?? query.after;
  using request = options.longRequests.open(reply.raw);
  const { signal } = request;
  const pages = operations.streamRead({ ...query, after }, signal)[Symbol.asyncIterator]();
  // The first page is empty. It is awaited before anything is sent, so that an unknown job or run gets a plain 404.
  await pages.next();
  await sendEvents(reply, eventsOf({ [Symbol.asyncIterator]: () => pages }), signal, options);
}

/** Yields all events of a page as one text, so that the socket gets one write for each page instead of each chunk. */
async function* eventsOf(pages: AsyncIterable<StreamPage>): AsyncGenerator<string> {
  for await (const { entries, endState: state } of pages) {
    const end = state && `event: end\ndata: ${JSON.stringify({ kind: "end", state })}\n\n`;
    yield entries.map(entryText).join("") + (end ?? "");
  }
}

function entryText({ position: first, source, chunks, resetFrom }: StreamEntry): string {
  const sourceJson = JSON.stringify(source);
  const text = (kind: string, position: number, rest: string): string =>
    `event: ${kind}\nid: ${position}\ndata: {"kind":"${kind}","position":${position},"source":${sourceJson},${rest}}\n\n`;
  if (resetFrom !== undefined) return text("reset", first, `"from":${resetFrom}`);
  return chunks.map((chunk, index) => text("chunk", first + index, `"value":${chunk}`)).join("");
}

function positionOf(header: string | readonly string[] | undefined): number | undefined {
  if (header === undefined || header === "") return undefined;
  if (/^\d{1,15}$/.test(String(header))) return Number(header);
  const message = `Last-Event-ID must be a position in the stream, got ${JSON.stringify(header)}`;
  throw new AppError("invalid_argument", message);
}
