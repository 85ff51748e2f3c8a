/** What explains the state of a standby. Whether it may answer depends on marks alone. */
import assert from "node:assert/strict";

import { isWithheld } from "../errors.ts";
import { sql, type Db } from "../sql.ts";

export interface Facts {
  readonly database: string;
  /** Absent: the provider withholds it. */
  readonly cluster: string | undefined;
}

export async function factsOf(db: Db): Promise<Facts> {
  const [row] = await db.query<Omit<Facts, "cluster">>(sql`select current_database() as database`);
  assert(row !== undefined, "a select without a table has a row");
  const [control] = await db
    .query<{ id: string }>(sql`select system_identifier::text as id from pg_control_system()`)
    .catch((error: unknown) => {
      if (!isWithheld(error)) throw error;
      return [];
    });
  return { ...row, cluster: control?.id };
}

/** Why a server cannot be a standby of this primary. */
export function differenceOf(primary: Facts, other: Facts): string | undefined {
  if (primary.cluster && other.cluster && primary.cluster !== other.cluster)
    return "it belongs to another PostgreSQL cluster";
  return primary.database === other.database
    ? undefined
    : `its database is "${other.database}", not "${primary.database}"`;
}

/** One of Baton's tables that cannot be read now. */
export async function lockedTable(db: Db): Promise<string | undefined> {
  const [row] = await db.query<{ relname: string }>(sql`
    select relname
      from pg_locks
      join pg_class on pg_class.oid = relation and relnamespace = 'baton'::regnamespace
      join pg_database on pg_database.oid = database and datname = current_database()
     where mode = 'AccessExclusiveLock'
     order by relname
     limit 1`);
  return row?.relname;
}
