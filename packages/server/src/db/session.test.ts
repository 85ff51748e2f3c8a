import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { anEmptyDatabaseConnection } from "../../test/database.ts";
import { onServer } from "../../test/run-postgres.ts";
import { openDatabase } from "./db.ts";
import { isConnectionError } from "./errors.ts";
import { sql } from "./sql.ts";

const DEFAULTS = {
  default_transaction_isolation: "repeatable read",
  datestyle: "SQL, DMY",
  extra_float_digits: "-10",
  bytea_output: "escape",
  standard_conforming_strings: "off",
  array_nulls: "off",
  client_encoding: "LATIN1",
  synchronous_commit: "off",
  lock_timeout: "1min",
  statement_timeout: "1min",
  transaction_timeout: "1min",
  idle_session_timeout: "1min",
};

const LOOK = sql`
  select current_setting('transaction_isolation') as isolation, current_setting('synchronous_commit') as commit,
         to_timestamp(86400.5) as at, 1234567890123.5::float8 as number, 'a\\n'::text as backslash, chr(8364) as euro,
         array_position('{NULL}'::text[], null) as null_at, 'a'::bytea::text as bytes,
         array(select coalesce(current_setting(name || '_timeout', true), '0')
                 from unnest('{lock,statement,transaction,idle_session}'::text[]) as name) as timeouts`;

describe("a session", () => {
  it("means the same whatever defaults its database has, in the pool and outside", async (t) => {
    const connection = await anEmptyDatabaseConnection(t);
    await onServer(connection, async (client) => {
      for (const [name, value] of Object.entries(DEFAULTS)) {
        // PostgreSQL 15 lacks transaction_timeout, and 19 cannot turn standard_conforming_strings off.
        const known = await client.query(
          `select from pg_settings
            where lower(name) = $1
              and (name <> 'standard_conforming_strings' or current_setting('server_version_num')::integer < 190000)`,
          [name],
        );
        if (known.rowCount === 0) continue;
        await client.query(`alter database ${connection.database} set ${name} = '${value}'`);
      }
    });
    const db = openDatabase({
      connection,
      connectionsMax: 1,
      applicationName: "test",
      onError: () => undefined,
    });
    const own = await db.connect("test");
    t.after(() => Promise.all([own.end(), db.close()]));

    const seen = [...(await db.query(LOOK)), ...(await own.query(LOOK.compile().text)).rows];

    const expected = {
      isolation: "read committed",
      commit: "on",
      at: new Date(86_400_500),
      number: 1_234_567_890_123.5,
      backslash: "a\\n",
      euro: "€",
      null_at: 1,
      bytes: "\\x61",
      timeouts: ["0", "0", "0", "0"],
    };
    assert.deepEqual(seen, [expected, expected]);
  });

  it("is not taken for broken because of the text of an error", async (t) => {
    const connection = await anEmptyDatabaseConnection(t);
    const db = openDatabase({
      connection,
      connectionsMax: 1,
      applicationName: "test",
      onError: () => undefined,
    });
    t.after(() => db.close());
    const isNoOutage = (error: unknown): boolean => !isConnectionError(error);

    await assert.rejects(db.query(sql`select ${"connection timeout"}::integer`), isNoOutage);
    await assert.rejects(
      db.transaction(() => Promise.reject(new Error("Connection terminated"))),
      isNoOutage,
    );
  });
});
