/**
 * For clients of the job platform: `POST /api/jobs` and `GET /api/job-status/{id}`. A cron job is a schedule whose name is its
 * task's; its id here is that name, and its status that of the job of its latest tick. Jobs that depend on each other are a
 * run, whose id and status stand for all of them.
 */
import { Type } from "@fastify/type-provider-typebox";
import type { HttpApp } from "../../api/http/app.ts";
import { memberOf } from "../../api/http/json-body.ts";
import { textOf } from "../../api/http/view-json.ts";
import { parseOptionalInstant } from "../../api/rest/instant.ts";
import { withJsonMembers } from "../../api/rest/jobs/job-json.ts";
import { refusals } from "../../api/rest/refusals.ts";
import type { Operations } from "../../app/operations.ts";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import { optional, orNull } from "../../base/schema.ts";
import type { JobState } from "../../engine/domain/job.ts";
import type { JobView } from "../../engine/domain/views/job-view.ts";
import type { RunView } from "../../workflows/domain/run-view.ts";
import { DagJobs, dagStatusJson, startDag, type PlatformStatus } from "./platform-dag.ts";

const STATUSES = ["Pending", "In-Progress", "Completed", "Failed"] as const;

const STATUS_OF = {
  waiting: "Pending",
  scheduled: "Pending",
  queued: "Pending",
  running: "In-Progress",
  succeeded: "Completed",
  dead: "Failed",
  cancelled: "Failed",
} as const satisfies Record<JobState, PlatformStatus>;

const TYPES: Readonly<Record<string, "one-time" | "cron" | "dag">> = {
  "one-time": "one-time",
  once: "one-time",
  cron: "cron",
  dag: "dag",
};

export const PlatformJobStatus = Type.Object(
  {
    job_id: Type.String(),
    name: Type.String(),
    status: Type.Enum(STATUSES, { type: "string" }),
    error: orNull(Type.String()),
    result: Type.Optional(Type.Unknown()),
    jobs: Type.Optional(
      Type.Array(
        Type.Object({
          name: Type.String(),
          job_id: orNull(Type.String()),
          status: Type.Enum(STATUSES, { type: "string" }),
          error: orNull(Type.String()),
        }),
        { description: "Only for type dag." },
      ),
    ),
  },
  { $id: "PlatformJobStatus" },
);

export function platformDoor(app: HttpApp): void {
  app.post(
    "/api/jobs",
    {
      schema: {
        summary: "Submits a one-time job, a cron job or a DAG (compatibility API)",
        description:
          "name is the task, payload its input. schedule is the start time, or the expression of a cron job, which a " +
          "repeated call replaces. With type dag, jobs start when their dependencies have succeeded, and name is only a label.",
        tags: ["compatibility"],
        body: Type.Object(
          {
            name: Type.String({ description: "Task name; any label for type dag." }),
            type: optional(Type.String({ description: "one-time (default), cron or dag." })),
            schedule: optional(
              Type.String({
                description: "RFC 3339 with an offset, or a cron expression such as 0 9 * * 1-5.",
              }),
            ),
            priority: optional(Type.Integer({ description: "Higher first. Default: 0." })),
            payload: Type.Optional(Type.Unknown({ description: "Any JSON. Absent: null." })),
            jobs: Type.Optional(DagJobs),
          },
          { additionalProperties: false },
        ),
        response: {
          201: Type.Object({
            job_id: Type.String(),
            status: Type.Enum(STATUSES, { type: "string" }),
            warnings: Type.Optional(Type.Array(Type.String())),
          }),
          ...refusals(400, 413, 415, 429),
        },
      },
    },
    async (request, reply) => {
      const { name, schedule, priority, jobs } = request.body;
      const type = typeOf(request.body.type ?? "one-time");
      const body = exactJson(request.body, request.bodyText);
      const payload = memberOf(body, "payload");
      refuseUnfitting(type, schedule, jobs);
      if (type === "dag") {
        const id = await startDag(request.operations, {
          name,
          priority: priority ?? undefined,
          jobs: jobs ?? [],
          body,
        });
        return reply
          .code(201)
          .header("location", `/api/job-status/${id}`)
          .send({ job_id: id, status: "Pending" });
      }
      if (type === "cron") {
        const { warnings } = await request.operations
          .schedulePut({
            name,
            rule: { cron: schedule ?? "" },
            job: {
              task: name,
              input: JSON.stringify(payload ?? null),
              priority: priority ?? undefined,
            },
          })
          .catch((error: unknown) => {
            throw inThisDoorsWords(error);
          });
        return reply
          .code(201)
          .header("location", `/api/job-status/${encodeURIComponent(name)}`)
          .send({
            job_id: name,
            status: "Pending",
            ...(warnings.length > 0 && { warnings: [...warnings] }),
          });
      }
      const [result] = await request.operations.submit([
        {
          task: name,
          input: JSON.stringify(payload ?? null),
          priority: priority ?? undefined,
          runAt: parseOptionalInstant("schedule", schedule),
        },
      ]);
      if (result === undefined) throw new Error("submit answered one job with no result");
      return reply
        .code(201)
        .header("location", `/api/job-status/${result.jobId}`)
        .send({ job_id: result.jobId, status: "Pending" });
    },
  );

  app.get(
    "/api/job-status/:id",
    {
      schema: {
        summary: "Returns a job's status (compatibility API)",
        tags: ["compatibility"],
        params: Type.Object({ id: Type.String() }),
        response: { 200: textOf(PlatformJobStatus), ...refusals(400, 404) },
      },
    },
    async (request, reply) => {
      const { id } = request.params;
      const found = isUuid(id) ? await jobOrRun(request.operations, id) : undefined;
      if (found !== undefined && "steps" in found) {
        return reply.type("application/json").send(dagStatusJson(found));
      }
      const job = found ?? (await latestJob(request.operations, id));
      if (job === undefined) {
        const waiting = { job_id: id, name: id, status: "Pending", error: null };
        return reply.type("application/json").send(JSON.stringify(waiting));
      }
      const status: PlatformStatus = STATUS_OF[job.state];
      const fields = { job_id: id, name: job.task, status, error: job.error?.message ?? null };
      return reply.type("application/json").send(withJsonMembers(fields, { result: job.result }));
    },
  );
}

/** Ids of jobs and of runs look the same. @throws AppError job_not_found */
async function jobOrRun(operations: Operations, id: string): Promise<JobView | RunView> {
  try {
    return await operations.jobGet(id);
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== "job_not_found") throw error;
    return operations.runGet(id).catch((reason: unknown) => {
      throw reason instanceof AppError && reason.code === "run_not_found" ? error : reason;
    });
  }
}

/** @throws AppError invalid_argument: what would have no effect */
function refuseUnfitting(type: string, schedule: unknown, jobs: unknown): void {
  const isDag = type === "dag";
  if (isDag && !Array.isArray(jobs)) {
    throw new AppError("invalid_argument", "jobs is missing: a dag needs its jobs", {
      field: "jobs",
    });
  }
  const [field, value] = isDag ? (["schedule", schedule] as const) : (["jobs", jobs] as const);
  if (value === undefined || value === null) return;
  throw new AppError("invalid_argument", `${field} must be absent for type ${type}`, { field });
}

/** Names the fields as the caller did. */
function inThisDoorsWords(error: unknown): unknown {
  if (!(error instanceof AppError) || error.code !== "invalid_argument") return error;
  const message = error.message
    .replaceAll("rule.cron[0]", "schedule")
    .replaceAll("job.input", "payload")
    .replaceAll("job.", "");
  return new AppError(error.code, message, { field: "schedule" }, { cause: error });
}

/** The job of a schedule's latest tick that ran. @throws AppError schedule_not_found */
async function latestJob(operations: Operations, schedule: string): Promise<JobView | undefined> {
  const { items } = await operations.tickList({ schedule });
  const jobId = items.find((tick) => tick.jobState !== undefined)?.jobId;
  return jobId === undefined ? undefined : operations.jobGet(jobId);
}

/** @throws AppError invalid_argument */
function typeOf(text: string): "one-time" | "cron" | "dag" {
  const type = TYPES[text.toLowerCase()];
  if (type !== undefined) return type;
  throw new AppError(
    "invalid_argument",
    `type must be one-time, cron or dag, got ${JSON.stringify(cutText(text, 80))}`,
    { field: "type" },
  );
}
