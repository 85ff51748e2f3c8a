/** Statements about messages: what waits to be sent, and what became of it. */
import { storableText } from "../../base/cut-text.ts";
import type { Db } from "../../db/db.ts";
import { isDue, isDueSoon } from "../../db/due-index.ts";
import { queryViews, sql, type Statement } from "../../db/sql.ts";
import {
  NOTIFICATION_LOOP,
  type DeliveryView,
  type NotificationMessage,
} from "../domain/notification.ts";
import type { StoredChannel } from "../domain/sealed-channel.ts";
import { sealingKeyId } from "./channel.ts";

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
  /** Recipients that need no further attempt. */
  readonly settled_recipients: readonly string[];
  /** Null when the channel was deleted meanwhile. */
  readonly definition: StoredChannel | null;
}

export type KeptNotification = Omit<LeasedNotification, "attempt" | "definition">;

/** Lets a message that was given up wait again, with all its attempts. */
export async function notificationRestore(tx: Db, kept: KeptNotification): Promise<void> {
  await tx.query(sql`
    insert into baton.notification (id, namespace_id, channel, rule, message, settled_recipients)
    values (${kept.id}, ${kept.namespace_id}, ${kept.channel}, ${kept.rule}, ${JSON.stringify(kept.message)}::json,
            ${kept.settled_recipients}::text[])`);
}

/**
 * Takes due messages to send them. A server that does not report in time how that ended loses them to another one.
 *
 * @param keyIds this server's keys. Messages of channels with another key are left to other servers for `leaseMs`; after that, a
 *   failed attempt shows that the key is missing.
 * @param busyChannels are left out; each as "namespace id/name"
 */
export function notificationLease(
  db: Db,
  {
    limit,
    leaseMs,
    from,
  }: { readonly limit: number; readonly leaseMs: number; readonly from?: Date | undefined },
  keyIds: readonly string[],
  busyChannels: readonly string[],
): Promise<readonly LeasedNotification[]> {
  return db.query<LeasedNotification>(
    sql`
    with due as materialized (
      select id
        from baton.notification
       where ${isDue(sql`due_at`, { from })}
         and namespace_id || '/' || channel <> all(${busyChannels}::text[])
         and (due_at <= baton.clock() - ${leaseMs}::integer * interval '1 ms'
              or not exists (select from baton.channel
                              where channel.namespace_id = notification.namespace_id and channel.name = notification.channel
                                and ${sealingKeyId} is not null
                                and ${sealingKeyId} <> all(${keyIds}::text[])))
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
    select leased.id, leased.namespace_id, leased.channel, leased.rule, leased.message, leased.attempt,
           leased.settled_recipients, channel.definition
      from leased
      left join baton.channel on channel.namespace_id = leased.namespace_id and channel.name = leased.channel`,
    "notification_lease",
  );
}

/** How an attempt to send a message ended. */
export interface Delivery {
  readonly id: string;
  readonly namespace_id: number;
  readonly channel: string;
  readonly rule: string | null;
  readonly title: string;
  readonly attempt: number;
  readonly durationMs: number;
  /** One for each destination. */
  readonly ends: readonly DeliveryEnd[];
}

export type DeliveryEnd = Pick<DeliveryView, "recipient" | "outcome" | "error">;

/**
 * Notes how an attempt ended. A message that another server has taken since stays with it.
 *
 * @param retryMs until the next attempt; absent: there is none
 * @returns whether it changed the message
 */
export async function notificationFinish(
  db: Db,
  delivery: Delivery,
  retryMs: number | undefined,
): Promise<boolean> {
  const { id, attempt, ends } = delivery;
  const settled = ends.flatMap(({ outcome, recipient }) =>
    outcome === "retry" ? [] : (recipient ?? []),
  );
  const rows = await db.query(
    retryMs === undefined
      ? sql`
    with noted as (${deliveryInsert(delivery)})
    delete from baton.notification where id = ${id} and attempt = ${attempt} returning id`
      : sql`
    with noted as (${deliveryInsert(delivery)})
    update baton.notification
       set due_at = case when attempt = ${attempt} then baton.clock() + ${retryMs}::bigint * interval '1 ms' else due_at end,
           settled_recipients = settled_recipients || ${settled}::text[]
     where id = ${id}
    returning id`,
  );
  return rows.length > 0;
}

/** Gives a message up. */
export async function notificationDelete(db: Db, id: string): Promise<void> {
  await db.query(sql`delete from baton.notification where id = ${id}`);
}

/** Notes a message that was sent at once. */
export function deliveryNote(db: Db, delivery: Delivery): Promise<readonly DeliveryRow[]> {
  return queryViews(db, sql`${deliveryInsert(delivery)} returning ${deliveryColumns}`);
}

const deliveryColumns = sql`number, at, notification_id as "notificationId", channel, rule, title, attempt, recipient, outcome,
  duration_ms as "durationMs", error`;

function deliveryInsert(delivery: Delivery): Statement {
  const ends = delivery.ends.map((end) => ({
    ...end,
    error: end.error && storableText(end.error),
  }));
  return sql`
      insert into baton.delivery
        (namespace_id, notification_id, channel, rule, title, attempt, duration_ms, recipient, outcome, error)
      select ${delivery.namespace_id}::integer, ${delivery.id}::uuid, ${delivery.channel}::text, ${delivery.rule}::text,
             ${storableText(delivery.title)}::text, ${delivery.attempt}::integer, ${delivery.durationMs}::integer,
             recipient, outcome, error
        from json_to_recordset(${JSON.stringify(ends)}::json)
               as one(recipient text, outcome baton.delivery_outcome, error text)`;
}

export interface DeliveryRow extends DeliveryView {
  readonly number: number;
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
  const statement = sql`
    select ${deliveryColumns}
      from baton.delivery
     where namespace_id = ${namespaceId}
       and number < ${beforeNumber}::bigint
       ${channel === undefined ? sql`` : sql`and channel = ${channel}`}
     order by number desc
     limit ${limit}`;
  return queryViews(db, statement);
}

/** What there is to do. */
export interface NotificationLook {
  /** Null when none is due before the next poll. */
  readonly group_due_in_ms: number | null;
  readonly send_due_in_ms: number | null;
  readonly has_resends: boolean;
}

/** The times before which no group and no message is due. See db/due-index.ts. */
export interface DueStarts {
  readonly groups: Date | undefined;
  readonly messages: Date | undefined;
}

/** Looks for what there is to do. @returns one row */
export function notificationLook(db: Db, starts: DueStarts): Promise<readonly NotificationLook[]> {
  return db.query<NotificationLook>(
    sql`
    select date_part('epoch', (select due_at from baton.notification_group
                                where ${isDueSoon(sql`due_at`, { from: starts.groups })} order by due_at limit 1) - baton.clock()) * 1000
             as group_due_in_ms,
           date_part('epoch', (select due_at from baton.notification
                                where ${isDueSoon(sql`due_at`, { from: starts.messages })} order by due_at limit 1) - baton.clock()) * 1000
             as send_due_in_ms,
           exists (select from baton.undelivered where loop = ${NOTIFICATION_LOOP} and resend_at is not null) as has_resends`,
    "notification_look",
  );
}
