import assert from "node:assert/strict";
import { describe, it } from "node:test";

import pg from "pg";

import { aDatabaseConnection } from "../../../test/database.ts";
import { until } from "../../../test/until.ts";
import { lockDataDirectory } from "./data-directory-lock.ts";

describe("lockDataDirectory", () => {
  it("refuses a second holder and names the first by its pid", async (t) => {
    const connection = await aDatabaseConnection(t);
    const first = await lockDataDirectory(connection);
    t.after(() => first.release());

    await assert.rejects(lockDataDirectory(connection, { waitMs: 0 }), {
      code: "data_directory_in_use",
      details: { pid: process.pid },
      message: new RegExp(`\\(pid ${process.pid}\\)`),
    });
  });

  it("waits for a holder that is about to go", async (t) => {
    const connection = await aDatabaseConnection(t);
    const first = await lockDataDirectory(connection);
    const observer = new pg.Client(connection);
    await observer.connect();
    let isSecondHolder = false;
    const second = lockDataDirectory(connection, { waitMs: 60_000 }).then((lock) => {
      isSecondHolder = true;
      return lock;
    });
    // The first has tried once. Three tries show that the second was turned down, and has tried again.
    const tries = new Set<string>();
    await until(async () => {
      const { rows } = await observer.query<{ started: string }>(
        `select query_start::text as started from pg_stat_activity
          where datname = current_database() and state = 'idle' and query like 'select pg_try_advisory_lock%'`,
      );
      for (const { started } of rows) tries.add(started);
      return isSecondHolder || tries.size >= 3;
    });
    await observer.end();
    assert.equal(isSecondHolder, false);

    await first.release();

    const lock = await second;
    await assert.rejects(lockDataDirectory(connection, { waitMs: 0 }), {
      code: "data_directory_in_use",
    });
    await lock.release();
  });

  it("stops waiting when it is aborted", async (t) => {
    const connection = await aDatabaseConnection(t);
    const first = await lockDataDirectory(connection);
    t.after(() => first.release());
    const abort = new AbortController();
    const second = lockDataDirectory(connection, { waitMs: 60_000, signal: abort.signal });

    abort.abort();

    await assert.rejects(second, { name: "AbortError" });
  });

  it("tells when the lock is lost", async (t) => {
    const connection = await aDatabaseConnection(t);
    const lock = await lockDataDirectory(connection);
    const client = new pg.Client(connection);
    await client.connect();

    await client.query(
      "select pg_terminate_backend(pid) from pg_stat_activity where application_name = $1",
      [`baton pid ${process.pid}`],
    );

    await lock.lost;
    await client.end();
    const again = await lockDataDirectory(connection, { waitMs: 60_000 });
    await again.release();
  });
});
