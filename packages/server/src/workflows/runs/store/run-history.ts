/**
 * Statements that read the past of a graph's steps for display: failures and approvals from `baton.run_step`, and the jobs and child runs
 * of a step. Baton's own views of interpreted runs use them too. Durable functions have records instead.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { integerArray } from "../../../db/array-parameter.ts";
import { sql, type Statement, type Db } from "../../../db/sql.ts";
import { errorMember } from "../../../engine/jobs/store/error-fingerprint.ts";
import type { StepChange } from "../domain/decision.ts";

/** The latest entries of a run's history in which a step failed or was decided, newest first. */
export function runIncidents(
  db: Db,
  runId: string,
  limit: number,
): Promise<readonly { readonly at: Date; readonly changes: readonly StepChange[] }[]> {
  return db.query(sql`
    select coalesce(happened_at, at) as at, changes
      from baton.run_step
     where run_id = ${runId} and changes::text ~ '"state":"failed"|"decision":'
     order by revision desc
     limit ${limit}`);
}

export interface WorkRow {
  readonly id: string;
  readonly is_run: boolean;
  /** See `packStep`. */
  readonly step: number;
  readonly branch: number | null;
  readonly state: string;
  readonly created_at: Date;
  readonly finished_at: Date | null;
  readonly error: string | null;
}

const ERROR_CHARACTERS_MAX = 1_000;

/**
 * A subquery of all jobs and child runs of a run, live or finished. Its `step` is packed, and `step % STEP_NUMBERS` is the step's number.
 */
function workOf(runId: string): Statement {
  const error = sql`nullif(left(${errorMember(sql`error`, "message")}, ${ERROR_CHARACTERS_MAX}), '')`;
  return sql`(
    select id, is_run, step, branch, state, created_at, finished_at, case when state <> 'succeeded' then ${error} end as error
      from (select id, false as is_run, step, branch, state::text, created_at, null::timestamptz as finished_at, error
              from baton.job where run_id = ${runId}
            union all
            select id, false, step, branch, state::text, created_at, finished_at, error
              from baton.job_finished where run_id = ${runId}
            union all
            select id, true, parent_step, parent_branch, 'running', created_at, null, null
              from baton.run where parent_id = ${runId}
            union all
            select id, true, parent_step, parent_branch, outcome::text, created_at, finished_at, error
              from baton.run_finished where parent_id = ${runId}) as work) as work`;
}

/** The jobs and child runs of one step, in the order in which they were made. @param step its number */
export function stepWorkList(
  db: Db,
  runId: string,
  step: number,
  { afterId, limit }: { readonly afterId: string | undefined; readonly limit: number },
): Promise<readonly WorkRow[]> {
  return db.query(sql`
    select id, is_run, step, branch, state, created_at, finished_at, error
      from ${workOf(runId)}
     where step % ${STEP_NUMBERS}::integer = ${step} ${afterId === undefined ? sql`` : sql`and id > ${afterId}`}
     order by id
     limit ${limit}`);
}

/** For each of these executions of steps, the first job or child run that has failed. */
export function stepFailures(
  db: Db,
  runId: string,
  steps: readonly number[],
): Promise<readonly WorkRow[]> {
  return db.query(sql`
    select distinct on (step) id, is_run, step, branch, state, created_at, finished_at, error
      from ${workOf(runId)}
     where step = any(${integerArray(steps)}::integer[]) and state in ('dead', 'failed')
     order by step, id`);
}
