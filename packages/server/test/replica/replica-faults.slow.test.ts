import assert from "node:assert/strict";
import { before, beforeEach, describe, it, type TestContext } from "node:test";

import { pino } from "pino";

import { forDisplay } from "../../src/app/display.ts";
import { readConfig } from "../../src/config/config.ts";
import type { Db } from "../../src/db/db.ts";
import type { EmbeddedPostgres } from "../../src/db/embedded/embedded.ts";
import { connected, promote } from "../../src/db/embedded/standby.ts";
import { statementsOn } from "../../src/db/replica/current-snapshot.ts";
import { standbyWarnings } from "../../src/db/replica/warnings.ts";
import { sql } from "../../src/db/sql.ts";
import { startServer } from "../../src/main.ts";
import { randomOf } from "../../../torture/src/random.ts";
import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { aDirectory } from "../a-directory.ts";
import { anEngine } from "../an-engine.ts";
import { databaseUrl } from "../database.ts";
import { aPgBouncer, lacksDebianPostgres } from "../debian-postgres.ts";
import { SEED, sized } from "../seed.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aReplica, ask, reach, socketOf, type Stage } from "./a-replica.ts";
import { checkAnswers, QUICK_FAULTS, type Fault } from "./same-answers.ts";

const frozen: Fault = async ({ proxy }) => proxy.silence();
const isStandby = async (db: Db): Promise<boolean> =>
  (await db.query(sql`select where pg_is_in_recovery()`)).length > 0;

describe("a read replica in trouble", () => {
  const cleanup = suiteCleanup();
  let stage: Stage;
  let hosts: Record<"promoted" | "behind" | "foreign" | "primary", EmbeddedPostgres>;
  before(async () => {
    stage = await aReplica(cleanup);
    const { primary, start } = stage;
    const promoted = await start("promoted", primary);
    await promote(promoted);
    // By their WAL positions, it and its own standby stay ahead of the primary.
    for (let count = 0; count < 10; count += 1)
      await ask(promoted, "select pg_logical_emit_message(true, '', ''), pg_switch_wal()");
    const foreign = await start("foreign");
    await ask(foreign, `alter role baton password '${String(primary.connection.password)}'`);
    hosts = { promoted, behind: await start("follower", promoted), foreign, primary };
  });
  beforeEach(() => reach(stage.replica, "in_use"));
  const movedTo =
    (host: keyof typeof hosts): Fault =>
    async ({ proxy, standby }) => {
      proxy.moveTo(socketOf(hosts[host]));
      return () => proxy.moveTo(socketOf(standby));
    };
  const moves = ["promoted", "behind", "foreign", "primary"] as const;

  it("shows the caller's writes as the primary does, in any order of faults", async () => {
    const random = randomOf(SEED);
    const kinds = [...Object.values(QUICK_FAULTS), frozen, ...moves.map(movedTo)];
    const plan = Array.from({ length: sized({ usual: 2, full: 10 }) }, () => kinds)
      .flat()
      .map((fault) => ({ fault, place: random() }))
      .toSorted((a, b) => a.place - b.place);

    for (const { fault } of plan) await checkAnswers(stage, fault, random);

    assert.ok(Object.values(stage.replica.counts).every((count) => count > 0));
  });

  for (const state of moves) {
    it(`does not read a host that turns out to be ${state}`, async (t) => {
      const { db, primary, standby } = stage;
      const proxy = await aTcpProxy(t, socketOf(standby));
      const own = await stage.open(stage.urlOf(proxy.address));
      await reach(own, "in_use");
      // It has no connection for reads yet, so no broken one warns it.
      proxy.moveTo(socketOf(hosts[state]));

      const rows = await own.forCall(db).query(sql`show data_directory`);

      assert.deepEqual(rows, await ask(primary, "show data_directory"));
      await reach(own, state);
    });
  }

  it("lets no call wait during a lasting fault, and comes back by itself", async () => {
    const { replica, db } = stage;
    const resume = await QUICK_FAULTS.paused(stage);
    await isStandby(replica.forCall(db));
    const { primary } = replica.counts;

    const answer = isStandby(replica.forCall(db));

    assert.equal(replica.counts.primary, primary + 1);
    assert.equal(await answer, false);
    await resume();
    await until(() => isStandby(replica.forCall(db)));
  });

  const interruptions: Record<string, Fault> = {
    freezes: frozen,
    "cancels it for a recovery conflict": async ({ primary }) => {
      await ask(primary, "begin; lock table baton.calendar; commit");
      return () => undefined;
    },
  };
  for (const [what, fault] of Object.entries(interruptions)) {
    it(`hands a running query to the primary when the standby ${what}`, async (t) => {
      const { replica, db, standby } = stage;
      const sleepers = "from pg_stat_activity where wait_event = 'PgSleep'";
      t.after(() => ask(standby, `select pg_terminate_backend(pid, 5000) ${sleepers}`));
      const query = sql`select pg_sleep(60), (select count(*) from baton.calendar) where pg_is_in_recovery()`;
      let isRunning = false;
      let answer: Promise<unknown> | undefined;
      await until(async () => {
        if (!isRunning)
          answer = replica
            .forCall(db)
            .query(query)
            .finally(() => (isRunning = false));
        isRunning = true;
        return (await ask(standby, `select ${sleepers}`)).length > 0;
      });

      t.after(await fault(stage));

      assert.deepEqual(await answer, []);
    });
  }

  it("keeps slow queries, also more than it has connections", async () => {
    const slow = () =>
      stage.replica.forCall(stage.db).query(sql`select pg_sleep(1.5) where pg_is_in_recovery()`);

    await assert.doesNotReject(
      until(async () => (await Promise.all(Array.from({ length: 6 }, slow))).flat().length === 6),
    );
  });

  it("is left out while replay holds a lock", async () => {
    const { replica, db, engine } = stage;
    const { primary } = replica.counts;

    const { listed } = await db.transaction(async (tx) => {
      await tx.query(sql`set local idle_in_transaction_session_timeout = 0`);
      await tx.query(sql`lock table baton.audit`);
      const list = forDisplay(engine.operations).auditList({});
      await until(() => replica.counts.primary > primary);
      await reach(replica, "conflict");
      return { listed: list };
    });

    assert.deepEqual((await listed).items, []);
  });

  it("shows an asynchronous commit of another program", async (t) => {
    const { primary, replica, db } = stage;
    await ask(primary, "create table public.note ()");
    t.after(await QUICK_FAULTS.lagging(stage));

    for (let count = 1; count <= 10; count += 1) {
      await ask(primary, "set synchronous_commit = off; insert into public.note default values");
      assert.equal((await replica.forCall(db).query(sql`table public.note`)).length, count);
    }
  });

  it("hides, as the primary does, a commit that waits for an absent synchronous standby", async (t) => {
    const { primary, standby, replica, db } = stage;
    const waitFor = async (names: string): Promise<void> => {
      await ask(primary, `alter system set synchronous_standby_names = '${names}'`);
      await ask(primary, "select pg_reload_conf()");
    };
    await ask(primary, "create table public.payment ()");
    t.after(() => waitFor(""));
    await waitFor("absent");
    // The servers renew their leases.
    const waiting = "select from pg_stat_activity where wait_event = 'SyncRep'";
    await until(async () => (await ask(primary, waiting)).length > 0);
    const paid = ask(primary, "insert into public.payment default values");
    t.after(() => paid);
    await until(async () => (await ask(standby, "table public.payment")).length > 0);

    assert.deepEqual(await replica.forCall(db).query(sql`table public.payment`), []);
  });

  it("warns of a table that its role cannot read, such as one that an upgrade added", async () => {
    const { primary, proxy } = stage;
    await ask(
      primary,
      `create role reader login password 'secret';
       grant usage on schema baton to reader;
       grant select on all tables in schema baton to reader;
       select baton.partition_ensure(12);
       revoke select on baton.queue from reader`,
    );
    const replica = await stage.open(`postgres://reader:secret@${proxy.address}/baton`);
    await reach(replica, "in_use");

    assert.match(JSON.stringify(await replica.examine()), /cannot read baton\.queue\b/);
  });

  it("names a long transaction of another program, which holds back vacuum on the primary", async () => {
    const warnings = (secondsMax?: number) =>
      connected(stage.standby, (client) => standbyWarnings(statementsOn(client), secondsMax));

    await connected(stage.standby, async (report) => {
      await report.query(
        "begin isolation level repeatable read; set application_name = report; select",
      );

      assert.deepEqual(await warnings(), []);
      await until(async () =>
        /holds back vacuum.*'report'/.test(JSON.stringify(await warnings(0))),
      );
    });
  });

  it("warns in the log and the doctor of an sslmode that does not verify the host", async () => {
    const log: string[] = [];
    const logger = pino({}, { write: (line) => void log.push(line) });

    const replica = await stage.open(`${stage.urlOf(stage.proxy.address)}?sslmode=prefer`, {
      logger,
    });

    assert.match(log.join(), /sslmode=prefer/);
    assert.match(JSON.stringify(await replica.examine()), /sslmode=prefer/);
  });

  it("is left out while its clock differs from the primary's", async () => {
    for (const [minutes, state] of [
      [1, "clock_wrong"],
      [-1, "clock_wrong"],
      [0, "in_use"],
    ] as const) {
      const clock = `clock_timestamp() + interval '${minutes} minutes'`;
      await ask(stage.primary, `alter table baton.read_mark alter written_at set default ${clock}`);

      await assert.doesNotReject(reach(stage.replica, state));
    }
  });

  it("leaves reads to a primary that cannot write a mark", async (t) => {
    const { primary, replica, db } = stage;
    await ask(
      primary,
      "alter table baton.read_mark add constraint refuses check (false) not valid",
    );
    t.after(() => ask(primary, "alter table baton.read_mark drop constraint refuses"));

    assert.equal(await isStandby(replica.forCall(db)), false);
  });

  it("finds the standby among several hosts", async (t) => {
    const first = await aTcpProxy(t, socketOf(stage.primary));
    const dead = await aTcpProxy(t, socketOf(stage.standby));
    dead.silence();

    const url = stage.urlOf([first, dead, stage.proxy].map(({ address }) => address).join());
    const replica = await stage.open(url);

    await reach(replica, "primary", "unreachable", "in_use");
    await assert.doesNotReject(until(() => isStandby(replica.forCall(stage.db))));
  });

  it("works through a pooler in transaction mode", { skip: lacksDebianPostgres() }, async (t) => {
    const { user, password } = stage.primary.connection;
    const port = await aPgBouncer(
      testCleanup(t),
      {
        port: Number(stage.proxy.address.split(":")[1]),
        login: `user=${user} password=${String(password)}`,
      },
      { pool_mode: "transaction", default_pool_size: 2, server_round_robin: 1 },
    );
    const replica = await stage.open(stage.urlOf(`127.0.0.1:${port}`));
    const engine = await anEngine(stage.db, t, { replica, name: "pooled" });

    await checkAnswers({ ...stage, replica, engine }, QUICK_FAULTS.lagging, randomOf(SEED));

    assert.ok(replica.counts.standby > 0);
  });

  const serve = (t: TestContext, url: string) =>
    startServer({
      logger: pino({ level: "silent" }),
      config: readConfig({
        ...{ DATABASE_URL: databaseUrl(stage.primary.connection), BATON_READ_DATABASE_URL: url },
        ...{ BATON_HTTP_PORT: "0", BATON_GRPC_PORT: "0", BATON_METRICS_PORT: "0" },
        BATON_DATA_DIRECTORY: aDirectory(t),
      }),
    });

  it("stops a start when it is another cluster or database", async (t) => {
    const { address } = await aTcpProxy(t, socketOf(hosts.foreign));

    await assert.rejects(serve(t, stage.urlOf(address)), {
      code: "invalid_config",
      message: /^Cannot use BATON_READ_DATABASE_URL.*another PostgreSQL cluster/,
    });
    await assert.rejects(
      serve(t, stage.urlOf(stage.proxy.address, "postgres")),
      /"postgres", not "baton"/,
    );
  });

  it("lets a server start while it is down, and shows its return in the metrics", async (t) => {
    const accept = await stage.proxy.refuse();
    const server = await serve(t, stage.urlOf(stage.proxy.address));
    t.after(() => server.stop());
    const metrics = async (): Promise<string> => {
      await (await fetch(`http://127.0.0.1:${server.httpPort}/api/v1/jobs`)).text();
      return (await fetch(`http://127.0.0.1:${server.metricsPort}/metrics`)).text();
    };

    assert.match(await metrics(), /read_replica_state\{.*state="unreachable"\} 1/);
    await accept();
    await until(async () => /answered_by="standby"\} [1-9]/.test(await metrics()));
  });
});
