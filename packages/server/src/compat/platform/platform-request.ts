/** The job platform's request for a one-time job, a cron job or a DAG. It arrives at `POST /api/jobs`, or as a message of Kafka. */
import { Type, type Static } from "typebox";

import { memberOf } from "../../api/http/json-body.ts";
import type { Operations } from "../../app/operations.ts";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import { optional } from "../../base/schema.ts";
import type { JobSpec } from "../../engine/jobs/domain/job-spec.ts";
import { parseOptionalInstant } from "../../requests/instant.ts";
import { submitDefining } from "../submit-defining.ts";
import { putCron } from "./platform-cron.ts";
import { DagJobs, keepDag, startDag } from "./platform-dag.ts";

const TYPES = new Map<string, "one-time" | "cron" | "dag">([
  ["one-time", "one-time"],
  ["once", "one-time"],
  ["cron", "cron"],
  ["dag", "dag"],
]);

export const PlatformRequest = Type.Object(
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
);
export type PlatformRequest = Static<typeof PlatformRequest>;

/**
 * Submits the job, starts the DAG, or saves the schedule.
 *
 * @param origin for a job or a run. A schedule needs no key, because saving it again changes nothing
 * @returns the id of the job, run or schedule
 * @throws AppError invalid_argument, invalid_workflow, schedule_not_found, change_refused
 */
export async function takeRequest(
  operations: Operations,
  request: { readonly body: PlatformRequest; readonly bodyText: string },
  origin: Pick<JobSpec, "traceParent" | "startedBy" | "idempotencyKey">,
): Promise<{ readonly id: string; readonly warnings: readonly string[] }> {
  const { name, schedule, jobs } = request.body;
  const priority = request.body.priority ?? undefined;
  const jobId = request.body.job_id ?? undefined;
  const type = typeOf(request.body.type ?? "one-time");
  const body = exactJson(request.body, request.bodyText);
  const payload = memberOf(body, "payload") ?? null;
  // No cron expression begins like a date.
  const isRecurring = type === "cron" || (type === "dag" && !/^(\d{4}-|$)/.test(schedule ?? ""));
  refuseUnfitting(type, jobs, isRecurring ? undefined : jobId);
  const dag = jobs && { name, priority, jobs, body };
  if (isRecurring) {
    return putCron(operations, {
      name,
      jobId,
      onConflict: request.body.on_conflict ?? undefined,
      cron: schedule ?? "",
      task: dag ? await keepDag(operations, dag) : name,
      priority: dag ? undefined : priority,
      payload,
    });
  }
  const runAt = parseOptionalInstant("schedule", schedule);
  const start = { input: JSON.stringify(payload), ...(runAt && { runAt }), ...origin };
  if (dag) return { id: await startDag(operations, dag, start), warnings: [] };
  const { jobId: id, warning } = await submitDefining(
    operations,
    { task: name, priority, ...start },
    {},
  );
  return { id, warnings: warning === undefined ? [] : [warning] };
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
