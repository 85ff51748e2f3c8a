/**
 * The rule of how long jobs and runs live: **nothing expires while it is unfinished or needs a person, and the retention counts from the
 * last day on which that was so.** The sources below find such work, and {@link keptMark} records that day in `baton.kept`.
 */
import { LOWEST_ID } from "../../../base/job-id.ts";
import { uuidArray } from "../../../db/array-parameter.ts";
import { readableJson, sql, type Db, type Statement } from "../../../db/sql.ts";
import { isInDoubt } from "../../jobs/store/job-change.ts";
import {
  dismissalNameOf,
  errorMember,
  errorMessageStart,
  fingerprintOf,
  isGrouped,
} from "../../jobs/store/error-fingerprint.ts";
import { expiryOf } from "../../jobs/store/event.ts";
import { isJobCopied, isRunCopied } from "../../jobs/store/work-copy.ts";
import { FOUND_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { dismissedAt } from "../../risks/store/dismissal.ts";
import { isAsked, listedWork, namespaceName, type RiskRow } from "../../risks/store/risk.ts";

export interface Source {
  /** Selects the candidates, each with an `id`. The other fields call a candidate `job`, also if it is a run. */
  readonly rows: Statement;
  /** The last day on which the candidate was needed, or null. @default today */
  readonly neededOn?: Statement;
  /** The run that is kept with it. @default the candidate itself */
  readonly runId?: Statement;
  /** The work is only an entry of the list of risks. A retention that the user has set still ends it. */
  readonly isListed?: true;
}

const dayOf = (instant: Statement): Statement => sql`(${instant} at time zone 'UTC')::date`;
export const today = sql`(select ${dayOf(sql`baton.clock()`)})`;
const isFromEarlierDay = sql`created_at < (select date_trunc('day', baton.clock(), 'UTC'))`;

/** Conductor's users expect failed executions to expire, and never dismiss them. The `strpos` saves parsing the other programs. */
function isOfConductor(runId: Statement): Statement {
  return sql`exists (
    select from baton.program
     where id = (select program_id from baton.run where id = ${runId}
                  union all
                 select program_id from baton.run_finished where id = ${runId}
                  limit 1)
       and case when strpos(program::text, '"dialect"') > 0 then ${readableJson(sql`program`)} ->> 'dialect' = 'conductor' end)`;
}

/** The condition that the list of risks has the dead `job`: it was not repaired, and no dismissal or known error covers it. */
const isListedDead = sql`exists (
  select from baton.lane
   where lane.id = job.lane_id
     and case when job.finished_at <= ${dismissedAt(
       sql`lane.namespace_id`,
       sql`case when job.run_id is null and ${isInDoubt} then 'jobs_in_doubt' else 'jobs_dead' end`,
       dismissalNameOf(sql`lane.task`),
     )} then false
              when exists (select from baton.known_error as known
                            where known.namespace_id = lane.namespace_id and known.at >= job.finished_at
                              and known.fingerprint = (select ${fingerprintOf(sql`lane.task`, errorMember(sql`job.error`, "code"), errorMessageStart)})) then false
              when job.run_id is null then not ${isJobCopied}
              else ${isGrouped} and not ${isOfConductor(sql`job.run_id`)} end)`;

/** The sources that can be large. History expires by whole days, so one review a day is enough for them. */
export const DAILY_SOURCES: readonly Source[] = [
  { rows: sql`select id from baton.job where attempt > 0 and ${isFromEarlierDay}` },
  { rows: sql`select id from baton.run where ${isFromEarlierDay}` },
  {
    rows: sql`select id, lane_id, run_id, step, finished_at, error from baton.job_dead`,
    neededOn: sql`case when ${isListedDead} then ${today} end`,
    runId: sql`job.run_id`,
    isListed: true,
  },
  {
    rows: listedWork,
    neededOn: sql`case when not ${isOfConductor(sql`job.id`)} and not (${isRunCopied(sql`job.id`)} and job.kind = 'runs_failed') then ${today} end`,
    isListed: true,
  },
];

/** A retry of a parent continues a child that has not succeeded, and a compensation undoes an item of a saga. */
const isNeededByParent = sql`(outcome <> 'succeeded' or program_id in (select id from baton.program where program::text like '%"isInSaga":true%'))`;

/**
 * A run that was cancelled while it waited behind a live run (`start_after`). The unique key still names the cancelled run, and leads to
 * the live one only through its row. Without that row, a second run could start beside the live one. The `strpos` saves parsing other states.
 */
const isBehindLiveRun = sql`case when outcome <> 'succeeded' and strpos(state::text, '"afterIds"') > 0 then exists (
  select from baton.run
   where id = any(array(select json_array_elements_text(${readableJson(sql`ended.state`)} #> '{delay,afterIds}')::uuid))) end`;

/**
 * The work without which something else would be stuck or wrong: unresolved runs, blockers of ordered keys, children of kept runs, and
 * runs that lead to the holder of a unique key.
 */
export function neededSources(daysKept: number): readonly Source[] {
  return [
    { rows: sql`select run_id as id from baton.run_unresolved` },
    {
      rows: sql`select job_id as id, holder_id from baton.job_turn where is_dead`,
      runId: sql`coalesce(job.holder_id, (select run_id from baton.job_dead where id = job.id limit 1))`,
    },
    {
      rows: sql`select id, parent_id from baton.run_finished where finished_at < ${expiryOf(daysKept)} and parent_id is not null and ${isNeededByParent}`,
      neededOn: sql`coalesce((select ${today} from baton.run where id = job.parent_id),
                             (select ${dayOf(sql`finished_at`)} from baton.run_finished where id = job.parent_id limit 1))`,
    },
    {
      rows: sql`select id from baton.run_finished as ended where finished_at < ${expiryOf(daysKept)} and ${isBehindLiveRun}`,
    },
  ];
}

/**
 * Marks the needed work among one page of a source, and with a finished run all that its repair reads: the runs above it, which say
 * whether it was superseded, the children that they need or that a failed run shows, and the dead jobs of all these runs.
 *
 * The walk stops at a run that has the mark already. Otherwise each page would walk a large tree again.
 *
 * @returns the last id of the page; undefined after the last page
 */
export async function keptMark(
  db: Db,
  { rows, neededOn = today, runId = sql`job.id`, isListed }: Source,
  { afterId, limit }: { readonly afterId: string; readonly limit: number },
): Promise<string | undefined> {
  const listed = sql`${isListed ?? false}::boolean`;
  const isUnmarked = sql`not exists (select from baton.kept where id = run.id and is_listed = ${listed} and needed_on >= day offset 0)`;
  const [last] = await db.query<{ readonly id: string }>(sql`
    with recursive page as materialized (
      select * from (${rows}) as job where id > ${afterId}::uuid order by id limit ${limit}
    ), seed as materialized (
      select job.id, ${runId} as run_id, ${neededOn} as day from page as job
    ), above (id, parent_id, outcome, day) as (
      select null::uuid, run_id, null::baton.run_state, day from seed where day is not null and run_id is not null
       union
      select run.id, run.parent_id, run.outcome, day
        from above
       cross join lateral (select id, parent_id, outcome from baton.run_finished where id = above.parent_id offset 0) as run
       where ${isUnmarked}
    ), tree (id, outcome, day) as (
      select id, outcome, day from above where id is not null
       union
      select run.id, run.outcome, day
        from tree
       cross join lateral (select id, outcome from baton.run_finished
                            where parent_id = tree.id and (tree.outcome = 'failed' or ${isNeededByParent}) offset 0) as run
       where ${isUnmarked}
    ), marked as (
      insert into baton.kept (id, is_listed, needed_on)
      select id, ${listed}, max(day)
        from (select id, day from seed where day is not null
               union all
              select id, day from tree
               union all
              select dead.id, day from tree cross join lateral (select id from baton.job_dead where run_id = tree.id offset 0) as dead) as work
       group by id
       order by id
      on conflict (id, is_listed) do update set needed_on = excluded.needed_on where kept.needed_on < excluded.needed_on
    )
    select id from page order by id offset ${limit - 1} limit 1`);
  return last?.id;
}

/** Whether a server has finished today's review. The row with the lowest id, which no work has, records that. */
export async function keptIsReviewed(db: Db): Promise<boolean> {
  const rows = await db.query(
    sql`select from baton.kept where id = ${LOWEST_ID} and needed_on = ${today}`,
  );
  return rows.length > 0;
}

export async function keptNoteReview(db: Db, day: string): Promise<void> {
  await db.query(sql`
    insert into baton.kept (id, is_listed, needed_on) values (${LOWEST_ID}, false, ${day}::date)
    on conflict (id, is_listed) do update set needed_on = excluded.needed_on`);
}

/** Deletes the marks whose retention is over. @returns how many of at most `limit` */
export async function keptPrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.kept
     where needed_on < ${today} - ${daysKept}::integer
       and id = any(array(select id from baton.kept where needed_on < ${today} - ${daysKept}::integer limit ${limit}))
    returning id`);
  return Math.min(rows.length, limit);
}

/** Whether a run that has not failed needs a person all the same: the list of risks has a run or a dead job of its tree. */
export async function keptIsListed(
  db: Db,
  topId: string,
  treeIds: readonly string[],
): Promise<boolean> {
  const ids = sql`${uuidArray(treeIds)}::uuid[]`;
  const rows = await db.query(sql`
    select from baton.run_finished
     where id = ${topId} and outcome <> 'failed'
       and (exists (select from (${listedWork}) as work where id = any(${ids}))
            or exists (select from baton.job_dead as job where run_id = any(${ids}) and ${isListedDead}))`);
  return rows.length > 0;
}

/** The most dead jobs that {@link keptPiles} examines, because each costs a fingerprint. */
const PILE_READ_MAX = 10 * FOUND_MAX;

/** The namespaces in which at least FOUND_MAX dead jobs and listed runs have waited for a person for more than `days`. */
export function keptPiles(
  db: Db,
  query: RiskQuery,
  days: number,
): Promise<readonly (RiskRow<never> & { readonly count: number })[]> {
  const longAgo = sql`(select baton.clock() - ${days}::integer * interval '1 day')`;
  return db.query(sql`
    select ${namespaceName}, count(*) as count, min(at) as since
      from (select namespace_id, finished_at as at
              from (select job.id, lane_id, run_id, step, finished_at, error, namespace_id
                      from baton.job_dead as job
                      join baton.lane on lane.id = job.lane_id
                     where finished_at < ${longAgo} and ${isAsked(query)}
                       and exists (select from baton.kept where id = job.id and is_listed and needed_on >= ${today} - 1)
                     limit ${PILE_READ_MAX}) as job
             where ${isListedDead}
             union all
            (select namespace_id, at from (${listedWork}) as work where at < ${longAgo} and ${isAsked(query)} limit ${PILE_READ_MAX})) as pile
     group by namespace_id
    having count(*) >= ${FOUND_MAX}`);
}
