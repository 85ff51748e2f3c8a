/**
 * Statements about unique keys. A row of `baton.run_key` names the latest run of a key, and the key is taken while that run is live.
 *
 * A run that passes its key on, or claims it again, locks the key after its own row. So a transaction that has locked a key must not wait
 * for a run's lock, or the two could deadlock. The feature's README names the exception.
 */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import { readableJson, sql, type Db, type Statement } from "../../../db/sql.ts";
import { keyHashOf, type Address } from "../../runs/domain/message.ts";

/**
 * The live run that has the key of a row of `baton.run_key`, or null. A run that waits behind others (`start_after`) can be cancelled
 * before they end. The latest of them then has the key again, or a new run could start beside it.
 */
const liveHolder = sql`coalesce(
  (select holder.id from baton.run as holder where holder.id = run_key.run_id),
  (select earlier.id
     from baton.run_finished as ended
    cross join lateral json_array_elements_text(${readableJson(sql`ended.state`)} #> '{delay,afterIds}') with ordinality as listed(id, position)
     join baton.run as earlier on earlier.id = listed.id::uuid
    where ended.id = run_key.run_id and ended.outcome <> 'succeeded'
    order by listed.position desc
    limit 1))`;

/**
 * An SQL expression for the run at an address: the given id, or the latest run of the key. A given id can be of any namespace, so callers
 * must check the namespace of the run.
 */
export function runIdAt(namespaceId: number, to: Address): Statement {
  const [id, keyHash] = typeof to === "string" ? [to, null] : [null, keyHashOf(namespaceId, to)];
  return sql`coalesce(${id}::uuid, (select coalesce(${liveHolder}, run_key.run_id) from baton.run_key where key_hash = ${keyHash}))`;
}

export async function runIdFind(
  db: Db,
  namespaceId: number,
  to: Address,
): Promise<string | undefined> {
  if (typeof to === "string") return to.toLowerCase();
  const [row] = await db.query<{ id: string | null }>(
    sql`select ${runIdAt(namespaceId, to)} as id`,
    "run_id_find",
  );
  return row?.id ?? undefined;
}

/**
 * Locks keys, and gives each key without a live run to the run that claims it. The caller inserts those runs in the same transaction.
 *
 * @param claims run ids by key hash
 * @returns by key hash, the run that has the key afterwards
 */
export async function keyClaim(
  tx: Db,
  claims: ReadonlyMap<string, string>,
): Promise<ReadonlyMap<string, string>> {
  const given = sql`unnest(${textArray([...claims.keys()])}::text[], ${uuidArray([...claims.values()])}::uuid[]) as claim(key_hash, run_id)`;
  // The first statement only creates or locks the rows. A concurrent claim may commit a new run while it waits, and only a statement that
  // begins afterwards can see that run. In a single statement the key would look free, and two runs would start for it.
  const [, rows] = await Promise.all([
    tx.query(sql`
      insert into baton.run_key (key_hash, run_id)
      select key_hash, run_id from ${given} order by key_hash
          on conflict (key_hash) do update set run_id = run_key.run_id where false`),
    tx.query<{ key_hash: string; run_id: string }>(sql`
      update baton.run_key
         set run_id = coalesce(${liveHolder}, claim.run_id)
        from ${given}
       where run_key.key_hash = claim.key_hash
      returning run_key.key_hash, run_key.run_id`),
  ]);
  return new Map(rows.map((row) => [row.key_hash, row.run_id]));
}

/** The live runs that a run waits for before it starts, the earliest first. */
export async function keyRunsAhead(db: Db, runId: string): Promise<readonly string[]> {
  const rows = await db.query<{ id: string }>(sql`
    select earlier.id
      from baton.run as waiting
     cross join lateral json_array_elements_text(${readableJson(sql`waiting.state`)} #> '{delay,afterIds}') with ordinality as listed(id, position)
      join baton.run as earlier on earlier.id = listed.id::uuid
     where waiting.id = ${runId}::uuid
     order by listed.position`);
  return rows.map(({ id }) => id);
}

/** Passes a locked key from the run that has it to a new run. */
export async function keyPass(
  tx: Db,
  keyHash: string,
  fromId: string,
  toId: string,
): Promise<void> {
  await tx.query(sql`
    update baton.run_key set run_id = ${toId} where key_hash = ${keyHash} and run_id = ${fromId}`);
}
