/** Tests get databases that earlier ones have used, and must not be able to tell. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { Database } from "../src/db/db.ts";
import { sql } from "../src/db/sql.ts";
import { aStoppedClock } from "./a-clock.ts";
import { anEngine } from "./an-engine.ts";
import { aDatabase } from "./database.ts";

/** No other test asks for this kind, so the first of them is a new clone. */
const KIND = { statementMsMax: 123_456 };

async function withDatabase<Result>(use: (db: Database) => Promise<Result>): Promise<Result> {
  await using stack = new AsyncDisposableStack();
  return await use(await aDatabase({ after: (cleanup) => stack.defer(cleanup) }, KIND));
}

/** Every table and sequence with its rows, and the clock. */
async function look(db: Database) {
  const [seen] = await db.query<{ name: string; content: string }>(sql`
    select current_database() as name,
           string_agg(relname || query_to_xml(format('select %s from %s as one order by 1',
                        case relkind when 'S' then '(last_value, is_called)::text' else 'one::text' end, oid::regclass), true, true, ''),
                      '' order by relname) || pg_get_functiondef('baton.clock'::regproc) as content
      from pg_class
     where relnamespace = 'baton'::regnamespace and relkind in ('r', 'S')`);
  return seen ?? assert.fail();
}

describe("a database for a test", () => {
  it("is as new after an engine, many rows and a stopped clock", async () => {
    const [before, old] = await withDatabase(async (db) => {
      const seen = await look(db);
      await aStoppedClock(db);
      const engine = await anEngine(db, { after: () => undefined });
      await engine.operations.taskPut({ name: "t" });
      await engine.operations.submit(
        Array.from({ length: 1_000 }, () => ({ task: "t", input: "1" })),
      );
      await engine.stop();
      return [seen, db] as const;
    });

    assert.deepEqual(await withDatabase(look), before);
    await assert.rejects(old.query(sql`select`), /after calling end/);
  });

  for (const [name, change] of Object.entries({
    "a constraint": sql`alter table baton.job add constraint refuses check (false)`,
    "a disabled trigger": sql`alter table baton.audit disable trigger audit_is_append_only`,
    statistics: sql`analyze baton.namespace`,
  })) {
    it(`is a new one after ${name}`, async () => {
      const before = await withDatabase((db) => db.query(change).then(() => look(db)));

      assert.notEqual((await withDatabase(look)).name, before.name);
    });
  }
});
