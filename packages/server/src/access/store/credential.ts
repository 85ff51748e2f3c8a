/** Statements about API keys and sessions. Their secret parts are kept as hashes only. */
import type { Db } from "../../db/db.ts";
import { queryViews, sql, type Statement } from "../../db/sql.ts";
import type { Grant, KeyView } from "../domain/access.ts";

export interface NewCredential extends Grant {
  readonly id: string;
  readonly kind: "key" | "session";
  readonly name: string;
  readonly secretHash: Buffer;
  readonly createdBy: string;
  readonly expiresInMs: number | undefined;
  /** Of a session: it ends with this one. */
  readonly openedBy?: string | undefined;
}

/** What is needed to check one. */
export interface StoredCredential
  extends Grant, Pick<NewCredential, "id" | "kind" | "name" | "secretHash"> {
  readonly state: "valid" | "revoked" | "expired";
}

/**
 * Inserts a credential. One that another one opens never outlives it.
 *
 * @returns false when the one that opens it has ended
 */
export async function credentialInsert(db: Db, given: NewCredential): Promise<boolean> {
  const { openedBy = null } = given;
  const rows = await db.query(sql`
    insert into baton.credential (id, kind, name, secret_hash, roles, namespaces, tasks, created_by, expires_at, opened_by)
    select ${given.id}, ${given.kind}, ${given.name}, ${given.secretHash}, ${given.roles}::text[],
           ${given.namespaces ?? null}::text[], ${given.tasks ?? null}::text[], ${given.createdBy},
           least(baton.clock() + ${given.expiresInMs ?? null}::bigint * interval '1 millisecond',
                 (select expires_at from baton.credential where id = ${openedBy})),
           ${openedBy}
     where ${openedBy}::text is null
        or exists (select from baton.credential
                    where id = ${openedBy} and revoked_at is null
                      and (expires_at > baton.clock() or expires_at is null)
                      for share)
    returning id`);
  return rows.length > 0;
}

/**
 * Defines `line`, these credentials and all that opened them, and `revoked`, those of it that are revoked and all below them.
 * The row of a session does not tell: it may have been opened during a revocation, and schema 0075 revoked only one level.
 */
function withLineOf(ids: readonly string[]): Statement {
  return sql`
    with recursive line as (
           select id, kind, opened_by, expires_at, revoked_at from baton.credential where id = any(${ids}::text[])
           union
           select above.id, above.kind, above.opened_by, above.expires_at, above.revoked_at
             from line join baton.credential as above on above.id = line.opened_by),
         revoked as (
           select id from line where revoked_at is not null
           union
           select below.id from revoked join baton.credential as below on below.opened_by = revoked.id)`;
}

export async function credentialGet(db: Db, id: string): Promise<StoredCredential | undefined> {
  const [row] = await queryViews<StoredCredential>(
    db,
    sql`
    ${withLineOf([id])}
    select id, kind, name, secret_hash as "secretHash", roles, namespaces, tasks,
           case when id in (select id from revoked) then 'revoked'
                when expires_at <= baton.clock() then 'expired'
                else 'valid' end as state
      from baton.credential
     where id = ${id}`,
    "credential_get",
  );
  return row;
}

/** How long the API key lasts that a credential is or stems from; undefined if it does not expire, or there is none. */
export async function keyRemainingMs(db: Db, id: string): Promise<number | undefined> {
  const [row] = await db.query<{ ms: number | null }>(sql`
    ${withLineOf([id])}
    select floor(extract(epoch from expires_at - baton.clock()) * 1000)::float8 as ms from line where kind = 'key'`);
  return row?.ms ?? undefined;
}

/** Time until a key or session expires; undefined if it does not. */
export async function credentialRemainingMs(db: Db, id: string): Promise<number | undefined> {
  const [row] = await db.query<{ ms: number | null }>(sql`
    select ceil(extract(epoch from expires_at - baton.clock()) * 1000)::float8 as ms
      from baton.credential
     where id = ${id}`);
  return row?.ms ?? undefined;
}

/** API keys, newest first, ended ones included until they are pruned. */
export function keyList(db: Db, limit: number): Promise<readonly KeyView[]> {
  const statement = sql`
    select id, name, roles, namespaces, tasks, created_by as "createdBy", created_at as "createdAt",
           expires_at as "expiresAt", revoked_at as "revokedAt", last_used_at as "lastUsedAt"
      from baton.credential
     where kind = 'key'
     order by created_at desc, id
     limit ${limit}`;
  return queryViews(db, statement);
}

export async function keyCount(db: Db): Promise<number> {
  const [row] = await db.query<{ count: number }>(
    sql`select count(*) as count from baton.credential where kind = 'key'`,
  );
  return row?.count ?? 0;
}

/** Sessions of a key that have not ended. */
export async function sessionCount(db: Db, openedBy: string): Promise<number> {
  const [row] = await db.query<{ count: number }>(sql`
    select count(*) as count
      from baton.credential
     where opened_by = ${openedBy} and revoked_at is null and expires_at > baton.clock()`);
  return row?.count ?? 0;
}

/** Ends a credential and the sessions below it, at any depth. @returns the ids of those that this call ended */
export async function credentialRevoke(db: Db, id: string): Promise<readonly string[]> {
  const rows = await db.query<{ id: string }>(sql`
    with recursive ended as (
           select ${id}::text as id
           union
           select below.id from ended join baton.credential as below on below.opened_by = ended.id)
    update baton.credential
       set revoked_at = baton.clock()
     where id in (select id from ended) and revoked_at is null
    returning id`);
  return rows.map((row) => row.id);
}

/** Those of `ids` that cannot be used any more: revoked, expired or deleted. */
export async function credentialEnded(
  db: Db,
  ids: readonly string[],
): Promise<readonly { readonly id: string; readonly isExpired: boolean }[]> {
  return db.query(
    sql`
    ${withLineOf(ids)}
    select id, revoked.id is null and line.id is not null as "isExpired"
      from unnest(${ids}::text[]) as given (id)
      left join line using (id)
      left join revoked using (id)
     where line.id is null or revoked.id is not null or line.expires_at <= baton.clock()`,
    "credential_ended",
  );
}

export async function credentialUsed(db: Db, ids: readonly string[]): Promise<void> {
  await db.query(sql`
    update baton.credential
       set last_used_at = baton.clock()
     where id = any(${ids}::text[])`);
}

/** Deletes credentials that ended more than so many days ago, and sessions that ended more than a day ago. @returns how many */
export async function credentialPrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.credential
     where id in (
             select id from baton.credential
              where least(revoked_at, expires_at)
                    < baton.clock() - case kind when 'key' then ${daysKept}::integer else 1 end * interval '1 day'
              order by id
              limit ${limit}
                for update skip locked)
    returning id`);
  return rows.length;
}
