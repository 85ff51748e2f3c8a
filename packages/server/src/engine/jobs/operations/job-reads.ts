/** Operations that show one job: its row, its spec, its attempts, its log, and its changes. job-policy.ts has their access rules. */
import { jobNotFound } from "../../../base/errors.ts";
import {
  ATTEMPT_LIST_MAX,
  LOG_LIST_LIMIT_DEFAULT,
  LOG_LIST_LIMIT_MAX,
} from "../../../base/limits.ts";
import { operation, stream } from "../../../base/operation.ts";
import type { Page } from "../../../base/page.ts";
import { checkLimit, page, positionOf, type PageOptions } from "../../../base/pages.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import type { JobSpec } from "../domain/job-spec.ts";
import type { AttemptView, JobView, LogLineView } from "../domain/job-view.ts";
import { attemptList, jobSpecGet, jobStep, logList } from "../store/job-read.ts";
import type { EngineContext } from "../../context.ts";
import {
  checkJobId,
  isOfFunction,
  JOB_PAYLOADS,
  OF_JOB,
  requireJob,
  requireOwnJob,
  withoutOutput,
  withoutRunPayloads,
} from "./job-policy.ts";

export interface LogOptions extends PageOptions {
  readonly jobId: string;
  readonly attempt?: number | undefined;
}

export const JOB_READS = {
  /** One job with its payloads. @throws AppError job_not_found, invalid_argument (not a UUID) */
  jobGet: operation({
    ...OF_JOB,
    permission: "jobs:read",
    payloads: JOB_PAYLOADS,
    withoutRuns: withoutRunPayloads,
    run: async (context: EngineContext, jobId: string): Promise<JobView> => {
      const { db, holds: waitReasons } = context;
      const job = await waitReasons.explainOne(context, await requireJob(context, jobId));
      const { runId } = job;
      if (runId === undefined) return job;
      const step = await withRetry(db, () => jobStep(db, jobId, runId));
      return { ...job, step: step && { name: step.name, branch: step.branch ?? undefined } };
    },
  }),
  /**
   * The spec with which the job can be submitted again: all that was asked for, except its start time, its idempotency key, `debounce` and
   * `onConflict`.
   */
  jobSpecGet: operation({
    ...OF_JOB,
    permission: "payloads:read",
    // The input of a function's job repeats that of its run. `jobGet` hides it from callers without `runs:read`, and without this check
    // they could read it here.
    alsoNeeds: async (context, jobId) =>
      isOfFunction(await requireJob(context, jobId)) ? ["runs:read"] : [],
    payloads: "none",
    run: async ({ db, namespaceId }: EngineContext, jobId: string): Promise<JobSpec> => {
      checkJobId(jobId);
      const spec = await withRetry(db, () => jobSpecGet(db, namespaceId, jobId));
      if (spec === undefined) throw jobNotFound(jobId);
      return spec;
    },
  }),
  /** Oldest first, the running one included. */
  attemptList: operation({
    ...OF_JOB,
    permission: "jobs:read",
    payloads: { error: withoutOutput },
    run: async (context: EngineContext, jobId: string): Promise<readonly AttemptView[]> => {
      const { db, namespaceId } = context;
      checkJobId(jobId);
      const attempts = await withRetry(db, () =>
        attemptList(db, namespaceId, jobId, ATTEMPT_LIST_MAX),
      );
      // An empty list can also mean that the job does not exist, which must be `job_not_found`.
      if (attempts.length === 0) await requireJob(context, jobId);
      return attempts;
    },
  }),
  logList: operation({
    permission: "payloads:read",
    namespace: "existing",
    tasks: { owned: (context, { jobId }, tasks) => requireOwnJob(context, jobId, tasks) },
    object: ({ jobId }) => jobId,
    payloads: "none",
    run: async (context: EngineContext, options: LogOptions): Promise<Page<LogLineView>> => {
      const { db, reads, namespaceId } = context;
      const { jobId, attempt = 0, limit = LOG_LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LOG_LIST_LIMIT_MAX);
      checkJobId(jobId);
      const list = ["logs", jobId, attempt];
      const afterNumber = Number(positionOf(list, cursor) ?? 0);
      const lines = await read(reads, () =>
        logList(db, namespaceId, { jobId, attempt, afterNumber, limit: limit + 1 }),
      );
      // As above: tells a job without log lines from one that does not exist.
      if (lines.length === 0) await requireJob(context, jobId);
      return page(list, lines, limit, (line) => String(line.number));
    },
  }),
  /** The job as it is, then again after each change, up to its final state. */
  watchJob: stream({
    ...OF_JOB,
    permission: "jobs:read",
    payloads: JOB_PAYLOADS,
    withoutRuns: withoutRunPayloads,
    run: (context: EngineContext, jobId: string, signal: AbortSignal): AsyncIterable<JobView> => {
      checkJobId(jobId);
      return context.watchers.watchJob(context, jobId, signal);
    },
  }),
};
