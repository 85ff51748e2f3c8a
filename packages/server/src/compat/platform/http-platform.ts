/**
 * For clients of the job platform: `POST /api/jobs` and `GET /api/job-status/{id}`. A cron job is a schedule; its id here is
 * the schedule's name, and its status that of its latest tick. Jobs that depend on each other are a run, whose id and status
 * stand for all of them.
 */
import { Type } from "@fastify/type-provider-typebox";
import type { HttpApp } from "../../api/http/app.ts";
import { textOf } from "../../api/http/view-json.ts";
import { withJsonMembers } from "../../api/rest/jobs/job-json.ts";
import { traceOf } from "../../api/rest/jobs/job-submit.ts";
import { refusals } from "../../api/rest/refusals.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { orNull } from "../../base/schema.ts";
import type { JobState } from "../../engine/jobs/domain/job.ts";
import type { JobView } from "../../engine/jobs/domain/job-view.ts";
import type { RunView } from "../../workflows/runs/domain/run-view.ts";
import { dagStatusJson, type PlatformStatus } from "./platform-dag.ts";
import { PlatformRequest, takeRequest } from "./platform-request.ts";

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
          "name is the task, payload its input. schedule is the start time, or the expression of a cron job or a " +
          "recurring DAG. With type dag, jobs start when their dependencies have succeeded, and name is only a label.",
        tags: ["compatibility"],
        body: PlatformRequest,
        response: {
          201: Type.Object({
            job_id: Type.String(),
            status: Type.Enum(STATUSES, { type: "string" }),
            warnings: Type.Optional(Type.Array(Type.String())),
          }),
          ...refusals(400, 404, 409, 413, 415, 429),
        },
      },
    },
    async (request, reply) => {
      const { id, warnings } = await takeRequest(
        request.operations,
        request,
        traceOf(request) ?? {},
      );
      return reply
        .code(201)
        .header("location", `/api/job-status/${encodeURIComponent(id)}`)
        .send({
          job_id: id,
          status: "Pending",
          ...(warnings.length > 0 && { warnings: [...warnings] }),
        });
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
      const jobId = isUuid(id) ? id : await latestJobId(request.operations, id);
      const job = jobId === undefined ? undefined : await jobOrRun(request.operations, jobId);
      if (job !== undefined && "steps" in job) {
        return reply.type("application/json").send(dagStatusJson(id, job));
      }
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

/** The job or run of a schedule's latest tick that has one. @throws AppError schedule_not_found */
async function latestJobId(operations: Operations, schedule: string): Promise<string | undefined> {
  const { items } = await operations.tickList({ schedule });
  return items.find((tick) => tick.jobState !== undefined)?.jobId;
}
