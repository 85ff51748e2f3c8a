import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { untilLockWaits } from "../../../../test/lock-waits.ts";
import { sql } from "../../../db/sql.ts";
import { leadershipHolder } from "./leadership.ts";
import { originAdopt } from "./lineage.ts";
import { serverRenew, serverStart, serverStop } from "./server.ts";

describe("a server that stops", () => {
  it("waits for its own late renewal without a deadlock", async (t) => {
    const db = await aDatabase(t);
    const serverId = await serverStart(db, "one", "1");
    const facts = {
      grpcAddress: undefined,
      httpAddress: undefined,
      nowMs: 0,
      leaseMs: 5_000,
      isClosed: false,
      originId: await originAdopt(db),
    };
    await serverRenew(db, serverId, facts);

    const stopped = await db.transaction(async (tx) => {
      // In the order of a renewal.
      await tx.query(sql`select from baton.server where id = ${serverId} for update`);
      const stopping = serverStop(db, serverId);
      await untilLockWaits(db);
      assert.equal(await leadershipHolder(tx), serverId);
      return { stopping };
    });

    await stopped.stopping;
    assert.equal(await db.transaction(leadershipHolder), undefined);
  });
});
