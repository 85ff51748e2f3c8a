/**
 * Records the dump of a release: `DATABASE_URL=postgres://… node --conditions=source test/upgrade/record.ts COMMIT`. It builds the release,
 * lets it leave its work unfinished, and lets a second server of the release finish the twins. See test/README.md.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { promisify } from "node:util";

import pg from "pg";

import { databaseUrl } from "../../packages/server/test/database.ts";
import { isAtLeast, RELEASES } from "../../scripts/revisions.ts";
import type { Stage } from "../stage.ts";
import { asStored, writeDump } from "./dump.ts";
import { execute, setClockBack } from "./past-clock.ts";
import { releaseTree } from "./release-tree.ts";
import { workOf } from "./release-work.ts";
import { Release } from "./release.ts";
import { aSite, eventually, proceed, startWorkers } from "./upgrade.ts";

/** Long ago, so that each test shows that it does not depend on a dump's age. At noon, so that no partition ends during a test. */
const RECORDED_AT = new Date("2025-06-02T12:00:00Z");
/** A dump loads on later versions, but not on earlier ones. So this is the oldest that Baton supports. */
const POSTGRESQL_VERSION = 15;
/** Rows as statements, which need no psql. The embedded PostgreSQL lacks lz4. */
const DUMP_FLAGS = [
  "--rows-per-insert=1000",
  "--no-owner",
  "--no-privileges",
  "--no-toast-compression",
];

const { commit } =
  RELEASES.find((one) => one.commit === process.argv[2]) ??
  assert.fail(`Name one of ${RELEASES.map((one) => one.commit).join(", ")}.`);
const { host, port, user, password, database } = new pg.Client(
  process.env["DATABASE_URL"] ??
    assert.fail(`Set DATABASE_URL to a superuser of PostgreSQL ${POSTGRESQL_VERSION}.`),
);
const admin: pg.ClientConfig = { host, port, user, password, database };
const { settings, hasFunctions, fill, twinned } = workOf(commit);

await releaseTree(commit);
const clock = await setClockBack(RECORDED_AT.getTime());
const cleanUps: (() => unknown)[] = [];
const stage = {
  after: (cleanUp: () => unknown) => void cleanUps.push(cleanUp),
  diagnostic: console.error,
  hasFailed: true,
} satisfies Stage;
try {
  const twins = await finishTwins();
  writeDump(commit, { ...(await leaveWork()), twins });
  Object.assign(stage, { hasFailed: false });
} finally {
  for (const cleanUp of cleanUps.reverse()) await cleanUp();
}

async function leaveWork() {
  const { site, workers, databases, left } = await openSite();
  const works = [...(await twinned(site)), ...(await fill(site))];
  await workers.stop();
  const views: Record<string, unknown> = {};
  for (const work of works) {
    assert(!(work.name in views), `two works have the name ${work.name}`);
    views[work.name] = asStored(await work.read());
  }
  await site.server.stop();
  const atMs = Date.now();
  const texts: Record<string, string> = {};
  for (const [name, connection] of databases) texts[name] = await dumpOf(connection);
  const calls = site.release.recordedCalls();
  return { atMs, databases: texts, left, views, calls, killedPid: workers.tasks.pid };
}

async function finishTwins(): Promise<Record<string, unknown>> {
  const { site, workers, connection } = await openSite();
  const works = await twinned(site);
  await proceed(site, connection);
  const outcomes: Record<string, unknown> = {};
  for (const work of works) outcomes[work.name] = asStored((await work.finish()) ?? assert.fail());
  await workers.stop();
  await site.server.stop();
  return outcomes;
}

async function openSite() {
  const release = await Release.build(stage, commit, clock.environment);
  const databases = new Map<string, pg.ClientConfig>();
  const left: Record<string, unknown> = {};
  const aDatabase = async (name: string): Promise<pg.ClientConfig> => {
    const connection = { ...admin, database: `record_${randomBytes(8).toString("hex")}` };
    await execute(admin, `create database ${connection.database} template template0`);
    stage.after(() => execute(admin, `drop database ${connection.database} with (force)`));
    await clock.setIn(connection);
    databases.set(name, connection);
    return connection;
  };
  const connection = await aDatabase("baton");
  const DATABASE_URL = databaseUrl(connection);
  const server = await release.server({ DATABASE_URL, ...settings(release.directory) });
  const site = aSite({
    ...{ stage, commit, release, server },
    isUpgraded: false,
    database: aDatabase,
    left: async (name, leave) => {
      assert(!(name in left), `${name} is left twice`);
      left[name] = null;
      const value = await leave();
      left[name] = value ?? null;
      return value;
    },
  });
  const form = isAtLeast(commit, "5405dd86") ? "durable" : "workflow";
  const workers = startWorkers(site, hasFunctions ? form : undefined);
  await eventually("the worker", async () =>
    (await site.client.workers()).some(
      (one) => one.state === "active" && one.tasks.includes("step"),
    ),
  );
  return { site, workers, connection, databases, left };
}

async function dumpOf(connection: pg.ClientConfig): Promise<string> {
  const { stdout } = await promisify(execFile)(
    "pg_dump",
    [...DUMP_FLAGS, databaseUrl(connection)],
    { maxBuffer: Infinity },
  );
  for (const source of ["from database", "by pg_dump"])
    assert(
      stdout.includes(`-- Dumped ${source} version ${POSTGRESQL_VERSION}.`),
      `The server and pg_dump must be of PostgreSQL ${POSTGRESQL_VERSION}.`,
    );
  // The rest of the header has commands of psql, and settings that later versions may lack.
  const body = stdout.slice(stdout.indexOf("--\n-- Name:")).replace(/^\\unrestrict .*$/m, "");
  return `set check_function_bodies = false;\n${body}`;
}
