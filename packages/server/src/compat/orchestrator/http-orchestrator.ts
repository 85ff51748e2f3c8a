/** `POST /job` and `GET /job/{id}`, for clients of the orchestrator whose gRPC service is `orchestrator.Orchestrator`. */
import { Type } from "@fastify/type-provider-typebox";
import type { HttpApp } from "../../api/http/app.ts";
import { memberOf } from "../../api/http/json-body.ts";
import { textOf } from "../../api/http/view-json.ts";
import { withJsonMembers } from "../../api/rest/jobs/job-json.ts";
import { traceOf } from "../../api/rest/jobs/job-submit.ts";
import { refusals } from "../../api/rest/refusals.ts";
import type { Operations } from "../../app/operations.ts";
import { PULL_QUEUE, PULL_SILENT_MS_MAX } from "../../app/domain/pull-queue.ts";
import { ignoring } from "../../base/errors.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import type { JobSpec } from "../../engine/jobs/domain/job-spec.ts";
import type { JobState } from "../../engine/jobs/domain/job.ts";
import type { JobView } from "../../engine/jobs/domain/job-view.ts";
import { plainJobId } from "../master/pulled-jobs.ts";
import { submitDefining } from "../submit-defining.ts";

const STATUSES = ["queued", "in_progress", "completed", "failed", "not_found"] as const;
type Status = (typeof STATUSES)[number];

const STATUS_OF = {
  waiting: "queued",
  scheduled: "queued",
  queued: "queued",
  running: "in_progress",
  succeeded: "completed",
  dead: "failed",
  cancelled: "failed",
} as const satisfies Record<JobState, Status>;

export const OrchestratorJobStatus = Type.Object(
  {
    job_id: Type.String(),
    status: Type.Enum(STATUSES, { type: "string" }),
    result: Type.Unknown({ description: "null until completed." }),
  },
  { $id: "OrchestratorJobStatus" },
);

export function orchestratorDoor(app: HttpApp): void {
  app.post(
    "/job",
    {
      schema: {
        summary: "Submits a job (orchestrator.Orchestrator compatibility)",
        description: "The task's input is the array args.",
        tags: ["compatibility"],
        body: Type.Object(
          { task: Type.String(), args: Type.Optional(Type.Array(Type.Unknown())) },
          { additionalProperties: false },
        ),
        response: {
          201: Type.Object({ job_id: Type.String() }),
          ...refusals(400, 413, 415, 429),
        },
      },
    },
    async (request, reply) => {
      const args = memberOf(exactJson(request.body, request.bodyText), "args");
      const { task } = request.body;
      const input = JSON.stringify(args ?? []);
      const spec = { task, input, ...traceOf(request) };
      const jobId = await submitOrchestratorJob(request.operations, spec);
      return reply.code(201).header("location", `/job/${jobId}`).send({ job_id: jobId });
    },
  );

  app.get(
    "/job/:id",
    {
      schema: {
        summary: "Returns a job's status (orchestrator.Orchestrator compatibility)",
        tags: ["compatibility"],
        params: Type.Object({ id: Type.String() }),
        response: {
          200: textOf(OrchestratorJobStatus),
          404: textOf(OrchestratorJobStatus),
          ...refusals(400),
        },
      },
    },
    async (request, reply) => {
      const job = await jobOrUndefined(request.operations, plainJobId(request.params.id));
      // Clients of this surface read `status`, which for them covers an unknown id too.
      void reply.code(job === undefined ? 404 : 200).type("application/json");
      return reply.send(statusJson(request.params.id, statusOf(job), job?.result));
    },
  );
}

/** The orchestrator's default of `retry.max_attempts`. */
const FALLBACK = { maxAttempts: 3 };

/** @returns the id of the job. One whose task is new or has no worker goes to a worker that pulls, see pull-queue.ts. */
export async function submitOrchestratorJob(
  operations: Operations,
  spec: JobSpec,
): Promise<string> {
  const definition = { queue: PULL_QUEUE, heartbeatTimeoutMs: PULL_SILENT_MS_MAX };
  const job = { ...spec, tags: [PULL_QUEUE], fallback: FALLBACK };
  return (await submitDefining(operations, job, definition)).jobId;
}

/** In the orchestrator's words. */
export function statusOf(job: JobView | undefined): Status {
  return job === undefined ? "not_found" : STATUS_OF[job.state];
}

export async function jobOrUndefined(
  operations: Operations,
  jobId: string,
): Promise<JobView | undefined> {
  return operations.jobGet(jobId).catch(ignoring("job_not_found"));
}

function statusJson(jobId: string, status: Status, result: string | undefined): string {
  return withJsonMembers({ job_id: jobId, status }, { result: result ?? "null" });
}
