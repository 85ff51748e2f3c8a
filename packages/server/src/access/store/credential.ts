/** Statements about API keys and sessions. Their secret parts are kept as hashes only. */
import type { Db } from "../../db/db.ts";
import { queryViews, sql, type Statement } from "../../db/sql.ts";
import type { KeyView, NamedGrant } from "../domain/access.ts";
import type { KeyOrigin } from "../domain/revocation.ts";

export interface NewCredential extends NamedGrant {
  readonly id: string;
  readonly kind: "key" | "session";
  readonly secretHash: Buffer;
  readonly createdBy: string;
  readonly expiresInMs: number | undefined;
  /** Of a session: it ends with this one. */
  readonly openedBy?: string | undefined;
  /** Of a key: the key that its creator has used. */
  readonly createdWith?: string | undefined;
  /** Of a single sign-on: its sealed refresh token, and for how long that may renew it. */
  readonly renewal?: Buffer | undefined;
  readonly renewableForMs?: number | undefined;
}

/** What is needed to check one. */
export interface StoredCredential
  extends NamedGrant, Pick<NewCredential, "id" | "kind" | "secretHash"> {
  /** `renewable`: it has expired, but its identity provider may confirm it again. */
  readonly state: "valid" | "revoked" | "expired" | "renewable";
  /** Of a session with a refresh token: the time until its provider must confirm it. */
  readonly renewsInMs: number | undefined;
}

/**
 * Inserts a credential. One that another one opens never outlives it.
 *
 * @returns false when the one that opens it has ended
 */
export async function credentialInsert(db: Db, given: NewCredential): Promise<boolean> {
  const { openedBy = null } = given;
  const rows = await db.query(sql`
    insert into baton.credential (id, kind, name, secret_hash, roles, namespaces, tasks, created_by, expires_at, opened_by,
                                  issuer, subject, created_with, has_origin, renewal, renewable_until)
    select ${given.id}, ${given.kind}, ${given.name}, ${given.secretHash}, ${given.roles}::text[],
           ${given.namespaces ?? null}::text[], ${given.tasks ?? null}::text[], ${given.createdBy},
           least(baton.clock() + ${given.expiresInMs ?? null}::bigint * interval '1 millisecond',
                 (select expires_at from baton.credential where id = ${openedBy})),
           ${openedBy}, ${given.issuer ?? null}::text, ${given.subject ?? null}::text, ${given.createdWith ?? null}::text, true,
           ${given.renewal ?? null}::bytea, baton.clock() + ${given.renewableForMs ?? null}::bigint * interval '1 millisecond'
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
 * A session's own `revoked_at` is not enough: it may have been opened during a revocation, and schema 0075 revoked only one level.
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
    select id, kind, name, secret_hash as "secretHash", roles, namespaces, tasks, issuer, subject,
           case when renewal is not null then ceil(extract(epoch from expires_at - baton.clock()) * 1000)::float8 end as "renewsInMs",
           case when id in (select id from revoked) then 'revoked'
                when expires_at <= baton.clock() and renewable_until > baton.clock() then 'renewable'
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

/** Id of the API key that a credential is or stems from, if there is one. */
export async function keyOfCredential(db: Db, id: string): Promise<string | undefined> {
  const [row] = await db.query<{ id: string }>(sql`
    ${withLineOf([id])}
    select id from line where kind = 'key'`);
  return row?.id;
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

/** All API keys with their origins, oldest first. Their number is bounded. */
export function keyOriginList(db: Db): Promise<readonly KeyOrigin[]> {
  const statement = sql`
    select id, name, roles, namespaces, tasks, created_by as "createdBy", created_with as "createdWith",
           has_origin as "hasOrigin", least(revoked_at, expires_at) as "endsAt", created_at as "createdAt",
           revoked_at is null and (expires_at is null or expires_at > baton.clock()) as "isValid"
      from baton.credential
     where kind = 'key'
     order by created_at, id`;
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

/** Ends credentials and the sessions below them, at any depth. @returns the ids of those that this call ended */
export async function credentialRevoke(db: Db, ids: readonly string[]): Promise<readonly string[]> {
  const rows = await db.query<{ id: string }>(sql`
    with recursive ended as (
           select id from unnest(${ids}::text[]) as given (id)
           union
           select below.id from ended join baton.credential as below on below.opened_by = ended.id)
    update baton.credential
       set revoked_at = baton.clock(), renewal = null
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
