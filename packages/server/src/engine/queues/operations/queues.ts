/** Operations that show, pause and resume queues. */
import { cutText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import { COUNT_MAX } from "../../../base/limits.ts";
import { checkName } from "../../../base/names.ts";
import { DEFINES, IN_NAMESPACE, itself, operation, stream } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import { checkReason } from "../../jobs/domain/check-spec.ts";
import { historyStepMs } from "../../diagnosis/domain/history-step.ts";
import type { JobHistory } from "../../jobs/domain/job-statistics.ts";
import type { QueueView } from "../domain/queue-view.ts";
import { countsLostAt } from "../../diagnosis/store/count-writer.ts";
import { jobMinuteList, type MinutesOf } from "../../diagnosis/store/job-minute.ts";
import { queueList } from "../store/lane.ts";
import { beginPause, endPause } from "../../changes/transactions/change-pauses.ts";
import type { EngineContext } from "../../context.ts";

const READS = {
  ...IN_NAMESPACE,
  permission: "queues:read",
  object: "none",
  payloads: "none",
} as const;
const CHANGES = {
  ...IN_NAMESPACE,
  permission: "queues:change",
  object: itself,
  payloads: "none",
} as const;

export const QUEUES = {
  queueList: operation({
    ...READS,
    run: ({ reads, namespaceId }: EngineContext) =>
      read(reads, () => queueList(reads, namespaceId, COUNT_MAX)),
  }),
  /** Queues, and whether any job changes: the state as it is, then after changes, at most once a second. */
  watchSummary: stream({
    ...READS,
    run: ({ summaries, namespaceId }: EngineContext, signal: AbortSignal) =>
      summaries.watch(namespaceId, signal),
  }),
  /** Jobs that came and ended since a time, in at most about 100 steps. Counts are a few seconds behind. */
  jobHistory: operation({
    ...READS,
    run: async (
      { reads, namespaceId }: EngineContext,
      after: Date,
      of?: MinutesOf,
    ): Promise<JobHistory> => {
      const stepMs = historyStepMs(Date.now() - after.getTime());
      return read(reads, async () => ({
        stepMs,
        items: await jobMinuteList(reads, namespaceId, { after, stepMs, of }),
        countsLostAt: await countsLostAt(reads, after),
      }));
    },
  }),
  /** Creates the queue when it is new. @throws AppError invalid_argument */
  queuePause: operation({
    ...CHANGES,
    ...DEFINES,
    run: async (context: EngineContext, name: string, reason: string | undefined) => {
      const { db, lanes, namespaceId, caller, announce } = context;
      refuse(checkReason(reason));
      await lanes.ensureQueue(namespaceId, name);
      const pause = { kind: "queue", name, reason, by: caller.name } as const;
      announce((await withRetry(db, () => beginPause(db, namespaceId, pause))).effects);
      return requireQueue(context, name);
    },
  }),
  queueResume: operation({
    ...CHANGES,
    run: async (context: EngineContext, name: string) => {
      const { db, namespaceId, announce } = context;
      // An invalid name is not looked up, because PostgreSQL fails a query whose text parameter has a NUL.
      if (checkName("queue", name) !== undefined) throw queueNotFound(name);
      announce(
        (await withRetry(db, () => endPause(db, namespaceId, { kind: "queue", name }))).effects,
      );
      return requireQueue(context, name);
    },
  }),
};

/** @throws AppError queue_not_found */
export async function requireQueue(
  { db, namespaceId }: EngineContext,
  name: string,
): Promise<QueueView> {
  const [queue] = await withRetry(db, () => queueList(db, namespaceId, COUNT_MAX, name));
  if (queue === undefined) throw queueNotFound(name);
  return queue;
}

function queueNotFound(name: string): AppError {
  return new AppError("queue_not_found", `Queue ${JSON.stringify(cutText(name, 200))} not found.`);
}
