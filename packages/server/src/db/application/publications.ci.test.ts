import assert from "node:assert/strict";
import { it } from "node:test";

import { databaseUrl } from "../../../test/database.ts";
import { onServer, startTestPostgres } from "../../../test/run-postgres.ts";
import { testCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";
import { checkDatabase, requireUsableDatabase } from "../check-database.ts";
import { openDatabase } from "../db.ts";
import { migrate } from "../migrate.ts";

it("refuses a first migration that would stop a logical replica, and both remedies work", async (t) => {
  const cleanup = testCleanup(t);
  const postgres = await startTestPostgres({
    wal_level: "logical",
    max_wal_senders: "4",
    max_replication_slots: "4",
    max_logical_replication_workers: "4",
  });
  cleanup.after(() => postgres.stop());
  const ask = (database: string, text: string) =>
    onServer({ ...postgres.connection, database }, (client) => client.query(text));
  for (const name of ["shop", "copy"]) {
    await ask("postgres", `create database ${name}`);
    await ask(name, "create table orders (id int primary key)");
  }
  const connection = { ...postgres.connection, database: "shop" };
  const db = openDatabase({
    connection,
    connectionsMax: 1,
    applicationName: "test",
    onError: () => undefined,
  });
  cleanup.after(() => db.close());
  const start = () => requireUsableDatabase(db, {}, () => undefined).then(() => migrate(db));
  const finding = async () =>
    (await checkDatabase(db)).find(({ check }) => check === "publication");
  const replicates = async (id: number) => {
    await ask("shop", `insert into orders values (${id})`);
    await until(async () => (await ask("copy", "select from orders")).rowCount === id);
  };
  await ask("shop", "create publication everything for all tables");
  assert.equal((await finding())?.severity, "warning");
  await ask("shop", "select pg_create_logical_replication_slot('copy', 'pgoutput')");
  await ask(
    "copy",
    `create subscription copy connection '${databaseUrl(connection)}' publication everything with (create_slot = false, copy_data = false)`,
  );

  await assert.rejects(start(), { code: "invalid_config", message: /publication everything/ });
  await replicates(1);

  const { remedy = "" } = (await finding()) ?? {};
  await ask("shop", /begin;.*commit;/.exec(remedy)?.[0] ?? "");
  await start();
  await replicates(2);

  await ask("shop", "create publication capture for tables in schema baton");
  assert.equal((await finding())?.severity, "warning");
  await ask("shop", remedy.split("role: ")[1] ?? "");
  assert.equal(await finding(), undefined);
});
