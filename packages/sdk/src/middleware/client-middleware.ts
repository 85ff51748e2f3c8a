/** Enqueue middleware of a client. It gets jobs that have passed their validators, with copies of their inputs. */
import { BatonError } from "../base/errors.ts";
import type { WorkerLogger } from "../base/logger.ts";
import type { JobSpec, SubmitResponse } from "../gen/baton/v1/job.ts";
import { toInput, toRetryPolicy } from "../jobs/from-wire.ts";
import { toJobSpec } from "../jobs/job-spec.ts";
import { toWants } from "../jobs/wants.ts";
import { checkBulkBytes } from "../transport/message-size.ts";
import { aroundEnqueue, type EnqueueLayer } from "./around-enqueue.ts";
import { layersOf, type Middleware, type PendingJob } from "./middleware.ts";

type Submit = (jobs: JobSpec[]) => Promise<readonly SubmitResponse[]>;

/** @returns a function that submits through the middleware */
export function clientMiddleware(
  middleware: readonly Middleware[],
  namespace: string,
  logger: WorkerLogger,
): (jobs: JobSpec[], submit: Submit) => Promise<readonly SubmitResponse[]> {
  const layers = layersOf(middleware, "enqueue").map((enqueue): EnqueueLayer => ({
    enqueue,
    fault: (problem) => new BatonError("invalid_argument", `enqueue middleware ${problem}`),
    onLateError: (error) =>
      logger.warn("enqueue middleware failed after the jobs were accepted", {
        error: String(error),
      }),
  }));
  if (layers.length === 0) return (jobs, submit) => submit(jobs);
  return (jobs, submit) =>
    aroundEnqueue(layers, jobs.map(toPendingJob), namespace, async (changed) => {
      const specs = await Promise.all(changed.map(async (job, index) => toJobSpec(job, { index })));
      checkBulkBytes(specs);
      return submit(specs);
    });
}

function toPendingJob(spec: JobSpec): PendingJob {
  const input = toInput(spec.input, spec.inputContentType || undefined);
  return { task: spec.task, input, options: optionsOfSpec(spec) };
}

/** Converts a job's message back to the options that would produce it. */
export function optionsOfSpec(spec: JobSpec): PendingJob["options"] {
  const {
    task: _task,
    input: _input,
    retry,
    wants,
    tags,
    traceParent: _trace,
    startedBy: _by,
    ...plain
  } = spec;
  return {
    ...Object.fromEntries(Object.entries(plain).filter(([, value]) => (value ?? "") !== "")),
    ...toWants(wants),
    ...(retry && { retry: toRetryPolicy(retry) }),
    tags: [...tags],
  };
}
