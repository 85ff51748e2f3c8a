/** Watching a namespace as a whole, for dashboards. */
import { Type } from "@fastify/type-provider-typebox";
import type { SummaryView } from "../../domain/views.ts";
import { sendEvents, type ServerSentEvent } from "../sse.ts";
import type { HttpApp } from "./app.ts";
import { eventStream, problemEvent } from "./job-events.ts";
import { refTo } from "./optional.ts";
import { Queue, queueJson } from "./queues.ts";
import { refusals } from "./refusals.ts";
import type { RouteOptions } from "./routes.ts";

export const Summary = Type.Object(
  {
    sequence: Type.Integer({ description: "Changes whenever any job changes." }),
    queues: Type.Array(refTo(Queue)),
  },
  { $id: "Summary", description: "Summary of a namespace." },
);

export function summaryRoutes(app: HttpApp, options: RouteOptions): void {
  app.get(
    "/summary/events",
    {
      schema: {
        operationId: "watchSummary",
        summary: "Watches all queues, and whether any job changes",
        description:
          "Server-sent events named `summary`: the state as it is, then again after changes, at most once a second. " +
          "Intended for dashboards: the cost does not grow with the number of jobs or watchers.",
        tags: ["queues"],
        response: {
          200: Type.Unsafe<string>(eventStream("summary", "Summary")),
          ...refusals(429),
        },
      },
    },
    async (request, reply) => {
      using watch = options.longRequests.open(reply.raw);
      const summaries = request.operations.watchSummary(watch.signal);
      await sendEvents(reply, summaryEvents(summaries), {
        ...options,
        signal: watch.signal,
        onError: (error) => problemEvent(error, request),
      });
      return await reply;
    },
  );
}

async function* summaryEvents(
  summaries: AsyncIterable<SummaryView>,
): AsyncGenerator<ServerSentEvent> {
  for await (const { sequence, queues } of summaries) {
    yield { event: "summary", data: JSON.stringify({ sequence, queues: queues.map(queueJson) }) };
  }
}
