/** A database with much history, in the time of a few inserts. */
import pg from "pg";

import type { Stage } from "./parties.ts";

const ROWS_PER_STATEMENT = 500_000;

/**
 * Copies finished jobs, with ids of their own, until this number was added.
 *
 * @param replaced SQL for some columns, in which `number` counts the copies from 1
 */
export async function writeHistory(
  stage: Stage,
  rows: number,
  onProgress: (rows: number) => void,
  replaced: Readonly<Record<string, string>> = {},
): Promise<void> {
  const client = new pg.Client({ connectionString: stage.site.baton?.databaseUrl });
  await client.connect();
  try {
    const { rows: columns } = await client.query<{ name: string }>(COLUMNS);
    const names = columns.map(({ name }) => name);
    const values = names.map((name) => (name === "id" ? "uuidv7()" : (replaced[name] ?? name)));
    await client.query("create temp table model as select * from baton.job_finished limit 1000");
    for (let written = 0; written < rows;) {
      const count = Math.min(ROWS_PER_STATEMENT, rows - written);
      await client.query(
        `insert into baton.job_finished (${names.join(", ")})
         select ${values.join(", ")}
           from (select *, row_number() over () + $3 as number from model cross join generate_series(1, $1) limit $2) as copy`,
        [Math.ceil(count / 1_000), count, written],
      );
      written += count;
      onProgress(written);
    }
    await client.query("analyze baton.job_finished");
    await client.query("checkpoint");
  } finally {
    await client.end();
  }
}

/** By their names, so that the table may get more. */
const COLUMNS = `
  select quote_ident(attname) as name
    from pg_attribute
   where attrelid = 'baton.job_finished'::regclass
     and attnum > 0
     and not attisdropped
     and attgenerated = ''
   order by attnum`;
