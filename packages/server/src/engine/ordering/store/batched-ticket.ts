/** Ordered limits that count batches: the jobs that follow each other in a key can start in one batch. */
import { textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

function countsBatches(key: Statement): Statement {
  return sql`split_part(${key}, ':', 1)::integer = any(array(select id from baton.job_limit where definition->>'counts' = 'batches'))`;
}

function firstTurns(key: Statement, most: Statement): Statement {
  return sql`array(select job_id from baton.job_turn where job_turn.key = ${key} order by position, job_id limit ${most})`;
}

/** One such turn of a row called `job`, as JSON. */
export const batchedTicket = sql`(
  select json_build_object('key', key, 'position', position::text)
    from (select key, position from baton.job_turn where job.permits is not null and job_id = job.id offset 0) as own
   where ${countsBatches(sql`key`)}
   order by key limit 1)`;

/** The ids of the jobs that could share a batch with the first of a key; null unless that one is about to start. */
export function ticketsBatchedWith(key: Statement, firstId: Statement): Statement {
  return sql`case when ${countsBatches(key)} then (
    select ${firstTurns(
      key,
      sql`coalesce((select (select (definition->'batch'->>'size')::integer from baton.task
                             where task.namespace_id = lane.namespace_id and task.name = lane.task)
                      from baton.lane where lane.id = head.lane_id), 1)`,
    )}
      from baton.job as head
     where head.id = ${firstId} and (head.state = 'queued' or head.waits_for = '~' || ${key})) end`;
}

/** The ids of the first jobs of locked keys, in their order. */
export function ticketQueues(
  tx: Db,
  wanted: readonly { readonly key: string; readonly most: number }[],
): Promise<readonly { readonly key: string; readonly ids: readonly string[] }[]> {
  return tx.query(
    sql`
    select given.key, ${firstTurns(sql`given.key`, sql`given.most`)}::text[] as ids
      from unnest(${textArray(wanted.map(({ key }) => key))}::text[], ${wanted.map(({ most }) => most)}::integer[]) as given(key, most)`,
    "turn_lines",
  );
}
