/** Statements of an erasure: they find the work of a tag, and clear the tables that the deletions of jobs, runs and app events leave. */
import { UUID_PATTERN } from "../../base/job-id.ts";
import { uuidArray } from "../../db/array-parameter.ts";
import { readableJson, sql, type Db, type Statement } from "../../db/sql.ts";
import type { WorkKind } from "../../engine/changes/domain/bulk-change.ts";
import { isOfNamespace } from "../../engine/jobs/store/namespace.ts";
import { isUndismissed } from "../../engine/risks/store/dismissal.ts";

export interface Tagged {
  readonly namespaceId: number;
  readonly tag: string;
}

/** The name of a tag with its colon, such as `customer:` of `customer:42`. */
export function nameOfTag(tag: string): string | undefined {
  return /^[^:]*:/.exec(tag)?.[0];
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

/** A query for the `id` and `tags` of all that is deleted with these jobs and runs: themselves (without tags), their descendants, and the jobs of both. */
function partsOf(ids: Statement): Statement {
  return sql`
    with recursive tree(id, tags) as (
      select unnest(${ids}), null::text[]
       union all
      select child.id, child.tags
        from tree
       cross join lateral (select id, tags from baton.run where parent_id = tree.id
                            union all
                           select id, tags from baton.run_finished where parent_id = tree.id offset 0) as child
    )
    select id, tags from tree
     union all
    select step.id, step.tags
      from tree
     cross join lateral (select id, tags from baton.job where run_id = tree.id
                          union all
                         select id, tags from baton.job_finished where run_id = tree.id offset 0) as step`;
}

/**
 * The work of a tag after an id, in the order of the ids. It reads only the rows of that tag: without `offset 0`, PostgreSQL would
 * read whole tables in the order of their ids.
 *
 * Work counts as shared if it has another tag with the same name, such as `customer:43` beside `customer:42`. Its own tags decide that if
 * one of them has the name, and otherwise its links do. A run is cancelled and deleted whole, so it is also shared if one of its steps or
 * descendants has such a tag.
 */
export function taggedWorkFind(
  tx: Db,
  { namespaceId, tag }: Tagged,
  { after, limit }: { readonly after: string; readonly limit: number },
): Promise<readonly TaggedWork[]> {
  const prefix = nameOfTag(tag) ?? tag;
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
                      where ${hasName})) is true
             or (kind = 'run' and exists (
                   select from (${partsOf(sql`array[next.id]`)}) as part, unnest(part.tags) as one
                    where ${hasName} and one <> ${tag})) as "isShared"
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
 * Links the work that has copies of the data of these jobs and runs, or of their steps and children, although they have not started it:
 * the app events that were delivered to them, what their batch handlers have started, and the other jobs of their batches. A batch handler's
 * log lines and its error are stored with each job, so only a job with neither is left out. The links let each later erasure report that work too.
 */
export async function neighboursLink(
  tx: Db,
  { namespaceId, tag }: Tagged,
  workIds: readonly string[],
): Promise<void> {
  const ids = sql`array(select id from parts)`;
  await tx.query(sql`
    insert into baton.work_link (id, namespace_id, is_shared, tag)
    with parts as materialized (${partsOf(sql`${uuidArray(workIds)}::uuid[]`)}),
    mates as materialized (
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
            select id
              from (select id from mates except select id from parts) as mate
             where exists (select from baton.log_line where job_id = mate.id offset 0)
                or exists (select from baton.attempt where job_id = mate.id and error is not null offset 0)
                or exists (select from baton.job_finished where id = mate.id and error is not null offset 0)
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
    -- A breaker quotes the error of its latest failure. If the key still fails, its breaker trips again.
    breakers as (delete from baton.breaker where (state->'last'->>'workId')::uuid = any(${ids})),
    debounced as (
      delete from baton.debounce
       where holder_id = any(${ids})
         -- The next call with the key must still wait for an earlier holder that runs.
         and not exists (select from baton.job where id = any(earlier_ids)) and not exists (select from baton.run where id = any(earlier_ids))
    )
    delete from baton.webhook_delivery where coalesce(job_id, run_id) = any(${ids})`);
}

const isNotification = sql`content like '{"kind":"message","notification":%'`;
const isPluginEvent = sql`content like '{"kind":"item",%'`;

/** The tag as a JSON string, and as that string appears inside another JSON string. */
export function quotedForms(tag: string): readonly [string, string] {
  const quoted = JSON.stringify(tag);
  return [quoted, JSON.stringify(quoted).slice(1, -1)];
}

function quotes(text: Statement, tag: string): Statement {
  const [quoted, nested] = quotedForms(tag);
  return sql`(strpos(${text}, ${quoted}) > 0 or strpos(${text}, ${nested}) > 0)`;
}

/** The schedules that have the tag in quotes. */
export function scheduleFindQuoting(
  tx: Db,
  { namespaceId, tag }: Tagged,
): Promise<readonly { readonly id: string }[]> {
  return tx.query(sql`
    select id from baton.schedule where namespace_id = ${namespaceId} and ${quotes(sql`target::text`, tag)}`);
}

export interface UndeliveredMessage {
  readonly id: string;
  /** The body of a broker message, or the stored JSON of another item. */
  readonly body: Buffer;
  /** A webhook has acknowledged this signal, and could not deliver it. */
  readonly isLateSignal: boolean;
  /** An operator has dismissed it, and no resend is requested. */
  readonly isHandled: boolean;
}

/** Locks the undelivered items that have the tag in quotes, except for notifications and rows of events. */
export function undeliveredLockQuoting(
  tx: Db,
  { namespaceId, tag }: Tagged,
): Promise<readonly UndeliveredMessage[]> {
  const [quoted, nested] = quotedForms(tag);
  const isOpen = isUndismissed(sql`undelivered`, sql`'undelivered'`, sql`undelivered.id::text`);
  return tx.query(sql`
    select id, body, loop = 'webhook_signals' as "isLateSignal", resend_at is null and not (${isOpen}) as "isHandled"
      from baton.undelivered
     cross join lateral (
             select coalesce(decode(substring(content from '"base64":"([A-Za-z0-9+/=]*)"}$'), 'base64'), convert_to(content, 'UTF8')) as body
           ) as message
     where namespace_id = ${namespaceId} and (content not like '{"kind":%' or ${isPluginEvent})
       and (position(convert_to(${quoted}, 'UTF8') in body) > 0 or position(convert_to(${nested}, 'UTF8') in body) > 0)
     order by number
       for update of undelivered`);
}

/**
 * Clears the records for operators that name erased work, or have the tag in quotes. These tables are bounded, and have no index by work.
 *
 * A notification can be about the work of several customers, so it is still sent, without details. Of the other undelivered items, only
 * a plugin's event is about a single job or run. The rest can name erased work and still be another customer's, so they stay.
 */
export async function recordsErase(
  tx: Db,
  { namespaceId, tag }: Tagged,
  workIds: readonly string[],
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
       where ${isOwn} and ${isPluginEvent} and ${namesWork(sql`content`)}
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
