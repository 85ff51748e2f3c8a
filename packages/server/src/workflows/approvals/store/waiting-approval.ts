/**
 * Statements that find the waiting approvals. There is no table of them: these statements read the states of live runs, so the list
 * cannot disagree with the runs.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import { readableJson, sql, type Db } from "../../../db/sql.ts";
import type { RunState } from "../../runs/domain/run-state.ts";

/** The programs with an approval that live runs have. */
export async function approvalPrograms(db: Db, namespaceId: number): Promise<readonly number[]> {
  const rows = await db.query<{ id: number }>(sql`
    select id
      from (select distinct program_id as id from baton.run where namespace_id = ${namespaceId} offset 0) as used
     where (select strpos(program::text, '"isApproval":true') > 0 from baton.program where program.id = used.id)`);
  return rows.map(({ id }) => id);
}

export interface ApprovalAddress {
  readonly id: string;
  /** In a graph, the number of the step. In a function, the key of the wait in `state.function.waits`. */
  readonly step: number;
}

/**
 * The waiting approvals of a namespace, ordered by run id and step.
 *
 * In a graph, an approval waits if its letter in `state.steps` is `r`, for running. A function's approvals are not in its program, so
 * they are found among the waits in its state. The text search before that only saves parsing the states of other runs.
 *
 * @param steps the approval steps of the graph programs in use
 */
export function approvalAddresses(
  db: Db,
  namespaceId: number,
  steps: readonly { readonly programId: number; readonly step: number }[],
  { after, limit }: { readonly after: ApprovalAddress | undefined; readonly limit: number },
): Promise<readonly ApprovalAddress[]> {
  return db.query(sql`
    select id, step from (
    select run.id, asking.step
      from baton.run
      join unnest(${integerArray(steps.map(({ programId }) => programId))}::integer[],
                  ${integerArray(steps.map(({ step }) => step))}::integer[]) as asking(program_id, step) using (program_id)
     where namespace_id = ${namespaceId}
       and substr(${readableJson(sql`state`)} ->> 'steps', asking.step + 1, 1) = 'r'
    union all
    select run.id, wait.key::integer
      from (select id, state from baton.run
             where namespace_id = ${namespaceId} and strpos(state::text, '"kind":"approval"') > 0 offset 0) as run
     cross join json_each(${readableJson(sql`state`)} #> '{function,waits}') as wait
     where wait.value ->> 'kind' = 'approval') as place
     ${after === undefined ? sql`` : sql`where (id, step) > (${after.id}::uuid, ${after.step}::integer)`}
     order by id, step
     limit ${limit}`);
}

export interface ApprovalRow extends ApprovalAddress {
  readonly program_id: number;
  readonly state: Partial<RunState>;
  readonly workflow: string;
  readonly correlation_id: string | null;
  readonly since: Date;
  readonly due_at: Date | null;
}

/**
 * Reads the runs of these approvals, and omits those that have ended. An item of `each` has no workflow name of its own, so it gets the
 * workflow and the correlation id of its owner, the nearest run above it that is no item.
 *
 * `since` is the latest entry of the history in which the step began, so an approval in a loop shows the age of its current request.
 * Without such an entry, it is the run's start. Only graphs use `since` and `due_at`: a function has both times in its state.
 */
export function approvalRead(
  db: Db,
  addresses: readonly ApprovalAddress[],
): Promise<readonly ApprovalRow[]> {
  return db.query(sql`
    select run.id, place.step, run.program_id, run.state,
           coalesce(owner.workflow, run.workflow) as workflow, coalesce(owner.correlation_id, run.correlation_id) as correlation_id,
           coalesce((select coalesce(happened_at, at) from baton.run_step
                      where run_id = run.id and changes::text like concat('%{"step":', place.step, ',"state":"running"%')
                      order by revision desc
                      limit 1), run.created_at) as since,
           (select max(due_at) from baton.timer
             where run_id = run.id and what = 'wait' and timer.step % ${STEP_NUMBERS}::integer = place.step) as due_at
      from unnest(${uuidArray(addresses.map(({ id }) => id))}::uuid[], ${integerArray(addresses.map(({ step }) => step))}::integer[])
           as place(id, step)
      join baton.run on run.id = place.id
      left join baton.run as owner on run.workflow = '' and owner.id = (${readableJson(sql`run.state`)} ->> 'ownerId')::uuid
     order by run.id, place.step`);
}
