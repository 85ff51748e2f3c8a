/** Statements about the unique keys of runs. A transaction that has locked a key waits for no run. */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import {
  hasServerWithoutMessages,
  upgradeUnfinished,
} from "../../../engine/jobs/store/old-server.ts";
import { keyHashOf, type Address } from "../../runs/domain/message.ts";

/** @throws AppError unavailable */
export async function requireNewServers(db: Db): Promise<void> {
  if (!(await hasServerWithoutMessages(db))) return;
  throw upgradeUnfinished("use messages or unique keys of runs");
}

/** The id in an address, or that of the latest run of its key. An id can be of any namespace. */
export function runIdAt(namespaceId: number, to: Address): Statement {
  const [id, keyHash] = typeof to === "string" ? [to, null] : [null, keyHashOf(namespaceId, to)];
  return sql`coalesce(${id}::uuid, (select run_id from baton.run_key where key_hash = ${keyHash}))`;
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

/** Locks keys, and gives those without an unfinished run to these runs. @param claims run ids by key hash @returns the holders by key hash */
export async function keyClaim(
  tx: Db,
  claims: ReadonlyMap<string, string>,
): Promise<ReadonlyMap<string, string>> {
  const given = sql`unnest(${textArray([...claims.keys()])}::text[], ${uuidArray([...claims.values()])}::uuid[]) as claim(key_hash, run_id)`;
  // Only a statement that begins after the lock sees the run that the previous claim has started.
  const [, rows] = await Promise.all([
    tx.query(sql`
      insert into baton.run_key (key_hash, run_id)
      select key_hash, run_id from ${given} order by key_hash
          on conflict (key_hash) do update set run_id = run_key.run_id where false`),
    tx.query<{ key_hash: string; run_id: string }>(sql`
      update baton.run_key
         set run_id = coalesce((select id from baton.run where id = run_key.run_id), claim.run_id)
        from ${given}
       where run_key.key_hash = claim.key_hash
      returning run_key.key_hash, run_key.run_id`),
  ]);
  return new Map(rows.map((row) => [row.key_hash, row.run_id]));
}

/** Passes the key of a locked run to its successor. @returns false if the run does not hold it */
export async function keyPass(
  tx: Db,
  keyHash: string,
  fromId: string,
  toId: string,
): Promise<boolean> {
  const rows = await tx.query(sql`
    update baton.run_key set run_id = ${toId} where key_hash = ${keyHash} and run_id = ${fromId} returning run_id`);
  return rows.length > 0;
}
