/** Statements of an erasure: they find the work of a tag, and clear the tables that the deletions of jobs, runs and app events leave. */
import { UUID_PATTERN } from "../../base/job-id.ts";
import { uuidArray } from "../../db/array-parameter.ts";
import { readableJson, sql, type Db, type Statement } from "../../db/sql.ts";
import type { WorkKind } from "../../engine/changes/domain/bulk-change.ts";
import { isOfNamespace } from "../../engine/jobs/store/namespace.ts";

export interface Tagged {
  readonly namespaceId: number;
  readonly tag: string;
}

/** A job, run or app event that has a tag, or is linked to it. */
export interface TaggedWork {
  readonly id: string;
  readonly kind: WorkKind;
  readonly isLive: boolean;
  /** It has a unique key or is debounced, so other callers may count on it. */
  readonly isKeyed: boolean;
  /** It also serves others than the tag. */
  readonly isShared: boolean;
  readonly hasTag: boolean;
  /** The job or run that has started it is unfinished, or has failed and can be repaired. Null: it has ended for good, or there is none. */
  readonly starter: "live" | "failed" | null;
  /** It is a step or a child of a run that the erasure finds too, and which decides about it. */
  readonly isCovered: boolean;
  readonly runId: string | null;
}

/**
 * The work of a tag after an id, in the order of the ids. It reads only the rows of that tag: without `offset 0`, PostgreSQL would
 * read whole tables in the order of their ids.
 *
 * Work counts as shared if it has another tag with the same name, such as `customer:43` beside `customer:42`. Its own tags decide that if
 * one of them has the name, and otherwise its links do.
 */
export function taggedWorkFind(
  tx: Db,
  { namespaceId, tag }: Tagged,
  { after, limit }: { readonly after: string; readonly limit: number },
): Promise<readonly TaggedWork[]> {
  const prefix = /^[^:]*:/.exec(tag)?.[0] ?? tag;
  const hasName = sql`(one = ${tag} or (${prefix !== tag}::boolean and starts_with(one, ${prefix})))`;
  const hasTag = sql`tags @> array[${tag}::text]`;
  const isOwn = sql`namespace_id = ${namespaceId}`;
  const ofJob = sql`tags, run_id, unique_key is not null or options ? 'isDebounced', options ->> 'startedBy'`;
  const ofRun = sql`tags, parent_id, ${readableJson(sql`state`)}::jsonb ?| '{uniqueKey,isDebounced}', ${readableJson(sql`state`)} ->> 'startedBy'`;
  return tx.query(sql`
    with tagged as materialized (
      select id from (select id, lane_id from baton.job where ${hasTag} offset 0) as job where ${isOfNamespace(namespaceId)}
       union
      select id from (select id, lane_id from baton.job_finished where ${hasTag} offset 0) as job where ${isOfNamespace(namespaceId)}
       union
      select id from (select id, namespace_id from baton.run where ${hasTag} offset 0) as run where ${isOwn}
       union
      select id from (select id, namespace_id from baton.run_finished where ${hasTag} offset 0) as run where ${isOwn}
       union
      select uuid from (select uuid, namespace_id from baton.app_event where tags is not null and tags::jsonb ? ${tag} offset 0) as event
       where ${isOwn}
       union
      select id from (select id from baton.work_link where ${isOwn} and tag = ${tag} offset 0) as link
    )
    select next.id, kind, is_live as "isLive", is_keyed is true as "isKeyed", (${hasTag}) is true as "hasTag", run_id as "runId",
           (run_id in (select id from tagged)) is true and owner.is_kept as "isCovered",
           case when started_by is null then null
                when exists (select from baton.job where id = right(started_by, 36)::uuid offset 0)
                  or exists (select from baton.run where id = right(started_by, 36)::uuid offset 0) then 'live'
                when baton.work_ended_at(right(started_by, 36)::uuid, '-infinity') >= baton.clock() then 'failed' end as starter,
           coalesce((select bool_or(one <> ${tag}) from unnest(tags) as one where ${hasName}),
                    (select bool_or(case when one = ${tag} then is_shared else not is_shared end)
                       from (select tag as one, is_shared from baton.work_link where id = next.id) as link
                      where ${hasName})) is true as "isShared"
      from (select id from tagged where id > ${after} order by id offset 0) as next
     cross join lateral (
             select 'job', true, ${ofJob} from baton.job where id = next.id and ${isOfNamespace(namespaceId)}
              union all
             select 'job', false, ${ofJob} from baton.job_finished as job where id = next.id and ${isOfNamespace(namespaceId)}
              union all
             select 'run', true, ${ofRun} from baton.run where id = next.id and ${isOwn}
              union all
             select 'run', false, ${ofRun} from baton.run_finished where id = next.id and ${isOwn}
              union all
             select 'event', false, array(select json_array_elements_text(tags)), null, false, null
               from baton.app_event where uuid = next.id and ${isOwn}
              limit 1) as work(kind, is_live, tags, run_id, is_keyed, started_by)
     cross join lateral (
             select exists (select from baton.run where id = work.run_id offset 0)
                 or exists (select from baton.run_finished where id = work.run_id offset 0) as is_kept) as owner
     order by next.id
     limit ${limit}`);
}

/**
 * Links the work that has copies of the data of these jobs and runs, although they have not started it: the app events that were delivered
 * to them, what their batch handlers have started, and the other jobs of their batches, if those have log lines. The links let each later erasure report that work too.
 */
export async function neighboursLink(
  tx: Db,
  { namespaceId, tag }: Tagged,
  workIds: readonly string[],
): Promise<void> {
  const ids = sql`${uuidArray(workIds)}::uuid[]`;
  await tx.query(sql`
    insert into baton.work_link (id, namespace_id, is_shared, tag)
    with mates as materialized (
      select distinct mate.id
        from (select job_id, leased_at from baton.attempt where job_id = any(${ids})
               union all
              select id, leased_at from baton.job_finished where id = any(${ids})) as own
       cross join lateral (select unnest(job_ids) as id from baton.batch_history
                            where leased_at = own.leased_at and own.job_id = any(job_ids)) as mate
    )
    select id, ${namespaceId}, true, ${tag}
      from (select (select uuid from baton.app_event where number = event_number) as id
              from baton.app_delivery
             where coalesce(job_id, run_id) = any(${ids})
             union
            select id from mates where id <> all(${ids}) and exists (select from baton.log_line where job_id = mates.id offset 0)
             union
            select link.id
              from mates
             cross join lateral (select id from baton.work_link where namespace_id = ${namespaceId} and tag = 'batch:' || mates.id offset 0) as link
           ) as neighbour
     where id is not null
        on conflict do nothing`);
}

/** Deletes the keys and the webhook deliveries of erased jobs and runs. */
export async function keysErase(tx: Db, workIds: readonly string[]): Promise<void> {
  const ids = sql`${uuidArray(workIds)}::uuid[]`;
  await tx.query(sql`
    with keys as (delete from baton.idempotency where job_id = any(${ids})),
    debounced as (
      delete from baton.debounce
       where holder_id = any(${ids})
         -- The next call with the key must still wait for an earlier holder that runs.
         and not exists (select from baton.job where id = any(earlier_ids)) and not exists (select from baton.run where id = any(earlier_ids))
    )
    delete from baton.webhook_delivery where coalesce(job_id, run_id) = any(${ids})`);
}

const isNotification = sql`content like '{"kind":"message","notification":%'`;
const isResendable = sql`not ${isNotification} and content not like '{"kind":"row",%'`;

/** The condition that a text has the tag as a JSON string, also inside another JSON string. */
function quotes(text: Statement, tag: string): Statement {
  const quoted = JSON.stringify(tag);
  return sql`(strpos(${text}, ${quoted}) > 0 or strpos(${text}, ${JSON.stringify(quoted).slice(1, -1)}) > 0)`;
}

function hasTagInMessage(tag: string): Statement {
  const brokerMessage = sql`decode(substring(content from '"base64":"([A-Za-z0-9+/=]*)"}$'), 'base64')`;
  return sql`(${quotes(sql`content`, tag)} or position(convert_to(${JSON.stringify(tag)}, 'UTF8') in ${brokerMessage}) > 0)`;
}

/** The schedules and the undelivered items that have the tag in quotes. Both stand for work that has yet to start. */
export function futureWorkFind(
  tx: Db,
  { namespaceId, tag }: Tagged,
): Promise<readonly { readonly id: string; readonly kind: WorkKind }[]> {
  return tx.query(sql`
    select id, 'schedule' as kind from baton.schedule where namespace_id = ${namespaceId} and ${quotes(sql`target::text`, tag)}
     union all
    select id, 'undelivered' from baton.undelivered where namespace_id = ${namespaceId} and ${isResendable} and ${hasTagInMessage(tag)}`);
}

/**
 * Clears the records for operators that name erased work, or have the tag in quotes. These tables are bounded, and have no index by work.
 *
 * A notification can be about the work of several customers, so it is still sent, without details. A row of events that a loop could not
 * read has only ids, and stays.
 */
export async function recordsErase(
  tx: Db,
  { namespaceId, tag }: Tagged,
  {
    workIds,
    cancelUnfinished,
  }: { readonly workIds: readonly string[]; readonly cancelUnfinished: boolean },
): Promise<void> {
  const namesWork = (text: Statement): Statement => sql`exists (
    select from regexp_matches(${text}, ${UUID_PATTERN}::text, 'g') as named
     where named[1] in (select unnest(${uuidArray(workIds)}::uuid[])::text))`;
  const mentions = (text: Statement): Statement =>
    sql`(${quotes(text, tag)} or ${namesWork(text)})`;
  const quarantined = sql`concat(item, ' ', reason, ' ', content)`;
  const withoutDetails = (message: Statement): Statement => sql`${message} || jsonb_build_object(
    'title', concat_ws(' ', ${message} ->> 'event', ${message} ->> 'subject'), 'text', 'An erasure has removed the details.',
    'jobs', '[]'::jsonb, 'runs', '[]'::jsonb)`;
  const stored = sql`${readableJson(sql`content::json`)}::jsonb`;
  const isOwn = sql`namespace_id = ${namespaceId}`;
  await tx.query(sql`
    with pending as (
      update baton.notification set message = (${withoutDetails(sql`${readableJson(sql`message`)}::jsonb`)})::json
       where ${isOwn} and ${mentions(sql`message::text`)}
    ), unsent as (
      update baton.undelivered
         set preview = null,
             content = '{"kind":"message","notification":'
                       || jsonb_set(${stored} -> 'notification', '{message}', ${withoutDetails(sql`(${stored} #> '{notification,message}')`)})::text || '}'
       where ${isOwn} and ${isNotification} and ${mentions(sql`content`)}
    ), given_up as (
      delete from baton.undelivered
       where ${isOwn} and ${isResendable} and (${namesWork(sql`content`)} or (${cancelUnfinished}::boolean and ${hasTagInMessage(tag)}))
    ), quarantined as (
      -- Another namespace can have the same tag, so a record without a namespace must name the work.
      delete from baton.set_aside where case when namespace_id is null then ${namesWork(quarantined)} else ${isOwn} and ${mentions(quarantined)} end
    )
    update baton.known_error set note = '' where ${isOwn} and ${mentions(sql`note`)}`);
}

/** Deletes the links of work that retention has deleted. It reads only ids before `beforeId`. @returns how many of at most `limit` */
export async function workLinkPrune(db: Db, beforeId: string, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.work_link
     where ctid = any(array(
             select ctid from baton.work_link as link
              where id < ${beforeId}
                and not exists (select from baton.job where id = link.id offset 0)
                and not exists (select from baton.job_finished where id = link.id offset 0)
                and not exists (select from baton.run where id = link.id offset 0)
                and not exists (select from baton.run_finished where id = link.id offset 0)
                and not exists (select from baton.app_event where uuid = link.id offset 0)
              limit ${limit}))
    returning 1`);
  return rows.length;
}
