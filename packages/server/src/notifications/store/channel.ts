/** Statements about channels and the rules that use them. */
import type { Db } from "../../db/db.ts";
import { sql, type Statement } from "../../db/sql.ts";
import type { Channel } from "../domain/channel.ts";
import { NOTIFY_EVENTS, NOTIFY_RULE, type NotificationRule } from "../domain/notification-rule.ts";
import type { StoredChannel } from "../domain/sealed-channel.ts";

/** The channels of a namespace with their secrets, by name. */
export async function channelList(db: Db, namespaceId: number): Promise<readonly StoredChannel[]> {
  const rows = await db.query<{ definition: StoredChannel }>(sql`
    select definition from baton.channel where namespace_id = ${namespaceId} order by name`);
  return rows.map((row) => row.definition);
}

/**
 * The id of the key that encrypts `channel.definition`, or null. PostgreSQL's JSON operators fail for a document with NUL or a
 * lone surrogate anywhere, which would fail the statement for all channels.
 */
export const sealingKeyId: Statement = sql`substring(channel.definition::text from '"sealed":[{]"keyId":"([^"]*)"')`;

export interface ChannelRow {
  readonly namespaceId: number;
  readonly definition: StoredChannel;
  /** `definition` as it is stored. */
  readonly text: string;
}

/** Channels of all namespaces that are not encrypted, or have another key than `keyId`. */
export function channelListUnfit(
  db: Db,
  keyId: string | undefined,
): Promise<readonly ChannelRow[]> {
  return db.query(sql`
    select namespace_id as "namespaceId", definition, definition::text as text
      from baton.channel
     where ${sealingKeyId} is null
        or ${sealingKeyId} <> ${keyId ?? null}::text`);
}

/** The channels that are not encrypted, of one namespace or of all. */
export function channelListInClear(
  db: Db,
  namespaceId: number | undefined,
  limit: number,
): Promise<readonly { readonly namespace: string; readonly definition: Channel }[]> {
  return db.query(sql`
    select namespace.name as namespace, channel.definition
      from baton.channel
      join baton.namespace on namespace.id = channel.namespace_id
     where ${sealingKeyId} is null
       and channel.namespace_id = coalesce(${namespaceId ?? null}::integer, channel.namespace_id)
     order by channel.namespace_id, channel.name
     limit ${limit}`);
}

/** Stores a channel in another form, unless it was changed meanwhile. */
export async function channelReseal(
  db: Db,
  before: ChannelRow,
  after: StoredChannel,
): Promise<void> {
  await db.query(sql`
    update baton.channel set definition = ${JSON.stringify(after)}::json
     where namespace_id = ${before.namespaceId} and name = ${after.name} and definition::text = ${before.text}`);
}

/** The rules of a namespace, by name. */
export async function notificationRuleList(
  db: Db,
  namespaceId: number,
): Promise<readonly NotificationRule[]> {
  const rows = await db.query<{ definition: NotificationRule }>(sql`
    select definition from baton.notification_rule where namespace_id = ${namespaceId} order by name`);
  return rows.map((row) => row.definition);
}

/** Lets one transaction at a time change the channels of a namespace. */
export async function channelLock(tx: Db, namespaceId: number): Promise<void> {
  await tx.query(sql`select from baton.namespace where id = ${namespaceId} for no key update`);
}

/** Makes these the channels, or the rules, of a namespace. */
export async function definitionReplace(
  tx: Db,
  namespaceId: number,
  kind: "channels" | "rules",
  definitions: readonly (StoredChannel | NotificationRule)[],
): Promise<void> {
  const table = kind === "channels" ? sql`baton.channel` : sql`baton.notification_rule`;
  const names = definitions.map(({ name }) => name);
  await tx.query(sql`
    delete from ${table} where namespace_id = ${namespaceId} and name <> all(${names}::text[])`);
  await tx.query(sql`
    insert into ${table} as known (namespace_id, name, definition)
    select ${namespaceId}::integer, name, definition
      from unnest(${names}::text[], ${definitions.map((one) => JSON.stringify(one))}::json[]) as one(name, definition)
    on conflict (namespace_id, name) do update
       set definition = excluded.definition, updated_at = baton.clock()
     where known.definition::text <> excluded.definition::text`);
}

export interface RuleRow {
  readonly namespace_id: number;
  readonly created_at: Date;
  readonly definition: NotificationRule;
}

/** The rules of all namespaces, and NOTIFY_RULE for those where a definition has `notify`. */
export function notificationRuleAll(db: Db): Promise<readonly RuleRow[]> {
  return db.query<RuleRow>(
    sql`
    select namespace_id, created_at, definition from baton.notification_rule
     union all
    select id, to_timestamp(0), ${JSON.stringify({ name: NOTIFY_RULE, events: NOTIFY_EVENTS, channels: [] })}::json
      from baton.namespace
     where exists (select from baton.task     where namespace_id = namespace.id and definition->>'notify' is not null)
        or exists (select from baton.schedule where namespace_id = namespace.id and policy->>'notify' is not null)
        or exists (select from baton.workflow where namespace_id = namespace.id and definition->>'notify' is not null)`,
    "notification_rule_all",
  );
}

/** Those that may have the event `work_at_risk`. */
export function riskRuleAll(db: Db): Promise<readonly RuleRow[]> {
  return db.query(sql`
    select namespace_id, created_at, definition from baton.notification_rule where definition::text like '%"work_at_risk"%'`);
}

/** Something whose definition can have `notify`. */
export interface Notifying {
  readonly namespaceId: number;
  readonly kind: "task" | "schedule" | "workflow";
  readonly name: string;
}

/** What their definitions have in `notify`. Those without are left out; of a workflow the latest version counts. */
export function notifyGet(
  db: Db,
  asked: readonly Notifying[],
): Promise<readonly (Notifying & { readonly notify: readonly string[] })[]> {
  return db.query(
    sql`
    select *
      from (select asked."namespaceId", asked.kind, asked.name,
                   case asked.kind
                     when 'task' then
                       (select definition->'notify' from baton.task
                         where namespace_id = asked."namespaceId" and name = asked.name)
                     when 'schedule' then
                       (select policy->'notify' from baton.schedule
                         where namespace_id = asked."namespaceId" and name = asked.name)
                     else
                       (select definition->'notify' from baton.workflow
                         where namespace_id = asked."namespaceId" and name = asked.name
                         order by version desc limit 1)
                   end as notify
              from json_to_recordset(${JSON.stringify(asked)}::json)
                     as asked("namespaceId" integer, kind text, name text)) as found
     where notify is not null`,
    "notify_get",
  );
}
