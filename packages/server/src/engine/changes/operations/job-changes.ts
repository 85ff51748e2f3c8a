/**
 * Operations that submit, cancel and redrive jobs: their access policies, their retries, and the announcement of their effects. The work
 * is done in the feature `submit` and in transactions/change-jobs.ts.
 *
 * The cancel of one job uses `withRetry`, because it can recognise its own earlier commit. The other cancels and redrives use
 * `withConflictRetry`, which does not repeat a write that may have committed: a repeat would change further jobs, or redrive a job that
 * has died again.
 */
import { AppError, type BadJob } from "../../../base/errors.ts";
import { uuidOf, type RequestId } from "../../../base/job-id.ts";
import { namesText, operation } from "../../../base/operation.ts";
import type { Permission } from "../../../base/scope.ts";
import { refuse } from "../../../base/pages.ts";
import { withConflictRetry, withRetry } from "../../../db/retry.ts";
import { limitRedrivenBy } from "../../limits/dispatch/apply-limits.ts";
import { checkFilter, checkReason } from "../../jobs/domain/check-spec.ts";
import type { JobSpec, SubmitResult } from "../../jobs/domain/job-spec.ts";
import type { Owner } from "../../jobs/domain/job.ts";
import { queueOf } from "../../jobs/domain/new-job.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import { jobOwner } from "../../jobs/store/job-change.ts";
import { jobHolders } from "../../submit/store/job-enqueue.ts";
import type { RedriveChecks } from "../../jobs/transactions/job-owner.ts";
import { ownerOf } from "../../jobs/store/owner.ts";
import { cancelJob, cancelJobs, redriveJob, redriveJobs } from "../transactions/change-jobs.ts";
import { readmittingTicks } from "../transactions/readmit-ticks.ts";
import {
  entryIdOf,
  releaseRequests,
  settleRequest,
  withRequestId,
} from "../../submit/transactions/request-ids.ts";
import { secretUseRefusal } from "../../jobs/domain/secret-use.ts";
import { withStoredInput } from "../../submit/domain/stored-input.ts";
import type { EngineContext } from "../../context.ts";
import {
  checkJobId,
  OF_FILTER,
  OF_JOB,
  requireJob,
  systemJobNeeds,
} from "../../jobs/operations/job-policy.ts";
import { submitGroup } from "../../submit/operations/submit-group.ts";

const SUBMITS = {
  confirmsOnlyReplicated: true,
  permission: "jobs:submit",
  alsoNeeds: submitNeeds,
  namespace: "existing",
  tasks: { named: tasksOf },
  object: (specs: readonly JobSpec[]) => namesText(tasksOf(specs), "jobs"),
  payloads: "none",
} as const;

export const JOB_CHANGES = {
  /**
   * Accepts 1 to 10,000 jobs, all or none; answers after the commit, in order.
   *
   * @param unread jobs of the same call that their API could not read; `specs` are the others, in order. With any,
   *   nothing is accepted, and the error lists every bad job at once
   * @param requestId a UUID by which `submitRecover` finds the answer
   * @param entryId saves the lookup of {@link entryIdOf}. No API passes it
   * @throws AppError `bulk_rejected` with `details.items: {index, code, message}[]` when several specs were given,
   *   otherwise the code of the one bad spec: invalid_argument, malformed_json, payload_too_large, task_not_found,
   *   idempotency_conflict, unique_conflict; resource_exhausted, unavailable
   */
  submit: operation({
    ...SUBMITS,
    run: (
      context: EngineContext,
      specs: readonly JobSpec[],
      unread?: readonly BadJob[],
      requestId?: RequestId,
      entryId?: string,
    ): Promise<readonly SubmitResult[]> => {
      const { aroundSubmit, namespace } = context;
      const submit = async (jobs: readonly JobSpec[]): Promise<readonly SubmitResult[]> => {
        // The wait comes after the plugins' middleware, which can make a job ordered or change its key.
        const held = context.outbox.holdSubmit?.(context, jobs, specs, requestId);
        if (held !== undefined) await held;
        return submitJobs(context, jobs, unread, requestId, entryId);
      };
      // A call with unread jobs is refused as a whole, so the plugins' middleware is skipped. It would see only some of the call's jobs.
      if (aroundSubmit === undefined || (unread?.length ?? 0) > 0) return submit(specs);
      return aroundSubmit(namespace, specs, submit);
    },
  }),
  /** See {@link submitGroup}. */
  submitGroup: operation({
    ...SUBMITS,
    auditedEach: (specs, results) =>
      results.map((_, index) => ({ operation: "submit", object: specs[index]?.task })),
    run: submitGroup,
  }),
  /** The jobs of a submit, in their current states. See {@link settleRequest}. */
  submitRecover: operation({
    permission: "jobs:submit",
    isChange: false,
    namespace: "existing",
    // The handler checks the caller's tasks, because the jobs are known only from the receipt.
    tasks: "unrestricted",
    object: uuidOf,
    payloads: "none",
    run: async (
      { db, namespaceId, caller }: EngineContext,
      requestId: RequestId,
    ): Promise<readonly SubmitResult[]> => {
      const items = await settleRequest(db, namespaceId, requestId);
      const ids = items.map(({ id }) => id);
      const jobs = await withRetry(db, () => jobHolders(db, ids));
      // Receipts belong to no caller. Without this check, a restricted caller that knows a request id could read the ids and states of other
      // tasks' jobs.
      if (jobs.some(({ task }) => caller.tasks?.has(task) === false)) {
        const message = `Request ${uuidOf(requestId)} has submitted jobs of tasks that this caller may not use.`;
        throw new AppError("permission_denied", message);
      }
      const states = new Map(jobs.map(({ id, state }) => [id, state]));
      return items.map(({ id, isDuplicate }) => ({
        jobId: id,
        isDuplicate,
        state: states.get(id) ?? "queued",
      }));
    },
  }),
  /** See {@link releaseRequests}. */
  receiptRelease: operation({
    permission: "jobs:submit",
    isChange: false,
    namespace: "existing",
    // The statement checks the caller's tasks, because the jobs are known only from the receipts.
    tasks: "unrestricted",
    object: (requestIds) => requestIds[0],
    payloads: "none",
    run: (context: EngineContext, requestIds: readonly string[]) =>
      releaseRequests(context.db, context, requestIds),
  }),
  /** Ends a job (`cancelled`), or tells its worker to stop it (`running`). @throws AppError job_not_found, job_finished */
  cancel: operation({
    ...OF_JOB,
    permission: "jobs:change",
    payloads: "none",
    run: async (
      { db, owners, namespaceId, announce }: EngineContext,
      jobId: string,
      reason: string | undefined,
    ): Promise<{ readonly state: "cancelled" | "running" }> => {
      checkJobId(jobId);
      refuse(checkReason(reason));
      const result = await withRetry(db, (isRepeat) =>
        cancelJob(db, owners, namespaceId, jobId, reason, isRepeat),
      );
      announce(result.effects);
      return { state: result.requestedIds.length > 0 ? "running" : "cancelled" };
    },
  }),
  /** The same for up to `limit` unfinished jobs (default 1,000, at most 10,000). */
  cancelMany: operation({
    ...OF_FILTER,
    permission: "jobs:change",
    payloads: "none",
    run: async (
      { db, owners, namespaceId, announce }: EngineContext,
      filter: JobFilter,
      limit: number | undefined,
      reason: string | undefined,
    ) => {
      refuse(checkFilter(filter));
      refuse(checkReason(reason));
      const result = await withConflictRetry(db, () =>
        cancelJobs(db, owners, namespaceId, filter, limit, reason),
      );
      announce(result.effects);
      return {
        cancelledCount: result.cancelledIds.length,
        requestedCount: result.requestedIds.length,
        hasMore: result.hasMore,
      };
    },
  }),
  /** Puts a dead job back to its queue, unless its owner repeats the work. @throws AppError job_not_found, job_not_dead, change_refused */
  redrive: operation({
    ...OF_JOB,
    permission: "jobs:redrive",
    payloads: "none",
    run: async (context: EngineContext, jobId: string, checks?: RedriveChecks): Promise<void> => {
      const { db, owners, lanes, namespaceId, announce } = context;
      const owner = await repeatingOwner(context, jobId);
      const repeat = owner && owners[owner.kind]?.redrive;
      if (owner !== undefined && repeat !== undefined) {
        return announce(
          await withConflictRetry(db, () =>
            repeat(db, namespaceId, owner, context.caller, checks ?? {}),
          ),
        );
      }
      const laneIds = await withConflictRetry(db, () =>
        redriveJob(
          db,
          readmittingTicks(owners, limitRedrivenBy(lanes)),
          namespaceId,
          jobId,
          context.caller.tasks,
        ),
      );
      announce({ queuedLaneIds: laneIds, changedJobIds: [jobId] });
    },
  }),
  /** Redrives up to `limit` dead jobs that match. Steps of runs, jobs in doubt or with a copy, and jobs whose unique key is taken stay dead. */
  redriveMany: operation({
    ...OF_FILTER,
    permission: "jobs:redrive",
    payloads: "none",
    run: async (
      { db, owners, lanes, watchers, namespaceId, announce }: EngineContext,
      filter: JobFilter,
      limit: number | undefined,
    ) => {
      refuse(checkFilter(filter));
      const { laneIds, ...left } = await withConflictRetry(db, () =>
        redriveJobs(
          db,
          readmittingTicks(owners, limitRedrivenBy(lanes)),
          namespaceId,
          filter,
          limit,
        ),
      );
      watchers.hintEvents();
      announce({ queuedLaneIds: [...new Set(laneIds)] });
      return { redrivenCount: laneIds.length, ...left };
    },
  }),
};

/**
 * The owner that repeats the work of a dead job at its redrive.
 *
 * @returns undefined if the job is not dead, or goes back to its queue
 * @throws AppError job_not_found, permission_denied
 */
export async function repeatingOwner(
  context: EngineContext,
  jobId: string,
): Promise<Owner | undefined> {
  const { db, owners, caller } = context;
  const job = await requireJob(context, jobId);
  const owner = await withRetry(db, async () => (await jobOwner(db, jobId)).map(ownerOf)[0]);
  if (owner === undefined || owners[owner.kind]?.redrive === undefined || job.state !== "dead")
    return undefined;
  // The policy has only checked the task of this job. But the run goes on to start its later steps, so a restricted caller could set off
  // tasks that it may not use.
  if (caller.tasks === undefined) return owner;
  const message = `Job ${jobId} is a step. Redriving it continues its run, which needs access to all tasks.`;
  throw new AppError("permission_denied", message);
}

/** @throws AppError permission_denied */
function submitNeeds(
  context: EngineContext,
  specs: readonly JobSpec[],
): Promise<readonly Permission[]> {
  const marked = specs.filter(({ fillSecrets }) => fillSecrets === true);
  const refusal = secretUseRefusal(context.caller, marked);
  return refusal === undefined ? systemJobNeeds(context, specs) : Promise.reject(refusal);
}

function tasksOf(specs: readonly JobSpec[]): readonly string[] {
  return specs.map(({ task }) => task);
}

async function submitJobs(
  context: EngineContext,
  given: readonly JobSpec[],
  unread: readonly BadJob[] | undefined,
  requestId: RequestId | undefined,
  entryId: string | undefined,
): Promise<readonly SubmitResult[]> {
  const { db, namespaceId, submissions, quotas, spans, holds: waitReasons } = context;
  const specs: readonly JobSpec[] = given.map(withStoredInput);
  const id = entryId ?? (await entryIdOf(context, requestId));
  const submit = (traced = specs): Promise<readonly SubmitResult[]> =>
    submissions.submit(context, traced, unread, requestId, id);
  const results = await withRequestId(db, { namespaceId, requestId }, () =>
    quotas.submit(namespaceId, specs.length, () => spans?.submit(specs, submit) ?? submit()),
  ).catch((error: unknown) => {
    if (!(error instanceof AppError) || !hasOrdered(context, specs)) throw error;
    // The refused call had a job under an ordered limit. `isOrdered` makes the SDK's stream of bulks throw (sdk/src/jobs/submit-stream.ts).
    // If it went on, later jobs of an ordered key would run without the refused ones.
    throw new AppError(
      error.code,
      error.message,
      { ...error.details, isOrdered: true },
      { cause: error.cause },
    );
  });
  context.watchers.waits.noteDuplicates(results);
  return waitReasons.warn(context, specs, results);
}

function hasOrdered({ lanes, namespaceId }: EngineContext, specs: readonly JobSpec[]): boolean {
  return specs.some((spec) => {
    const queue = queueOf(spec, lanes.task(namespaceId, spec.task));
    return lanes.limits.isOrdered(namespaceId, queue, spec.task);
  });
}
