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
import { searchSegmentPrune } from "./store/search-index.ts";

export const APP_OPERATIONS = {
  ...EXPLANATIONS,
  ...DEPLOYMENTS,
  ...VERSION_CHOICES,
  ...HOLDS,
  ...SEARCH,
  ...KEY_ROTATION,
  ...RECORDS,
  ...OUTBOX_ORDER,
  ...PULL_QUEUE_OPERATIONS,
};

const RETURN_PULLED_MS = 1_000;

export function appModule(engine: Engine, workflows: Workflows, schedules: Schedules): Module {
  const { reads, lease, stopping } = engine.core;
  const indexer = new SearchIndexer(reads);
  return {
    operations: provide(APP_OPERATIONS, {
      ...engine.dependencies,
      ...workflows.dependencies,
      ...schedules.dependencies,
      payloadBytesMax: engine.core.payloadBytesMax,
    }),
    loops: {
      return_pulled_jobs: every(RETURN_PULLED_MS, () =>
        returnPulledOnce(engine.dependencies, engine.dispatch.workers),
      ),
      index_search: unlessIdle(
        INDEX_INTERVAL_MS,
        async () => lease.isLeader && indexer.passOnce(stopping.signal),
      ),
    },
    prune: (db, { finishedDays }) => ({
      search_segment: () => searchSegmentPrune(db, finishedDays),
    }),
  };
}
