import assert from "node:assert/strict";
import { it } from "node:test";

import { sql } from "../../src/db/sql.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aConductorDoor, aTask, type PolledTask } from "./a-conductor-door.ts";

it("a task that cannot be handed out fails, and Conductor's workers get the others", async (t) => {
  const cleanup = testCleanup(t);
  const door = await aConductorDoor(cleanup);
  const ids: string[] = [];
  for (let count = 0; count < 4; count += 1) ids.push(await door.start([aTask("shared")]));
  const [bad = "", ...good] = ids;
  await door.db.query(sql`update baton.job set input = '{' where run_id = ${bad}`);

  const polled: PolledTask[] = [];
  while (polled.length < good.length) {
    polled.push(
      ...(await door.json<PolledTask[]>("GET", "/tasks/poll/batch/shared?count=10&timeout=5000")),
    );
  }

  assert.deepEqual(polled.map((task) => task.workflowInstanceId).toSorted(), good.toSorted());
  const failed = sql`select from baton.job_finished where error->>'code' = 'task_unreadable'`;
  await until(async () => (await door.db.query(failed)).length > 0);
});
