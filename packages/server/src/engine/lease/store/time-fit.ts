/** Statements about the time that jobs need, for workers with a deadline. */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import { REPLAY_MS, type NextStep, type TimeNeed } from "../../jobs/domain/time-fit.ts";

/** What one worker has time for. */
export interface TimeFit {
  readonly leftMs: number;
  readonly connectedForMs: number;
  /** By the id of a lane of tasks: the timeout of jobs without their own. */
  readonly timeouts: Readonly<Record<number, number>>;
  /** By the id of a lane of functions: the version of the worker's code. */
  readonly codeVersions: Readonly<Record<number, string>>;
}

/**
 * The condition that a row called `job` fits.
 *
 * A function whose next step is too long gets another try with other code, or a shorter timeout could never be deployed. Only a worker
 * that has connected since then tries: two versions would otherwise pass it back and forth.
 */
export function fitsInto({ leftMs, connectedForMs, timeouts, codeVersions }: TimeFit): Statement {
  const version = sql`(${JSON.stringify(codeVersions)}::jsonb->>job.lane_id::text)`;
  return sql`(case
    when ${version} is null
    then coalesce(job.options->>'attemptTimeoutMs', ${JSON.stringify(timeouts)}::jsonb->>job.lane_id::text)::float8
         between 1 and ${leftMs}::float8
    when job.options->'nextStep'->>'codeVersion' <> ${version}
     and job.created_at < baton.clock() - ${connectedForMs}::float8 * interval '1 ms'
    then ${leftMs > REPLAY_MS}::boolean
    else coalesce((job.options->'nextStep'->>'timeoutMs')::float8, 1) between 1 and ${leftMs - REPLAY_MS}::float8
    end)`;
}

/** Keys that jobs wait for while others of the lane, which do not fit, stand in line for them. `version` changes with the latter. */
export function unfitKeys(
  db: Db,
  laneId: number,
  fit: TimeFit,
  most: number,
): Promise<readonly { readonly key: string; readonly wake: number; readonly version: string }[]> {
  return db.query(
    sql`
    select taken.key, least(sum(taken.value::numeric), ${most}::integer)::integer as wake, sum(job.xmin::text::bigint)::text as version
      from baton.job
     cross join lateral json_each_text(job.permits) as taken
     where job.lane_id = ${laneId} and job.is_in_line and job.state = 'queued' and not ${fitsInto(fit)}
     group by taken.key
    having (select has_waiting from baton.limit_key where limit_key.key = taken.key)
     order by taken.key
     limit ${most}`,
    "unfit_keys",
  );
}

/** Lets a worker with little time take the job of a function again. A job that is locked is starting or ending. */
export async function nextStepForget(tx: Db, jobId: string): Promise<void> {
  await tx.query(sql`
    update baton.job
       set options = options - 'nextStep'
     where id = (select id from baton.job where id = ${jobId}::uuid and options ? 'nextStep' for no key update skip locked)`);
}

/** By job. A function that was not handed over has none. */
export async function jobNeeds(
  db: Db,
  jobIds: readonly string[],
  usualTimeoutMs: (task: string) => number,
): Promise<ReadonlyMap<string, TimeNeed>> {
  const rows = await db.query<{
    readonly id: string;
    readonly task: string;
    readonly timeout_ms: number | null;
    readonly next_step: NextStep | null;
  }>(sql`
    select job.id, lane.task, job.options->'attemptTimeoutMs' as timeout_ms, job.options->'nextStep' as next_step
      from baton.job
      join baton.lane on lane.id = job.lane_id
     where job.id = any(${jobIds}::uuid[])`);
  const needs = new Map<string, TimeNeed>();
  for (const { id, task, timeout_ms: ownMs, next_step: step } of rows) {
    if (step !== null) needs.set(id, { timeoutMs: step.timeoutMs, step: step.name });
    else if (!task.startsWith(FUNCTION_TASK_PREFIX))
      needs.set(id, { timeoutMs: ownMs ?? usualTimeoutMs(task) });
  }
  return needs;
}
