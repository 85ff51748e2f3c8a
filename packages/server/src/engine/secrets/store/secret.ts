/** Statements about secrets. They read and write only encrypted values. */
import { LINK_PLACEHOLDER_BEGIN } from "../../../base/secret-text.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import type { SealedSecret, SecretIdentity } from "../domain/sealed-secret.ts";
import type { SecretView } from "../domain/secret-view.ts";

export type StoredSecret = SecretIdentity & SealedSecret;

export function secretList(db: Db, namespaceId: number): Promise<readonly SecretView[]> {
  return db.query(sql`
    select name, tasks, updated_at as "updatedAt", updated_by as "updatedBy"
      from baton.secret
     where namespace_id = ${namespaceId}
     order by name`);
}

/** The secrets that are open to all tasks, of one namespace or of all. */
export function secretListUnrestricted(
  db: Db,
  namespaceId: number | undefined,
  limit: number,
): Promise<readonly { readonly namespace: string; readonly name: string; readonly since: Date }[]> {
  return db.query(sql`
    select namespace.name as namespace, secret.name, secret.updated_at as since
      from baton.secret
      join baton.namespace on namespace.id = secret.namespace_id
     where cardinality(secret.tasks) = 0
       and secret.namespace_id = coalesce(${namespaceId ?? null}::integer, secret.namespace_id)
     order by secret.namespace_id, secret.name
     limit ${limit}`);
}

export function secretGet(
  db: Db,
  namespaceId: number,
  names: readonly string[],
): Promise<readonly (StoredSecret & Pick<SecretView, "tasks">)[]> {
  return db.query(
    sql`
    select namespace_id as "namespaceId", name, key_id as "keyId", sealed, tasks
      from baton.secret
     where namespace_id = ${namespaceId} and name = any(${names}::text[])`,
    "secret_get",
  );
}

/**
 * Creates or replaces a secret. Without `tasks`, an existing one keeps its tasks, or a new password would be open to all tasks. The count
 * leaves out the secret's own name, so that a value can still be replaced when the namespace is full.
 *
 * @param countMax secrets of a namespace
 * @returns undefined when there is no room for another one
 */
export async function secretPut(
  db: Db,
  {
    namespaceId,
    name,
    keyId,
    sealed,
    tasks,
  }: StoredSecret & { readonly tasks: readonly string[] | undefined },
  updatedBy: string,
  countMax: number,
): Promise<SecretView | undefined> {
  const rows = await db.query<SecretView>(sql`
    insert into baton.secret (namespace_id, name, key_id, sealed, updated_by, tasks)
    select ${namespaceId}, ${name}, ${keyId}, ${sealed}, ${updatedBy}, ${tasks ?? []}::text[]
     where (select count(*) from baton.secret where namespace_id = ${namespaceId} and name <> ${name}) < ${countMax}
    on conflict (namespace_id, name) do update
       set key_id = excluded.key_id, sealed = excluded.sealed, updated_by = excluded.updated_by,
           tasks = coalesce(${tasks ?? null}::text[], secret.tasks), updated_at = baton.clock()
    returning name, tasks, updated_at as "updatedAt", updated_by as "updatedBy"`);
  return rows[0];
}

/** @returns whether it existed */
export async function secretDelete(db: Db, namespaceId: number, name: string): Promise<boolean> {
  const rows = await db.query(sql`
    delete from baton.secret where namespace_id = ${namespaceId} and name = ${name} returning name`);
  return rows.length > 0;
}

/** Secrets of all namespaces that another key has encrypted. */
export function secretWithOtherKey(
  db: Db,
  keyId: string,
  limit: number,
): Promise<readonly StoredSecret[]> {
  return db.query(sql`
    select namespace_id as "namespaceId", name, key_id as "keyId", sealed
      from baton.secret
     where key_id <> ${keyId}
     order by namespace_id, name
     limit ${limit}`);
}

/**
 * Replaces a value with the same value under another key. It compares the ciphertext, so that a rotation never overwrites a value that was
 * set meanwhile.
 */
export async function secretReseal(
  db: Db,
  before: StoredSecret,
  { keyId, sealed }: SealedSecret,
): Promise<void> {
  await db.query(sql`
    update baton.secret set key_id = ${keyId}, sealed = ${sealed}
     where namespace_id = ${before.namespaceId} and name = ${before.name} and sealed = ${before.sealed}`);
}

/**
 * Returns the inputs of those attempts that may name a secret or an approval link. A server needs them to redact the reports of attempts
 * that it has not delivered itself.
 *
 * @param holdsSecrets the worker has values of secrets, so the inputs matter even if the namespace's last secret was deleted
 */
export function secretInputs(
  db: Db,
  namespaceId: number,
  attempts: readonly AttemptRef[],
  holdsSecrets = false,
): Promise<readonly (AttemptRef & { readonly input: string })[]> {
  return db.query(sql`
    select job.id as "jobId", job.attempt, job.input
      from unnest(${attempts.map(({ jobId }) => jobId)}::uuid[], ${attempts.map(({ attempt }) => attempt)}::integer[])
             as held(id, attempt)
      join baton.job using (id, attempt)
      join baton.lane on lane.id = job.lane_id
     where lane.namespace_id = ${namespaceId}
       and ((${holdsSecrets}::boolean or exists (select from baton.secret where namespace_id = ${namespaceId})) and strpos(job.input, '\${secret.') > 0
            or job.run_id is not null and strpos(job.input, ${LINK_PLACEHOLDER_BEGIN}) > 0)`);
}
