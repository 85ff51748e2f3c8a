/** Looking at jobs: one, many, its result, its attempts, its log. */
import { Type } from "@fastify/type-provider-typebox";
import { forDisplay } from "../../../app/display.ts";
import type { Operations } from "../../../app/operations.ts";
import {
  LOG_LIST_LIMIT_DEFAULT,
  LOG_LIST_LIMIT_MAX,
  RESULT_WAIT_MS_MAX,
  SEARCH_MS_MAX,
} from "../../../base/limits.ts";
import type { Page } from "../../../base/page.ts";
import { optional, resource } from "../../../base/schema.ts";
import { isFinal } from "../../../engine/jobs/domain/job.ts";
import {
  Attempt,
  JobPage,
  JobResult,
  JobWithAttempts,
  LogPage,
  State,
  type JobView,
} from "../../../engine/jobs/domain/job-view.ts";
import type { HttpApp } from "../../http/app.ts";
import type { RouteOptions } from "../../http/routes.ts";
import { sharedRead } from "../../http/shared-read.ts";
import { listOf, textOf, viewJson, viewOf } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { linkNext, paging, routesOf } from "../route.ts";
import { JobBody, jobBodyText } from "./job-body.ts";
import { filterOfQuery, listQuery } from "./job-filter.ts";
import { withJsonInput } from "./job-json.ts";

export const JobParams = Type.Object({
  id: Type.String({ format: "uuid", description: "A job's UUID." }),
});
export function jobRoutes(app: HttpApp, { longRequests }: RouteOptions): void {
  const route = routesOf(app, "jobs");
  route("GET /jobs", {
    operationId: "listJobs",
    summary: "Lists jobs, newest first",
    description: "Payloads are omitted unless requested. The Link header points to the next page.",
    query: {
      ...listQuery,
      ...paging(),
      includePayloads: Type.Optional(Type.Boolean()),
      searchMs: Type.Optional(
        Type.Integer({
          minimum: 1,
          maximum: SEARCH_MS_MAX,
          description: `Search timeout, after which partial results are returned. Default: ${SEARCH_MS_MAX}.`,
        }),
      ),
    },
    response: { 200: textOf(JobPage), ...refusals(400) },
    handler: async (request, reply) => {
      const { limit, cursor, includePayloads, searchMs } = request.query;
      const filter = filterOfQuery(request.query);
      const page = await forDisplay(request.operations).jobList({
        filter,
        limit,
        cursor,
        includePayloads,
        searchMs,
        shared: sharedRead(request),
      });
      linkNext(reply, page.nextCursor);
      return reply.type("application/json").send(jobPageText(page));
    },
  });

  route("GET /jobs/find", {
    operationId: "findJob",
    summary: "Finds the job of a task that holds a key",
    description: "Takes exactly one key. Both fields are null if no job of the task holds it.",
    calls: ["jobFind"],
    query: {
      task: Type.String(),
      uniqueKey: Type.Optional(Type.String({ description: "Finds the unfinished job." })),
      idempotencyKey: Type.Optional(
        Type.String({ description: "Finds the job, finished or not, while the key is kept." }),
      ),
      debounceKey: Type.Optional(
        Type.String({ description: "Finds the latest job of the key, if it is unfinished." }),
      ),
    },
    response: {
      200: viewOf(
        resource({ jobId: optional(Type.String({ format: "uuid" })), state: optional(State) }),
      ),
      ...refusals(400),
    },
    handler: ({ query, operations }) => operations.jobFind(query),
  });

  route("GET /jobs/:id", {
    operationId: "getJob",
    summary: "One job with its payloads and attempts",
    params: JobParams,
    response: { 200: viewOf(JobWithAttempts), ...refusals(400, 404) },
    handler: async (request) => {
      const { id } = request.params;
      const [job, attempts] = await Promise.all([
        request.operations.jobGet(id),
        request.operations.attemptList(id),
      ]);
      return { ...withJsonInput(job), attempts };
    },
  });

  route("GET /jobs/:id/spec", {
    operationId: "getJobSpec",
    summary: "Returns a request body that resubmits the job",
    description:
      "Includes all options except the start time and the idempotency key. Options that the job did not set have " +
      "the task's defaults at submit time. Edit it and send it to POST /jobs.",
    params: JobParams,
    response: { 200: textOf(JobBody), ...refusals(400, 404) },
    handler: async (request, reply) => {
      const spec = await request.operations.jobSpecGet(request.params.id);
      return reply.type("application/json").send(jobBodyText(spec));
    },
  });

  route("GET /jobs/:id/result", {
    operationId: "getJobResult",
    summary: "Returns the result of a job",
    description: "200 if the job is in a final state; 202 if it has not finished within waitMs.",
    params: JobParams,
    query: {
      waitMs: Type.Optional(
        Type.Integer({
          minimum: 0,
          maximum: RESULT_WAIT_MS_MAX,
          description: "How long to wait for the end of the job. Default: 0.",
        }),
      ),
    },
    response: { 200: viewOf(JobResult), 202: viewOf(JobResult), ...refusals(400, 404, 429) },
    handler: async (request, reply) => {
      const { id } = request.params;
      let job = await request.operations.jobGet(id);
      const waitMs = request.query.waitMs ?? 0;
      if (!isFinal(job.state) && waitMs > 0) {
        using wait = longRequests.open(reply.raw);
        const signal = AbortSignal.any([wait.signal, AbortSignal.timeout(waitMs)]);
        job = await waitForEnd(request.operations, job, signal);
      }
      return reply.code(isFinal(job.state) ? 200 : 202).send(job);
    },
  });

  route("GET /jobs/:id/attempts", {
    operationId: "listAttempts",
    summary: "Attempts of a job, oldest first",
    params: JobParams,
    response: {
      200: listOf(Attempt),
      ...refusals(400, 404),
    },
    handler: async ({ params, operations }) => ({ items: await operations.attemptList(params.id) }),
  });

  route("GET /jobs/:id/logs", {
    operationId: "listLogs",
    summary: "Lists a job's log lines, oldest first",
    params: JobParams,
    query: {
      attempt: Type.Optional(Type.Integer({ minimum: 1, description: "Absent: all attempts." })),
      ...paging(LOG_LIST_LIMIT_DEFAULT, LOG_LIST_LIMIT_MAX),
    },
    response: { 200: viewOf(LogPage), ...refusals(400, 404) },
    handler: ({ params, query, operations }) => operations.logList({ jobId: params.id, ...query }),
  });
}

/** Several callers can share one read of a page of jobs. Its JSON text is cached, so that it is also written only once. */
const pageTexts = new WeakMap<object, string>();

function jobPageText(page: Page<JobView>): string {
  const known = pageTexts.get(page);
  if (known !== undefined) return known;
  const text = viewJson(JobPage, { ...page, items: page.items.map(withJsonInput) });
  pageTexts.set(page, text);
  return text;
}

/** Waits until the job has ended, and returns it. If the signal aborts first, returns the job as it was last seen. */
async function waitForEnd(
  operations: Operations,
  job: JobView,
  signal: AbortSignal,
): Promise<JobView> {
  let latest = job;
  try {
    for await (const view of operations.watchJob(job.id, signal)) latest = view;
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return latest;
}
