/** What the database knows about its ownership of the bucket. The rules are in domain/succession.ts. */
import assert from "node:assert/strict";

import { sql, type Db } from "../../db/sql.ts";
import type { DatabaseFacts } from "../domain/succession.ts";

/** @returns also whether this instance was the owner at the latest check */
export async function ownershipGet(
  db: Db,
): Promise<DatabaseFacts & { readonly wasOwner: boolean }> {
  const [row] = await db.query<DatabaseFacts & { wasOwner: boolean }>(sql`
    select baton.database_id() as database, instance,
           owner is not distinct from instance as "wasOwner", claimed_by is not distinct from instance as "isClaimed",
           request_id as "requestId", requested_from as "requestedFrom",
           (extract(epoch from baton.clock() - requested_at) * 1000)::float8 as "requestAgeMs"
      from baton.bucket_ownership, baton.instance_id() as instance`);
  assert(row !== undefined, "the migration has inserted it");
  return row;
}

/** Records this instance as the owner, and uses up a claim. */
export async function ownershipConfirm(db: Db, instance: string): Promise<void> {
  await db.query(sql`
    update baton.bucket_ownership
       set owner = ${instance}, claimed_by = null, request_id = null, requested_from = null, requested_at = null,
           refused_store = null, refused_at = null
     where owner is distinct from ${instance} or claimed_by is not null`);
}

/** Records that this instance is not the owner. @param refusedStore null if there is nothing to report */
export async function ownershipDeny(db: Db, refusedStore: string | null): Promise<void> {
  await db.query(sql`
    update baton.bucket_ownership
       set owner = null, refused_store = ${refusedStore},
           refused_at = case when ${refusedStore}::text is not null then coalesce(refused_at, baton.clock()) end
     where owner is not null or refused_store is distinct from ${refusedStore}`);
}

/** @returns the id of the request to succeed this instance. All servers of the database get the same one. */
export async function ownershipRequestBegin(db: Db, from: string): Promise<string> {
  const [row] = await db.query<{ id: string }>(sql`
    update baton.bucket_ownership
       set request_id = case when requested_from = ${from} then request_id else gen_random_uuid() end,
           requested_from = ${from}, requested_at = null
     where is_only
    returning request_id as id`);
  assert(row !== undefined, "the migration has inserted it");
  return row.id;
}

/** Starts the time in which the owner can object. */
export async function ownershipRequestSent(db: Db): Promise<void> {
  await db.query(sql`update baton.bucket_ownership set requested_at = baton.clock() where is_only`);
}

/** None once the installation has given up its bucket, because no server checks the ownership then. */
export function ownershipRefusals(db: Db): Promise<readonly { name: string; since: Date }[]> {
  return db.query(sql`
    select refused_store as name, refused_at as since
      from baton.bucket_ownership
     where refused_store is not null
       and not exists (select from baton.setting where name = 'BATON_VALUE_STORE' and value = 'postgresql')`);
}
