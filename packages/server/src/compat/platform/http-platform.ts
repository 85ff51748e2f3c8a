/**
 * For clients of the job platform: `POST /api/jobs` and `GET /api/job-status/{id}`. A cron job is a schedule; its id here is
 * the schedule's name, and its status that of its latest tick. Jobs that depend on each other are a run, whose id and status
 * stand for all of them.
 */
import { Type } from "@fastify/type-provider-typebox";
import type { HttpApp } from "../../api/http/app.ts";
import { memberOf } from "../../api/http/json-body.ts";
import { textOf } from "../../api/http/view-json.ts";
import { parseOptionalInstant } from "../../requests/instant.ts";
import { withJsonMembers } from "../../api/rest/jobs/job-json.ts";
import { traceOf } from "../../api/rest/jobs/job-submit.ts";
import { refusals } from "../../api/rest/refusals.ts";
import type { Operations } from "../../app/operations.ts";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import { optional, orNull } from "../../base/schema.ts";
import type { JobState } from "../../engine/jobs/domain/job.ts";
import type { JobView } from "../../engine/jobs/domain/job-view.ts";
import type { RunView } from "../../workflows/runs/domain/run-view.ts";
import { submitDefining } from "../submit-defining.ts";
import { putCron } from "./platform-cron.ts";
import { DagJobs, dagStatusJson, keepDag, startDag, type PlatformStatus } from "./platform-dag.ts";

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

const TYPES = new Map<string, "one-time" | "cron" | "dag">([
  ["one-time", "one-time"],
  ["once", "one-time"],
  ["cron", "cron"],
  ["dag", "dag"],
]);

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
            job_id: optional(
              Type.String({ description: "The cron job or recurring DAG that this one replaces." }),
            ),
            on_conflict: optional(
              Type.Enum(["replace", "add"], {
                type: "string",
                description:
                  "What a cron job does to a different one of its name: replace, or add to run beside it. Absent: the request is refused.",
              }),
            ),
          },
          { additionalProperties: false },
        ),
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
      const { operations } = request;
      const { name, schedule, jobs } = request.body;
      const [priority, jobId] = [
        request.body.priority ?? undefined,
        request.body.job_id ?? undefined,
      ];
      const type = typeOf(request.body.type ?? "one-time");
      const body = exactJson(request.body, request.bodyText);
      const payload = memberOf(body, "payload") ?? null;
      // No cron expression begins like a date.
      const isRecurring =
        type === "cron" || (type === "dag" && !/^(\d{4}-|$)/.test(schedule ?? ""));
      refuseUnfitting(type, jobs, isRecurring ? undefined : jobId);
      const dag = jobs && { name, priority, jobs, body };
      const answer = (id: string, warnings: readonly string[] = []) =>
        reply
          .code(201)
          .header("location", `/api/job-status/${encodeURIComponent(id)}`)
          .send({
            job_id: id,
            status: "Pending",
            ...(warnings.length > 0 && { warnings: [...warnings] }),
          });
      if (isRecurring) {
        const task = dag ? await keepDag(operations, dag) : name;
        const cron = {
          name,
          jobId,
          onConflict: request.body.on_conflict ?? undefined,
          cron: schedule ?? "",
          task,
          priority: dag ? undefined : priority,
          payload,
        };
        const { id, warnings } = await putCron(operations, cron);
        return answer(id, warnings);
      }
      const runAt = parseOptionalInstant("schedule", schedule);
      const start = {
        input: JSON.stringify(payload),
        ...(runAt && { runAt }),
        ...traceOf(request),
      };
      if (dag) return answer(await startDag(operations, dag, start));
      const { jobId: id, warning } = await submitDefining(
        operations,
        { task: name, priority, ...start },
        {},
      );
      return answer(id, warning === undefined ? [] : [warning]);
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

/** @throws AppError invalid_argument: what would have no effect */
function refuseUnfitting(type: string, jobs: unknown, unusedJobId: string | undefined): void {
  const refuse = (field: string, rule: string): never => {
    throw new AppError("invalid_argument", `${field} ${rule}`, { field });
  };
  if (type === "dag" && jobs === undefined) refuse("jobs", "is missing: a dag needs its jobs");
  if (type === "one-time" && jobs !== undefined) refuse("jobs", "must be absent for type one-time");
  if (unusedJobId !== undefined) refuse("job_id", "must be absent without a cron expression");
}

/** The job or run of a schedule's latest tick that has one. @throws AppError schedule_not_found */
async function latestJobId(operations: Operations, schedule: string): Promise<string | undefined> {
  const { items } = await operations.tickList({ schedule });
  return items.find((tick) => tick.jobState !== undefined)?.jobId;
}

/** @throws AppError invalid_argument */
function typeOf(text: string): "one-time" | "cron" | "dag" {
  const type = TYPES.get(text.toLowerCase());
  if (type !== undefined) return type;
  throw new AppError(
    "invalid_argument",
    `type must be one-time, cron or dag, got ${JSON.stringify(cutText(text, 80))}`,
    { field: "type" },
  );
}
