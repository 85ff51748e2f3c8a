import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient } from "@baton/sdk";

import { aStage } from "../../../../../test/stage.ts";
import { aServer } from "../../../test/cli.ts";
import { clockSkip } from "../../db/clock.ts";
import { openDatabase } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import { activityRead } from "./activity.ts";

const DAY_MS = 86_400_000;

it("shows each kind of work to an idle server before it is due, and not a day earlier", async (t) => {
  const server = await aServer(aStage(t));
  const client = createClient({ address: server.address });
  const connection = { connectionString: server.databaseUrl };
  const db = openDatabase({
    connection,
    connectionsMax: 1,
    applicationName: "test",
    onError: String,
  });
  await using _ = { [Symbol.asyncDispose]: () => db.close().then(() => client.close()) };
  const readIn = (ms: number) =>
    db.transaction(async (tx) => {
      await tx.query(sql`savepoint present`);
      // The transactions of other tests would make the latest event count as pending.
      await tx.query(sql`delete from baton.event`);
      await clockSkip({ ...db, transaction: (work) => work(tx) }, ms);
      const activity = await activityRead(tx);
      await tx.query(sql`rollback to present`);
      return activity;
    });
  await client.tasks.put({ name: "noop" });
  const kinds: Record<string, (ms: number) => Promise<unknown>> = {
    delay: (delayMs) => client.enqueue("noop", null, { delayMs }),
    sleep: (ms) =>
      client.runs.start({ definition: { name: "nap", steps: { nap: { wait: { forMs: ms } } } } }),
    tick: (ms) =>
      client.schedules.put({ name: "once", task: "noop", at: [new Date(Date.now() + ms)] }),
    pause: (ms) => client.holds.pause("task", "noop", { until: new Date(Date.now() + ms) }),
  };

  let dueInMs = 10 * DAY_MS;
  for (const [kind, add] of Object.entries(kinds)) {
    dueInMs -= DAY_MS;
    await add(dueInMs);
    assert.equal((await readIn(dueInMs - DAY_MS)).isPending, false, kind);
    assert.equal((await readIn(dueInMs - 4_000)).isPending, true, kind);
  }

  const before = await readIn(0);
  await client.setQuota({ queuedMax: 100 });
  assert.notEqual((await readIn(0)).version, before.version);
  await client.enqueue("noop", null);
  assert.equal((await readIn(0)).isPending, true);
});
