/** The calls of the isolation test, which cover every route and method, at the wrong installation. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { DECLARATIONS, type OperationName } from "../../src/app/operations.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { joinInstallations } from "../../src/homes/transactions/join.ts";
import { CASES } from "../access/calls/cases.ts";
import { openDoors, SECRET_KEYS } from "../access/calls/doors.ts";
import { twoNamespaces } from "../access/two-namespaces.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

/** Of all tables that can hold something of a namespace. */
function rowCounts(db: Database) {
  return db.query(sql`
    select distinct table_name, query_to_xml(format('select count(*) from baton.%I', table_name), false, true, '')::text as rows
      from information_schema.columns
     where table_schema = 'baton' and (column_name in ('namespace_id', 'lane_id') or table_name = 'namespace')
       and table_name in (select relname from pg_class where not relispartition) and table_name <> 'event'
     order by 1`);
}

describe("an installation that is not the home", () => {
  const cleanup = suiteCleanup();

  it("refuses every call, names the home, and writes nothing", async () => {
    const [first, second] = [await aDatabase(cleanup), await aDatabase(cleanup)];
    const open = async (db: Database, name: string) => {
      await joinInstallations(db, first, name);
      const firstDb = { ...first, abandon: () => undefined };
      return openDoors(cleanup, {
        db,
        engine: await anEngine(db, cleanup, { firstDb, secretKeys: SECRET_KEYS }),
      });
    };
    const [east, west] = [await open(first, "east"), await open(second, "west")];
    const { theirs: busy } = await twoNamespaces(east);
    const theirs = { ...busy, ids: { execution: busy.executionId, made: "key" } };
    const before = await rowCounts(second);

    const accepted = [];
    for (const [name, { shows = [], changes = [], same = [], others = [] }] of Object.entries(
      CASES,
    )) {
      const declared = DECLARATIONS[name as OperationName];
      const isGlobal = declared.namespace === "none";
      if (isGlobal && (declared.permission === "none" || name.startsWith("home"))) continue;
      for (const { through, ask } of [...shows, ...changes, ...same, ...others])
        for (const namespace of [theirs.namespace, ...(isGlobal ? [] : ["default"])]) {
          const { text } = await ask({ ...theirs, namespace }, theirs, west).catch(
            (error: unknown) => ({ text: String(error) }),
          );
          if (!/is the installation \\*"east/.test(text))
            accepted.push(`${name} through ${through}: ${text.slice(0, 160)}`);
        }
    }

    assert.deepEqual([...new Set(accepted)], []);
    assert.deepEqual(await rowCounts(second), before);
  });
});
