/** The turns of quarantined starts. Each is that of a dead job, under an id that only its delivery has. See engine/store/limits/turn.ts. */
import { textArray } from "../../db/array-parameter.ts";
import { sql, type Db } from "../../db/sql.ts";

/** Takes the last turn in those of these keys that a dead job blocks. */
export async function turnHold(tx: Db, heldId: string, keys: readonly string[]): Promise<void> {
  await tx.query(sql`
    with line as (
      select given.key, (select max(position) from baton.job_turn where job_turn.key = given.key) as last
        from unnest(${textArray(keys)}::text[]) as given(key)
       where (select coalesce(definition->>'whenDead', 'block') from baton.job_limit where id = split_part(given.key, ':', 1)::integer) = 'block'
    )
    insert into baton.job_turn (job_id, key, position, is_dead)
    select ${heldId}, key, 1 + greatest((extract(epoch from baton.clock()) * 1000000)::bigint, max(last) over ()), true from line`);
}

/** Moves a new job to the position of a held turn. */
export async function turnHandOver(tx: Db, heldId: string, jobId: string): Promise<void> {
  await tx.query(sql`
    update baton.job_turn
       set position = coalesce((select min(position) from baton.job_turn where job_id = ${heldId}), position)
     where job_id = ${jobId}`);
}
