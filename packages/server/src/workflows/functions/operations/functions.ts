/** Operations on the histories of durable functions. */
import { isUuid } from "../../../base/job-id.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { isPermitted } from "../../../base/scope.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import { OF_WORKER } from "../../../engine/jobs/operations/job-policy.ts";
import type { WakeUp } from "../domain/checked-record.ts";
import {
  checkRecord,
  type Checkpoint,
  type CheckpointAck,
  type HistoryPage,
  type SentRecord,
} from "../domain/checkpoint.ts";
import { compensationOf, planOf } from "../domain/history.ts";
import { recordList, recordPages } from "../store/function-record.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { runStartRead } from "../../runs/store/run-tree.ts";
import { claimUse } from "../../limits/store/step-claim.ts";
import { wakeFunction } from "../../decisions/transactions/write-checkpoints.ts";
import type { WorkflowContext } from "../../context.ts";
import { requireRun } from "../../runs/operations/run-reads.ts";
import { replayInput, type ReplayInput, type SentTemplate } from "./replay-input.ts";

/** A limit can have a key for each customer. */
const LISTED_KEYS_MAX = 100;

export const FUNCTIONS = {
  /** Writes a worker's checkpoints. @returns for each checkpoint a promise that resolves when it is durable or refused */
  checkpointWrite: operation({
    // This is called only for attempts that are leased to the caller's worker. `checkRecord` checks the permission for each call of a task
    // or workflow.
    ...OF_WORKER,
    run: async (
      { checkpoints, caller, namespaceId, runs, db, announce }: WorkflowContext,
      sent: readonly Checkpoint<SentRecord>[],
      wakeUp?: WakeUp & { readonly runId: string },
    ): Promise<readonly Promise<CheckpointAck>[]> => {
      if (wakeUp !== undefined && isUuid(wakeUp.runId))
        announce(
          await withRetry(db, () =>
            db.transaction((tx) => wakeFunction(tx, runs, { namespaceId, caller }, wakeUp)),
          ),
        );
      return sent.map((checkpoint) => {
        const records = checkpoint.records.map((one) =>
          checkRecord(one, caller, runs.payloadBytesMax),
        );
        const { runId, planRequest } = checkpoint;
        const written = checkpoints.write({ namespaceId, ...checkpoint, records });
        if (planRequest === undefined) return written;
        // The history is read after the commit, so that the plan includes the records of this checkpoint.
        return written.then(async (ack) => {
          if (ack.isStale) return ack;
          const history = await withRetry(db, () => recordList(db, runId));
          return { ...ack, plan: planOf(history, planRequest) };
        });
      });
    },
  }),

  /**
   * The input of the child run that a call would continue after a repair or in a recovery. A child keeps its steps only for the same input,
   * and the server cannot compare encrypted inputs. So the worker compares them, and sends this payload again. The answer is empty unless
   * the worker may start runs, and names the run's current job.
   */
  childInputGet: operation({
    ...OF_WORKER,
    run: async (
      { db, caller, namespaceId }: WorkflowContext,
      {
        runId,
        jobId,
        name,
        compensates,
      }: Readonly<Record<"runId" | "jobId" | "name" | "compensates", string>>,
    ): Promise<{ readonly input?: string | undefined }> => {
      if (!isUuid(runId) || !isPermitted(caller, "runs:start") || caller.tasks !== undefined)
        return {};
      const own = (await withRetry(db, () => runFull(db, namespaceId, runId, false)))?.state
        .function;
      // A recovery continues the child of the step that it recovers. A compensation has a child of its own.
      const step = name === compensationOf(compensates) ? name : compensates || name;
      const [, childId] = own?.continued?.findLast(([one]) => one === step) ?? [];
      // This operation does not need `payloads:read`. Without the test of the job, a worker that knows only a run's id could read its
      // children's inputs.
      if (childId === undefined || own?.job?.id !== jobId) return {};
      const [child] = await withRetry(db, () => runStartRead(db, childId));
      return { input: child?.input };
    },
  }),

  /** The limits of steps are declared in code, so the server can list only those whose permits steps use or wait for. */
  stepLimitList: operation({
    ...IN_NAMESPACE,
    permission: "queues:read",
    object: "none",
    payloads: "none",
    run: ({ reads, namespaceId }: WorkflowContext) =>
      read(reads, () => claimUse(reads, namespaceId, LISTED_KEYS_MAX)),
  }),

  /**
   * A page of a function's history; empty for other runs. Checks of new code, such as `baton workflows check`, replay it. Workers get their
   * histories from the answers to their checkpoints instead.
   *
   * @param from the revision of the previous page
   * @throws AppError run_not_found
   */
  stepRecordList: operation({
    ...IN_NAMESPACE,
    permission: "payloads:read",
    alsoNeeds: () => ["runs:read"],
    object: itself,
    payloads: "none",
    run: async (
      context: WorkflowContext,
      runId: string,
      from: number,
      templates: readonly SentTemplate[] = [],
    ): Promise<HistoryPage & ReplayInput> => {
      const { db } = context;
      const row = await requireRun(context, runId, false);
      const [page] = await withRetry(db, () =>
        recordPages(db, [{ runId, from, to: row.revision }]),
      );
      const { records = [], revision = row.revision } = page ?? {};
      return {
        records,
        revision,
        hasMore: revision < row.revision,
        ...(await replayInput(context, row, templates)),
      };
    },
  }),
};
