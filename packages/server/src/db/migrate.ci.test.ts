import assert from "node:assert/strict";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { aDatabase, anEmptyDatabaseConnection } from "../../test/database.ts";
import { bulkChangeNext } from "../engine/changes/store/bulk-change.ts";
import { isShutOut, serverStart } from "../engine/cluster/store/server.ts";
import { jobRivals } from "../engine/jobs/store/work-copy.ts";
import { settingList } from "../settings/store/setting.ts";
import { workflowVersionMax } from "../workflows/definitions/store/workflow.ts";
import { RESUME_KINDS } from "../workflows/runs/store/timer.ts";
import { openDatabase, type Database } from "./db.ts";
import { migrate, migrationStatus } from "./migrate.ts";
import { sql } from "./sql.ts";

const MIGRATIONS = path.resolve(import.meta.dirname, "../../migrations");
const FIRST =
  "create table baton.first (id integer primary key);\ninsert into baton.first values (1), (2);\n";
const SECOND = "alter table baton.first add column note text;\n";

describe("migrate", () => {
  it("applies all files in order and records them", async (t) => {
    const database = await anEmptyDatabase(t);
    const directory = await migrations(t, { "0001-first.sql": FIRST, "0002-note.sql": SECOND });

    const { applied } = await migrate(database, { directory });

    assert.deepEqual(applied, ["0001-first", "0002-note"]);
    const rows = await database.query(sql`select id, note from baton.first order by id`);
    assert.deepEqual(rows, [
      { id: 1, note: null },
      { id: 2, note: null },
    ]);
    const status = await migrationStatus(database, { directory });
    assert.deepEqual(
      status.applied.map(({ number, name }) => ({ number, name })),
      [
        { number: 1, name: "0001-first" },
        { number: 2, name: "0002-note" },
      ],
    );
    assert.deepEqual(status.pending, []);
  });

  it("applies nothing the second time", async (t) => {
    const database = await anEmptyDatabase(t);
    const directory = await migrations(t, { "0001-first.sql": FIRST });
    await migrate(database, { directory });

    assert.deepEqual(await migrate(database, { directory }), { applied: [] });
  });

  it("applies each file once when many servers start together", async (t) => {
    const database = await anEmptyDatabase(t);
    const directory = await migrations(t, { "0001-first.sql": FIRST, "0002-note.sql": SECOND });

    const results = await Promise.all(
      Array.from({ length: 8 }, () => migrate(database, { directory })),
    );

    assert.deepEqual(results.flatMap(({ applied }) => applied).sort(), ["0001-first", "0002-note"]);
  });

  it("leaves nothing of a file that fails, and names the file and line", async (t) => {
    const database = await anEmptyDatabase(t);
    const directory = await migrations(t, {
      "0001-first.sql": FIRST,
      "0002-broken.sql":
        "create table baton.half (id integer);\nselect nonsense from baton.half;\n",
    });

    await assert.rejects(migrate(database, { directory }), /0002-broken, line 2: .*nonsense/);

    const status = await migrationStatus(database, { directory });
    assert.deepEqual(status.pending, ["0002-broken"]);
    const half = await database.query(sql`select where to_regclass('baton.half') is not null`);
    assert.equal(half.length, 0);
  });

  it("accepts later migrations, so that servers can be replaced one by one", async (t) => {
    const database = await anEmptyDatabase(t);
    await migrate(database, {
      directory: await migrations(t, { "0001-first.sql": FIRST, "0900-note.sql": SECOND }),
    });
    const directory = await migrations(t, { "0001-first.sql": FIRST });

    assert.deepEqual(await migrate(database, { directory }), { applied: [] });
  });

  it("refuses a database with a later offline migration", async (t) => {
    const database = await anEmptyDatabase(t);
    await migrate(database, {
      directory: await migrations(t, { "0001-first.sql": FIRST, "0002-offline-note.sql": SECOND }),
    });
    const directory = await migrations(t, { "0001-first.sql": FIRST });

    await assert.rejects(migrate(database, { directory }), { code: "schema_too_new" });
    await assert.rejects(migrationStatus(database, { directory }), { code: "schema_too_new" });
  });

  it("applies nothing while a server runs and an offline migration is pending", async (t) => {
    const database = await aDatabase(t);
    await serverStart(database, "earlier", "1.0.0");
    await database.query(sql`update baton.server set renewed_at = 'infinity'`);
    const directory = await migrations(t, { "9900-a.sql": "", "9901-offline-b.sql": "" });
    await cp(MIGRATIONS, directory, { recursive: true });

    await assert.rejects(migrate(database, { directory, stopWaitMs: 0 }), {
      code: "schema_too_old",
      message: /9901-offline-b .*: earlier \(1\.0\.0\)\. Stop all .*kubectl scale.*embeds Baton/,
    });

    await database.query(sql`update baton.server set stopped_at = now()`);
    assert.deepEqual(await migrate(database, { directory }), {
      applied: ["9900-a", "9901-offline-b"],
    });
  });

  it("refuses an offline migration if a server has started during the ones before it", async (t) => {
    const database = await aDatabase(t);
    const directory = await migrations(t, {
      "9900-a.sql":
        "insert into baton.server (name, version, last_migration, renewed_at) values ('late', '0', 9899, 'infinity');",
      "9901-offline-b.sql": "",
    });
    await cp(MIGRATIONS, directory, { recursive: true });

    await assert.rejects(migrate(database, { directory }), { code: "schema_too_old" });
  });

  it("waits for the lease of a crashed server, which then can neither renew nor register", async (t) => {
    const database = await aDatabase(t);
    await serverStart(database, "crashed", "1.0.0");
    await database.query(sql`update baton.server set renewed_at = baton.clock() - interval '4 s'`);
    const directory = await migrations(t, { "9900-offline-a.sql": "" });
    await cp(MIGRATIONS, directory, { recursive: true });

    assert.deepEqual(await migrate(database, { directory }), { applied: ["9900-offline-a"] });

    const renewal = sql`update baton.server set renewed_at = baton.clock()`;
    await assert.rejects(database.query(renewal), isShutOut);
    await assert.rejects(serverStart(database, "crashed", "1.0.0"), isShutOut);
  });

  it("refuses an applied file that was edited", async (t) => {
    const database = await anEmptyDatabase(t);
    await migrate(database, { directory: await migrations(t, { "0001-first.sql": FIRST }) });
    const directory = await migrations(t, { "0001-first.sql": `${FIRST}-- harmless\n` });

    await assert.rejects(migrate(database, { directory }), {
      code: "invalid_config",
      message: /0001-first was applied .* must not be edited/,
    });
  });

  it("applies a file whose number was left out before", async (t) => {
    const database = await anEmptyDatabase(t);
    const files = { "0001-first.sql": FIRST, "0003-later.sql": "" };
    await migrate(database, { directory: await migrations(t, files) });
    const directory = await migrations(t, { ...files, "0002-note.sql": SECOND });

    assert.deepEqual(await migrate(database, { directory }), { applied: ["0002-note"] });
  });

  it("takes a file with other ends of lines for the same", async (t) => {
    const database = await anEmptyDatabase(t);
    await migrate(database, { directory: await migrations(t, { "0001-first.sql": FIRST }) });
    const directory = await migrations(t, { "0001-first.sql": FIRST.replaceAll("\n", "\r\n") });

    assert.deepEqual(await migrate(database, { directory }), { applied: [] });
  });

  for (const [name, files, expected] of [
    [
      "a number twice",
      { "0001-a.sql": "", "0001-b.sql": "" },
      /0001-a.sql and 0001-b.sql .* share/,
    ],
    ["a name without a number", { "jobs.sql": "" }, /named like 0001-jobs.sql; found jobs.sql/],
  ] as const) {
    it(`refuses ${name}`, async (t) => {
      const database = await anEmptyDatabase(t);
      const directory = await migrations(t, files);

      await assert.rejects(migrate(database, { directory }), {
        code: "invalid_config",
        message: expected,
      });
    });
  }

  it("gives up with unavailable while another session holds the table", async (t) => {
    const database = await anEmptyDatabase(t);
    await migrate(database, { directory: await migrations(t, { "0001-first.sql": FIRST }) });
    const directory = await migrations(t, { "0001-first.sql": FIRST, "0002-note.sql": SECOND });

    await database.transaction(async (tx) => {
      await tx.query(sql`lock table baton.first in access share mode`);
      await assert.rejects(migrate(database, { directory, lockTimeoutMs: 1 }), {
        code: "unavailable",
      });
    });

    assert.deepEqual((await migrate(database, { directory })).applied, ["0002-note"]);
  });
});

describe("0002-namespaces", () => {
  it("puts the workers of an existing database into the default namespace", async (t) => {
    const database = await anEmptyDatabase(t);
    const first = await readFile(path.join(MIGRATIONS, "0001-jobs.sql"), "utf8");
    await migrate(database, { directory: await migrations(t, { "0001-jobs.sql": first }) });
    await database.query(sql`
      with server as (insert into baton.server (name, version, stopped_at) values ('s', '0', now()) returning id)
      insert into baton.worker (instance, server_id, name, host, pid, sdk, slots, tasks, queues, labels, lease_ms)
      select gen_random_uuid(), id, 'earlier', 'h', 1, 's', 1, '{t}', '{q}', '{}', 8000 from server`);

    await migrate(database);

    const rows = await database.query(sql`
      select worker.name, namespace.name as namespace
        from baton.worker
        join baton.namespace on namespace.id = worker.namespace_id`);
    assert.deepEqual(rows, [{ name: "earlier", namespace: "default" }]);
  });
});

describe("0300-offline-one-release", () => {
  /** What PostgreSQL's JSON operators refuse, what jsonb would change, and what looks like either. */
  const DATA = String.raw`"variables":{"z":"\u0000\ud800","a":"\\u0000 \\\u0001 \\u005c \"\\","n":1.10}`;
  const BROKEN =
    '{"state":"failed","error":{"code":"run_broken","message":"The run needs a newer server. Retry it on one."}}';
  const WAITS =
    '"The retry of a parent run has stored decisions in this run. A server of release 0.4 cannot follow them."';
  const STATES = [
    [
      `{${DATA},"open":{"0":7,"2":8},"errors":{"1":{"code":"change_refused"},"2":{"code":"own"}},"kept":[1,2],"keptWaiting":[1,2],"steps":"rcc."}`,
      `{${DATA},"open":{"0":7,"2":8},"errors":{"2":{"code":"own"}},"kept":[1,2],"steps":"rsc."}`,
    ],
    [
      `{${DATA},"isStarted":false,"isClosing":true,"ending":${BROKEN},"journal":{"isStarted":true},"steps":"r"}`,
      `{${DATA},"isStarted":true,"journal":{"isStarted":true},"steps":"r"}`,
    ],
    [
      `{"warnings":["Other.",${WAITS}],"warningTopics":[["decided_child",${WAITS}]],"steps":"f"}`,
      '{"warnings":["Other."],"steps":"f"}',
    ],
    [
      '{"variables":{"keptWaiting":[0],"text":"needs a newer server"},"steps":"c"}',
      '{"variables":{"keptWaiting":[0],"text":"needs a newer server"},"steps":"c"}',
    ],
  ] as const;

  it("converts the states of runs that were stored for older servers, and keeps their data", async (t) => {
    const database = await aDatabaseOf05(t);
    await database.query(sql`set session_replication_role = replica`);
    for (const [index, [state]] of STATES.entries())
      await database.query(sql`
        with live as (
          insert into baton.run (id, namespace_id, program_id, workflow, state, input)
          values (gen_random_uuid(), 1, 1, ${String(index)}, ${state}::json, 'null')
          returning *)
        insert into baton.run_finished (id, created_at, namespace_id, program_id, revision, generation, depth, outcome, workflow, state, input)
        select gen_random_uuid(), created_at, 1, 1, 1, 1, 0, 'failed', workflow, state, input from live`);

    await migrate(database);

    for (const table of [sql`run`, sql`run_finished`])
      assert.deepEqual(
        await database.query(sql`select state::text from baton.${table} order by workflow`),
        STATES.map(([, state]) => ({ state })),
      );
    const woken = await database.query(sql`
      select what, step from baton.timer join baton.run on run.id = run_id where workflow = '0'`);
    assert.deepEqual(woken, [{ what: "resume", step: RESUME_KINDS.indexOf("woken") }]);
  });

  it("uses up the numbers of deleted versions that stored runs name", async (t) => {
    const database = await aDatabaseOf05(t);
    await database.query(sql`set session_replication_role = replica`);
    await database.query(sql`
      with live as (
        insert into baton.run (id, namespace_id, program_id, workflow, workflow_version, state, input)
        values (gen_random_uuid(), 1, 1, 'live', 3, '{}', 'null'), (gen_random_uuid(), 1, 1, 'ended', 2, '{}', 'null'))
      insert into baton.run_finished
        (id, created_at, namespace_id, program_id, revision, generation, depth, outcome, workflow, workflow_version, state, input)
      values (gen_random_uuid(), now(), 1, 1, 1, 1, 0, 'failed', 'ended', 7, '{}', 'null')`);

    await migrate(database);

    assert.equal(await workflowVersionMax(database, 1, "live"), 3);
    assert.equal(await workflowVersionMax(database, 1, "ended"), 7);
  });

  it("continues a pending deletion, and doubts the retention after a server of 0.3", async (t) => {
    const database = await aDatabaseOf05(t);
    await database.query(sql`
      insert into baton.server (name, version, stopped_at, keeps_order) values ('old', '0.3.0', now(), true);
      insert into baton.bulk_change (id, namespace_id, kind, state, filter, by, matched_count, is_partial)
      values (gen_random_uuid(), 1, 'delete', 'pending', '{}', 'test', 1, false)`);

    await migrate(database);

    assert.notEqual(await bulkChangeNext(database), undefined);
    assert.equal((await settingList(database)).values["BATON_RETENTION_DEAD_DAYS"], null);
  });

  it("links the copies of dead jobs to their originals, unless they were cancelled", async (t) => {
    const database = await aDatabaseOf05(t);
    const id = (last: number) => `01a20122-bd31-7000-9dd7-a4100fe46f8${last}`;
    await database.query(
      sql`
      insert into baton.queue (namespace_id, name) values (1, 'mails');
      insert into baton.lane (namespace_id, queue, task) values (1, 'mails', 'mail')`,
    );
    const jobs = [["dead"], ["dead"], ["succeeded", 0], ["cancelled", 1]] as const;
    for (const [index, [state, original]] of jobs.entries())
      await database.query(sql`
        insert into baton.job_finished (id, created_at, lane_id, attempt, max_attempts, failure_count, lost_count, state, priority, input, tags)
        select ${id(index)}, baton.clock(), id, 1, 1, 0, 0, ${state}, 0, 'null', ${original === undefined ? null : [`copy-of:${id(original)}`]}::text[]
          from baton.lane where task = 'mail'`);

    await migrate(database);

    const rivals = await jobRivals(database, [id(0), id(1)]);
    assert.deepEqual([...rivals], [[id(0), { id: id(2), role: "copy" }]]);
  });

  async function aDatabaseOf05(t: TestContext): Promise<Database> {
    const database = await anEmptyDatabase(t, 1);
    const directory = await migrations(t, {});
    await cp(MIGRATIONS, directory, {
      recursive: true,
      filter: (file) => !file.endsWith(".sql") || Number.parseInt(path.basename(file), 10) < 300,
    });
    await migrate(database, { directory });
    return database;
  }
});

describe("migrationStatus", () => {
  it("reports all files as pending, and changes nothing, on an empty database", async (t) => {
    const database = await anEmptyDatabase(t);
    const directory = await migrations(t, { "0001-first.sql": FIRST });

    assert.deepEqual(await migrationStatus(database, { directory }), {
      applied: [],
      pending: ["0001-first"],
    });
    const schemas = await database.query(sql`select where to_regnamespace('baton') is not null`);
    assert.equal(schemas.length, 0);
  });
});

async function anEmptyDatabase(t: TestContext, connectionsMax = 10): Promise<Database> {
  const database = openDatabase({
    connection: await anEmptyDatabaseConnection(t),
    connectionsMax,
    applicationName: "test",
    onError: () => undefined,
  });
  t.after(() => database.close());
  return database;
}

async function migrations(
  t: TestContext,
  files: Readonly<Record<string, string>>,
): Promise<string> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-migrations-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files))
    await writeFile(path.join(directory, name), text);
  return directory;
}
