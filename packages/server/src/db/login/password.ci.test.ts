import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { aDirectory } from "../../../test/a-directory.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../../test/database.ts";
import { onServer } from "../../../test/run-postgres.ts";
import { testCleanup } from "../../../test/suite.ts";
import { openDatabase } from "../db.ts";
import { isUnavailable } from "../errors.ts";
import { openPlainPool } from "../plain-pool.ts";
import { endSessions, prepareSession } from "../session.ts";
import { sql } from "../sql.ts";
import { CurrentPassword, passwordByCommand } from "./password.ts";

describe("a login", () => {
  it("has the current password in pools, listeners and relays", async (t) => {
    const { url, file, rotate, open } = await aUser(t);
    const currentPassword = passwordByCommand(`cat '${file}'`);
    const ways = [
      async () => (await open(url, currentPassword).query(sql`select`)).length,
      async () => {
        const client = await open(url, currentPassword).connect("test");
        const { rowCount } = await client.query("select");
        await client.end();
        return rowCount;
      },
      async () => {
        const pool = openPlainPool(url, currentPassword);
        const { rowCount } = await pool.query("select");
        await pool.close();
        return rowCount;
      },
    ];

    for (const [index, countRows] of ways.entries()) {
      await rotate(` token/${index}?&=`);
      assert.equal(await countRows(), 1);
    }
  });

  it("reads a password file anew", async (t) => {
    const { url, user, file, rotate, open } = await aUser(t);
    writeFileSync(file, "");
    await assert.rejects(open(`${url}&passfile=${file}`).query(sql`select`), /has no password for/);

    for (const password of ["one", "t:w\\o"]) {
      await rotate(password);
      writeFileSync(
        file,
        `# note\r\n*:*:*:other:wrong\r\nlocalhost:*:*:${user}:${password.replaceAll(/[:\\]/g, "\\$&")}\r\n`,
      );

      assert.equal((await open(`${url}&passfile=${file}`).query(sql`select`)).length, 1);
    }
  });

  for (const command of [
    "echo hidden; exit 3",
    "true hidden",
    "echo hidden; echo hidden",
    "yes hidden",
  ]) {
    it(`is an outage that shows no secret with: ${command}`, async (t) => {
      const { url, open } = await aUser(t);

      const error = await open(url, passwordByCommand(command))
        .query(sql`select`)
        .catch((failure: unknown) => failure);

      assert.ok(isUnavailable(error));
      assert.match(String(error), /^(?!.*hidden).*BATON_DATABASE_PASSWORD_COMMAND/s);
    });
  }

  for (const trouble of ["fails", "hangs"]) {
    it(`closes no open connection while its source ${trouble}`, async (t) => {
      const { url, file, rotate, open } = await aUser(t);
      await rotate("one");
      const answers = ["one"];
      const source =
        trouble === "fails"
          ? passwordByCommand(`cat '${file}'`)
          : new CurrentPassword(
              "test",
              async () => answers.pop() ?? Promise.withResolvers<string>().promise,
            );
      const db = open(url, source);
      const before = await db.query(sql`select pg_backend_pid()`);

      rmSync(file);
      source?.forget();

      // Longer than the probes take to find an outage.
      assert.deepEqual(await db.query(sql`select pg_backend_pid() from pg_sleep(2.5)`), before);
    });
  }

  it("that has assumed a role still ends its broken sessions", async (t) => {
    const { url, user, rotate, open, asAdmin } = await aUser(t);
    await rotate("one");
    await asAdmin(`create role ${user}_owner role ${user}`);
    const db = open(`${url}&password=one&options=-c+role=${user}_owner`);
    const client = await db.connect("test");
    const ended = new Promise((resolve) => {
      client.once("end", resolve);
    });

    await endSessions(db, new Set([await prepareSession(client, "test", {})]));

    await ended;
    assert.deepEqual(await db.query(sql`select current_user as role`), [{ role: `${user}_owner` }]);
  });
});

async function aUser(t: TestContext) {
  const cleanup = testCleanup(t);
  const connection = await anEmptyDatabaseConnection(cleanup);
  const [user, file] = [
    `user_${randomBytes(4).toString("hex")}`,
    path.join(aDirectory(t), "password"),
  ];
  const asAdmin = (text: string) => onServer(connection, (db) => db.query(text));
  await asAdmin(`create user ${user}`);
  return {
    ...{ user, file, asAdmin, url: databaseUrl({ ...connection, user, password: "" }) },
    rotate: (password: string) => {
      writeFileSync(file, `${password}\r\n`);
      return asAdmin(`alter role ${user} password '${password}'`);
    },
    open: (connectionString: string, currentPassword?: CurrentPassword) => {
      const options = {
        connectionsMax: 1,
        applicationName: "test",
        failsFast: true,
        answerMsMax: 60_000,
      };
      const db = openDatabase({
        ...options,
        connection: { connectionString, currentPassword },
        onError: () => undefined,
      });
      cleanup.after(() => db.close());
      return db;
    },
  };
}
