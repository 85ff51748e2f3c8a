import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { AppError } from "../../src/base/errors.ts";
import { readConfig } from "../../src/config/config.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { namespaceList } from "../../src/engine/jobs/store/namespace.ts";
import { makeNamespace } from "../../src/engine/jobs/transactions/make-namespace.ts";
import { Homes } from "../../src/homes/dispatch/homes.ts";
import { homeList } from "../../src/homes/store/home.ts";
import { joinInstallations } from "../../src/homes/transactions/join.ts";
import { randomOf } from "../../../torture/src/random.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { testCleanup } from "../suite.ts";

async function installations(t: TestContext) {
  const first = await aDatabase(t);
  const link = { isDown: false };
  const firstDb: Database = {
    ...first,
    query: (...given) => (link.isDown ? Promise.reject(new Error("down")) : first.query(...given)),
  };
  const join = async (name: string, db: Database) => {
    await joinInstallations(db, first, name);
    const homes = await Homes.open({ db, firstDb });
    const create = (namespace: string) =>
      homes.claim(namespace).then(() => makeNamespace(db, namespace));
    return { name, db, homes, create };
  };
  return {
    ...{ link, join },
    east: await join("east", first),
    west: await join("west", await aDatabase(t)),
    /** As from a backup that knows the installations, but none of the namespaces of the others. */
    restoreFirst: () =>
      first.query(sql`
        with lost as (delete from baton.home where installation not in ('east', namespace))
        update baton.lineage set epoch = epoch + 1`),
  };
}

describe("several installations", () => {
  it("never both create a namespace, through races, outages and restores of the first", async (t) => {
    const { east, west, join, link, restoreFirst } = await installations(t);
    const all = [east, west, await join("north", await aDatabase(t))];
    const random = randomOf(7);
    const created = new Map<string, string>();
    const refusals = new Set<string>();
    const attempt = async (one: typeof east, namespace: string) => {
      const outcome = await one.create(namespace).catch((error: unknown) => error);
      if (outcome instanceof AppError) return void refusals.add(outcome.code);
      assert.equal(typeof outcome, "number");
      assert.equal(created.get(namespace) ?? one.name, one.name, namespace);
      created.set(namespace, one.name);
    };

    for (let step = 0; step < 200; step += 1) {
      const namespace = `n${Math.floor(step / 5 + random() * 3)}`;
      await Promise.all(all.filter(() => random() < 0.5).map((one) => attempt(one, namespace)));
      link.isDown = random() < 0.1;
      if (random() < 0.1) await restoreFirst();
      if (!link.isDown) await present(all[Math.floor(random() * 3)]).homes.syncOnce();
    }
    link.isDown = false;
    for (const { homes } of [...all, ...all]) await homes.syncOnce();

    assert.deepEqual(refusals, new Set(["wrong_home", "home_unknown"]));
    assert.equal(new Set(created.values()).size, 3);
    const expected = new Map([
      ...created,
      ["default", "east"],
      ["west", "west"],
      ["north", "north"],
    ]);
    for (const { db } of all)
      assert.deepEqual(
        new Map((await homeList(db)).map((home) => [home.namespace, home.installation])),
        expected,
      );
  });

  it("start, create assigned namespaces and name known homes while the first is down", async (t) => {
    const { east, west, link } = await installations(t);
    await east.homes.assign({ namespace: "shop", installation: "west" });
    await east.create("billing");
    await west.homes.syncOnce();
    link.isDown = true;

    await joinInstallations(west.db, { ...east.db, query: () => assert.fail("asked") }, "west");
    await west.create("shop");

    assert.equal((await west.homes.refusalOf("billing"))?.details["home"], "east");
    assert.equal((await west.homes.refusalOf("new"))?.code, "home_unknown");
    assert.equal((await west.homes.list()).length, 4);
  });

  it("keep a home, and assign only to installations that exist", async (t) => {
    const { east, west } = await installations(t);
    for (const { homes } of [west, east])
      await homes.assign({ namespace: "shop", installation: "west" });

    await assert.rejects(east.homes.assign({ namespace: "shop", installation: "east" }), {
      code: "change_refused",
    });
    await assert.rejects(
      east.homes.assign({ namespace: "new", installation: "wets" }),
      /one of east, west/,
    );
  });

  it("wait after a restore for one that is gone, until it is retired and a new database takes its place", async (t) => {
    const { east, join, restoreFirst } = await installations(t);
    const fresh = await aDatabase(t);
    await restoreFirst();
    await assert.rejects(east.create("new"), /waits to hear from west/);
    await assert.rejects(join("west", fresh), /Another database is the installation "west"/);

    await east.db.query(sql`update baton.installation set id = null where name = 'west'`);
    await east.create("new");
    await join("west", fresh);
  });

  it("report two homes if a backup predates one of them", async (t) => {
    const { east, west, restoreFirst } = await installations(t);
    await west.create("shop");
    await restoreFirst();
    await east.db.query(sql`delete from baton.installation where name = 'west'`);
    await east.create("shop");

    await assert.rejects(west.homes.syncOnce(), /two homes.*"shop" in "west" and "east"/);
  });

  it("follow a new first database only when told to, and give it their homes", async (t) => {
    const { west } = await installations(t);
    await west.create("shop");
    const firstDb = await aDatabase(t);
    await joinInstallations(firstDb, firstDb, "east");
    const homes = await Homes.open({ db: west.db, firstDb });
    await assert.rejects(homes.claim("new"), { code: "home_unknown" });
    await assert.rejects(homes.syncOnce(), /not the database that this installation has joined/);

    await west.db.query(sql`update baton.membership set first_id = null`);
    await homes.syncOnce();

    assert.deepEqual(await homeList(firstDb), await homeList(west.db));
  });

  it("report a public URL that leads to another one", async (t) => {
    const { east, west } = await installations(t);
    const sync = async (db: Database) =>
      (
        await Homes.open({ db, firstDb: east.db, publicUrl: "https://baton.example.com/" })
      ).syncOnce();
    await sync(east.db);

    await assert.rejects(sync(west.db), /\/at\/west\//);
  });

  it("let no server without the settings create a namespace twice", async (t) => {
    const { east, west } = await installations(t);
    await west.create("shop");

    await assert.rejects(makeNamespace(east.db, "shop"), /not the home/);
    await assert.rejects(
      (await Homes.open({ db: west.db })).claim("new"),
      /lacks BATON_HOMES_DATABASE_URL/,
    );
  });
});

describe("a join", () => {
  it("changes nothing if a namespace exists in both", async (t) => {
    const { east, join } = await installations(t);
    const db = await aDatabase(t);
    await east.create("shop");
    for (const name of ["own", "shop"]) await makeNamespace(db, name);
    const before = [await homeList(east.db), await namespaceList(db)];

    await assert.rejects(join("north", db), /two homes: "shop" in "north" and "east"/);

    assert.deepEqual([await homeList(east.db), await namespaceList(db)], before);
  });

  it("is refused beside running servers, and with work in default until that is renamed", async (t) => {
    const { join } = await installations(t);
    const db = await aDatabase(t);
    const engine = await anEngine(db, { after: () => undefined });
    await engine.operations.taskPut({ name: "pay" });
    await engine.operations.submit([{ task: "pay", input: "1" }]);

    const refusal = await join("north", db).then(() => "joined", String);
    await engine.stop();

    assert.match(refusal, /stop its running servers/);
    await assert.rejects(join("north", db), /has jobs, runs or schedules in "default"/);

    await db.query(sql`update baton.namespace set name = 'north' where id = 1`);
    await join("north", db);
  });

  it("waits after a restore, which may have lost the home of one of its namespaces", async (t) => {
    const { west, join, restoreFirst } = await installations(t);
    const db = await aDatabase(t);
    await makeNamespace(db, "shop");
    await west.create("shop");
    await restoreFirst();

    await assert.rejects(join("north", db), /waits to hear from west/);
    await west.homes.syncOnce();
    await assert.rejects(join("north", db), /two homes/);
  });

  it("needs both settings, the first installation, and a name that stays", async (t) => {
    const { east, west } = await installations(t);
    const db = await aDatabase(t);

    assert.throws(() => readConfig({ BATON_INSTALLATION: "west" }), /Set both/);
    await assert.rejects(joinInstallations(db, west.db, "north"), /"west", not to the first/);
    await assert.rejects(joinInstallations(db, await aDatabase(t), "north"), /without a name/);
    await assert.rejects(
      joinInstallations(west.db, east.db, "north"),
      /this database is the installation "west"/,
    );
  });

  it("binds the running servers of the first", async (t) => {
    const cleanup = testCleanup(t);
    const [first, second] = [await aDatabase(cleanup), await aDatabase(cleanup)];
    const { operations, entrance } = await anEngine(first, cleanup);
    assert.deepEqual(await operations.homeList(), []);
    const early = await entrance.enter({ namespace: "west" });

    await joinInstallations(first, first, "east");
    await Promise.all([1, 2].map(() => joinInstallations(second, first, "west")));

    await assert.rejects(early.taskPut({ name: "pay" }), { code: "wrong_home" });
  });
});
