import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";

import * as fastCheck from "fast-check";
import { pino } from "pino";

import { aDatabase } from "../../test/database.ts";
import { auditList } from "../access/store/audit.ts";
import { readConfig } from "../config/config.ts";
import { openSecretKeys } from "../config/secret-keys.ts";
import { clockSkip } from "../db/clock.ts";
import type { Database } from "../db/db.ts";
import { sql, Statement } from "../db/sql.ts";
import { ServerLease } from "../engine/cluster/dispatch/server-lease.ts";
import { SharedSettings } from "./dispatch/shared-settings.ts";
import { settingList, settingUnsettled } from "./store/setting.ts";

const DAYS = "BATON_RETENTION_FINISHED_DAYS";
const DAY_MS = 86_400_000;

describe("the settings of an installation", () => {
  it("outlast their removal from the only server, which warns and names the default", async (t) => {
    const db = await aDatabase(t);
    const first = await start(db, "a", { [DAYS]: "30" });
    const beside = await start(db, "script", {});
    await first.lease.giveUp();

    const restarted = await start(db, "a", {});
    await (await start(db, "b", { [DAYS]: "7" })).lease.giveUp();
    const afterReset = await start(db, "c", {});

    assert.match(restarted.warnings.join(), new RegExp(`${DAYS}=30.*once with ${DAYS}=7`));
    assert.deepEqual([beside.warnings, afterReset.warnings], [[], []]);
  });

  it("are the last stated ones, never delete what a running server keeps, and are audited", async (t) => {
    const db = await aDatabase(t);
    const running = new Map<string, { days: number; server: Awaited<ReturnType<typeof start>> }>();
    const steps = fastCheck.tuple(
      fastCheck.constantFrom("a", "b", "c"),
      fastCheck.constantFrom(0, 0, 2, 30, 365),
    );
    const changes: string[] = [];
    let last = 0;

    for (const [name, days] of await fastCheck.sample(steps, { numRuns: 40 })) {
      await running.get(name)?.server.lease.giveUp();
      const stated =
        days === 0 ? {} : { [DAYS]: `${days}`, BATON_IDEMPOTENCY_MS: `${days * DAY_MS}` };
      running.set(name, { days, server: await start(db, name, stated) });
      if (days !== 0 && days !== last) changes.push(`${DAYS}: ${last || "default"} to ${days}`);
      last = days || last;

      const kept = Math.max(last, ...running.values().map((one) => one.days)) || 7;
      for (const {
        days: own,
        server: { settings },
      } of running.values()) {
        assert.equal((await settings.retention()).finishedDays, kept);
        await settings.refreshOnce();
        assert.equal(settings.config.idempotencyMs, (own || last || 1) * DAY_MS);
      }
    }

    const audited = await auditList(
      db,
      {},
      { namespaces: undefined, below: undefined, limit: 100 },
    );
    const objects = audited
      .map(({ record }) => record.object ?? "")
      .filter((text) => text.startsWith(DAYS));
    assert.deepEqual(objects.toSorted(), changes.toSorted());
  });

  it("give a script the bucket, and a new bucket no former endpoint", async (t) => {
    const db = await aDatabase(t);
    for (const stated of [
      { BATON_VALUE_STORE: "s3://old", BATON_S3_ENDPOINT: "http://127.0.0.1:1" },
      { BATON_VALUE_STORE: "s3://new" },
    ]) {
      await (await start(db, "shop", stated)).lease.giveUp();
      const { settings } = await start(db, "script", {});

      assert.deepEqual(settings.config.valueBucket, readConfig(stated).valueBucket);
    }
  });

  it("keep an outbox off when a script embeds", async (t) => {
    const db = await aDatabase(t);
    await start(db, "shop", { BATON_OUTBOX: "off" });

    await start(db, "script", {}, { BATON_OUTBOX: "on" });

    assert.deepEqual(await db.query(sql`select is_on from baton.outbox_setting`), [
      { is_on: false },
    ]);
  });

  it("are not changed by a server that is refused for its name, but by the successor of a dead one", async (t) => {
    const db = await aDatabase(t);
    const first = await start(db, "one", {});
    const second = await start(db, "one", { BATON_CLUSTER_WORKER_LEASE_MS: "2000" });

    await second.settings.refreshOnce();
    await first.lease.renew();
    assert.equal(first.lease.workerLeaseMs, 7_000);

    await first.lease.giveUp();
    await second.settings.refreshOnce();
    await second.lease.renew();
    assert.equal(second.lease.workerLeaseMs, 2_000);
  });

  it("have only the fingerprints of keys, and name a server that lacks one", async (t) => {
    const db = await aDatabase(t);
    const key = "a".repeat(64);
    await start(db, "shop", { BATON_SECRETS_KEY: key });

    assert.deepEqual((await start(db, "same", { BATON_SECRETS_KEY: key })).warnings, []);
    const { warnings } = await start(db, "script", { BATON_SECRETS_KEY: "b".repeat(64) });

    assert.match(warnings.join(), /script lacks the secrets key/);
    assert.doesNotMatch(JSON.stringify(await settingList(db)), /a{16}/);
  });

  for (const isLonger of [true, false]) {
    it(`delete nothing after an upgrade, until ${isLonger ? "a long history gets its retention" : "a server has run for half a day"}`, async (t) => {
      const db = await aDatabase(t);
      await db.query(sql`
        drop table baton.setting, baton.server_setting;
        insert into baton.server (name, version, stopped_at, last_migration) values ('released', '0', now(), 9999)`);
      if (isLonger)
        await db.query(
          sql`create table baton.job_ended_20200101 partition of baton.job_ended for values from ('2020-01-01') to ('2020-01-02')`,
        );
      const migration = new URL("../../migrations/0167-shared-settings.sql", import.meta.url);
      await db.query(new Statement([readFileSync(migration, "utf8")], []));
      const { settings } = await start(db, "script", {});

      assert.deepEqual(Object.values(await settings.retention()), [3_650, 3_650, 3_650, true]);
      await clockSkip(db, DAY_MS);
      assert.deepEqual(Object.values(await settings.retention()), [
        isLonger ? 3_650 : 7,
        30,
        90,
        false,
      ]);
      assert.deepEqual(
        (await settingUnsettled(db)).map(({ name }) => name),
        isLonger ? [DAYS] : [],
      );

      await start(db, "shop", { [DAYS]: "365" });
      assert.deepEqual(
        [(await settings.retention()).finishedDays, await settingUnsettled(db)],
        [365, []],
      );
      for (const days of ["30", "0"]) {
        const other = await start(db, `dead-${days}`, { BATON_RETENTION_DEAD_DAYS: days });
        await db.query(
          sql`update baton.server set stopped_at = now() where name = ${`dead-${days}`}`,
        );
        assert.equal((await settings.retention()).isDeadDaysSet, days === "30");
        assert.equal(other.settings.config.retention.deadDays, 30);
      }
    });
  }
});

async function start(db: Database, name: string, environment: NodeJS.ProcessEnv, proposed = {}) {
  const config = readConfig({ ...environment, BATON_SERVER_NAME: name });
  const warnings: string[] = [];
  const logger = pino({ level: "warn" }, { write: (line) => void warnings.push(line) });
  const secretKeys = await openSecretKeys(config, undefined, logger);
  const settings = await SharedSettings.open({ ...config, db, logger, secretKeys, proposed });
  return { settings, warnings, lease: await ServerLease.take(db, { name, version: "0" }, () => 0) };
}
