/**
 * Statements about overrides: operators' changes of what code declares. Without the record of an override, the next election would write
 * the code's declaration over the operator's change.
 */
import type { Scope } from "../../../base/scope.ts";
import { textArray } from "../../../db/array-parameter.ts";
import { queryViews, sql, type Db, type Statement } from "../../../db/sql.ts";
import { DECLARED_KINDS, keyOf, sectionOf, type Named, type Override } from "../domain/manifest.ts";

type InNamespace = Pick<Scope, "namespaceId">;

/** Raises the namespace's revision, which makes a reconciliation due. */
function revise(namespaceId: number): Statement {
  return sql`update baton.manifest_state set revision = revision + 1 where namespace_id = ${namespaceId}`;
}

/**
 * Records a change, if code declares that name. A change back to what it declares ends the override.
 *
 * The deletion of a leftover copies its `successor` from the note that has reported the leftover. Without it, the deletion would outlast a
 * rollback like any other override, and the old code would return without its subscription or schedule.
 *
 * @param change `hash` is absent for a deletion
 */
export async function overridePut(
  db: Db,
  { namespaceId }: InNamespace,
  change: Named & { readonly hash?: string | undefined; readonly by?: string } & Pick<
      Override,
      "fields"
    >,
): Promise<void> {
  const { kind, name, hash = null, by = null, fields } = change;
  const key = keyOf(change);
  // The revision is raised only if code declares the name, or a note mentions it. Applications can put schedules of their own at any rate,
  // and those calls must not each cause an election. Without the test of the notes, `baton doctor` would keep listing a deleted leftover
  // that no manifest has declared.
  await db.query(sql`
    with declared as (
      select target, hashes ->> ${key}::text as hash
        from baton.manifest_target
       where namespace_id = ${namespaceId} and part = ${sectionOf(kind)} and hashes ? ${key}::text
       order by signature is null, target
       limit 1
    ), restored as (
      delete from baton.manifest_override
       where namespace_id = ${namespaceId} and kind = ${kind} and name = ${name} and (select hash from declared) is not distinct from ${hash}::text
    ), changed as (
      insert into baton.manifest_override (namespace_id, kind, name, target, declared_hash, own_hash, fields, changed_by, last_manifest_id, successor)
      select ${namespaceId}, ${kind}, ${name}, target, hash, ${hash}::text, ${fields ? JSON.stringify(fields) : null}::json, ${by}, (select max(id) from baton.manifest),
             (select min(note ->> 'successor') from baton.manifest_state as state, json_array_elements(notes) as note
               where ${hash === null} and state.namespace_id = ${namespaceId} and note ->> 'leftOver' = ${key}::text)
        from declared
       where hash is distinct from ${hash}::text
          on conflict (namespace_id, kind, name) do update
         set target = excluded.target, declared_hash = excluded.declared_hash, own_hash = excluded.own_hash, fields = excluded.fields, is_reset = false,
             changed_by = excluded.changed_by, last_manifest_id = excluded.last_manifest_id, at = excluded.at, successor = excluded.successor
    )
    ${revise(namespaceId)} and (exists (select from declared) or strpos(notes::text, ${name}) > 0)`);
}

/** Marks an override, so that the next election of its target ends it. @returns whether the override exists */
export async function overrideReset(
  db: Db,
  { namespaceId }: InNamespace,
  { kind, name }: Named,
): Promise<boolean> {
  const rows = await db.query(sql`
    with revised as (${revise(namespaceId)})
    update baton.manifest_override set is_reset = true
     where namespace_id = ${namespaceId} and kind = ${kind} and name = ${name}
    returning 1`);
  return rows.length > 0;
}

export function overrideList(db: Db, namespaceId: number): Promise<readonly Override[]> {
  return queryViews(
    db,
    sql`
    select kind, name, target, declared_hash as "declaredHash", last_manifest_id as "lastManifestId", is_reset as "isReset",
           own_hash as "ownHash", fields, successor, changed_by as "by", at
      from baton.manifest_override
     where namespace_id = ${namespaceId}
     order by kind, name`,
  );
}

export async function overrideDelete(
  db: Db,
  namespaceId: number,
  ended: readonly Named[],
): Promise<void> {
  if (ended.length === 0) return;
  await db.query(sql`
    delete from baton.manifest_override
     where namespace_id = ${namespaceId} and kind || ' ' || name = any(${textArray(ended.map(keyOf))}::text[])`);
}

/**
 * Forgets what was in force for a task or workflow that was deleted entirely, and its overrides. The next election then creates it again if
 * a worker has it. The deletions of leftovers (those with a `successor`) stay, so that an old worker does not bring them back.
 */
export async function targetForget(
  db: Db,
  { namespaceId }: InNamespace,
  section: "task" | "workflow",
  target: string,
): Promise<void> {
  // A task can be deleted only after its subscriptions and schedules, so the records of all kinds go with it.
  const kinds = section === "task" ? DECLARED_KINDS : [section];
  await db.query(sql`
    with overrides as (
      delete from baton.manifest_override where namespace_id = ${namespaceId} and target = ${target} and kind = any(${kinds}::text[]) and successor is null
    ), revised as (${revise(namespaceId)})
    delete from baton.manifest_target where namespace_id = ${namespaceId} and part = any(${kinds}::text[]) and target = ${target}`);
}
