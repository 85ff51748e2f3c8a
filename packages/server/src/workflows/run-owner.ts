/** What a run does when jobs of its steps end: the next steps start in the same transaction. */
import assert from "node:assert/strict";

import type { Transaction } from "../db/transaction.ts";
import { isRefusal } from "../engine/jobs/domain/at-most-once.ts";
import { attemptsFailed } from "../engine/jobs/store/job-change.ts";
import type { Effects } from "../engine/jobs/transactions/effects.ts";
import type { EndedJob, JobOwner } from "../engine/jobs/transactions/job-owner.ts";
import { runLockUnread, runLock, type RunRow } from "./runs/store/run.ts";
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
      (byRun.get(id) ?? []).flatMap((job) => toHappening(job, doubts)),
    );
  };
  return {
    links: dependencies.links,
    lock: runLockUnread,
    lockToReact: async (tx, runIds) => {
      const rows = await runLock(tx, runIds);
      return (part, ended) => advance(part, rows, ended);
    },
    react: async (tx, ended) => {
      const ids = new Set(ended.map(({ owner }) => owner.id));
      return advance(tx, await runLock(tx, [...ids]), ended);
    },
    fail: async (tx, ended, failure) => {
      const rows = await runLock(tx, [...new Set(ended.map(({ owner }) => owner.id))]);
      const doubts = await doubtsOf(tx, ended);
      return failRuns(tx, dependencies, rows, failure, () =>
        ended.flatMap((job) => toHappening(job, doubts)),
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

/** Ids of jobs. */
interface Doubts {
  readonly doubted: ReadonlySet<string>;
  /** Their handlers' refusals can answer for their earlier attempts. */
  readonly refused: ReadonlySet<string>;
}

/** Fatal errors of attempts that have not reached the handler, as after a deployment. */
const UNHANDLED = new Set(["invalid_input", "task_not_found"]);

async function doubtsOf(tx: Transaction, ended: readonly EndedJob[]): Promise<Doubts> {
  const doubted = await jobsInDoubt(tx, ended);
  const ids = ended
    .filter((job) => isRefused(job) && !UNHANDLED.has(job.error?.code ?? ""))
    .map(({ jobId }) => jobId);
  const refused = new Set(ids);
  if (ids.some((id) => doubted.has(id)))
    for (const row of await attemptsTimedOut(tx, ids)) refused.delete(row.job_id);
  return { doubted, refused };
}

function toHappening(job: EndedJob, { doubted, refused }: Doubts) {
  const { owner, jobId, attempt, state, result, error, isAtMostOnce, cause } = job;
  if (owner.kind !== "run") return [];
  const { step, branch } = owner;
  const doubt = {
    isInDoubt: doubted.has(jobId),
    isRefused: refused.has(jobId),
    isAtMostOnce,
    cause,
  };
  return [{ kind: "ended", step, branch, jobId, attempt, state, result, error, ...doubt } as const];
}

function isRefused({ outcome, error }: EndedJob): boolean {
  return outcome === "failed" && isRefusal(error);
}

/** The ids of jobs that did not succeed and may have had their effect: not each of their attempts has refused the work. */
async function jobsInDoubt(
  tx: Transaction,
  ended: readonly EndedJob[],
): Promise<ReadonlySet<string>> {
  const refusedLast = (job: EndedJob): number => Number(isRefused(job));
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
  const doubted = open.filter(
    (job) => job.attempt > refusedLast(job) + (refused.get(job.jobId)?.length ?? 0),
  );
  return new Set(doubted.map(({ jobId }) => jobId));
}
