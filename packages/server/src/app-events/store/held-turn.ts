/**
 * Lets a quarantined start block its ordered keys. It gets a row in `job_turn` as a dead job would, under a made-up job id that only its
 * delivery has. The trigger `pass_turn` ends that turn.
 */
import { textArray } from "../../db/array-parameter.ts";
import { sql, type Db } from "../../db/sql.ts";
import { whenDeadOf } from "../../engine/ordering/store/ticket.ts";

/** Takes the last turn in those of these keys that a dead job blocks. */
export async function turnHold(tx: Db, heldId: string, keys: readonly string[]): Promise<void> {
  await tx.query(sql`
    with line as (
      select given.key, (select max(position) from baton.job_turn where job_turn.key = given.key) as last
        from unnest(${textArray(keys)}::text[]) as given(key)
       where ${whenDeadOf(sql`given.key`)} = 'block'
    )
    insert into baton.job_turn (job_id, key, position, is_dead)
    select ${heldId}, key, 1 + greatest((extract(epoch from baton.clock()) * 1000000)::bigint, max(last) over ()), true from line`);
}

export async function turnIsHeld(db: Db, heldId: string): Promise<boolean> {
  return (
    (await db.query(sql`select from baton.job_turn where job_id = ${heldId} limit 1`)).length > 0
  );
}

/** Ends a held turn that no delivery has, and gives its position to a job. @returns its keys */
export async function turnPass(tx: Db, heldId: string, jobId: string): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly key: string }>(sql`
    with gone as (delete from baton.job_turn where job_id = ${heldId} returning key, position),
    moved as (
      update baton.job_turn set position = (select min(position) from gone)
       where job_id = ${jobId} and exists (select from gone)
    )
    select key from gone`);
  return rows.map(({ key }) => key);
}

const KEYS_MAX = 100;

export function keysHeldBy(
  db: Db,
  eventNumber: number,
): Promise<readonly { readonly limit: string; readonly key: string }[]> {
  return db.query(sql`
    select distinct job_limit.name as limit, substr(turn.key, strpos(turn.key, ':') + 1) as key
      from baton.app_delivery as delivery
     cross join lateral (select key from baton.job_turn where job_id = delivery.job_id offset 0) as turn
      join baton.job_limit on job_limit.id = split_part(turn.key, ':', 1)::integer
     where event_number = ${eventNumber} and state = 'quarantined'
     order by 1, 2
     limit ${KEYS_MAX}`);
}
