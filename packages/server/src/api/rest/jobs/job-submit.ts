/** POST /jobs and POST /jobs/bulk. */
import { type Static, Type } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";
import { AppError, type BadJob } from "../../../base/errors.ts";
import { BULK_JOBS_MAX, MESSAGE_BYTES_MAX } from "../../../base/limits.ts";
import { orNull, refTo } from "../../../base/schema.ts";
import type { JobSpec, SubmitResult } from "../../../engine/jobs/domain/job-spec.ts";
import { JOB_STATES } from "../../../engine/jobs/domain/job.ts";
import type { HttpApp } from "../../http/app.ts";
import { acceptJson, memberOf, memberText } from "../../http/json-body.ts";
import { compileShape } from "../../http/shape.ts";
import { payloadText } from "../../values/body-payloads.ts";
import { refusals } from "../refusals.ts";
import { closed, routesOf } from "../route.ts";
import { listCompiler, readList } from "./bulk-items.ts";
import { inStoredForm } from "../../../requests/job-spec-message.ts";
import { wantsReferences } from "../../values/inline-values.ts";
import { JobBody, jobSpecOf } from "./job-body.ts";
import { requestId, writeOnce, type Repeatable } from "./receipts.ts";

export const Submitted = Type.Object(
  {
    id: Type.String({ format: "uuid" }),
    state: Type.String({ enum: JOB_STATES, description: "State at acceptance." }),
    isDuplicate: Type.Boolean({
      description: "True if an idempotency key or a unique key matched an existing job.",
    }),
    warning: orNull(
      Type.String({
        description:
          "Why the job will wait, when no connected worker serves it. Of several jobs with one queue and task " +
          "only the first has it.",
      }),
    ),
  },
  { $id: "Submitted" },
);

/** Items are checked one by one in the handler, so that every bad one is reported with its index. */
const BulkBody = closed({
  jobs: Type.Unsafe<readonly unknown[]>({
    type: "array",
    minItems: 1,
    maxItems: BULK_JOBS_MAX,
    items: refTo(JobBody),
  }),
  requestId,
});

export function submitRoutes(app: HttpApp): void {
  routesOf(app, "jobs")("POST /jobs", {
    operationId: "submitJob",
    summary: "Submits a job",
    description:
      "Responds after the commit: 201, or 200 if a key matched an existing job. The " +
      "header Idempotency-Key does the same as the property idempotencyKey.",
    calls: ["submit"],
    repeat: { hasReceipt: true },
    body: closed({ ...JobBody.properties, requestId }),
    response: {
      200: refTo(Submitted),
      201: refTo(Submitted),
      ...refusals(400, 409, 413, 415, 429),
    },
    handler: async (request, reply) => {
      const body = withIdempotencyKey(request, request.body);
      const spec = { ...jobSpecOf(body, memberText(request, "input")), ...traceOf(request) };
      const [result] = await submit(request, [spec]);
      if (result === undefined) throw new Error("submit answered one job with no result");
      return reply
        .code(result.isDuplicate ? 200 : 201)
        .header("location", `/api/v1/jobs/${result.jobId}`)
        .send(submittedOf(result));
    },
  });

  void app.register(async (scope: HttpApp) => {
    // An input is nested three levels deep: in the body, its array and a job.
    acceptJson(scope, 3);
    scope.post(
      "/jobs/bulk",
      {
        bodyLimit: MESSAGE_BYTES_MAX,
        validatorCompiler: listCompiler("jobs", { minItems: 1, maxItems: BULK_JOBS_MAX }),
        config: { calls: ["submit"], isBulk: true, repeat: { hasReceipt: true } },
        schema: {
          operationId: "submitJobs",
          summary: "Submits 1 to 10,000 jobs atomically",
          description:
            "Every invalid job is reported with its index in details.items of a bulk_rejected problem; " +
            "then none is accepted. A single invalid job returns its own error.",
          tags: ["jobs"],
          body: BulkBody,
          response: {
            201: Type.Object({
              jobs: Type.Array(refTo(Submitted), { description: "In the order of the request." }),
            }),
            ...refusals(400, 409, 413, 415, 429),
          },
        },
      },
      async (request, reply) => {
        if (request.headers["idempotency-key"] !== undefined) {
          throw new AppError(
            "invalid_argument",
            "the header Idempotency-Key is about one job; give each job of a bulk call its " +
              "idempotencyKey instead",
          );
        }
        const list = { name: "jobs", text: request.bodyText } as const;
        const { specs, unread } = readList(request.body.jobs, list, isJobBody, (job, exact) =>
          jobSpecOf(job, payloadText(request, memberOf(exact, "input"))),
        );
        const trace = traceOf(request);
        const results = await submit(
          request,
          trace === undefined ? specs : specs.map((spec) => ({ ...spec, ...trace })),
          unread,
        );
        return reply.code(201).send({ jobs: results.map(submittedOf) });
      },
    );
  });
}

function submit(
  request: Repeatable & Pick<FastifyRequest, "operations" | "headers">,
  given: readonly JobSpec[],
  unread?: readonly BadJob[],
): Promise<readonly SubmitResult[]> {
  const { operations } = request;
  const specs = wantsReferences(request) ? given.map(inStoredForm) : given;
  return writeOnce(request, {
    write: (receiptId) => operations.submit(specs, unread, receiptId),
    recover: (receiptId) => operations.submitRecover(receiptId),
  });
}

const isJobBody = compileShape<JobBody>(JobBody);

/** The caller's span, to which its jobs belong, and the job whose handler makes the call. */
export function traceOf({
  headers,
}: FastifyRequest): Pick<JobSpec, "traceParent" | "startedBy"> | undefined {
  const { traceparent: traceParent, "baton-started-by": startedBy } = headers;
  if ((traceParent ?? startedBy) === undefined) return undefined;
  return {
    ...(typeof traceParent === "string" && { traceParent }),
    ...(typeof startedBy === "string" && { startedBy }),
  };
}

function withIdempotencyKey(request: FastifyRequest, body: JobBody): JobBody {
  const key = idempotencyHeader(request);
  if (key === undefined) return body;
  if (
    body.idempotencyKey !== undefined &&
    body.idempotencyKey !== null &&
    body.idempotencyKey !== key
  ) {
    throw new AppError(
      "invalid_argument",
      "the header Idempotency-Key and the property idempotencyKey must be equal, got " +
        `${JSON.stringify(key)} and ${JSON.stringify(body.idempotencyKey)}`,
      { field: "idempotencyKey" },
    );
  }
  return { ...body, idempotencyKey: key };
}

function idempotencyHeader({ headers, raw }: FastifyRequest): string | undefined {
  const header = headers["idempotency-key"];
  if (header === undefined) return undefined;
  // Node joins repeated headers with commas, which would produce a key that the caller never sent.
  const count = raw.rawHeaders.filter((name) => name.toLowerCase() === "idempotency-key").length;
  if (count > 1) {
    throw new AppError("invalid_argument", `expected one header Idempotency-Key, got ${count}`, {
      field: "idempotencyKey",
    });
  }
  const key = String(header);
  // Node decodes headers as Latin-1. A non-ASCII key in the header would therefore differ from the same key in the body.
  if (/[^\u0000-\u007f]/.test(key)) {
    throw new AppError(
      "invalid_argument",
      "the header Idempotency-Key must be ASCII; give other text in the property idempotencyKey",
      { field: "idempotencyKey" },
    );
  }
  return key;
}

function submittedOf(result: SubmitResult): Static<typeof Submitted> {
  const { jobId: id, state, isDuplicate, warning } = result;
  return { id, state, isDuplicate, warning: warning ?? null };
}
