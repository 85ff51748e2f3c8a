/** The lease times that the cluster stores. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fastCheck from "fast-check";

import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { ServerLease } from "../../src/engine/cluster/dispatch/server-lease.ts";
import { leaseFind } from "../../src/engine/outcomes/store/overdue.ts";
import { settingPut } from "../../src/settings/store/setting.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("the lease times of a cluster", () => {
  it("reach a running server, and stay when the next one starts without them", async (t) => {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup);
    const running = await anEngine(db, cleanup, { name: "running" });
    const values = {
      BATON_CLUSTER_SERVER_LEASE_MS: "60000",
      BATON_CLUSTER_WORKER_LEASE_MS: "40000",
    };

    await settingPut(db, "setting", { stated: values, values });
    await settingPut(db, "later", { stated: {}, values: {} });
    const later = await anEngine(db, cleanup, { name: "later" });

    const stillOld = sql`select from baton.server where lease_ms <> 60000`;
    await until(async () => (await db.query(stillOld)).length === 0);
    // The row changes just before its server has the response.
    await until(async () => {
      const { welcome } = await aPlayedWorker(running, { leaseMs: 0 });
      return welcome.defaultLeaseMs === 40_000;
    });
    const plain = await aPlayedWorker(later, { leaseMs: 0 });
    const asking = await aPlayedWorker(later, { leaseMs: 8_000 });
    assert.deepEqual(
      [plain, asking].map(({ welcome }) => [welcome.defaultLeaseMs, welcome.heartbeatIntervalMs]),
      [
        [40_000, 10_000],
        [undefined, 2_000],
      ],
    );
  });

  it("never let a server count on more time than the others give it", async (t) => {
    const db = await aDatabase(t);
    let losesResponse = false;
    const lossy: Database = {
      ...db,
      query: async (statement, name) => {
        if (!losesResponse) return db.query(statement, name);
        await db.query(statement, name);
        throw new Error("The response was lost.");
      },
    };
    const lease = await ServerLease.take(lossy, { name: "one", version: "0" }, () => 0);
    const events = fastCheck.constantFrom(2_000, 3_000, 5_000, 60_000, "renew", "lose", "retake");

    for (const event of await fastCheck.sample(events, { numRuns: 150 })) {
      losesResponse = event === "lose";
      if (typeof event === "number")
        await db.query(sql`update baton.lease_setting set server_lease_ms = ${event}`);
      else if (event === "retake") await lease.retake();
      else if (event === "renew") await lease.renew();
      else await assert.rejects(lease.renew());

      const judged = (await leaseFind(db, 0)).find(({ id }) => id === lease.id);
      // Older servers give every server five seconds.
      assert.ok(lease.trustedMs <= Math.min(judged?.lease_ms ?? 0, 5_000), `after ${event}`);
    }
  });
});
