/**
 * The engine calls this owner when jobs of runs end. It turns each end into a run event, and the next steps start in the same transaction.
 *
 * It also works out whether a job that did not succeed is in doubt: whether any of its attempts may have had its effect. If a charge timed
 * out and its retry was declined, the last error alone would hide that the card may have been charged.
 */
import assert from "node:assert/strict";

import type { Transaction } from "../db/transaction.ts";
import { isRefusal } from "../engine/jobs/domain/at-most-once.ts";
import { attemptsFailed } from "../engine/jobs/store/job-change.ts";
import type { Effects } from "../engine/jobs/transactions/effects.ts";
import type { EndedJob, JobOwner } from "../engine/jobs/transactions/job-owner.ts";
import { runLockUnread, runLock, type RunRow } from "./runs/store/run.ts";
import { failureHooksPending } from "../engine/failure-hooks/store/failure-hook.ts";
import { attemptsTimedOut } from "./runs/store/step-attempt.ts";
import { advanceRuns, failRuns } from "./decisions/transactions/advance-runs.ts";
import { redriveStep } from "./repairs/transactions/redrive-step.ts";
import type { RunDependencies } from "./runs/transactions/run-dependencies.ts";

export function runOwner(dependencies: RunDependencies): JobOwner {
  const advance = async (
    tx: Transaction,
    rows: readonly RunRow[],
    ended: readonly EndedJob[],
  ): Promise<Effects> => {
    const doubts = await doubtsOf(tx, ended);
    const byRun = Map.groupBy(ended, ({ owner }) => owner.id);
    const concerned = rows.filter(({ id }) => byRun.has(id));
    return advanceRuns(tx, dependencies, concerned, ({ id }) =>
      (byRun.get(id) ?? []).flatMap((job) => toEvent(job, doubts)),
    );
  };
  return {
    links: dependencies.links,
    lock: runLockUnread,
    // An optimisation: the statement that locks the runs also reads them.
    lockToReact: async (tx, runIds) => {
      const rows = await runLock(tx, runIds);
      return (savepoint, ended) => advance(savepoint, rows, ended);
    },
    react: async (tx, ended) => {
      const ids = new Set(ended.map(({ owner }) => owner.id));
      return advance(tx, await runLock(tx, [...ids]), ended);
    },
    fail: async (tx, ended, failure) => {
      const rows = await runLock(tx, [...new Set(ended.map(({ owner }) => owner.id))]);
      const doubts = await doubtsOf(tx, ended);
      return failRuns(tx, dependencies, rows, failure, () =>
        ended.flatMap((job) => toEvent(job, doubts)),
      );
    },
    redrive: (db, namespaceId, owner, by, checks) => {
      assert(owner.kind === "run");
      return redriveStep(
        { db, dependencies, namespaceId, runId: owner.id },
        { ...owner, ...checks },
        by,
      );
    },
  };
}

/** What is known about the effects of jobs that did not succeed, as sets of job ids. */
interface Doubts {
  /** Jobs that may have had their effect. */
  readonly doubted: ReadonlySet<string>;
  /** Jobs whose handler has stated in the last attempt that it had no effect. That statement can also cover the earlier attempts. */
  readonly refused: ReadonlySet<string>;
  /** Dead jobs whose failure hooks will run. */
  readonly hooked: ReadonlySet<string>;
}

/** Fatal errors of attempts that have not reached the handler, as after a deployment. They say nothing about earlier attempts. */
const UNHANDLED = new Set(["invalid_input", "task_not_found"]);

async function doubtsOf(tx: Transaction, ended: readonly EndedJob[]): Promise<Doubts> {
  const doubted = await jobsInDoubt(tx, ended);
  const ids = ended
    .filter((job) => isRefused(job) && !UNHANDLED.has(job.error?.code ?? ""))
    .map(({ jobId }) => jobId);
  const refused = new Set(ids);
  // The code of an attempt that has timed out may still be running, and have its effect after the refusal. So the refusal does not cover
  // it. Otherwise a function would take its idempotent call for one without effect, and a late charge would not be listed as unresolved.
  if (ids.some((id) => doubted.has(id)))
    for (const row of await attemptsTimedOut(tx, ids)) refused.delete(row.job_id);
  const deadIds = ended.flatMap(({ state, jobId }) => (state === "dead" ? jobId : []));
  const hooked = new Set(deadIds.length === 0 ? [] : await failureHooksPending(tx, deadIds));
  return { doubted, refused, hooked };
}

function toEvent(job: EndedJob, { doubted, refused, hooked }: Doubts) {
  const { owner, jobId, attempt, state, result, error, isAtMostOnce, cause } = job;
  if (owner.kind !== "run") return [];
  const { step, branch } = owner;
  const doubt = {
    isInDoubt: doubted.has(jobId),
    isRefused: refused.has(jobId),
    hasHook: hooked.has(jobId),
    isAtMostOnce,
    cause,
  };
  return [{ kind: "ended", step, branch, jobId, attempt, state, result, error, ...doubt } as const];
}

/** Whether the last attempt has ended with a fatal error that rules out an effect. */
function isRefused({ outcome, error }: EndedJob): boolean {
  return outcome === "failed" && isRefusal(error);
}

/** The ids of jobs that did not succeed and may have had their effect: they have more attempts than refusals. */
async function jobsInDoubt(
  tx: Transaction,
  ended: readonly EndedJob[],
): Promise<ReadonlySet<string>> {
  const refusedLast = (job: EndedJob): number => Number(isRefused(job));
  // A job that never started, or whose only attempt was a refusal, needs no lookup of earlier attempts.
  const open = ended.filter((job) => job.state !== "succeeded" && job.attempt > refusedLast(job));
  if (open.length === 0) return new Set();
  const earlier = await attemptsFailed(
    tx,
    open.map(({ jobId }) => jobId),
  );
  const refused = Map.groupBy(
    earlier.filter(({ error }) => isRefusal(error)),
    (row) => row.job_id,
  );
  // Each attempt that was no refusal, such as a timeout or a lost worker, may have had the effect. Without the count of earlier refusals, a
  // charge that was declined, redriven and declined again would be listed as in doubt.
  const doubted = open.filter(
    (job) => job.attempt > refusedLast(job) + (refused.get(job.jobId)?.length ?? 0),
  );
  return new Set(doubted.map(({ jobId }) => jobId));
}
