/** The arguments of `enqueueMany`, in all its forms. */
import { checkOptionNames } from "../base/option-names.ts";
import type { JobSpec } from "../gen/baton/v1/job.ts";
import { refuseTransaction } from "../outbox/misplaced.ts";
import { hasTransaction, takeTransaction, type InTransaction } from "../outbox/transaction.ts";
import type { BulkOptions } from "./enqueue-options.ts";
import { toJobSpec, type JobRequest } from "./job-spec.ts";
import { isTask, type Task } from "./task.ts";

/** @throws BatonError invalid_argument: a transaction in the wrong place */
export function readBulk(
  first: Task | string | readonly JobRequest[],
  second: readonly unknown[] | InTransaction,
  third: BulkOptions<unknown> | InTransaction | undefined,
): { readonly requests: readonly JobRequest[]; readonly within?: InTransaction | undefined } {
  const isOfTask = typeof first === "string" || isTask(first);
  if (!isOfTask && hasTransaction(second)) {
    checkOptionNames(second, ["tx"]);
    return { requests: first, within: second };
  }
  const { within, options } = takeTransaction(third);
  for (const given of [second, options]) refuseTransaction("enqueueMany", given);
  if (!isOfTask) return { requests: first, within };
  const requests = Array.from(hasTransaction(second) ? [] : second, (input, index) => ({
    task: first,
    input,
    options: typeof options === "function" ? options(input, index) : options,
  }));
  return { requests, within };
}

/** @throws as {@link toJobSpec} */
export async function toJobSpecs(requests: readonly JobRequest[]): Promise<JobSpec[]> {
  const jobs: JobSpec[] = [];
  for (const [index, request] of requests.entries()) {
    const spec = toJobSpec(request, { index });
    jobs.push(spec instanceof Promise ? await spec : spec);
  }
  return jobs;
}
