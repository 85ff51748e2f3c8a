/** An embedded server and its application's database: the same cases in both languages. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { before, describe, it } from "node:test";

import { createClient, createOutbox } from "@baton/sdk";
import type pg from "pg";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aPool } from "../../packages/server/test/a-pool.ts";
import { databaseUrl } from "../../packages/server/test/database.ts";
import { onServer, startTestPostgres } from "../../packages/server/test/run-postgres.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage, type Stage } from "../stage.ts";
import { anOwner } from "./an-owner.ts";

const BATON_TEST_COMMAND = `"${process.execPath}" --conditions=source "${import.meta.dirname}/../../packages/server/src/cli/baton.ts"`;

for (const language of ["TypeScript", "Python"]) {
  describe(
    `an application in ${language}`,
    { skip: language === "Python" && lacksPython() },
    () => {
      const cleanup = suiteCleanup();
      let server: pg.ClientConfig;
      before(async () => {
        const postgres = await startTestPostgres();
        cleanup.after(() => postgres.stop());
        server = postgres.connection;
      });
      const start = (stage: Stage, environment: object, cwd = aDirectory(stage)) =>
        aProgram(stage, language, environment, cwd);
      const asAdminIn = (database: string, text: string) =>
        onServer({ ...server, database }, (db) => db.query(text));
      const aForeignOutbox = async () => {
        const shop = await anOwner(server);
        await onServer({ ...server, database: shop.name }, (db) => createOutbox(db).install());
        await asAdminIn(
          shop.name,
          `grant usage on schema baton_outbox to ${shop.name}; grant insert on baton_outbox.entry to ${shop.name}`,
        );
        return shop;
      };

      it("starts with an outbox that it cannot take, and refuses transactions until the printed statements have run", async (t) => {
        const { name, url } = await aForeignOutbox();
        await asAdminIn(name, "alter table baton_outbox.entry enable row level security");
        const shop = await start(aStage(t), { APP_DATABASE: url });

        assert.equal(await shop.run(""), "done");
        assert.match(shop.log(), /cannot take the entries/);
        assert.ok((await shop.checks()).includes("risk: outbox_closed"));
        for (const verb of ["grant", "alter"]) {
          const [, remedy = ""] = (await shop.run(url)).split("owner: ");
          assert.ok(remedy.startsWith(verb), remedy);
          assert.equal((await asAdminIn(name, "select from baton_outbox.entry")).rowCount, 0);
          await asAdminIn(name, remedy.replace(/[^;]*$/, ""));
        }

        await until(async () => !(await shop.checks()).includes("risk: outbox_closed"));
        assert.equal(await shop.run(url), "done");
      });

      it("goes on writing to such an outbox beside a relay", async (t) => {
        const stage = aStage(t);
        const { name, url } = await aForeignOutbox();
        const shop = await start(stage, { APP_DATABASE: url });
        const stopping = new AbortController();
        const pool = aPool(stage, { ...server, database: name });
        const relay = createOutbox(pool).relay({ address: shop.address, signal: stopping.signal });
        stage.after(() => relay);
        stage.after(() => stopping.abort());
        await until(async () => !(await shop.checks()).includes("risk: outbox_closed"));

        assert.doesNotMatch(await shop.run(url), /cannot take/);
        await until(
          async () => (await asAdminIn(name, "select from baton.job_finished")).rowCount === 1,
        );
      });

      it("uses the database of its own PGDATABASE, and refuses a transaction of any other", async (t) => {
        const stage = aStage(t);
        const cwd = aDirectory(stage);
        const APP_DATABASE = databaseUrl({ ...server, database: "" });
        const urlOf = (database: string) => databaseUrl({ ...server, database });
        const [{ name: live }, { name: test }] = [await anOwner(server), await anOwner(server)];
        const first = await start(stage, { APP_DATABASE, PGDATABASE: live, APP_NAME: live }, cwd);
        const second = await start(stage, { APP_DATABASE, PGDATABASE: test, APP_NAME: test }, cwd);

        assert.deepEqual(
          [await first.run(urlOf(live)), await second.run(urlOf(test))],
          [live, test],
        );
        for (const other of [test, "postgres"])
          assert.match(await first.run(urlOf(other)), /not in the database of the embedded server/);
      });

      it("assumes its role, and follows a password that changes", async (t) => {
        const stage = aStage(t);
        const { name, url, connection, asAdmin } = await anOwner(server);
        const [user, file] = [`${name}_login`, path.join(aDirectory(stage), "password")];
        await asAdmin(`create user ${user} noinherit in role ${name}`);
        const rotate = async (password: string) => {
          writeFileSync(file, password);
          await asAdmin(`alter role ${user} password '${password}'`);
          await asAdmin(
            `select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = '${user}'`,
          );
        };
        await rotate("first token");
        const own = databaseUrl({ ...connection, user }).replace(
          "postgres:",
          "postgresql+asyncpg:",
        );
        const shop = await start(stage, {
          APP_DATABASE: `${own}&options=-c%20role%3D${name}`,
          APP_PASSWORD_FILE: file,
        });

        assert.equal(await shop.run(url), "done");
        await rotate('second token "ü"');
        assert.equal(await shop.run(url), "done");

        const { rows } = await asAdminIn(
          name,
          "select distinct nspowner::regrole::text as name from pg_namespace where nspname like 'baton%'",
        );
        assert.deepEqual(rows, [{ name }]);
        assert.doesNotMatch(shop.log(), /(first|second) token/);
      });
    },
  );
}

async function aProgram(stage: Stage, language: string, environment: object, cwd: string) {
  const options = { cwd, env: { ...process.env, ...environment, BATON_TEST_COMMAND } };
  const child =
    language === "Python"
      ? spawn(pythonEnvironment(), [`${import.meta.dirname}/login_program.py`], options)
      : spawn(
          process.execPath,
          ["--conditions=source", `${import.meta.dirname}/login-program.ts`],
          options,
        );
  let log = "";
  child.stderr.on("data", (data) => (log += data));
  const closed = once(child, "close");
  stage.after(() => closed);
  stage.after(() => child.stdin.end());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const answer = async () => (await lines.next()).value ?? assert.fail(log);
  const address = await answer();
  const client = createClient({ address });
  stage.after(() => client.close());
  return {
    address,
    log: () => log,
    checks: async () => (await client.diagnose()).findings.map(({ check }) => check),
    run: (url: string) => {
      child.stdin.write(`${url}\n`);
      return answer();
    },
  };
}
