import assert from "node:assert/strict";
import { it } from "node:test";

import { sql } from "../../src/db/sql.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

it("sets a notification aside that always times out, and sends those behind it", async (t) => {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const sent: unknown[] = [];
  const { operations } = await anEngine(db, cleanup, {
    send: async (_channel, _id, { subject }) => {
      sent.push(subject);
      return [{ kind: "delivered" }];
    },
  });
  await operations.channelApply({
    channels: [{ name: "chat", kind: "slack", url: "https://example.com/hook" }],
    rules: [{ name: "failed", events: ["run_failed"], channels: ["chat"], groupMs: 0 }],
  });
  await db.query(
    sql`create function time_out() returns trigger language plpgsql as 'begin raise query_canceled; end'`,
  );
  await db.query(sql`
    create trigger time_out before insert on baton.notification_group
       for each row when (new.subject = 'bad') execute function time_out()`);

  for (const name of ["bad", "good"]) {
    const steps = { end: { end: { state: "failed" } } };
    await operations.runStart({ definition: { name, steps }, input: "1" });
  }

  await until(() => sent.length > 0);
  assert.deepEqual(sent, ["good"]);
  assert.match((await operations.diagnose()).setAside[0]?.item ?? "", /^run_failed of bad /);
});
