/** The calls that submit jobs. */
import { BatonError } from "../base/errors.ts";
import type { JobSpec, SubmitManyResponse, SubmitResponse } from "../gen/baton/v1/job.ts";
import type { GroupedMethod } from "../transport/call-groups.ts";
import { checkBulkBytes, checkJobBytes, jobBytesMost } from "../transport/message-size.ts";
import type { Services } from "../transport/services.ts";
import type { CallLimits } from "../transport/unary.ts";
import { submitOnce, type Submission } from "./submit-once.ts";

/** Submits one job whose input is sealed. @see submitOnce */
export const SUBMIT: GroupedMethod<JobSpec, SubmitResponse> = {
  sizeMin: 2,
  // A debounced job is never grouped. A group could overtake an earlier call, whose older input would then win the debounce.
  bytesOf: (job) => (job.debounce ? Infinity : jobBytesMost(job)),
  keysOf: ({ idempotencyKey, uniqueKey }) => [idempotencyKey, uniqueKey].filter(Boolean),
  alone: submitJob,
  together: submitGroup,
};

function submitJob(services: Services, job: JobSpec, limits: CallLimits): Promise<SubmitResponse> {
  checkJobBytes(job);
  const submission = {
    method: services.jobs.submit,
    request: job,
    items: [job],
    recover: services.jobs.recover,
    responseOf: (receipt: SubmitManyResponse) => receipt.jobs[0],
  };
  return submitOnce(services, submission, limits);
}

async function submitGroup(
  services: Services,
  jobs: JobSpec[],
  limits: CallLimits,
): Promise<readonly SubmitResponse[]> {
  const call = {
    method: services.jobs.submitGroup,
    request: { jobs },
    declined: { jobs: [] },
    ...recovery(services, jobs),
  };
  return (await submitOnce(services, call, limits)).jobs;
}

/** Submits all jobs or none. @throws BatonError bulk_rejected with every bad job */
export function submitJobs(
  services: Services,
  jobs: JobSpec[],
  limits: CallLimits,
): Promise<readonly SubmitResponse[]> {
  return services.values.send(
    jobs,
    (sealed) => submitSealed(services, sealed, limits),
    limits.signal,
  );
}

async function submitSealed(
  services: Services,
  jobs: JobSpec[],
  limits: CallLimits,
): Promise<readonly SubmitResponse[]> {
  checkBulkBytes(jobs);
  const submission = {
    method: services.jobs.submitMany,
    request: { jobs, reportRefused: true },
    ...recovery(services, jobs),
  };
  const { jobs: submitted, refused } = await submitOnce(services, submission, limits);
  if (refused === undefined) return submitted;
  const items = refused.jobs.map(({ index, code, message }) => ({ index, code, message }));
  throw new BatonError("bulk_rejected", refused.message, {
    items,
    itemCount: items.length,
    ...(refused.isOrdered === true && { isOrdered: true }),
  });
}

function recovery(
  services: Services,
  items: readonly JobSpec[],
): Omit<Submission<unknown, SubmitManyResponse, SubmitManyResponse>, "method" | "request"> {
  const { recover } = services.jobs;
  return {
    items,
    recover,
    responseOf: (receipt) => (receipt.jobs.length > 0 ? receipt : undefined),
  };
}
