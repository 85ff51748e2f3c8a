/** A dump of Debian's PostgreSQL is restored into a new cluster of the embedded one, whose transaction ids are far behind. */
import assert from "node:assert/strict";
import path from "node:path";
import { before, describe, it } from "node:test";

import type pg from "pg";

import { openDatabase, type Database } from "../../src/db/db.ts";
import { migrate } from "../../src/db/migrate.ts";
import { sql } from "../../src/db/sql.ts";
import { eventPageAll, readerCreate, readerGet } from "../../src/engine/jobs/store/event-reader.ts";
import { eventHorizon, eventLatest } from "../../src/engine/jobs/store/event.ts";
import { originAdopt } from "../../src/engine/cluster/store/lineage.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { databaseUrl } from "../database.ts";
import { aDebianPostgres, lacksDebianPostgres, runClient } from "../debian-postgres.ts";
import { aReceiver } from "../notifications/a-receiver.ts";
import { aSend } from "../plugins/a-plugin.ts";
import { startTestPostgres } from "../run-postgres.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aLane } from "./a-job.ts";

const SPEND_TRANSACTIONS = `do $$ begin for n in 1..20000 loop perform pg_current_xact_id(); commit; end loop; end $$`;
const SECRET = `whsec_${Buffer.alloc(32, 1).toString("base64")}`;
const JOB = { task: "noop", input: "1", maxAttempts: 1 };

describe("a dump that is restored", { skip: lacksDebianPostgres() }, () => {
  const cleanup = suiteCleanup();
  let url: string;
  let dumpFile: string;
  let source: Database;
  let old: StartedEngine;
  before(async () => {
    const postgres = await aDebianPostgres(cleanup);
    ({ url } = postgres);
    dumpFile = path.join(postgres.directory, "baton.dump");
    await runClient("psql", [url, "-c", SPEND_TRANSACTIONS]);
    source = open({ connectionString: url });
    await migrate(source);
    await aLane(source);
    old = await start(source);
  });

  const start = (db: Database): Promise<StartedEngine> =>
    anEngine(db, cleanup, { send: aSend("local") });
  const dump = (): Promise<string> =>
    runClient("pg_dump", [url, "--schema=baton", "--format=custom", `--file=${dumpFile}`]);

  function open(connection: pg.ClientConfig): Database {
    const db = openDatabase({
      connection,
      connectionsMax: 5,
      applicationName: "test",
      onError: () => undefined,
    });
    cleanup.after(() => db.close());
    return db;
  }

  async function restore(): Promise<Database> {
    const postgres = await startTestPostgres();
    cleanup.after(() => postgres.stop());
    const target = `--dbname=${databaseUrl(postgres.connection)}`;
    await runClient("pg_restore", [target, "--no-owner", "--exit-on-error", dumpFile]);
    return open(postgres.connection);
  }

  it("goes on with watchers, readers, the summary and alerts, and repeats nothing", async (t) => {
    const receiver = await aReceiver(t);
    await old.operations.channelApply({
      channels: [{ name: "ops", kind: "webhook", url: receiver.url, secret: SECRET }],
      rules: [{ name: "dead", events: ["job_dead"], channels: ["ops"], groupMs: 0 }],
    });
    const early = await aDeadJob(old, "early");
    assert.match((await receiver.next()).body, new RegExp(early));
    await until(async () => (await source.query(sql`select from baton.delivery`)).length > 0);
    await readerCreate(source, "export");
    await dump();
    await runClient("psql", [url, "-c", SPEND_TRANSACTIONS]);
    const cursor = await eventHorizon(source);

    const db = await restore();
    const engine = await start(db);
    const late = await aDeadJob(engine, "late");

    assert.ok((await eventLatest(db)) > cursor);
    assert.ok(Number.isSafeInteger(await eventLatest(db)));
    for await (const event of engine.operations.watchEvents({}, cursor, t.signal)) {
      assert.equal(event.jobId, late);
      if (event.state === "dead") break;
    }
    const [reader] = await readerGet(db, "export");
    assert(reader !== undefined);
    const page = { afterSequence: reader.sequence, upToSequence: reader.horizon, limit: 100 };
    const exported = (await eventPageAll(db, page)).flatMap((event) => event.job_ids ?? []);
    assert.deepEqual(new Set(exported), new Set([late]));
    let body: string | undefined;
    void receiver.next().then((received) => ({ body } = received));
    await until(async () => {
      await engine.skipTime(500);
      return body !== undefined;
    });
    assert.match(body ?? "", new RegExp(`^(?!.*${early}).*${late}`, "s"));
  });

  it("lets no worker of before end an attempt whose number comes again", async () => {
    await old.operations.submit([{ ...JOB, queue: "again" }]);
    await dump();
    const former = await aPlayedWorker(old, { queues: ["again"] });
    const fence = refOf(await former.job());
    const engine = await start(await restore());
    const present = await aPlayedWorker(engine, { queues: ["again"] });
    assert.deepEqual(refOf(await present.job()), fence);

    const back = await aPlayedWorker(engine, {
      instance: former.instance,
      connection: 2,
      queues: ["again"],
      held: [fence],
    });

    assert.deepEqual(back.welcome.stale, [fence]);
    assert.deepEqual(await back.succeed(fence), [fence]);
    assert.deepEqual(await present.succeed(fence), []);
  });

  it("is not mistaken for a database that was vacuumed", async () => {
    const id = await originAdopt(source);

    await runClient("psql", [url, "-c", "vacuum (full, freeze) baton.origin"]);

    assert.equal(await originAdopt(source), id);
  });

  it("ends a server that was not stopped", async () => {
    await dump();
    const restored = await restore();
    let current = source;
    const leases: Database = {
      ...source,
      query: (statement, name) => current.query(statement, name),
    };
    const survivor = await anEngine(source, cleanup, { leases, name: "survivor" });

    current = restored;

    assert.match((await survivor.failed).message, /restored from a dump/);
  });
});

async function aDeadJob(engine: StartedEngine, queue: string): Promise<string> {
  const worker = await aPlayedWorker(engine, { queues: [queue] });
  await engine.operations.submit([{ ...JOB, queue }]);
  const ref = refOf(await worker.job());
  const error = { code: "declined", message: "declined" };
  await worker.connection.outcomes([{ ...ref, kind: "failed", error, durationMs: 1 }]);
  return ref.jobId;
}
