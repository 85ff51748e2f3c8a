/**
 * The steps of an erasure, which is a kind of bulk change. It goes through the work of its tag twice, in the order of the ids.
 *
 * The first pass cancels, if asked to, and deletes what it can. That frees other work, such as an app event that a dead job needed. The
 * second pass deletes that too, and records each piece that is left, with a reason. So the report describes what is stored at the end,
 * including work that was started during the first pass. A dry run counts and records in the second pass.
 */
import { deleteEvents } from "../../app-events/transactions/delete-events.ts";
import { LOWEST_ID } from "../../base/job-id.ts";
import { BULK_CHANGE_IDS_MAX, BULK_DELETE_STEP_JOBS } from "../../base/limits.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { SkippedJob, SkipReason } from "../../engine/changes/domain/bulk-change.ts";
import type { RunningChange } from "../../engine/changes/store/bulk-change.ts";
import {
  changeEach,
  stepOf,
  stepWithRefusals,
  type Eraser,
  type Step,
} from "../../engine/changes/transactions/change-bulk.ts";
import { cancelFound } from "../../engine/changes/transactions/change-jobs.ts";
import { deleteJobs } from "../../engine/changes/transactions/delete-jobs.ts";
import { LIVE_STATES } from "../../engine/jobs/domain/job.ts";
import { jobFind } from "../../engine/jobs/store/job-change.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import { advanceRuns } from "../../workflows/decisions/transactions/advance-runs.ts";
import { runCommandInsert } from "../../workflows/runs/store/run-command.ts";
import { lookUpByIndex } from "../../workflows/runs/store/run-list.ts";
import { runLock } from "../../workflows/runs/store/run.ts";
import { DELETED_MAX, deleteRun } from "../../workflows/runs/transactions/delete-run.ts";
import type { RunDependencies } from "../../workflows/runs/transactions/run-dependencies.ts";
import * as store from "../store/erasure.ts";
import { responsesErase } from "../store/request-record.ts";
import { eraseMessages } from "./erase-messages.ts";

type Work = store.TaggedWork;

export function eraserOf(runs: RunDependencies): Eraser {
  return {
    step: (tx, erasure) => step(tx, runs, erasure),
    leftovers: async (tx, namespaceId, tag) => {
      const left: SkippedJob[] = [];
      await lookUpByIndex(tx);
      for (
        let after: string | undefined = LOWEST_ID;
        after !== undefined && left.length < BULK_CHANGE_IDS_MAX;
      ) {
        const found: readonly Work[] = await store.taggedWorkFind(
          tx,
          { namespaceId, tag },
          { after, limit: BULK_CHANGE_IDS_MAX },
        );
        // The deletion has dealt with the jobs that have the tag, and has listed the finished ones that it has kept.
        for (const { id, kind, hasTag, isCovered } of found)
          if (!isCovered && !(kind === "job" && hasTag))
            left.push({ jobId: id, kind, reason: "needs_erasure" });
        after = found[BULK_CHANGE_IDS_MAX - 1]?.id;
      }
      return left;
    },
  };
}

async function step(
  tx: Transaction,
  runs: RunDependencies,
  erasure: RunningChange,
): ReturnType<Eraser["step"]> {
  const { namespaceId, filter, isDryRun, isSecondPass } = erasure;
  const tagged = { namespaceId, tag: filter.tag ?? "" };
  await lookUpByIndex(tx);
  const stored = await store.taggedWorkFind(tx, tagged, {
    after: erasure.after,
    limit: BULK_DELETE_STEP_JOBS,
  });
  // A dry run deletes no failed starter, which the erasure would do first.
  const found = stored.map((work) =>
    isDryRun && work.starter === "failed" ? { ...work, starter: null } : work,
  );
  const ownIds = found.flatMap(({ id, isShared }) => (isShared ? [] : id));
  if (!isDryRun) await store.neighboursLink(tx, tagged, ownIds);

  const { steps, handled } =
    isDryRun && !isSecondPass
      ? { steps: [], handled: found }
      : await eraseSome(tx, runs, erasure, found);
  if (!isDryRun) {
    const erasedIds = steps.flatMap((one) => one.erasedIds ?? []);
    await store.keysErase(tx, erasedIds);
    await store.recordsErase(tx, tagged, erasedIds);
    await responsesErase(tx, namespaceId, erasure.id);
  }

  const isPassOver = handled.length === found.length && found.length < BULK_DELETE_STEP_JOBS;
  const kinds = new Map(found.map(({ id, kind }) => [id, kind]));
  const skipped = isSecondPass ? steps.flatMap((one) => one.skipped) : [];
  const isLast = isSecondPass && isPassOver;
  const schedules = isLast ? await store.scheduleFindQuoting(tx, tagged) : [];
  const messages = isLast ? await eraseMessages(tx, tagged, erasure) : [];
  return {
    after: isPassOver ? LOWEST_ID : (handled.at(-1)?.id ?? erasure.after),
    isSecondPass: isSecondPass || isPassOver,
    isLast,
    changedIds: steps.flatMap((one) => one.changedIds),
    skipped: [
      ...skipped.map((one) => ({ ...one, kind: kinds.get(one.jobId) })),
      ...schedules.map(({ id }): SkippedJob => ({
        jobId: id,
        kind: "schedule",
        reason: "unfinished",
      })),
      ...messages,
    ],
    effects: mergeEffects(steps.map((one) => one.effects)),
  };
}

interface Erased extends Step {
  /** All deleted jobs and runs, including steps and children. */
  readonly erasedIds?: readonly string[] | undefined;
}

/** @returns in `handled`, the beginning of `found`. Runs can be large, so the step ends when they have filled it */
async function eraseSome(
  tx: Transaction,
  runs: RunDependencies,
  erasure: RunningChange,
  found: readonly Work[],
): Promise<{ readonly steps: readonly Erased[]; readonly handled: readonly Work[] }> {
  const { namespaceId, isDryRun } = erasure;
  const deletion = { namespaceId, isDryRun, deletesInDoubt: false, keepsUnread: true } as const;
  const steps: Erased[] = [];
  const handled: Work[] = [];
  let deletedCount = 0;
  for (const work of found) {
    if (deletedCount >= DELETED_MAX) break;
    if (work.kind === "run" && isDeletable(work)) {
      const erased: readonly Erased[] = await changeEach(
        tx,
        erasure,
        [work],
        async (savepoint): Promise<Erased> => {
          const { outcome, ids } = await deleteRun(savepoint, work.id, deletion);
          const reason = typeof outcome === "object" ? outcome.reason : "changed_meanwhile";
          const own = stepOf(
            outcome === "partly" ? [] : [work],
            outcome === "deleted" ? [work.id] : [],
            { changedJobIds: ids },
            () => reason,
          );
          return { ...own, erasedIds: ids };
        },
      );
      steps.push(...erased);
      deletedCount += erased[0]?.erasedIds?.length ?? 0;
      // The cursor stays before a run that is only partly deleted.
      if (erased.every((one) => one.changedIds.length + one.skipped.length === 0)) break;
    }
    handled.push(work);
  }

  const kept = handled.filter((work) => !work.isCovered && !isDeletable(work));
  steps.push(stepOf(kept, [], NO_EFFECTS, (work) => reasonToKeep(work, erasure)));
  if (erasure.cancelUnfinished && !isDryRun && !erasure.isSecondPass) {
    // What a failure has started, such as a failure hook or an `onFailure` run, may be a refund. So it is left to finish.
    const live = kept.filter(
      (work) => work.starter !== "failed" && reasonToKeep(work, erasure) === "unfinished",
    );
    const cancelEach = async (savepoint: Transaction, some: readonly Work[]): Promise<Step> =>
      stepOf([], [], await cancel(savepoint, runs, erasure, some), () => "unfinished");
    steps.push(...(await changeEach(tx, erasure, live, cancelEach)));
  }

  const [jobs, events] = (["job", "event"] as const).map((kind) =>
    handled.filter((work) => work.kind === kind && isDeletable(work)),
  );
  steps.push(
    ...(await changeEach(tx, erasure, jobs ?? [], async (savepoint, some): Promise<Erased> => {
      const deleted = await deleteJobs(savepoint, idsOf(some), deletion);
      return { ...stepWithRefusals(some, deleted), erasedIds: deleted.effects.changedJobIds };
    })),
    ...(await changeEach(tx, erasure, events ?? [], async (savepoint, some) => {
      const { deleted, kept: needed } = await deleteEvents(savepoint, idsOf(some), deletion);
      return stepOf(some, deleted, NO_EFFECTS, ({ id }) =>
        needed.includes(id) ? "event_needed" : "changed_meanwhile",
      );
    })),
  );
  return { steps, handled };
}

/** An erasure deletes idempotency keys too. So if the starter can run again, it would create an erased refund a second time. */
function isDeletable({ isCovered, isShared, isLive, starter }: Work): boolean {
  return !isCovered && !isShared && !isLive && starter === null;
}

function reasonToKeep(
  { isShared, isKeyed, isLive, runId }: Work,
  { cancelUnfinished }: RunningChange,
): SkipReason {
  // A unique or debounced job can stand for the calls of other customers too, and a cancel would lose those.
  if (isShared || (isLive && isKeyed && cancelUnfinished)) return "shared";
  if (!isLive) return "starter_kept";
  return runId === null ? "unfinished" : "step_of_run";
}

async function cancel(
  tx: Transaction,
  runs: RunDependencies,
  { namespaceId, by, id }: RunningChange,
  live: readonly Work[],
): Promise<Effects> {
  const reason = `Cancelled by the erasure ${id}.`;
  // A second cancel would cut a run's compensations short.
  const rows = (await runLock(tx, idsOf(live))).filter(
    ({ state }) => state.ending === undefined || state.isRestarting === true,
  );
  const command = { kind: "cancelled", by, reason } as const;
  if (rows.length > 0) await runCommandInsert(tx, idsOf(rows), command);
  const ofRuns = await advanceRuns(tx, runs, rows, () => [{ ...command, isForced: false }]);
  const jobs = await jobFind(tx, namespaceId, LIVE_STATES, { jobIds: idsOf(live) }, live.length);
  return mergeEffects([
    ofRuns,
    (await cancelFound(tx, runs.owners, jobs, LIVE_STATES, reason)).effects,
  ]);
}

function idsOf(works: readonly { readonly id: string }[]): readonly string[] {
  return works.map(({ id }) => id);
}
