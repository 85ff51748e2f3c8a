/** Calls that cannot be generated from a function's types, because it takes a fragment of SQL from outside the stores, or is a method. */
import type { Db } from "../../packages/server/src/db/db.ts";
import { Marks } from "../../packages/server/src/db/replica/marks.ts";
import * as kept from "../../packages/server/src/engine/retention/store/kept.ts";
import { runIdAt } from "../../packages/server/src/workflows/mailboxes/store/run-key.ts";
import { orphanPrune } from "../../packages/server/src/workflows/runs/store/run-retention.ts";
import { runLockOne } from "../../packages/server/src/workflows/runs/store/run.ts";

export const WRITTEN_CALLS: Readonly<Record<string, (db: Db) => Promise<unknown>>> = {
  keptMark: (db) =>
    Promise.allSettled(
      [...kept.DAILY_SOURCES, ...kept.neededSources(7)].map((source) =>
        kept.keptMark(db, source, { afterId: "", limit: 1 }),
      ),
    ),
  markPut: (db) => new Marks(db).next(),
  orphanPrune: (db) => orphanPrune(db, "run_value", 1),
  runLockOne: (db) => runLockOne(db, 1, runIdAt(1, "")),
};
