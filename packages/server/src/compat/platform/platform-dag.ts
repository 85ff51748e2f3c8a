/** Jobs that depend on each other, as clients of the job platform send them: a run of a workflow that is sent with it. */
import { Type } from "typebox";
import { memberOf } from "../../api/http/json-body.ts";
import { withJsonMembers } from "../../api/rest/jobs/job-json.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { optional } from "../../base/schema.ts";
import type { RunRequest } from "../../workflows/runs/domain/run-request.ts";
import type { StepState } from "../../workflows/runs/domain/run-state.ts";
import type { RunOutcome, RunView } from "../../workflows/runs/domain/run-view.ts";
import { withHash } from "./platform-cron.ts";

export type PlatformStatus = "Pending" | "In-Progress" | "Completed" | "Failed";

const STATUS_OF_RUN = {
  running: "In-Progress",
  succeeded: "Completed",
  failed: "Failed",
  cancelled: "Failed",
} as const satisfies Record<RunOutcome, PlatformStatus>;

const STATUS_OF_STEP = {
  pending: "Pending",
  running: "In-Progress",
  succeeded: "Completed",
  failed: "Failed",
  ignored: "Failed",
  skipped: "Completed",
  blocked: "Failed",
  cancelled: "Failed",
} as const satisfies Record<StepState, PlatformStatus>;

export const DagJobs = Type.Array(
  Type.Object(
    {
      name: Type.String({ description: "In the graph: letters, digits, _ and -." }),
      task: optional(Type.String({ description: "Default: the name." })),
      needs: optional(
        Type.Array(Type.String(), {
          description: "Names of the jobs that must succeed before it.",
        }),
      ),
      priority: optional(Type.Integer({ description: "Default: that of the graph." })),
      payload: Type.Optional(
        Type.Unknown({ description: "Any JSON. ${a.output} is the result of the job a." }),
      ),
    },
    { additionalProperties: false },
  ),
  { description: "Only for type dag." },
);

export interface DagRequest {
  readonly name: string;
  readonly priority: number | undefined;
  readonly jobs: readonly {
    readonly name: string;
    readonly task?: string | null;
    readonly needs?: readonly string[] | null;
    readonly priority?: number | null;
  }[];
  /** The body with its numbers as they were sent. */
  readonly body: unknown;
}

/** Starts the jobs. @returns the id of the run. @throws AppError invalid_workflow */
export async function startDag(
  operations: Operations,
  dag: DagRequest,
  start: Pick<RunRequest, "input" | "runAt" | "traceParent" | "idempotencyKey">,
): Promise<string> {
  const { runId } = await operations
    .runStart({ definition: definitionOf(dag), ...start })
    .catch((error: unknown) => {
      throw inWordsOfJobs(error, dag);
    });
  return runId;
}

/** Stores the jobs as a workflow that replaces no other one. @returns the task by which a schedule starts it */
export async function keepDag(operations: Operations, dag: DagRequest): Promise<string> {
  const { name, steps } = definitionOf(dag);
  const kept = await operations
    .workflowPut({ name: withHash(name, steps), steps })
    .catch((error: unknown) => {
      throw inWordsOfJobs(error, dag);
    });
  return `workflow:${kept.name}`;
}

function definitionOf(request: DagRequest): { readonly name: string; readonly steps: object } {
  const { name, jobs, body } = request;
  const names = jobs.map((job) => job.name);
  const twice = names.findIndex((one, index) => names.indexOf(one) !== index);
  if (twice >= 0) {
    const message = `jobs[${twice}].name must be unique, got ${JSON.stringify(names[twice])} again`;
    throw new AppError("invalid_argument", message, { field: `jobs[${twice}].name` });
  }
  const given = memberOf(body, "jobs");
  const steps = jobs.map(({ name: step, task, needs, priority }, index) => {
    const payload: unknown = Array.isArray(given) ? memberOf(given[index], "payload") : null;
    const definition = {
      task: task ?? step,
      needs: needs ?? [],
      priority: priority ?? request.priority,
      input: payload ?? null,
    };
    return [step, definition] as const;
  });
  return { name, steps: Object.fromEntries(steps) };
}

/** The status of a run as JSON text, with that of its jobs. @param id of the run, or of its schedule */
export function dagStatusJson(id: string, run: RunView): string {
  const isDelayed = run.state === "running" && run.steps.every(({ state }) => state === "pending");
  const fields = {
    job_id: id,
    name: run.workflow,
    status: isDelayed ? "Pending" : STATUS_OF_RUN[run.state],
    error: run.error?.message ?? null,
    jobs: run.steps.map((step) => ({
      name: step.name,
      job_id: step.jobId ?? null,
      status: STATUS_OF_STEP[step.state],
      error: step.error?.message ?? null,
    })),
  };
  return withJsonMembers(fields, { result: run.output });
}

/** Names the fields as the caller did: `jobs[1].payload` instead of `steps.pay.input`. */
function inWordsOfJobs(error: unknown, { jobs }: DagRequest): unknown {
  const names = jobs.map(({ name }) => name);
  if (!(error instanceof AppError) || error.code !== "invalid_workflow") return error;
  const inJobs = (text: string): string =>
    text
      .replace(/^steps\.([\w-]+)/, (all, name: string) =>
        names.includes(name) ? `jobs[${names.indexOf(name)}]` : all,
      )
      .replace(/^(jobs\[\d+\])\.input/, "$1.payload");
  const problems = Array.isArray(error.details["problems"]) ? error.details["problems"] : [];
  return new AppError(
    error.code,
    inJobs(error.message),
    {
      problems: problems.map(({ field, message }: { field: string; message: string }) => ({
        field: inJobs(field),
        message: inJobs(message),
      })),
    },
    { cause: error },
  );
}
