/** Statements that concern only sessions. */
import type { Db } from "../../db/db.ts";
import { queryViews, sql } from "../../db/sql.ts";
import type { Grant, SessionView } from "../domain/access.ts";

export interface SessionFilter {
  readonly name: string | undefined;
  /** Only sessions that are confined to these. Absent: all. */
  readonly namespaces: readonly string[] | undefined;
}

/** Sessions that are valid or can be renewed, newest first. */
export function sessionList(
  db: Db,
  { name, namespaces }: SessionFilter,
  limit: number,
): Promise<readonly SessionView[]> {
  const statement = sql`
    select id, name, roles, namespaces, tasks, issuer, subject, opened_by as "openedBy", created_at as "createdAt",
           greatest(expires_at, renewable_until) as "expiresAt", last_used_at as "lastUsedAt"
      from baton.credential
     where kind = 'session' and revoked_at is null and greatest(expires_at, renewable_until) > baton.clock()
       ${name === undefined ? sql`` : sql`and name = ${name}`}
       ${namespaces === undefined ? sql`` : sql`and namespaces <@ ${namespaces}::text[]`}
     order by created_at desc, id
     limit ${limit}`;
  return queryViews(db, statement);
}

/** Reserves the renewal of an expired session. @returns its sealed refresh token; undefined if none is due, or another server is at it */
export async function sessionRenewalClaim(
  db: Db,
  id: string,
  leaseMs: number,
): Promise<Buffer | undefined> {
  const [row] = await db.query<{ renewal: Buffer }>(sql`
    update baton.credential
       set renewing_until = baton.clock() + ${leaseMs}::integer * interval '1 millisecond'
     where id = ${id} and revoked_at is null and renewal is not null and expires_at <= baton.clock()
       and (renewing_until is null or renewing_until <= baton.clock())
    returning renewal`);
  return row?.renewal;
}

export async function sessionRenewalRelease(db: Db, id: string): Promise<void> {
  await db.query(sql`update baton.credential set renewing_until = null where id = ${id}`);
}

/** Stores what the provider has confirmed, unless the session was ended meanwhile. */
export async function sessionRenew(
  db: Db,
  id: string,
  given: Grant & { readonly renewal: Buffer; readonly expiresInMs: number },
): Promise<void> {
  await db.query(sql`
    update baton.credential
       set roles = ${given.roles}::text[], namespaces = ${given.namespaces ?? null}::text[],
           renewal = ${given.renewal}, renewing_until = null,
           expires_at = least(baton.clock() + ${given.expiresInMs}::bigint * interval '1 millisecond', renewable_until)
     where id = ${id} and revoked_at is null`);
}
