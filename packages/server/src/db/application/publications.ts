/** Logical replication copies no DDL. A subscriber stops at the first row of a table that it lacks, and Baton adds partitions daily. */
import type { Finding } from "../../base/finding.ts";
import { isWithheld } from "../errors.ts";
import { sql, type Db } from "../sql.ts";

/** An error only while a refusal still saves a replica: before the first migration, and with a slot that can feed one. */
export async function checkPublications(db: Db, isInstalled: boolean): Promise<readonly Finding[]> {
  // Before PostgreSQL 15, which the migration refuses with a clearer message.
  const [isOld] = await db.query(sql`select where to_regclass('pg_publication_namespace') is null`);
  if (isOld) return [];
  const rows = await db.query<{ name: string; schemas: string | null }>(sql`
    select quote_ident(pubname) as name,
           (select string_agg(quote_ident(nspname), ', ') from pg_namespace
             where nspname !~ '^(pg_.*|information_schema|baton|baton_outbox)$' and puballtables) as schemas
      from pg_publication as own
     where pubinsert
       and (puballtables or exists (select from pg_publication_namespace where pnpubid = own.oid and pnnspid = to_regnamespace('baton')))
       and obj_description(to_regnamespace('baton'), 'pg_namespace') is distinct from 'published'
     order by pubname
     limit 10`);
  if (rows.length === 0) return [];
  const narrowed = rows.map(({ name, schemas }) =>
    schemas === null
      ? `alter publication ${name} drop tables in schema baton;`
      : `drop publication ${name}; create publication ${name} for tables in schema ${schemas};`,
  );
  const creation = isInstalled ? "" : "create schema if not exists baton; ";
  return [
    {
      severity: !isInstalled && (await mayHaveSlot(db)) ? "error" : "warning",
      check: "publication",
      message:
        `The publication ${rows.map(({ name }) => name).join(", ")} includes Baton's tables. A logical replica stops at the first ` +
        "table that it lacks, and Baton creates new ones every day.",
      remedy:
        `Give Baton another database, or publish only your own schemas, with your options: begin; ${narrowed.join(" ")} commit; ` +
        `If every consumer accepts new tables, run as Baton's role: ${creation}comment on schema baton is 'published';`,
    },
  ];
}

async function mayHaveSlot(db: Db): Promise<boolean> {
  try {
    const slots = sql`select from pg_replication_slots where plugin = 'pgoutput' and database = current_database()`;
    return (await db.query(slots)).length > 0;
  } catch (error) {
    if (!isWithheld(error)) throw error;
    return true;
  }
}
