/**
 * A large payload is stored apart, as a stored value, and jobs and runs only refer to it. A row of `baton.value_owner` records each such
 * reference. It keeps the value from being deleted while that job or run exists, and decides which callers may read the value. An app event
 * can be an owner too. A value with `is_abandoned` is about to be deleted, so it counts as missing, and gets no new owner.
 */
import { hasOpaque, opaqueValuesIn, PART_BYTES } from "@baton/sdk/internal";

import { isPermitted, type Caller, type Scope } from "../../../base/scope.ts";
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** A payload of a job or run. */
export interface Owned {
  readonly id: string;
  readonly input?: string | undefined;
}

export function refersToValues(payloads: readonly Owned[]): boolean {
  return payloads.some(({ input }) => hasOpaque(input));
}

/**
 * Records jobs or runs as owners of the stored values in their payloads. Call it before the payloads are committed, or in their
 * transaction: otherwise a value could be deleted while a job refers to it.
 *
 * @returns undefined when no statement is needed
 */
export function valuesOwn(db: Db, payloads: readonly Owned[]): Promise<unknown> | undefined {
  if (!refersToValues(payloads)) return undefined;
  const rows = payloads.flatMap(({ id, input = "" }) =>
    opaqueValuesIn(input).flatMap(({ stored }) => (stored ? [{ id, valueId: stored.id }] : [])),
  );
  if (rows.length === 0) return undefined;
  return db.query(sql`
    insert into baton.value_owner (value_id, owner_id)
    select value_id, owner_id
      from unnest(${uuidArray(rows.map(({ valueId }) => valueId))}::uuid[],
                  ${uuidArray(rows.map(({ id }) => id))}::uuid[]) as given(value_id, owner_id)
      join baton.stored_value on stored_value.id = value_id and not is_abandoned
       for key share of stored_value
        on conflict do nothing`);
}

/**
 * The condition that a row called `stored_value` is in a namespace, and that a caller may read it. A caller that is restricted to tasks
 * may read the values of those tasks' jobs, and values without an owner, such as its own fresh upload. If it is a worker, it may also
 * read the values of runs that have a live job of its tasks, because functions read those.
 *
 * Without the test of tasks, such a caller could download the large payloads of any task, given their ids. An app event counts as a run
 * here, or a value that only an event owns would pass for one without an owner.
 */
export function isValueOf({
  namespaceId,
  caller,
}: Pick<Scope, "namespaceId" | "caller">): Statement {
  return sql`stored_value.namespace_id = ${namespaceId} and not stored_value.is_abandoned and ${isOfTasks(caller)}`;
}

function isOfTasks(caller: Caller): Statement {
  if (caller.tasks === undefined) return sql`true`;
  const isOwn = sql`task = any(${[...caller.tasks]}::text[])`;
  return sql`(
    select case when bool_or(${isOwn}) then true
                when bool_or(is_run) then ${isPermitted(caller, "workers:connect")}::boolean and bool_or(has_own_job)
                else count(task) = 0 end
      from (select (select task from baton.lane
                     where id = coalesce((select lane_id from baton.job where id = owner_id),
                                         (select lane_id from baton.job_finished where id = owner_id limit 1))) as task,
                   exists (select from baton.run where id = owner_id offset 0)
                   or exists (select from baton.app_event where uuid = owner_id offset 0)
                   or exists (select from baton.run_finished where id = owner_id offset 0) as is_run,
                   exists (select from baton.job join baton.lane on lane.id = job.lane_id
                            where job.run_id = owner_id and ${isOwn} offset 0) as has_own_job
              from baton.value_owner
             where value_id = stored_value.id) as owner)`;
}

/**
 * The id of one of these values that is missing, not readable by the caller, or not completely uploaded. Undefined if all are usable.
 *
 * Without the test of access, a restricted caller could name a foreign value in the input of its own job. That job would become an owner,
 * and the caller could read the value. Without the count of chunks, a job would be accepted whose input no worker can load.
 */
export async function valueUnusable(
  db: Db,
  scope: Pick<Scope, "namespaceId" | "caller">,
  values: readonly { readonly id: string; readonly bytes: number }[],
): Promise<string | undefined> {
  const chunkCounts = values.map(({ bytes }) => Math.max(1, Math.ceil(bytes / PART_BYTES)));
  const [row] = await db.query<{ id: string }>(sql`
    select id
      from (select distinct id, part_count
              from unnest(${uuidArray(values.map(({ id }) => id))}::uuid[],
                          ${integerArray(chunkCounts)}::integer[]) as named(id, part_count)) as given
     where not exists (select from baton.stored_value where stored_value.id = given.id and ${isValueOf(scope)})
        or part_count > (select count(*) from baton.value_part where value_id = given.id and index < part_count)
     order by id
     limit 1`);
  return row?.id;
}
