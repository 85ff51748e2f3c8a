/** The course of an upgrade test: today's server opens the dump of a release, and today's workers and clients finish the work in it. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import type pg from "pg";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import type { ReleaseCommit } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { asStored, readDump } from "./dump.ts";
import { execute, setClockBack } from "./past-clock.ts";
import { workOf } from "./release-work.ts";
import { Release, TODAY } from "./release.ts";
import { aSite, proceed, startWorkers } from "./upgrade.ts";

/**
 * Makes the database look like the original, because an upgrade is no restore. After a restore, a server would give new ids to the tasks
 * of Conductor, and new attempts to functions. Without `origin`, a restore shows in events whose transactions are still to come.
 */
const ADOPT = `do $$ declare latest bigint := (select max(sequence) / 64 from baton.event); begin
  if to_regclass('baton.origin') is null then
    while pg_current_xact_id()::text::bigint <= latest loop commit; end loop;
  else
    perform baton.origin_adopt();
  end if;
  if to_regclass('baton.lineage') is not null then update baton.lineage set origin_id = baton.origin_id(); end if;
end $$`;

/** This test sets the clock of its process back, so it must be the only test of its file. */
export async function testUpgrade(t: TestContext, commit: ReleaseCommit): Promise<void> {
  const stage = aStage(t);
  const dump = readDump(commit);
  const { settings, hasFunctions, fill, twinned } = workOf(commit);
  const clock = await setClockBack(dump.atMs);
  const load = async (name: string): Promise<pg.ClientConfig> => {
    const connection = await anEmptyDatabaseConnection(stage);
    await clock.setIn(connection);
    const text = dump.databases[name] ?? assert.fail(`The dump lacks ${name}.`);
    // From PostgreSQL 17 on, a partition has the identity columns of its parent.
    await execute(
      connection,
      text.replaceAll(/^INSERT INTO \S+(?= VALUES$)/gm, "$& OVERRIDING SYSTEM VALUE"),
    );
    return connection;
  };
  const connection = await load("baton");
  await execute(connection, ADOPT);
  const setLease = (ms: number) =>
    execute(connection, `update baton.worker set lease_ms = ${ms} where pid = ${dump.killedPid}`);
  // The long lease of the killed worker keeps its jobs as they are while they are compared.
  await setLease(600_000);
  const release = await Release.today(stage, clock.environment);
  // No process of this test has a negative pid.
  release.addCalls(
    dump.calls.map((one) => (one.haltedIn ? { ...one, haltedIn: -one.haltedIn } : one)),
  );
  const server = await release.server({
    DATABASE_URL: databaseUrl(connection),
    BATON_METRICS_PORT: "off",
    ...settings(TODAY),
  });
  const site = aSite({
    ...{ stage, commit, release, server },
    isUpgraded: true,
    database: load,
    left: async (name) => {
      assert(name in dump.left, `The dump lacks ${name}. Record it again.`);
      return JSON.parse(JSON.stringify(dump.left[name]));
    },
  });
  const withTwins = await twinned(site);
  const works = [...(await fill(site)), ...withTwins];
  assert.deepEqual(works.map(({ name }) => name).sort(), Object.keys(dump.views).sort());

  for (const work of works) {
    await t.test(`keeps ${work.name}`, async () => {
      // The URL of a webhook has the port of the server.
      const before: unknown = JSON.parse(
        JSON.stringify(dump.views[work.name]).replaceAll(
          /http:[^"]*(?=\/webhooks\/)/g,
          server.origin,
        ),
      );
      assert.deepEqual(knownFields(asStored(await work.read()), before), before);
    });
  }
  release.voidHaltedCalls(-dump.killedPid);
  await setLease(1_000);
  startWorkers(site, hasFunctions ? "durable" : undefined);
  await proceed(site, connection);
  for (const work of works) {
    await t.test(`continues ${work.name}`, async () => {
      const outcome = await work.finish();
      if (withTwins.includes(work) && work.isEndedByHand !== true)
        assert.deepEqual(asStored(outcome), dump.twins[work.name]);
    });
  }
}

/** Leaves out the fields that were added since the release, as its SDK does. */
function knownFields(value: unknown, known: unknown): unknown {
  if (!(value instanceof Object && known instanceof Object)) return value;
  const fieldAt = (name: string | number): unknown =>
    knownFields(Reflect.get(value, name) ?? null, Reflect.get(known, name));
  return Array.isArray(value)
    ? value.map((_item, index) => fieldAt(index))
    : Object.fromEntries(Object.keys(known).map((name) => [name, fieldAt(name)]));
}
