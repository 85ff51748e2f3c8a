import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aLane, aQueuedJob } from "../../../../test/engine/a-job.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { Ageing } from "./ageing.ts";
import { ServerLease } from "../../cluster/dispatch/server-lease.ts";

describe("jobs of low priority", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let leaderId: number;
  before(async () => {
    db = await aDatabase(cleanup);
    const lease = await ServerLease.take(db, { name: "s", version: "0" }, () => performance.now());
    await lease.renew();
    leaderId = lease.id;
  });
  const inOrder = async (laneId: number): Promise<readonly string[]> => {
    const rows = await db.query<{ id: string }>(sql`
      select id from baton.job where lane_id = ${laneId} order by - priority, queue_position`);
    return rows.map(({ id }) => id);
  };
  const age = (id: string) =>
    db.query(sql`update baton.job set created_at = created_at - interval '2 min' where id = ${id}`);

  it("get every 20th place when they have waited for a minute, whatever else comes", async () => {
    const laneId = await aLane(db);
    const low: string[] = [];
    for (let n = 0; n < 3; n += 1) low.push(await aQueuedJob(db, laneId, { priority: -5 }));
    for (let n = 0; n < 45; n += 1) await aQueuedJob(db, laneId, { priority: 5 });
    const ageing = new Ageing();

    const tooEarly = await ageing.passOnce(db, leaderId, () => undefined);
    for (const id of low) await age(id);
    const notLeading = await ageing.passOnce(db, -1, () => undefined);
    const lanes: number[] = [];
    const lifted = await ageing.passOnce(db, leaderId, ({ requeuedLaneIds = [] }) => {
      lanes.push(...requeuedLaneIds);
    });
    const again = await ageing.passOnce(db, leaderId, () => undefined);

    assert.deepEqual([tooEarly, notLeading, lifted, again], [0, 0, 2, 0]);
    assert.deepEqual(lanes, [laneId]);
    const order = await inOrder(laneId);
    const places = low.map((id) => order.indexOf(id));
    assert.ok(
      [19, 20].includes(places[0] ?? 0) && [40, 41].includes(places[1] ?? 0),
      places.join(),
    );
    assert.equal(places[2], 47);
  });

  it("go on in the same way when they wait for a limit", async () => {
    const laneId = await aLane(db, "limited");
    const low = await aQueuedJob(db, laneId, { priority: -5 });
    const high = await aQueuedJob(db, laneId, { priority: 5 });
    await db.query(sql`
      update baton.job set state = 'waiting', is_in_line = false, waits_for = '1:' where lane_id = ${laneId}`);
    await age(low);

    await new Ageing().passOnce(db, leaderId, () => undefined);

    const rows = await db.query(
      sql`select priority from baton.job where id = any(${[low, high]}::uuid[])`,
    );
    assert.deepEqual(rows, [{ priority: 5 }, { priority: 5 }]);
  });

  it("are not held up by those of a queue without workers", async (t) => {
    const other = await aDatabase(t);
    const lease = await ServerLease.take(other, { name: "s", version: "0" }, () =>
      performance.now(),
    );
    await lease.renew();
    const [busy, abandoned] = [await aLane(other), await aLane(other, "abandoned")];
    const left = await aQueuedJob(other, abandoned, { priority: -5 });
    await aQueuedJob(other, abandoned, { priority: -5 });
    const low = await aQueuedJob(other, busy, { priority: -5 });
    const high = await aQueuedJob(other, busy, { priority: 5 });
    await other.query(sql`update baton.job set created_at = created_at - interval '2 min'`);
    const ageing = new Ageing();

    for (let pass = 0; pass < 3; pass += 1) await ageing.passOnce(other, lease.id, () => undefined);

    const rows = await other.query<{ id: string }>(
      sql`select id from baton.job where priority = 5 and created_at < baton.clock() - interval '1 min' and id <> ${high} order by queue_position`,
    );
    assert.deepEqual(
      rows.map(({ id }) => id),
      [left, low],
    );
  });
});
