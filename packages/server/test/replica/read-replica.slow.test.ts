import assert from "node:assert/strict";
import { before, beforeEach, describe, it } from "node:test";

import { forDisplay } from "../../src/app/display.ts";
import { passwordByCommand } from "../../src/db/login/password.ts";
import { Marks } from "../../src/db/replica/marks.ts";
import { sql } from "../../src/db/sql.ts";
import { randomOf } from "../../../torture/src/random.ts";
import { SEED } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aReplica, reach, type Stage } from "./a-replica.ts";
import { checkAnswers, QUICK_FAULTS } from "./same-answers.ts";

describe("a read replica", () => {
  const cleanup = suiteCleanup();
  let stage: Stage;
  before(async () => {
    stage = await aReplica(cleanup);
  });
  beforeEach(() => reach(stage.replica, "in_use"));

  for (const [index, [name, fault]] of Object.entries(QUICK_FAULTS).entries()) {
    it(`shows the caller's writes as the primary does, with the fault: ${name}`, async () => {
      await assert.doesNotReject(checkAnswers(stage, fault, randomOf(SEED, index)));
    });
  }

  it("answers a list for display, and no list that a decision uses", async () => {
    const { engine, replica, statementCount } = stage;
    const count = await statementCount();

    await engine.operations.jobList({});
    await forDisplay(engine.operations).runChangeMany({ kind: "cancel", filter: {} });
    await forDisplay(engine.operations).bulkCancel({ queue: "none" }, undefined);

    assert.equal(await statementCount(), count);
    const { standby } = replica.counts;
    await until(async () => {
      await forDisplay(engine.operations).jobList({});
      return replica.counts.standby > standby;
    });
  });

  it("shares a mark only among calls that began before it was sent", async () => {
    const marks = new Marks(stage.db);
    const early = [marks.next(), marks.next()];
    await Promise.resolve();

    const all = await Promise.all([...early, marks.next(), marks.next()]);

    assert.deepEqual(
      all.map(({ number }) => number),
      [1, 1, 2, 2],
    );
  });

  it("deletes old marks", async () => {
    const { db } = stage;
    await db.query(sql`update baton.read_mark set written_at = now() - interval '1 hour'`);

    const { series } = await new Marks(db).next();

    assert.deepEqual(await db.query(sql`select series from baton.read_mark`), [{ series }]);
  });

  it("does not repeat on the primary a query that has timed out", async () => {
    const { replica, db } = stage;
    // On a busy machine, the standby can be too late for one try, or pass for frozen during it.
    await until(async () => {
      const places: boolean[] = [];
      const slow = replica.forCall(db).transaction(async (tx) => {
        places.push((await tx.query(sql`select where pg_is_in_recovery()`)).length > 0);
        await tx.query(sql`set local statement_timeout = 20`);
        await tx.query(sql`select pg_sleep(60)`);
      });
      await assert.rejects(slow, { code: "57014" });
      return places.length === 1 && places.includes(true);
    });
  });

  it("logs in with a token for its own host", async () => {
    const { user, password } = stage.primary.connection;
    const command = `test "$BATON_READ_HOST" = 127.0.0.1 && echo ${String(password)}`;

    const replica = await stage.open(`postgres://${user}@${stage.proxy.address}/baton`, {
      currentPassword: passwordByCommand(command),
    });

    await assert.doesNotReject(reach(replica, "in_use"));
  });

  it("is named by the doctor and the log while it is down, without its password", async (t) => {
    t.after(await stage.proxy.refuse());
    stage.log.length = 0;

    await stage.engine.operations.diagnose();
    const { findings } = await stage.engine.operations.diagnose();

    const told = JSON.stringify([findings, stage.log]);
    assert.match(told, /The read replica 127.0.0.1:\d+ does not answer/);
    assert.equal(stage.log.length, 1);
    assert.ok(!told.includes(String(stage.primary.connection.password)));
  });
});
