/** Statements about the ledger of ticks. */
import { bigintArray, integerArray, textArray, uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { readableJson, sql } from "../../db/sql.ts";
import type { JobState } from "../../engine/jobs/domain/job.ts";
import type { TickCause } from "../domain/advance-schedule.ts";
import type { TickOutcome } from "../domain/schedule-view.ts";

/** One entry: a tick, or a range of skipped ones. */
export interface NewTick {
  readonly scheduleId: string;
  readonly namespaceId: number;
  readonly outcome: TickOutcome;
  readonly cause: TickCause;
  readonly nominalMs: number;
  readonly lastNominalMs: number;
  readonly count: number;
  readonly isCountExact: boolean;
  readonly jobId: string | undefined;
  readonly reason: string | undefined;
  readonly workflowVersion: number | undefined;
  /** When the schedule was due next. */
  readonly nextMs?: number | undefined;
}

/**
 * Writes entries, in order, and one event for each outcome and namespace. The event names the schedules; its instant is that of
 * the entries.
 */
export async function tickInsert(
  tx: Db,
  serverName: string,
  ticks: readonly NewTick[],
): Promise<void> {
  const events = [...Map.groupBy(ticks, (tick) => `tick_${tick.outcome} ${tick.namespaceId}`)];
  const kinds = events.map(([key]) => key.split(" ")[0]);
  const namespaceIds = events.map(([, [first]]) => first?.namespaceId ?? 0);
  const data = events.map(([, those]) =>
    JSON.stringify({ scheduleIds: those.map((tick) => tick.scheduleId) }),
  );
  await tx.query(
    sql`
    with told as (
      insert into baton.event (sequence, kind, namespace_id, subject, data)
      select baton.event_sequence(kind::baton.event_kind), kind::baton.event_kind, namespace_id, 'schedules', data::json
        from unnest(${textArray(kinds)}::text[], ${integerArray(namespaceIds)}::integer[], ${textArray(data)}::text[])
             as event(kind, namespace_id, data)
    )
    insert into baton.tick
      (schedule_id, nominal_at, last_nominal_at, tick_count, is_count_exact, outcome, cause, job_id, reason,
       server_name, workflow_version, next_at)
    select schedule_id, to_timestamp(nominal_ms / 1000.0::float8), to_timestamp(last_nominal_ms / 1000.0::float8), count,
           is_inexact is null, outcome::baton.tick_outcome, cause::baton.tick_cause, job_id::uuid, reason,
           ${serverName}::text, workflow_version::integer, to_timestamp(next_ms::float8 / 1000)
      from (select unnest(${uuidArray(ticks.map((tick) => tick.scheduleId))}::uuid[]) as schedule_id,
                   unnest(${bigintArray(ticks.map((tick) => tick.nominalMs))}::bigint[]) as nominal_ms,
                   unnest(${bigintArray(ticks.map((tick) => tick.lastNominalMs))}::bigint[]) as last_nominal_ms,
                   unnest(${bigintArray(ticks.map((tick) => tick.count))}::bigint[]) as count,
                   unnest(${textArray(ticks.map((tick) => (tick.isCountExact ? undefined : "t")))}::text[]) as is_inexact,
                   unnest(${textArray(ticks.map((tick) => tick.outcome))}::text[]) as outcome,
                   unnest(${textArray(ticks.map((tick) => tick.cause))}::text[]) as cause,
                   unnest(${textArray(ticks.map((tick) => tick.jobId))}::text[]) as job_id,
                   unnest(${textArray(ticks.map((tick) => tick.reason))}::text[]) as reason,
                   unnest(${textArray(ticks.map((tick) => tick.workflowVersion?.toString()))}::text[]) as workflow_version,
                   unnest(${textArray(ticks.map((tick) => tick.nextMs?.toString()))}::text[]) as next_ms) as given`,
    "tick_insert",
  );
}

export interface TickRow {
  readonly number: number;
  readonly at: Date;
  readonly nominal_at: Date;
  readonly last_nominal_at: Date;
  readonly tick_count: number;
  readonly is_count_exact: boolean;
  readonly outcome: TickOutcome;
  readonly cause: TickCause;
  readonly job_id: string | null;
  readonly reason: string | null;
  /** Null when the job's retention is over. */
  readonly job_state: JobState | null;
}

/** The entries of a schedule, newest first. */
export function tickList(
  db: Db,
  scheduleId: string,
  beforeNumber: number,
  limit: number,
): Promise<readonly TickRow[]> {
  return db.query<TickRow>(sql`
    select tick.number, tick.at, tick.nominal_at, tick.last_nominal_at, tick.tick_count, tick.is_count_exact,
           tick.outcome, tick.cause, tick.job_id, tick.reason,
           coalesce((select state from baton.job where id = tick.job_id),
                    (select state from baton.job_finished where id = tick.job_id limit 1),
                    -- Of a schedule that starts runs.
                    (select 'running'::baton.job_state from baton.run where id = tick.job_id),
                    (select case outcome when 'succeeded' then 'succeeded' when 'failed' then 'dead' else 'cancelled' end::baton.job_state
                       from baton.run_finished where id = tick.job_id limit 1)) as job_state
      from baton.tick
     where tick.schedule_id = ${scheduleId} and tick.number < ${beforeNumber}::bigint
     order by tick.number desc
     limit ${limit}`);
}

/** A tick that started something, or that could not. */
export interface StartRow {
  readonly schedule: string;
  readonly is_deleted: boolean;
  readonly at: Date;
  readonly nominal_at: Date;
  readonly job_id: string | null;
  readonly reason: string | null;
  readonly server_name: string | null;
  readonly workflow_version: number | null;
  readonly next_at: Date | null;
  readonly previous_at: Date | null;
}

export interface StartPage {
  /** Names; absent: all schedules that start runs. */
  readonly schedules: readonly string[] | undefined;
  /** Adds deleted schedules whose runs have this as their workflow and their correlation id. */
  readonly deletedName?: string | undefined;
  /** Of skipped ticks that did not try to start anything. */
  readonly reasonsLeftOut: readonly string[];
  /** Of each schedule, the latest ones. */
  readonly limitEach: number;
  readonly limit: number;
}

/** Only its runs tell the id of a deleted schedule, and no index finds the finished ones by their workflow. */
const SEARCHED_RUNS_MAX = 100_000;

/** What schedules started lately, newest first. */
export function tickStarts(
  db: Db,
  namespaceId: number,
  { schedules, deletedName, reasonsLeftOut, limitEach, limit }: StartPage,
): Promise<readonly StartRow[]> {
  const isOfName = sql`namespace_id = ${namespaceId} and workflow = ${deletedName ?? null}::text and correlation_id = workflow`;
  return db.query<StartRow>(sql`
    select schedule.name as schedule, schedule.is_deleted, tick.at, tick.nominal_at, tick.job_id, tick.reason, tick.server_name, tick.next_at,
           coalesce(tick.workflow_version,
                    (select workflow_version from baton.run where id = tick.job_id),
                    (select workflow_version from baton.run_finished where id = tick.job_id limit 1)) as workflow_version,
           lag(tick.at) over (partition by schedule.id order by tick.number) as previous_at
      from (select id, name, false as is_deleted
              from baton.schedule
             where namespace_id = ${namespaceId}
               and ${schedules === undefined ? sql`starts_with(${readableJson(sql`target`)} #>> '{job,task}', 'workflow:')` : sql`name = any(${schedules}::text[])`}
            union
            select schedule_id, workflow, true
              from ((select schedule_id, workflow from baton.run where ${isOfName} and parent_id is null limit ${limit})
                    union all
                    (select schedule_id, workflow
                       from (select namespace_id, schedule_id, workflow, correlation_id
                               from baton.run_finished
                              where namespace_id = ${namespaceId}
                              order by id desc
                              limit ${deletedName === undefined ? 0 : SEARCHED_RUNS_MAX}) as recent
                      where ${isOfName})) as run
             where schedule_id is not null and not exists (select from baton.schedule where id = run.schedule_id)) as schedule
     cross join lateral
           (select at, number, nominal_at, job_id, reason, server_name, workflow_version, next_at
              from baton.tick
             where schedule_id = schedule.id
               and (outcome = 'fired' or (outcome = 'skipped' and reason <> all(${reasonsLeftOut}::text[])))
             order by number desc
             limit ${limitEach}) as tick
     order by tick.at desc, tick.number desc
     limit ${limit}`);
}

/** An entry of the ledger whose tick has ended. */
export interface EndRow extends Pick<
  TickRow,
  "number" | "at" | "nominal_at" | "tick_count" | "cause" | "job_id" | "reason"
> {
  readonly schedule_id: string;
  /** The id, if it was deleted. */
  readonly schedule: string;
  readonly error?: { readonly message: string } | null;
}

const endColumns = sql`tick.number, tick.at, tick.nominal_at, tick.tick_count, tick.cause, tick.job_id, tick.reason, tick.schedule_id,
           coalesce((select name from baton.schedule where id = tick.schedule_id), tick.schedule_id::text) as schedule`;

/** The ticks that have started these jobs or runs, where there are any. One that is tried again is among the live ones. */
export function tickOfJobs(db: Db, ids: readonly string[]): Promise<readonly EndRow[]> {
  return db.query<EndRow>(sql`
    select ${endColumns}, work.error
      from unnest(${uuidArray(ids)}::uuid[]) as given(id)
     cross join lateral
           (select schedule_id, error from baton.job_finished where id = given.id
             union all select schedule_id, error from baton.run_finished where id = given.id
             union all select schedule_id, null from baton.job where id = given.id
             union all select schedule_id, null from baton.run where id = given.id
             limit 1) as work
     cross join lateral
           (select number, at, nominal_at, tick_count, cause, job_id, reason, schedule_id
              from baton.tick
             where schedule_id = work.schedule_id and job_id = given.id
             order by number desc
             limit 1) as tick
     where work.schedule_id is not null`);
}

/** What schedules have skipped in these milliseconds, in order. */
export function tickSkipped(
  db: Db,
  skips: readonly { readonly scheduleId: string; readonly atMs: number }[],
): Promise<readonly EndRow[]> {
  return db.query<EndRow>(sql`
    select ${endColumns}
      from (select distinct id, to_timestamp(0) + ms * interval '1 ms' as at
              from unnest(${uuidArray(skips.map(({ scheduleId }) => scheduleId))}::uuid[],
                          ${bigintArray(skips.map(({ atMs }) => atMs))}::bigint[]) as skip(id, ms)) as given
      join baton.tick on tick.schedule_id = given.id and tick.at >= given.at and tick.at < given.at + interval '1 ms'
     where tick.outcome = 'skipped'
     order by tick.number`);
}
