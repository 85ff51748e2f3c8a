/**
 * Statements about the time that jobs need. A worker with a deadline must get only jobs whose timeout fits into its remaining time, so that
 * its end does not cut an attempt off. The TypeScript SDK also checks that for the jobs that wait in it. Only the condition here leaves a
 * long job in its queue for other workers, instead of leasing it to a worker that cannot run it.
 *
 * Leases for other workers do not test the time. `jobNeeds` serves only the explanations of why a job waits or is at risk.
 */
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
 * The condition that a row called `job` fits into a worker's time. A job of a task fits by its attempt timeout. A timeout of 0 means no
 * limit, so such a job never fits: the worker's end could cut it off. A job of a function fits by the timeout of its next step
 * (`nextStep`), plus the time for a replay. `options.nextStep` is set only after a worker has handed the run over for lack of time. It has
 * that step's timeout and that worker's code version. Without it, the job needs only the time for the replay.
 *
 * A function whose next step was too long gets another try on a worker with another code version, whose timeout for that step may be
 * shorter. Otherwise the run would go on waiting for a worker with more time, even after the deployment that fixes it. Only a worker that
 * has connected since the job was created tries: two versions would otherwise pass the job back and forth.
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

/**
 * The limit keys that have waiting jobs, while queued jobs of this lane that need these keys do not fit. See
 * assignment/dispatch/unfit-jobs.ts. `wake` is the number of permits of the unfit jobs, and `version` changes when their rows change.
 */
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

/**
 * Forgets the next step of a function's job, so that a worker with little time can take it again. A locked job is skipped, because it is
 * starting or ending.
 */
export async function nextStepForget(tx: Db, jobId: string): Promise<void> {
  await tx.query(sql`
    update baton.job
       set options = options - 'nextStep'
     where id = (select id from baton.job where id = ${jobId}::uuid and options ? 'nextStep' for no key update skip locked)`);
}

/** The time that each of these jobs needs, by job id. A function has no entry until a worker has handed it over for lack of time. */
export async function jobNeeds(
  db: Db,
  jobIds: readonly string[],
  usualTimeoutMs: (lane: { readonly namespaceId: number; readonly task: string }) => number,
): Promise<ReadonlyMap<string, TimeNeed>> {
  if (jobIds.length === 0) return new Map();
  const rows = await db.query<{
    readonly id: string;
    readonly namespace_id: number;
    readonly task: string;
    readonly timeout_ms: number | null;
    readonly next_step: NextStep | null;
  }>(sql`
    select job.id, lane.namespace_id, lane.task, job.options->'attemptTimeoutMs' as timeout_ms, job.options->'nextStep' as next_step
      from baton.job
      join baton.lane on lane.id = job.lane_id
     where job.id = any(${jobIds}::uuid[])`);
  const needs = new Map<string, TimeNeed>();
  for (const { id, namespace_id: namespaceId, task, timeout_ms: ownMs, next_step: step } of rows) {
    if (step !== null) needs.set(id, { timeoutMs: step.timeoutMs, step: step.name });
    else if (!task.startsWith(FUNCTION_TASK_PREFIX))
      needs.set(id, { timeoutMs: ownMs ?? usualTimeoutMs({ namespaceId, task }) });
  }
  return needs;
}
