/** The two calls that submit jobs. */
import { BatonError } from "../base/errors.ts";
import type { JobSpec, SubmitManyResponse, SubmitResponse } from "../gen/baton/v1/job.ts";
import { checkBulkBytes, checkJobBytes } from "../transport/message-size.ts";
import type { Services } from "../transport/services.ts";
import type { CallLimits } from "../transport/unary.ts";
import { submitOnce } from "./submit-once.ts";

/** Submits one job. @see submitOnce */
export function submitJob(
  services: Services,
  given: JobSpec,
  limits: CallLimits,
): Promise<SubmitResponse> {
  return services.values.send([given], ([job = given]) => {
    checkJobBytes(job);
    const submission = {
      method: services.jobs.submit,
      request: job,
      items: [job],
      recover: services.jobs.recover,
      responseOf: (receipt: SubmitManyResponse) => receipt.jobs[0],
    };
    return submitOnce(services, submission, limits);
  });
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
    items: jobs,
    recover: services.jobs.recover,
    responseOf: (receipt: SubmitManyResponse) => (receipt.jobs.length > 0 ? receipt : undefined),
  };
  const { jobs: submitted, refused } = await submitOnce(services, submission, limits);
  if (refused === undefined) return submitted;
  const items = refused.jobs.map(({ index, code, message }) => ({ index, code, message }));
  throw new BatonError("bulk_rejected", refused.message, { items, itemCount: items.length });
}
