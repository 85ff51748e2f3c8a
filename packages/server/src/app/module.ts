/** The operations that span modules. */
import type { Engine } from "../engine/module.ts";
import { every, unlessIdle, provide, type Module } from "../engine/server-module.ts";
import type { Schedules } from "../schedules/module.ts";
import type { Workflows } from "../workflows/module.ts";
import { INDEX_INTERVAL_MS, SearchIndexer } from "./dispatch/search-indexer.ts";
import { VERSION_CHOICES } from "./operations/deployments/choose-version.ts";
import { DEPLOYMENTS } from "./operations/deployments/deployments.ts";
import { EXPLANATIONS } from "./operations/explanations.ts";
import { HOLDS } from "./operations/holds.ts";
import { KEY_ROTATION } from "./operations/key-rotation.ts";
import { OUTBOX_ORDER } from "./operations/outbox-order.ts";
import { PULL_QUEUE_OPERATIONS, returnPulledOnce } from "./operations/pull-queue.ts";
import { RECORDS } from "./operations/records.ts";
import { SEARCH } from "./operations/search.ts";
import { SECRET_LIST } from "./operations/secret-list.ts";
import { searchSegmentPrune } from "./store/search-index.ts";
import { DueBatches } from "../engine/background/dispatch/due-batches.ts";
import { untilDone } from "../engine/background/dispatch/pruner.ts";
import { SLOW_POLL_MS } from "../base/limits.ts";
import { jobIdBefore } from "../base/job-id.ts";
import { clockMs } from "../db/clock.ts";
import { expiredWork } from "./dispatch/delete-expired.ts";
import { workLinkPrune } from "./store/erasure.ts";
import { requestRecordPrune, responsePrune } from "./store/request-record.ts";
import { eraserOf } from "./transactions/erase.ts";

export const APP_OPERATIONS = {
  ...EXPLANATIONS,
  ...DEPLOYMENTS,
  ...VERSION_CHOICES,
  ...HOLDS,
  ...SEARCH,
  ...SECRET_LIST,
  ...KEY_ROTATION,
  ...RECORDS,
  ...OUTBOX_ORDER,
  ...PULL_QUEUE_OPERATIONS,
};

const RETURN_PULLED_MS = 1_000;
const DAY_MS = 86_400_000;

export function appModule(engine: Engine, workflows: Workflows, schedules: Schedules): Module {
  const { db, reads, lease, stopping } = engine.core;
  const expiries = (["run", "event"] as const).map(
    (kind) =>
      new DueBatches({ ...engine.core, announce: engine.dispatch.announce }, expiredWork(db, kind)),
  );
  const indexer = new SearchIndexer(reads);
  return {
    operations: provide(APP_OPERATIONS, {
      ...engine.dependencies,
      ...workflows.dependencies,
      ...schedules.dependencies,
      payloadBytesMax: engine.core.payloadBytesMax,
    }),
    eraser: eraserOf(workflows.dependencies.runs),
    loops: {
      delete_expired_work: unlessIdle(SLOW_POLL_MS, async () => {
        for (const batches of expiries)
          while ((await batches.passOnce()) === 0 && !stopping.signal.aborted);
      }),
      return_pulled_jobs: every(RETURN_PULLED_MS, () =>
        returnPulledOnce(engine.dependencies, engine.dispatch.workers),
      ),
      index_search: unlessIdle(
        INDEX_INTERVAL_MS,
        async () => lease.isLeader && indexer.passOnce(stopping.signal),
      ),
    },
    prune: (pool, { finishedDays }) => ({
      search_segment: () => searchSegmentPrune(pool, finishedDays),
      request_record: async () => {
        await untilDone((limit) => requestRecordPrune(pool, limit));
        await untilDone((limit) => responsePrune(pool, limit));
      },
      work_link: async () => {
        const beforeId = jobIdBefore((await clockMs(pool)) - finishedDays * DAY_MS);
        await untilDone((limit) => workLinkPrune(pool, beforeId, limit));
      },
    }),
  };
}
