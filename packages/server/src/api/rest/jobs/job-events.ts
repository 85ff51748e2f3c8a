/** Watching one job or the jobs of a filter, as server-sent events. */
import { Type, type TUnsafe } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";
import { AppError } from "../../../base/errors.ts";
import { isFinal } from "../../../engine/jobs/domain/job.ts";
import {
  Job,
  JobEvent,
  type EventPosition,
  type JobEventView,
  type JobView,
} from "../../../engine/jobs/domain/job-view.ts";
import type { HttpApp } from "../../http/app.ts";
import type { RouteOptions } from "../../http/routes.ts";
import { sendEvents, viewEvents, type ResumePoint, type ServerSentEvent } from "../../http/sse.ts";
import { viewJson } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { routesOf } from "../route.ts";
import { filterOfQuery, filterQuery } from "./job-filter.ts";
import { withJsonInput } from "./job-json.ts";
import { JobParams } from "./jobs.ts";

/** The answer of a route that sends events. @param data name of a schema of the document */
export function eventStream(name: string, data: string): TUnsafe<string> {
  return Type.Unsafe<string>({
    description: `Events named ${name}; the data of each is a ${data} of this document.`,
    content: { "text/event-stream": { schema: { type: "string" } } },
  });
}

export function jobEventRoutes(app: HttpApp, options: RouteOptions): void {
  const route = routesOf(app, "jobs");
  const { longRequests } = options;
  route("GET /jobs/:id/events", {
    operationId: "watchJob",
    summary: "Watches one job",
    description:
      "Server-sent events named `job`, each a whole job: its current state, then again after each " +
      "change, ending after its final state. A browser that reconnects after the end gets 204 and stops.",
    params: JobParams,
    response: {
      200: eventStream("job", "Job"),
      204: Type.Null({ description: "Last-Event-ID was the job's final event." }),
      ...refusals(400, 404, 429),
    },
    handler: async (request, reply) => {
      using watch = longRequests.open(reply.raw);
      const job = request.operations.watchJob(request.params.id, watch.signal);
      const views = job[Symbol.asyncIterator]();
      // The first view is awaited before anything is sent, so that an unknown job is a plain 404.
      const first = await views.next();
      if (first.done === true) return await reply.code(204).send(null);
      if (isFinal(first.value.state) && request.headers["last-event-id"] === idOf(first.value)) {
        await views.return?.();
        return await reply.code(204).send(null);
      }
      await sendEvents(reply, viewEvents(first.value, views, jobEvent), watch.signal, options);
      return await reply;
    },
  });

  route("GET /events", {
    operationId: "watchJobs",
    summary: "Streams the state changes of all jobs that match a filter",
    description:
      "Server-sent events named `job`, one for each change of a matching job's state, from now on, " +
      "or after a sequence number given as Last-Event-ID or afterSequence. A stream that fails ends " +
      "with an event named `problem`.",
    query: {
      ...filterQuery,
      afterSequence: Type.Optional(
        Type.Integer({
          minimum: 0,
          maximum: Number.MAX_SAFE_INTEGER,
          description: "Default: only new events. The Last-Event-ID header takes precedence.",
        }),
      ),
    },
    response: {
      200: eventStream("job", "JobEvent"),
      ...refusals(400, 429),
    },
    handler: async (request, reply) => {
      const filter = filterOfQuery(request.query);
      const afterSequence = lastSequence(request) ?? request.query.afterSequence;
      using watch = longRequests.open(reply.raw);
      const events = request.operations.watchEvents(filter, afterSequence, watch.signal, true);
      await sendEvents(reply, changeEvents(events), watch.signal, options);
      return await reply;
    },
  });
}

function jobEvent(job: JobView): ServerSentEvent {
  return { event: "job", id: idOf(job), data: viewJson(Job, withJsonInput(job)) };
}

async function* changeEvents(
  events: AsyncIterable<JobEventView | EventPosition>,
): AsyncGenerator<ServerSentEvent | ResumePoint> {
  for await (const event of events) {
    const id = String(event.sequence);
    yield event.jobId === undefined
      ? { id }
      : { event: "job", id, data: viewJson(JobEvent, event) };
  }
}

/** The event id of a job's state. It includes the attempt, so that a job which was redriven and has died again gets a new id. */
function idOf(job: JobView): string {
  return `${job.attempt}.${job.state}`;
}

function lastSequence(request: FastifyRequest): number | undefined {
  const header = request.headers["last-event-id"];
  if (header === undefined) return undefined;
  const sequence = /^\d{1,16}$/.test(String(header)) ? Number(header) : Number.NaN;
  if (Number.isSafeInteger(sequence)) return sequence;
  throw new AppError(
    "invalid_argument",
    `Last-Event-ID must be the sequence number of an event, got ${JSON.stringify(header)}`,
  );
}
