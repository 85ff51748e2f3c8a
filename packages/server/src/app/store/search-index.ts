/** Statements about the segments that let a search skip finished jobs and runs: see docs/adr/0012-search-skips-segments.md. */
import { HIGHEST_ID, LOWEST_ID } from "../../base/job-id.ts";
import { joined, sql, type Db, type Statement } from "../../db/sql.ts";
import { errorText } from "../../engine/jobs/store/error-fingerprint.ts";
import type { Probe } from "../domain/search-filter.ts";
import type { SearchKind } from "../domain/search-view.ts";
import { STEP_RESULT_BYTES, stepResults } from "./step-results.ts";

/** Ids from `low` to below `high`. */
export interface Span {
  readonly kind: Exclude<SearchKind, "event">;
  readonly low: string;
  readonly high: string;
}

export interface Segment extends Span {
  readonly horizon: number;
  readonly filter: Buffer;
}

const CURSOR = sql`(select sequence from baton.search_cursor)`;
const IS_COMPLETE = sql`(kind = 'job' or has_step_results)`;
const HAS_LOST_EVENTS = sql`${CURSOR} < (select sequence from baton.event_floor)`;

/** An open transaction holds the cursor back. Segments are then neither built nor used: checking them would cost too much. */
const IS_CURRENT = sql`not ${HAS_LOST_EVENTS} and coalesce(
  (select at from baton.event where sequence > ${CURSOR} order by sequence limit 1) > baton.clock() - interval '1 minute', true)`;

/** Serializes the indexers of all servers. Unlike a row lock, it takes no transaction id, which would hold back events. */
export async function searchIndexLock(tx: Db): Promise<void> {
  await tx.query(sql`select pg_advisory_xact_lock(hashtext('baton.search_index'))`);
}

/** Deletes the segments that the next events outdate, at most `limit` events, and moves the cursor. Needs the lock. */
export async function searchCursorAdvance(
  tx: Db,
  limit: number,
): Promise<{ readonly events: number; readonly ends: number; readonly deleted: number }> {
  const [row] = await tx.query<{ events: number; ends: number; deleted: number }>(
    sql`
    with next as (
      select sequence, kind, job_ids, data
        from baton.event
       where sequence > ${CURSOR} and sequence < baton.event_horizon()
       order by sequence
       limit ${limit}
    ), ended as (${endsOf(sql`next`)}
    ), deleted as (
      delete from baton.search_segment
       where ${HAS_LOST_EVENTS} or not ${IS_COMPLETE} or (kind, low) in (${segmentsMissing(sql`ended`)})
      returning low
    ), moved as (
      update baton.search_cursor set sequence = last.sequence
        from (select greatest(max(sequence), (select sequence from baton.event_floor)) as sequence from next) as last
       where search_cursor.sequence < last.sequence
    )
    select (select count(*) from next) as events, (select count(*) from ended) as ends, (select count(*) from deleted) as deleted`,
    "search_cursor_advance",
  );
  return row ?? { events: 0, ends: 0, deleted: 0 };
}

/** What no segment covers, newest first; nothing while segments must not be built. */
export function searchGaps(db: Db): Promise<readonly Span[]> {
  return db.query<Span>(
    sql`select * from (${gapsBetween(sql`baton.search_segment`)}) as gap where ${IS_CURRENT} order by high desc`,
    "search_gaps",
  );
}

/**
 * Where finished jobs and runs may match, newest first. It holds only in the snapshot of this statement.
 *
 * @param terms for each term, its alternative probes, and ids that match it anyway
 */
export function searchSpans(
  tx: Db,
  terms: readonly {
    readonly probes: readonly (readonly Probe[])[];
    readonly keyedIds: readonly string[];
  }[],
): Promise<readonly Span[]> {
  const has = ({ place, mask }: Probe): Statement => sql`
    get_byte(substring(filter from ${place}::integer % octet_length(filter) + 1 for 1), 0) & ${mask}::integer = ${mask}::integer`;
  const mayMatch = terms.map(({ probes, keyedIds }) => {
    const alternatives = probes.map((all) => joined([sql`true`, ...all.map(has)], sql` and `));
    const keyed = sql`
      select kind, id, 9e18::bigint as sequence from unnest(${keyedIds}::uuid[]) as id, (values ('job'), ('run')) as kinds(kind)`;
    return sql`((kind, low) in (${segmentsMissing(sql`(${keyed})`)}) or ${joined(alternatives, sql` or `)})`;
  });
  const pending = sql`(select * from baton.event where sequence > ${CURSOR})`;
  return tx.query<Span>(sql`
    with skipped as (
      select kind, low, high
        from baton.search_segment
       where ${IS_CURRENT} and ${IS_COMPLETE}
         and not (${joined(mayMatch, sql` and `)})
         and (kind, low) not in (${segmentsMissing(sql`(${endsOf(pending)})`)})
    )
    ${gapsBetween(sql`skipped`)}
    order by high desc`);
}

/** The first ids of a span, with the sizes of their payloads. */
export function searchSpanSizes(
  db: Db,
  { kind, low, high }: Span,
  limit: number,
): Promise<readonly { readonly id: string; readonly bytes: number }[]> {
  return db.query(
    sql`
    select id, octet_length(input) + coalesce(octet_length(${FINISHED[kind].result}), 0) + ${FINISHED[kind].stepBytes} as bytes
      from ${FINISHED[kind].table}
     where id >= ${low} and id < ${high}
     order by id
     limit ${limit}`,
    `search_sizes_${kind}`,
  );
}

/** All that a search looks at in a span, and the horizon of that snapshot. */
export async function searchSpanText(
  db: Db,
  { kind, low, high }: Span,
): Promise<{ readonly text: string; readonly ids: string; readonly horizon: number }> {
  const { table, result, others, names } = FINISHED[kind];
  const [row] = await db.query<{ text: string; ids: string; horizon: number }>(
    sql`
    select concat_ws(' ', ${names}, string_agg(concat_ws(' ', ${others}, ${result}, array_to_string(tags, ' '),
             case when error is not null then ${errorText(sql`error`)} end), ' ')) as text,
           coalesce(string_agg(id::text, ' '), '') as ids, baton.event_horizon() as horizon
      from ${table}
     where id >= ${low} and id < ${high}`,
    `search_text_${kind}`,
  );
  return row ?? { text: "", ids: "", horizon: 0 };
}

/** Needs the lock, from before the segment's text was read. */
export async function searchSegmentInsert(tx: Db, segment: Segment): Promise<void> {
  const { kind, low, high, horizon, filter } = segment;
  await tx.query(
    sql`
    insert into baton.search_segment (kind, low, high, horizon, filter, has_step_results)
    values (${kind}, ${low}, ${high}, ${horizon}, ${filter}, true)`,
    "search_segment_insert",
  );
}

/** Deletes segments whose jobs and runs have mostly been dropped. What is left of these gets new ones. */
export async function searchSegmentPrune(db: Db, daysKept: number): Promise<void> {
  await db.query(sql`
    delete from baton.search_segment where built_at < baton.clock() - make_interval(days => ${daysKept}::integer + 1)`);
}

const FINISHED = {
  job: {
    table: sql`baton.job_finished`,
    result: sql`result`,
    stepBytes: sql`0`,
    others: sql`case when input_content_type is null then input end, unique_key`,
    names: sql`(select string_agg(task, ' ') from baton.lane where array[lane.id] <@ array_agg(distinct lane_id))`,
  },
  run: {
    table: sql`baton.run_finished as item`,
    result: sql`output`,
    stepBytes: sql`octet_length(state::text) + ${STEP_RESULT_BYTES}`,
    others: sql`input, correlation_id, limit_key, (select string_agg(text, ' ') from ${stepResults(sql`item.state`)})`,
    names: sql`string_agg(distinct workflow, ' ')`,
  },
} as const;

/** The jobs and runs that events have ended: `kind`, `id` and `sequence`. */
function endsOf(events: Statement): Statement {
  return sql`
    select 'job' as kind, unnest(job_ids) as id, sequence
      from ${events} as event
     where kind in ('succeeded', 'dead', 'cancelled')
    union all
    select 'run', json_array_elements_text(data -> 'runIds')::uuid, sequence
      from ${events} as event
     where kind in ('run_succeeded', 'run_failed', 'run_cancelled')`;
}

/** The keys of the segments that cover one of these ends, and may lack it. */
function segmentsMissing(ends: Statement): Statement {
  const top = (kind: SearchKind): Statement =>
    sql`(select high from baton.search_segment where kind = ${kind} order by low desc limit 1)`;
  return sql`
    select ended.kind, segment.low
      from ${ends} as ended
     cross join lateral (
       select low, high, horizon from baton.search_segment where kind = ended.kind and low <= ended.id order by low desc limit 1
     ) as segment
     where ended.id < case ended.kind when 'job' then ${top("job")} else ${top("run")} end
       and ended.id < segment.high and ended.sequence >= segment.horizon`;
}

function gapsBetween(segments: Statement): Statement {
  return sql`
    select kind, low, high
      from (select kind, lag(high, 1, ${LOWEST_ID}::uuid) over (partition by kind order by low) as low, low as high
              from (select kind, low, high from ${segments}
                    union all
                    select kind, ${HIGHEST_ID}::uuid, null from (values ('job'), ('run')) as kinds(kind)) as segment) as gap
     where low < high`;
}
