/** Builds the handles of a client's jobs and bulks. */
import type { Warnings } from "../base/warnings.ts";
import type { SubmitResponse } from "../gen/baton/v1/job.ts";
import { readStream } from "../streams/streams.ts";
import { checkMessage } from "../transport/check-message.ts";
import type { Calls, Services } from "../transport/services.ts";
import type { ClientReader } from "../values/large-integers.ts";
import { waitExplainer } from "./explain-wait.ts";
import type { ExplainedKind, Explanation } from "./holds.ts";
import { SubmittedBatch, type BatchCalls, type JobBatch } from "./job-batch.ts";
import { readJobChange } from "./job-change.ts";
import type { JobHandle } from "./job-handle.ts";
import { SubmittedJob, type JobCalls } from "./submitted-job.ts";
import { watchJob } from "./watch.ts";

/** Kinds of holds that are part of normal operation and need no operator, so the client does not warn about them. */
const PASSING_HOLDS: ReadonlySet<string> = new Set([
  "scheduled",
  "retry_delayed",
  "rate_limited",
  "turn_awaited",
  "limit_reached",
  "slots_busy",
  "crash_suspected",
  "batch_filling",
  "run_limit_reached",
  "run_awaited",
  "signal_awaited",
  "approval_awaited",
  "time_awaited",
]);

/** What handles need of their client. */
interface Parts
  extends
    Pick<Calls, "services" | "ask" | "once">,
    Pick<BatchCalls, "countJobs" | "pollJobs" | "jobs">,
    Pick<JobCalls, "get" | "logs"> {
  readonly explain: (kind: ExplainedKind, id: string) => Promise<Explanation>;
  readonly warnings: Warnings;
}

export interface JobHandles {
  readonly explainWait: Calls["explainWait"];
  /** Also logs the submit's warning. @param reader reads the job's result and streams, in place of the client's own */
  job<Output>(submitted: SubmitResponse, reader?: ClientReader): JobHandle<Output>;
  bulk<Output>(submitted: readonly SubmitResponse[]): JobBatch<Output>;
}

export function makeJobHandles(parts: Parts): JobHandles {
  const { services, ask, once, warnings, explain, pollJobs, jobs } = parts;
  const explainWait = waitExplainer(
    async (kind, id) => (await explain(kind, id)).holds,
    (kind, id, hold) => {
      if (!PASSING_HOLDS.has(hold.kind)) warnings.tell(hold.message, { [kind]: id });
    },
  );
  const batchCalls: BatchCalls = {
    ...{ explainWait, pollJobs, jobs },
    exact: services.exact,
    countJobs: (filter) => parts.countJobs(filter),
  };
  const jobCalls: JobCalls = {
    get: (id) => parts.get(id),
    ...readingCalls(services),
    cancel: async (jobId, reason = "") => {
      const request = { jobId, filter: undefined, limit: undefined, reason };
      const { cancelledCount } = await once(services.jobs.cancel, request);
      return cancelledCount > 0 ? "cancelled" : "running";
    },
    change: async (jobId, given, reason = "") => {
      const change = readJobChange(given);
      checkMessage(change);
      await once(services.jobs.change, { jobId, change, reason });
    },
    delete: async (jobId) => void (await ask(services.jobs.delete, { jobId })),
    logs: (id) => parts.logs(id),
    onHold: (id, { kind, message }) =>
      warnings.tell(message, { job: id }, PASSING_HOLDS.has(kind) ? "info" : "warn"),
  };
  const job = <Output>(submitted: SubmitResponse, reader?: ClientReader): JobHandle<Output> => {
    if (submitted.warning !== undefined) warnings.tell(submitted.warning);
    const calls = reader ? { ...jobCalls, ...readingCalls({ ...services, ...reader }) } : jobCalls;
    return new SubmittedJob<Output>(calls, submitted);
  };
  return {
    explainWait,
    job,
    bulk: <Output>(submitted: readonly SubmitResponse[]) =>
      new SubmittedBatch(
        batchCalls,
        submitted.map((one) => job<Output>(one)),
      ),
  };
}

function readingCalls(services: Services): Pick<JobCalls, "watch" | "stream" | "exact"> {
  return {
    watch: (...given) => watchJob(services, ...given),
    stream: (jobId) => (stream, wanted) => readStream(services, { jobId }, stream, wanted),
    exact: services.exact,
  };
}
