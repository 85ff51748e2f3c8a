/** Statements for ordered limits that count batches: consecutive jobs of a key can start together, in one batch. */
import { textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { firstTickets } from "./ticket-floor.ts";

function countsBatches(key: Statement): Statement {
  return sql`split_part(${key}, ':', 1)::integer = any(array(select id from baton.job_limit where definition->>'counts' = 'batches'))`;
}

function firstJobIds(key: Statement, most: Statement): Statement {
  return sql`array(select job_id from ${firstTickets(key, most)} as first order by position, job_id)`;
}

/** For an outer row named `job`: its ticket in a key whose limit counts batches, as JSON. Of several, the one with the lowest key. */
export const batchedTicket = sql`(
  select json_build_object('key', key, 'position', position::text)
    from (select key, position from baton.job_turn where job.permits is not null and job_id = job.id offset 0) as own
   where ${countsBatches(sql`key`)}
   order by key limit 1)`;

/**
 * An expression for the ids of the first jobs of a key, as many as fit into one batch. They are woken together, or each batch would have
 * one item. It is null unless the limit counts batches, and the first job is queued or parked for this key. While that job runs, waits for
 * a retry or is dead, the others could not start.
 */
export function ticketsBatchedWith(key: Statement, firstId: Statement): Statement {
  return sql`case when ${countsBatches(key)} then (
    select ${firstJobIds(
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
    select given.key, ${firstJobIds(sql`given.key`, sql`given.most`)}::text[] as ids
      from unnest(${textArray(wanted.map(({ key }) => key))}::text[], ${wanted.map(({ most }) => most)}::integer[]) as given(key, most)`,
    "turn_lines",
  );
}
