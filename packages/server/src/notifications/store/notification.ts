/** Statements about notifications: what is collected, what waits to be sent, and what became of it. */
import { NOTIFICATION_JOBS_MAX } from "../../base/limits.ts";
import { uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import {
  LATE_EVENTS,
  NOTIFY_RULE,
  type LateEvent,
  type NotificationEvent,
} from "../domain/notification-rule.ts";
import type { NotificationJob, NotificationMessage } from "../domain/notification.ts";
import type { StoredChannel } from "../domain/sealed-channel.ts";

/** What identifies a group. */
interface GroupKey {
  readonly namespaceId: number;
  readonly rule: string;
  readonly channel: string;
  readonly event: NotificationEvent;
  readonly subject: string;
}

/** What happened, to be added to a group. */
export interface GroupAddition extends GroupKey {
  readonly count: number;
  readonly firstAt: Date;
  readonly lastAt: Date;
  readonly jobIds: readonly string[];
  readonly reason?: string | undefined;
  readonly groupMs: number;
  readonly repeatMs: number;
}

/** Adds to groups; each is given once. A group that has told its last news waits until it may repeat. */
export async function groupAdd(tx: Db, additions: readonly GroupAddition[]): Promise<void> {
  await tx.query(sql`
    insert into baton.notification_group as known
      (namespace_id, rule, channel, event, subject, count, total, first_at, last_at, job_ids, reason, repeat_ms, due_at)
    select "namespaceId", rule, channel, event, subject, count, count, "firstAt", "lastAt",
           array(select value::uuid from json_array_elements_text("jobIds") as value), reason, "repeatMs",
           baton.clock() + "groupMs" * interval '1 ms'
      from json_to_recordset(${JSON.stringify(additions)}::json) as addition(
             "namespaceId" integer, rule text, channel text, event text, subject text, count bigint,
             "firstAt" timestamptz, "lastAt" timestamptz, "jobIds" json, reason text, "repeatMs" bigint, "groupMs" bigint)
    on conflict (namespace_id, rule, channel, event, subject) do update
       set count = known.count + excluded.count,
           total = known.total + excluded.count,
           first_at = case when known.count = 0 then excluded.first_at else known.first_at end,
           last_at = excluded.last_at,
           job_ids = (case when known.count = 0 then excluded.job_ids
                           else known.job_ids || excluded.job_ids end)[1:${NOTIFICATION_JOBS_MAX}::integer],
           reason = coalesce(excluded.reason, known.reason),
           repeat_ms = excluded.repeat_ms,
           recovered_at = null,
           due_at = case when known.count > 0 then known.due_at
                         else greatest(excluded.due_at, known.sent_at + excluded.repeat_ms * interval '1 ms') end`);
}

export interface GroupRow {
  readonly namespace_id: number;
  readonly namespace: string;
  readonly rule: string;
  readonly channel: string;
  readonly event: NotificationEvent;
  readonly subject: string;
  readonly count: number;
  readonly total: number;
  readonly first_at: Date;
  readonly last_at: Date;
  readonly job_ids: readonly string[];
  readonly reason: string | null;
  readonly repeat_ms: number;
  readonly recovered_at: Date | null;
  /** Null when the rule or the channel was deleted meanwhile. */
  readonly is_urgent: boolean | null;
  readonly title_template: string | null;
  readonly text_template: string | null;
  readonly definition: StoredChannel | null;
  readonly now: Date;
}

/** Locks groups that are due, the earliest first. */
export function groupLockDue(tx: Db, limit: number): Promise<readonly GroupRow[]> {
  return tx.query<GroupRow>(
    sql`
    select found.namespace_id, namespace.name as namespace, found.rule, found.channel, found.event, found.subject,
           found.count, found.total, found.first_at, found.last_at, found.job_ids, found.reason, found.repeat_ms,
           found.recovered_at,
           case when rule.name is not null
                then coalesce((rule.definition->>'isUrgent')::boolean, false)
                when found.rule = ${NOTIFY_RULE} then false end as is_urgent,
           rule.definition->>'title' as title_template, rule.definition->>'text' as text_template,
           channel.definition, baton.clock() as now
      from (select *
              from baton.notification_group
             where due_at <= baton.clock()
             order by due_at
             limit ${limit}
               for no key update skip locked) as found
      join baton.namespace on namespace.id = found.namespace_id
      left join baton.notification_rule as rule
        on rule.namespace_id = found.namespace_id and rule.name = found.rule
      left join baton.channel
        on channel.namespace_id = found.namespace_id and channel.name = found.channel`,
    "group_lock_due",
  );
}

/** What a locked group does next. */
export type GroupChange = Omit<GroupKey, "namespaceId"> & {
  readonly namespace_id: number;
} & (
    | { readonly next: "delete" }
    /** Has told everything, and is looked at again then. */
    | { readonly next: "sent" | "wait"; readonly dueAt: Date }
  );

/** Changes a locked group. */
export async function groupChange(tx: Db, change: GroupChange): Promise<void> {
  const key = sql`namespace_id = ${change.namespace_id} and rule = ${change.rule} and channel = ${change.channel}
       and event = ${change.event} and subject = ${change.subject}`;
  if (change.next === "delete") {
    await tx.query(sql`delete from baton.notification_group where ${key}`);
  } else if (change.next === "wait") {
    await tx.query(sql`update baton.notification_group set due_at = ${change.dueAt} where ${key}`);
  } else {
    await tx.query(sql`
      update baton.notification_group
         set due_at = ${change.dueAt}, sent_at = baton.clock(), count = 0, job_ids = '{}'
       where ${key}`);
  }
}

/** A group about what is late. */
export interface LateGroup extends GroupKey {
  readonly event: LateEvent;
  readonly count: number;
}

/** Groups about what is late that have not ended. */
export function groupLate(tx: Db): Promise<readonly LateGroup[]> {
  return tx.query<LateGroup>(sql`
    select namespace_id as "namespaceId", rule, channel, event, subject, count
      from baton.notification_group
     where event = any(${LATE_EVENTS}::text[]) and recovered_at is null`);
}

/** Notes that groups about what was late are over. Those without a sent message are dropped. */
export async function groupRecoverLate(tx: Db, groups: readonly LateGroup[]): Promise<void> {
  await tx.query(sql`
    with over as materialized (
      select * from json_to_recordset(${JSON.stringify(groups)}::json)
               as one("namespaceId" integer, rule text, channel text, event text, subject text)
    ),
    dropped as (
      delete from baton.notification_group as known using over
       where (known.namespace_id, known.rule, known.channel, known.event, known.subject)
             = (over."namespaceId", over.rule, over.channel, over.event, over.subject)
         and known.sent_at is null
    )
    update baton.notification_group as known
       set recovered_at = baton.clock(), due_at = baton.clock()
      from over
     where (known.namespace_id, known.rule, known.channel, known.event, known.subject)
           = (over."namespaceId", over.rule, over.channel, over.event, over.subject)
       and known.sent_at is not null`);
}

/** Notes that jobs of tasks succeed again, after all that groups have told of. */
export async function groupRecover(
  tx: Db,
  successes: readonly { readonly namespaceId: number; readonly task: string; readonly at: Date }[],
): Promise<void> {
  await tx.query(sql`
    update baton.notification_group as known
       set recovered_at = success.at
      from json_to_recordset(${JSON.stringify(successes)}::json)
             as success("namespaceId" integer, task text, at timestamptz)
     where known.namespace_id = success."namespaceId" and known.subject = success.task
       and known.event = 'job_dead' and known.last_at <= success.at and known.recovered_at is null`);
}

/** Lanes whose successes are news: their jobs died, or a rule expects them to run. */
export async function laneAwaited(db: Db): Promise<readonly number[]> {
  const rows = await db.query<{ id: number }>(
    sql`
    select lane.id
      from (select namespace_id, subject as task from baton.notification_group
             where event = 'job_dead' and recovered_at is null
             union
            select task.namespace_id, task.name
              from baton.notification_rule as rule
             cross join json_array_elements_text(rule.definition->'tasks') as pattern
              join baton.task
                on task.namespace_id = rule.namespace_id
               and (task.name = pattern or pattern like '%*' and starts_with(task.name, rtrim(pattern, '*')))
             where rule.definition->'expect'->'runEveryMs' is not null) as awaited
      join baton.lane on lane.namespace_id = awaited.namespace_id and lane.task = awaited.task`,
    "lane_awaited",
  );
  return rows.map((row) => row.id);
}

/** The schedules by whose ticks finished jobs and runs were started. @returns pairs of such an id and a schedule's name */
export async function startingSchedules(
  db: Db,
  ids: readonly string[],
): Promise<readonly (readonly [string, string])[]> {
  const rows = await db.query<{ id: string; name: string }>(sql`
    select started.id, schedule.name
      from (select id, schedule_id from baton.job_finished where id = any(${uuidArray(ids)}::uuid[])
             union all
            select id, schedule_id from baton.run_finished where id = any(${uuidArray(ids)}::uuid[])) as started
      join baton.schedule on schedule.id = started.schedule_id`);
  return rows.map(({ id, name }) => [id, name]);
}

/** @returns pairs of a schedule's id and its name */
export async function scheduleNames(
  db: Db,
  ids: readonly string[],
): Promise<readonly (readonly [string, string])[]> {
  const rows = await db.query<{ id: string; name: string }>(sql`
    select id, name from baton.schedule where id = any(${uuidArray(ids)}::uuid[])`);
  return rows.map(({ id, name }) => [id, name]);
}

/** The errors of finished jobs that are kept still. */
export function jobErrors(db: Db, ids: readonly string[]): Promise<readonly NotificationJob[]> {
  return db.query<NotificationJob>(sql`
    select id, error from baton.job_finished where id = any(${uuidArray(ids)}::uuid[]) order by id`);
}

export interface NewNotification {
  readonly id: string;
  readonly namespaceId: number;
  readonly channel: string;
  readonly rule: string | undefined;
  readonly message: NotificationMessage;
}

/** Puts messages to those that wait to be sent. */
export async function notificationInsert(
  tx: Db,
  notifications: readonly NewNotification[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.notification (id, namespace_id, channel, rule, message)
    select id, "namespaceId", channel, rule, message
      from json_to_recordset(${JSON.stringify(notifications)}::json)
             as new(id uuid, "namespaceId" integer, channel text, rule text, message json)`);
}

/** A message that this server may send now. */
export interface LeasedNotification {
  readonly id: string;
  readonly namespace_id: number;
  readonly channel: string;
  readonly rule: string | null;
  readonly message: NotificationMessage;
  readonly attempt: number;
  /** Null when the channel was deleted meanwhile. */
  readonly definition: StoredChannel | null;
}

/**
 * Takes due messages to send them. A server that does not report in time how that ended loses them to another one.
 *
 * @param keyIds this server's keys. Messages of channels with another key are left to other servers for `leaseMs`; after that, a
 *   failed attempt shows that the key is missing.
 */
export function notificationLease(
  db: Db,
  limit: number,
  leaseMs: number,
  keyIds: readonly string[],
): Promise<readonly LeasedNotification[]> {
  return db.query<LeasedNotification>(
    sql`
    with due as materialized (
      select id
        from baton.notification
       where due_at <= baton.clock()
         and (due_at <= baton.clock() - ${leaseMs}::integer * interval '1 ms'
              or not exists (select from baton.channel
                              where channel.namespace_id = notification.namespace_id and channel.name = notification.channel
                                and definition->'sealed' is not null
                                and definition->'sealed'->>'keyId' <> all(${keyIds}::text[])))
       order by due_at
       limit ${limit}
         for no key update skip locked
    ),
    leased as (
      update baton.notification as notification
         set attempt = notification.attempt + 1, due_at = baton.clock() + ${leaseMs}::integer * interval '1 ms'
       where notification.id = any(array(select id from due))
      returning notification.*
    )
    select leased.id, leased.namespace_id, leased.channel, leased.rule, leased.message, leased.attempt, channel.definition
      from leased
      left join baton.channel on channel.namespace_id = leased.namespace_id and channel.name = leased.channel`,
    "notification_lease",
  );
}

export const DELIVERY_OUTCOMES = ["delivered", "retry", "failed"] as const;
export type DeliveryOutcome = (typeof DELIVERY_OUTCOMES)[number];

/** How an attempt to send a message ended. */
export interface Delivery {
  readonly id: string;
  readonly namespace_id: number;
  readonly channel: string;
  readonly rule: string | null;
  readonly title: string;
  readonly attempt: number;
  readonly outcome: DeliveryOutcome;
  readonly durationMs: number;
  readonly error: string | undefined;
  /** Until the next attempt. */
  readonly retryMs: number;
}

/** Notes how an attempt ended. A message that another server has taken since stays with it. */
export async function notificationFinish(db: Db, delivery: Delivery): Promise<void> {
  const { id, attempt, outcome } = delivery;
  await db.query(
    outcome === "retry"
      ? sql`
    with noted as (${deliveryInsert(delivery)})
    update baton.notification set due_at = baton.clock() + ${delivery.retryMs}::bigint * interval '1 ms'
     where id = ${id} and attempt = ${attempt}`
      : sql`
    with noted as (${deliveryInsert(delivery)})
    delete from baton.notification where id = ${id} and attempt = ${attempt}`,
  );
}

/** Notes a message that was sent at once. */
export async function deliveryNote(db: Db, delivery: Delivery): Promise<DeliveryRow> {
  const [row] = await db.query<DeliveryRow>(sql`${deliveryInsert(delivery)}
      returning ${deliveryColumns}`);
  if (row === undefined) throw new Error("insert … returning gave no row");
  return row;
}

const deliveryColumns = sql`number, at, notification_id, channel, rule, title, attempt, outcome, duration_ms, error`;

const deliveryInsert = (delivery: Delivery) => sql`
      insert into baton.delivery
        (namespace_id, notification_id, channel, rule, title, attempt, outcome, duration_ms, error)
      values (${delivery.namespace_id}, ${delivery.id}, ${delivery.channel}, ${delivery.rule}, ${delivery.title},
              ${delivery.attempt}, ${delivery.outcome}, ${delivery.durationMs}, ${delivery.error ?? null})`;

export interface DeliveryRow {
  readonly number: number;
  readonly at: Date;
  readonly notification_id: string;
  readonly channel: string;
  readonly rule: string | null;
  readonly title: string;
  readonly attempt: number;
  readonly outcome: DeliveryOutcome;
  readonly duration_ms: number;
  readonly error: string | null;
}

/** Attempts to send messages, newest first. */
export function deliveryList(
  db: Db,
  namespaceId: number,
  {
    channel,
    beforeNumber,
    limit,
  }: {
    readonly channel: string | undefined;
    readonly beforeNumber: number;
    readonly limit: number;
  },
): Promise<readonly DeliveryRow[]> {
  return db.query<DeliveryRow>(sql`
    select ${deliveryColumns}
      from baton.delivery
     where namespace_id = ${namespaceId}
       and number < ${beforeNumber}::bigint
       ${channel === undefined ? sql`` : sql`and channel = ${channel}`}
     order by number desc
     limit ${limit}`);
}

/** What there is to do. */
export interface NotificationLook {
  /** Null when there is none. */
  readonly group_due_in_ms: number | null;
  readonly send_due_in_ms: number | null;
  readonly has_rules: boolean;
}

/** Looks for what there is to do. @returns one row */
export function notificationLook(db: Db): Promise<readonly NotificationLook[]> {
  return db.query<NotificationLook>(
    sql`
    select date_part('epoch', (select due_at from baton.notification_group order by due_at limit 1) - baton.clock()) * 1000
             as group_due_in_ms,
           date_part('epoch', (select due_at from baton.notification order by due_at limit 1) - baton.clock()) * 1000
             as send_due_in_ms,
           exists (select from baton.notification_rule) as has_rules`,
    "notification_look",
  );
}
