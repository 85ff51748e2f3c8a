/** The migrated databases of which tests get clones. */
import type pg from "pg";

import { openDatabase } from "../src/db/db.ts";
import { migrate } from "../src/db/migrate.ts";
import { sql } from "../src/db/sql.ts";
import { ADD_RESET } from "./reset-database.ts";
import { onServer } from "./run-postgres.ts";

export const TEMPLATES = { few: "template_few", all: "template_all" } as const;
export type Partitions = keyof typeof TEMPLATES;

/** Keeps partitions for today and tomorrow only. Copying and opening those of two weeks slows every small test. */
const FEW_PARTITIONS = sql`
  do $$
  declare partition regclass;
  begin
    for partition in
      select oid from pg_class
       where relispartition and relkind = 'r'
         and substring(relname from '[0-9]{8}$') > to_char(now() + interval '1 day', 'YYYYMMDD')
    loop
      execute format('drop table %s', partition);
    end loop;
    alter function baton.partition_ensure rename to partition_ensure_all;
    create function baton.partition_ensure(days_ahead integer, only_parent text default null) returns void
      language sql as 'select baton.partition_ensure_all(least(days_ahead, 1), only_parent)';
  end $$`;

/** Dead rows of the catalog would be copied with each clone, and read by each new connection. */
const COMPACT_CATALOG = sql`
  vacuum (full, freeze, analyze) pg_class, pg_attribute, pg_type, pg_depend, pg_constraint, pg_index, pg_attrdef, pg_inherits`;

/** Makes them, unless the server has them. */
export async function ensureTemplates(server: pg.ClientConfig): Promise<void> {
  await onServer(server, async (client) => {
    const found = await client.query("select from pg_database where datname = $1", [TEMPLATES.few]);
    if (found.rowCount === 1) return;
    for (const [name, origin] of [
      [TEMPLATES.all, "template0"],
      [TEMPLATES.few, TEMPLATES.all],
    ] as const) {
      await client.query(`create database ${name} template ${origin} strategy file_copy`);
      const database = openDatabase({
        connection: { ...server, database: name },
        connectionsMax: 1,
        applicationName: "test template",
        onError: () => undefined,
      });
      try {
        await (name === TEMPLATES.all ? migrate(database) : database.query(FEW_PARTITIONS));
        await database.query(COMPACT_CATALOG);
        if (name === TEMPLATES.few) await database.query(ADD_RESET);
      } finally {
        await database.close();
      }
      // A template in use cannot be cloned.
      await client.query(`alter database ${name} with is_template true allow_connections false`);
    }
  });
}
