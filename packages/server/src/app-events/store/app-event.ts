/** Statements about app events. */
import { BatchColumns, nameFor } from "../../db/batch-columns.ts";
import { queryViews, sql, type Db } from "../../db/sql.ts";
import type { AppEventFilter, AppEventView } from "../domain/app-event.ts";
import type { NamedEvent, StoredEvent } from "../domain/delivery.ts";
import { isMissed, neededByReplays } from "./gap.ts";

const columns = sql`number, uuid, namespace_id as "namespaceId", name, id, emitted_by as "emittedBy", trace_parent as "traceParent", payload, tags, started_by as "startedBy"`;

/** What a deleted event leaves: an expression on the columns `namespace_id`, `name` and `id`. */
export const hashOfEvent = sql`sha256(convert_to(concat_ws(' ', namespace_id, name, id), 'UTF8'))`;

/** Waits for concurrent inserts of the same ids. @returns by `uuid`, the numbers of those whose ids were free */
export async function eventInsert(
  tx: Db,
  emits: readonly { readonly event: NamedEvent; readonly starts: readonly unknown[] }[],
): Promise<ReadonlyMap<string, number>> {
  const column = new BatchColumns(emits);
  const rows = await tx.query<{ uuid: string; number: number }>(
    sql`
    insert into baton.app_event (uuid, namespace_id, name, id, emitted_by, trace_parent, payload, subscriber_count, tags, started_by)
    select * from (select ${column.uuid(({ event }) => event.uuid)}, ${column.integer(({ event }) => event.namespaceId)},
           ${column.text(({ event }) => event.name)}, ${column.text(({ event }) => event.id)},
           ${column.text(({ event }) => event.emittedBy)}, ${column.text(({ event }) => event.traceParent)},
           ${column.text(({ event }) => event.payload)}, ${column.integer(({ starts }) => starts.length)},
           ${column.text(({ event }) => event.tags && JSON.stringify(event.tags))}::json, ${column.text(({ event }) => event.startedBy)}
           ) as new(uuid, namespace_id, name, id)
     where not exists (select from baton.app_event_deleted where hash = ${hashOfEvent} offset 0)
        on conflict do nothing
    returning uuid, number`,
    nameFor("app_event_insert", emits),
  );
  return new Map(rows.map(({ uuid, number }) => [uuid, number]));
}

/**
 * Records when an event was written, to order it among the entries of an outbox. An event from a direct call gets the database's time, and
 * only if the outbox is in this database.
 */
export async function eventPlace(
  tx: Db,
  number: number,
  writtenAtMs: number | undefined,
): Promise<void> {
  await tx.query(
    sql`
    update baton.app_event
       set written_at_ms = coalesce(${writtenAtMs ?? null}::float8, extract(epoch from now()) * 1000)
     where number = ${number} and (${writtenAtMs !== undefined}::boolean or baton.outbox_is_usable())`,
    "app_event_place",
  );
}

export async function eventAddSubscribers(tx: Db, number: number, count: number): Promise<void> {
  if (count > 0)
    await tx.query(
      sql`update baton.app_event set subscriber_count = subscriber_count + ${count} where number = ${number}`,
    );
}

export async function eventFind(
  db: Db,
  { namespaceId, name, id }: Pick<NamedEvent, "namespaceId" | "name" | "id">,
): Promise<StoredEvent | undefined> {
  const [event] = await queryViews<StoredEvent>(
    db,
    sql`
    select ${columns} from baton.app_event where namespace_id = ${namespaceId} and name = ${name} and id = ${id}`,
  );
  return event;
}

export async function eventByUuid(db: Db, uuid: string): Promise<StoredEvent | undefined> {
  const [event] = await queryViews<StoredEvent>(
    db,
    sql`select ${columns} from baton.app_event where uuid = ${uuid}`,
  );
  return event;
}

/** Locks it if nothing has taken it, and it was not given up. */
export async function eventLockUntaken(tx: Db, number: number): Promise<boolean> {
  const rows = await tx.query(
    sql`select from baton.app_event where number = ${number} and subscriber_count = 0 and not is_dismissed for update`,
  );
  return rows.length > 0;
}

export async function eventLock(tx: Db, numbers: readonly number[]): Promise<void> {
  await tx.query(
    sql`select from baton.app_event where number = any(${numbers}::bigint[]) order by number for update`,
  );
}

export function eventRead(db: Db, numbers: readonly number[]): Promise<readonly StoredEvent[]> {
  return queryViews(
    db,
    sql`select ${columns} from baton.app_event where number = any(${numbers}::bigint[]) order by number`,
  );
}

/** The numbers of the later events that a run's rules name, except those that are known to have other keys. */
export async function eventListLater(
  tx: Db,
  { namespaceId, number }: StoredEvent,
  runId: string,
): Promise<readonly number[]> {
  const rows = await tx.query<{ number: number }>(sql`
    select distinct later.number
      from baton.run_subscription as own
      join baton.run_rule as rule on rule.id = own.rule_id
      join baton.app_event as later on later.namespace_id = ${namespaceId} and later.name = rule.event and later.number > ${number}
     where own.run_id = ${runId} and own.key is not null
       and not exists (select from baton.app_delivery
                        where event_number = later.number and subscription_id = rule.id and key is distinct from own.key)
     order by later.number`);
  return rows.map((row) => row.number);
}

export type EventSummary = Omit<AppEventView, "deliveries" | "payload"> & {
  readonly number: number;
};

const summary = sql`number, name, id, at, emitted_by as "emittedBy", subscriber_count as "subscriberCount",
           (select count(*) from baton.app_delivery where event_number = app_event.number and state = 'pending') as "pendingCount",
           (select count(*) from baton.app_delivery where event_number = app_event.number and state = 'quarantined') as "quarantinedCount"`;

export async function eventSummary(db: Db, number: number): Promise<EventSummary | undefined> {
  const [row] = await db.query<EventSummary>(
    sql`select ${summary} from baton.app_event where number = ${number}`,
  );
  return row;
}

const SELECTIONS = {
  untaken: sql`subscriber_count = 0`,
  pending: sql`number in (select event_number from baton.app_delivery where state = 'pending')`,
  quarantined: sql`number in (select event_number from baton.app_delivery where state = 'quarantined')`,
};

/** Newest first. */
export function eventList(
  db: Db,
  namespaceId: number,
  {
    name,
    only,
    beforeNumber,
    limit,
  }: AppEventFilter & { readonly beforeNumber: number; readonly limit: number },
): Promise<readonly EventSummary[]> {
  return db.query(sql`
    select ${summary}
      from baton.app_event
     where namespace_id = ${namespaceId} and number < ${beforeNumber}
       and ${name === undefined ? sql`true` : sql`name = ${name}`} and ${only === undefined ? sql`true` : SELECTIONS[only]}
     order by number desc
     limit ${limit}`);
}

/** Whether the delivery `sent` has started work that has not succeeded, and whose input may have to be made again from the event `old`. */
const mayBeMappedAgain = sql`exists (
  select from (select options::text from baton.job where id = sent.job_id
                union all
               select options::text from baton.job_finished where id = sent.job_id and state <> 'succeeded'
                union all
               select state::text from baton.run where id = sent.run_id
                union all
               select state::text from baton.run_finished where id = sent.run_id and outcome <> 'succeeded') as work(marks)
   where strpos(marks, old.uuid::text) > 0)`;

/**
 * A common table expression for {@link isUnneeded}. A run whose start is quarantined or missed can start much later. If the events that
 * cancel or signal it had expired by then, it would ship a cancelled order.
 */
export const needed = sql`needed as materialized (
      select namespace_id, event, min(event_number) as after_number
        from (select rule.namespace_id, rule.event, event_number
                from baton.app_delivery as delivery
                join baton.app_event on app_event.number = event_number
                join baton.run_rule as rule on rule.namespace_id = app_event.namespace_id and rule.workflow = delivery.workflow
               where state = 'quarantined' and action = 'start'
               union all ${neededByReplays}) as late
       group by namespace_id, event
    )`;

/**
 * The condition that nothing needs the event in the row `old`. An event is needed while it has open deliveries, while the input of its
 * job or run may have to be computed again, or while the retry or replay of an earlier start or run must still receive the event.
 */
export const isUnneeded = sql`not exists (select from baton.app_delivery where event_number = old.number and state in ('pending', 'quarantined'))
                  and not exists (select from baton.app_delivery as sent
                                   where event_number = old.number and state = 'delivered' and action = 'start' and ${mayBeMappedAgain})
                  and not ${isMissed(sql`old.number`)}
                  and not exists (select from needed where namespace_id = old.namespace_id and event = old.name and after_number < old.number)
                  and not exists (select from baton.app_delivery as sent
                                    join baton.run_subscription as own on rule_id = subscription_id and own.key = sent.key
                                   where event_number = old.number and is_ended and after_number < old.number)`;

/** @returns how many of at most `limit` */
export async function eventPrune(db: Db, daysKept: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    with ${needed}, gone as (
      delete from baton.app_event
       where number = any(array(
               select number from baton.app_event as old
                where at < (select baton.clock() - ${daysKept}::integer * interval '24 hours')
                  and ${isUnneeded}
                order by at
                limit ${limit}
                  for update skip locked))
      returning number
    ), deliveries as (
      delete from baton.app_delivery where event_number = any(array(select number from gone))
    ), missed as (
      delete from baton.app_missed where event_number = any(array(select number from gone))
    )
    select from gone`);
  return rows.length;
}
