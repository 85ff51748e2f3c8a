/** Watching a namespace as a whole, for dashboards. */
import { Summary, type SummaryView } from "../../engine/queues/domain/queue-view.ts";
import type { HttpApp } from "../http/app.ts";
import type { RouteOptions } from "../http/routes.ts";
import { sendEvents, type ServerSentEvent } from "../http/sse.ts";
import { viewJson } from "../http/view-json.ts";
import { eventStream } from "./jobs/job-events.ts";
import { refusals } from "./refusals.ts";
import { routesOf } from "./route.ts";

export function summaryRoutes(app: HttpApp, options: RouteOptions): void {
  routesOf(app, "queues")("GET /summary/events", {
    operationId: "watchSummary",
    summary: "Watches all queues, and whether any job changes",
    description:
      "Server-sent events named `summary`: the state as it is, then again after changes, at most once a second. " +
      "Intended for dashboards: the cost does not grow with the number of jobs or watchers.",
    response: {
      200: eventStream("summary", "Summary"),
      ...refusals(429),
    },
    handler: async (request, reply) => {
      using watch = options.longRequests.open(reply.raw);
      const summaries = request.operations.watchSummary(watch.signal);
      await sendEvents(reply, summaryEvents(summaries), watch.signal, options);
      return await reply;
    },
  });
}

async function* summaryEvents(
  summaries: AsyncIterable<SummaryView>,
): AsyncGenerator<ServerSentEvent> {
  for await (const summary of summaries)
    yield { event: "summary", data: viewJson(Summary, summary) };
}
