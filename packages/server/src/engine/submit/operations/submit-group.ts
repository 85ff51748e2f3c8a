/** Accepts the jobs of several submits in one pass, where that gives each the result that it would get alone. See ADR 21. */
import type { JobSpans } from "../../workers/dispatch/job-spans.ts";
import type { JobSpec, SubmitResult } from "../../jobs/domain/job-spec.ts";
import { withStoredInput } from "../domain/stored-input.ts";
import { withRequestId } from "../transactions/request-ids.ts";
import type { EngineContext } from "../../context.ts";

type Results = readonly SubmitResult[];

/** @returns no results if it declines: a job is bad, or needs a lookup, a plugin or a decision of its own */
export async function submitGroup(
  context: EngineContext,
  given: readonly JobSpec[],
  requestId?: string,
): Promise<Results> {
  const { db, namespaceId, submissions, quotas, spans, holds: waitReasons, aroundSubmit } = context;
  const specs = given.map(withStoredInput);
  if (aroundSubmit !== undefined || !quotas.hasRoomForEach(namespaceId, specs.length)) return [];
  const jobs = submissions.checkGroup(namespaceId, specs);
  if (jobs === undefined) return [];
  const submit = (): Promise<Results> =>
    spans === undefined
      ? submissions.submitGroup(context, jobs, requestId)
      : inOwnSpans(spans, specs, (traced) => submissions.submit(context, traced, [], requestId));
  const results = await withRequestId(db, { namespaceId, requestId }, () =>
    quotas.submit(namespaceId, specs.length, submit, "bulk_rejected"),
  );
  context.watchers.waits.noteDuplicates(results);
  return waitReasons.warn(context, specs, results);
}

/** Gives each job its own span, because the jobs of a group belong to different traces. The last span to open submits all jobs together. */
function inOwnSpans(
  spans: JobSpans,
  specs: readonly JobSpec[],
  submit: (traced: readonly JobSpec[]) => Promise<Results>,
): Promise<Results> {
  const { promise, resolve } = Promise.withResolvers<Results>();
  const traced: JobSpec[] = [];
  const join = (own: readonly JobSpec[]): Promise<Results> => {
    if (traced.push(...own) === specs.length) resolve(submit(traced));
    return promise;
  };
  return Promise.race(specs.map((spec) => spans.submit([spec], join)));
}
