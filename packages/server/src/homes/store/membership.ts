/** Statements about this installation's place among several. */
import { DEFAULT_NAMESPACE } from "../../base/scope.ts";
import { sql, type Db } from "../../db/sql.ts";

export interface Membership {
  readonly id: string;
  readonly name: string;
  /** Equals `id` in the first installation. */
  readonly firstId: string | null;
}

/** @returns undefined in a single installation */
export async function membershipGet(db: Db): Promise<Membership | undefined> {
  const [row] = await db.query<Membership>(sql`
    select id, name, first_id as "firstId" from baton.membership where name is not null`);
  return row;
}

export async function membershipPrepare(db: Db): Promise<void> {
  await db.query(sql`insert into baton.membership default values on conflict do nothing`);
}

/** Unlike {@link membershipGet}, it also finds the row of a database that has not joined yet. */
export async function membershipId(db: Db): Promise<string | undefined> {
  return (await db.query<{ id: string }>(sql`select id from baton.membership`))[0]?.id;
}

export async function membershipPut(db: Db, { name, firstId }: Membership): Promise<void> {
  await db.query(
    sql`update baton.membership set name = ${name}, first_id = ${firstId} where is_only`,
  );
}

/** No server takes a lease until the transaction ends. */
export async function serversLock(tx: Db): Promise<void> {
  await tx.query(sql`lock table baton.server in share mode`);
}

export async function serversRunning(db: Db): Promise<readonly string[]> {
  const rows = await db.query<{ name: string }>(sql`
    select name from baton.server
     where stopped_at is null and renewed_at > baton.clock() - lease_ms * interval '1 ms' order by name`);
  return rows.map(({ name }) => name);
}

/** Whether "default" has jobs, runs or schedules, finished ones included. */
export async function defaultHasWork(db: Db): Promise<boolean> {
  const { namespaceId } = DEFAULT_NAMESPACE;
  const lanes = sql`array(select id from baton.lane where namespace_id = ${namespaceId})`;
  const rows = await db.query(sql`
    select where exists (select from baton.schedule where namespace_id = ${namespaceId})
              or exists (select from baton.run where namespace_id = ${namespaceId})
              or exists (select from baton.run_finished where namespace_id = ${namespaceId})
              or ${lanes} <> '{}' and (exists (select from baton.job where lane_id = any(${lanes}))
                                       or exists (select from baton.job_finished where lane_id = any(${lanes})))`);
  return rows.length > 0;
}

export async function defaultRename(tx: Db, name: string): Promise<void> {
  await tx.query(
    sql`update baton.namespace set name = ${name} where id = ${DEFAULT_NAMESPACE.namespaceId}`,
  );
}
