/** Statements about inactive subscriptions, and about the events that they have missed. See docs/deployment-reference.md#missed-events. */
import { COUNT_MAX, INACTIVE_DAYS } from "../../base/limits.ts";
import { isAmong, type Among, type DueItem } from "../../db/among.ts";
import { bigintArray, uuidArray } from "../../db/array-parameter.ts";
import { queryViews, sql, type Db, type Statement } from "../../db/sql.ts";
import { RESTART_MS_MAX, type Inactive } from "../../engine/deployments/domain/manifest.ts";
import { FUNCTION_TASK_PREFIX } from "../../engine/jobs/domain/job.ts";
import { FOUND_MAX, type RiskQuery } from "../../engine/risks/domain/risk-list.ts";
import { isAsked, namespaceName, type RiskRow } from "../../engine/risks/store/risk.ts";
import type { Deactivation, HeldGap } from "../domain/gap.ts";

const LISTED_MAX = 1_000;

// The next seven are about a row of `app_subscription_gap as gap`.
export const isInactive: Statement = sql`not exists (select from baton.app_subscription as active where active.id = gap.subscription_id)`;
/** The `event_number` of each missed event that is neither delivered nor dismissed. */
const missed = sql`select event_number from baton.app_missed where subscription_id = gap.subscription_id and event_number > gap.dismissed_up_to`;
const hasMissed = sql`(not (${isInactive}) and exists (${missed}))`;
/**
 * A replay that an operator has asked for waits while another subscription of the target has listed events. Starting at once would put
 * every deposit before the first withdrawal, and including the withdrawals would deliver events that the operator may want to dismiss.
 */
const mayReplay = sql`(gap.is_replaying and (gap.may_be_restart or not ${anyOfTarget(sql`not gap.is_replaying and ${hasMissed}`)}))`;
export const isCatchingUp: Statement = sql`(${mayReplay} and ${hasMissed})`;
const isTargetCatchingUp = anyOfTarget(isCatchingUp);
/** A new event that is recorded as missed would be delivered in its order by a replay in progress. See {@link gapJoinReplays}. */
export const isInReplay: Statement = sql`(${mayReplay} and ${isTargetCatchingUp})`;

/** The condition that `gap`, or another gap of its task or workflow, meets `condition`. */
function anyOfTarget(condition: Statement): Statement {
  return sql`exists (
    select from (values (gap.namespace_id, gap.target)) as outer_gap(namespace_id, target)
      join baton.app_subscription_gap as gap using (namespace_id, target)
     where ${condition})`;
}

/**
 * Selects `namespace_id`, `event` and `event_number`: the events after that number could cancel or signal a run that a replay starts.
 * An inactive subscription does not keep its own events. They would keep each other, and expire only one at a time.
 */
export const neededByReplays: Statement = sql`
    select rule.namespace_id, rule.event, (${missed} order by event_number limit 1) as event_number
      from baton.app_subscription_gap as gap
      join baton.run_rule as rule on rule.namespace_id = gap.namespace_id and ${FUNCTION_TASK_PREFIX}::text || rule.workflow = gap.target
     where rule.event <> gap.event or not (${isInactive})`;

/** The condition that an active subscription has missed this event, and has neither received nor dismissed it. */
export function isMissed(eventNumber: Statement): Statement {
  return sql`exists (
    select from baton.app_missed join baton.app_subscription_gap as gap using (subscription_id)
     where event_number = ${eventNumber} and event_number > gap.dismissed_up_to and not (${isInactive}))`;
}

/** Events of an earlier gap that wait for an operator's decision keep waiting for it. */
export async function gapBegin(
  tx: Db,
  namespaceId: number,
  deactivations: readonly Deactivation[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.app_subscription_gap as gap (subscription_id, namespace_id, event, target, applies_when_full, may_be_restart, replacement)
    select id, ${namespaceId}, event, target, "appliesWhenFull", "mayBeRestart", replacement
      from json_to_recordset(${JSON.stringify(deactivations)}::json)
           as given(id uuid, event text, target text, "appliesWhenFull" boolean, "mayBeRestart" boolean, replacement text)
        on conflict (subscription_id) do update
       set began_at = excluded.began_at, ended_at = null, is_replaying = false, applies_when_full = excluded.applies_when_full,
           may_be_restart = excluded.may_be_restart and (gap.is_replaying or not exists (${missed})),
           replacement = coalesce(excluded.replacement, case when exists (${missed}) then gap.replacement end)`);
}

/** Opens or continues the gaps of waiting subscriptions. The other name gets their events, so they must not be delivered later without a question. */
export async function gapHold(
  tx: Db,
  namespaceId: number,
  held: readonly HeldGap[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.app_subscription_gap as gap (subscription_id, namespace_id, event, target, applies_when_full, may_be_restart, replacement)
    select id, ${namespaceId}, event, target, false, false, replacement
      from json_to_recordset(${JSON.stringify(held)}::json) as given(id uuid, event text, target text, replacement text)
        on conflict (subscription_id) do update
       set began_at = excluded.began_at, ended_at = null, is_replaying = false, may_be_restart = false, replacement = excluded.replacement`);
}

/** For subscriptions that are active again. After a restart, their missed events are delivered. */
export async function gapEnd(tx: Db, ids: readonly string[]): Promise<void> {
  await tx.query(sql`
    with ended as (
      update baton.app_subscription_gap
         set ended_at = baton.clock(),
             is_replaying = may_be_restart and began_at > baton.clock() - ${RESTART_MS_MAX}::integer * interval '1 ms'
       where subscription_id = any(${uuidArray(ids)}::uuid[]) and ended_at is null
      returning subscription_id, applies_when_full
    )
    update baton.app_subscription set applies_when_full = ended.applies_when_full from ended where id = subscription_id`);
}

/**
 * While a task catches up on one subscription, new events of its other subscriptions may have to wait too. They wait as missed events,
 * which only a replaying gap delivers, so this gives each of those subscriptions one. It leaves out a subscription with listed events,
 * because a replay would deliver those too. The new gaps count as restarts, which wait for no operator.
 */
export async function gapJoinReplays(tx: Db, namespaceId: number): Promise<void> {
  await tx.query(sql`
    insert into baton.app_subscription_gap (subscription_id, namespace_id, event, target, applies_when_full, may_be_restart, is_replaying, ended_at)
    select id, namespace_id, event, definition ->> 'task', applies_when_full, true, true, baton.clock()
      from baton.app_subscription as own
     where namespace_id = ${namespaceId}
       and definition ->> 'task' in (select target from baton.app_subscription_gap as gap where namespace_id = ${namespaceId} and ${isCatchingUp})
       and not exists (select from baton.app_subscription_gap as gap where subscription_id = own.id and exists (${missed}))
        on conflict (subscription_id) do update set may_be_restart = true, is_replaying = true, ended_at = excluded.ended_at`);
}

/** With its missed events. @returns whether it existed */
export async function gapDelete(tx: Db, namespaceId: number, id: string): Promise<boolean> {
  const rows = await tx.query(sql`
    with gone as (
      delete from baton.app_subscription_gap where namespace_id = ${namespaceId} and subscription_id = ${id} returning subscription_id
    ), events as (delete from baton.app_missed where subscription_id = (select subscription_id from gone))
    select from gone`);
  return rows.length > 0;
}

export function gapListInactive(db: Db, namespaceId: number): Promise<readonly Inactive[]> {
  return queryViews(
    db,
    sql`
    select 'subscription' as kind, subscription_id as name, target, event, began_at as since
      from baton.app_subscription_gap as gap
     where namespace_id = ${namespaceId} and ${isInactive}
     order by target, event
     limit ${LISTED_MAX}`,
  );
}

/** Starts the delivery of an active subscription's missed events, or gives them up. @returns how many there are, up to `COUNT_MAX` */
export async function gapSettle(
  db: Db,
  namespaceId: number,
  id: string,
  action: "replay" | "dismiss",
): Promise<number> {
  const change =
    action === "replay"
      ? sql`is_replaying = true, may_be_restart = may_be_restart and is_replaying`
      : sql`is_replaying = false, dismissed_up_to = coalesce((select max(event_number) from (${missed}) as own), dismissed_up_to)`;
  const [row] = await db.query<{ readonly count: number }>(sql`
    with settled as (
      update baton.app_subscription_gap as gap set ${change} where namespace_id = ${namespaceId} and subscription_id = ${id}
    )
    select (select count(*) from (${missed} limit ${COUNT_MAX}) as own) as count
      from baton.app_subscription_gap as gap
     where namespace_id = ${namespaceId} and subscription_id = ${id}`);
  return row?.count ?? 0;
}

export async function missedInsert(
  tx: Db,
  rows: readonly { readonly subscriptionId: string; readonly eventNumber: number }[],
): Promise<void> {
  if (rows.length === 0) return;
  await tx.query(
    sql`
    insert into baton.app_missed (subscription_id, event_number)
    select * from unnest(${uuidArray(rows.map((one) => one.subscriptionId))}::uuid[], ${bigintArray(rows.map((one) => one.eventNumber))}::bigint[])`,
    "app_missed_insert",
  );
}

/** The subscriptions whose missed events are being delivered. */
export function gapNextReplays(
  db: Db,
  limit: number,
  among: Among,
): Promise<readonly (DueItem & { readonly namespaceId: number })[]> {
  return db.query(sql`
    select subscription_id as id, namespace_id, namespace_id as "namespaceId", 0 as due_in_ms
      from baton.app_subscription_gap as gap
     where ${isCatchingUp} and ${isAmong(sql`subscription_id`, among)}
     order by began_at
     limit ${limit}`);
}

export interface MissedEvent {
  readonly subscriptionId: string;
  readonly number: number;
}

/** The oldest events that are being replayed to the task or workflow of a subscription, across all its subscriptions. */
export function missedFirst(db: Db, id: string, limit: number): Promise<readonly MissedEvent[]> {
  return db.query(sql`
    select subscription_id as "subscriptionId", event_number as number
      from baton.app_subscription_gap as gap, lateral (${missed} order by event_number limit ${limit}) as own
     where (namespace_id, target) = (select namespace_id, target from baton.app_subscription_gap where subscription_id = ${id})
       and ${isCatchingUp}
     order by event_number
     limit ${limit}`);
}

/** Locks the gaps, so that servers deliver their events one after the other. @returns the numbers of the events that this transaction must deliver */
export async function missedTake(
  tx: Db,
  events: readonly MissedEvent[],
): Promise<readonly number[]> {
  const ids = uuidArray(events.map((one) => one.subscriptionId));
  const rows = await tx.query<{ readonly number: number }>(sql`
    with gap as materialized (
      select subscription_id, dismissed_up_to from baton.app_subscription_gap
       where subscription_id = any(${ids}::uuid[]) and is_replaying
       order by subscription_id
         for update
    )
    delete from baton.app_missed
     using gap join unnest(${ids}::uuid[], ${bigintArray(events.map((one) => one.number))}::bigint[]) as given(id, number) on id = gap.subscription_id
     where app_missed.subscription_id = id and event_number = number and number > dismissed_up_to
    returning number`);
  return rows.map(({ number }) => number);
}

/** For an event that reaches these subscriptions in another way. */
export async function missedDelete(
  tx: Db,
  eventNumber: number,
  ids: readonly string[],
): Promise<void> {
  await tx.query(sql`
    delete from baton.app_missed where event_number = ${eventNumber} and subscription_id = any(${uuidArray(ids)}::uuid[])`);
}

/** The active subscriptions whose missed events wait for an operator's decision. */
export function gapsUndecided(
  db: Db,
  query: RiskQuery,
): Promise<
  readonly (RiskRow<"id" | "event" | "target"> & {
    readonly count: number;
    readonly replacement: string | null;
    /** An operator has asked for this replay, which waits until the missed events of the target's other subscriptions are replayed or dismissed. */
    readonly isRequested: boolean;
  })[]
> {
  return db.query(sql`
    select ${namespaceName}, subscription_id as id, event, target, replacement, began_at as since, is_replaying as "isRequested",
           (select count(*) from (${missed} limit ${COUNT_MAX}) as own) as count
      from baton.app_subscription_gap as gap
     where not ${mayReplay} and ${hasMissed} and ${isAsked(query)}
     limit ${FOUND_MAX}`);
}

/** Forgets subscriptions that have been inactive for too long, and gaps that are dealt with. Missed events go first. @returns how many rows */
export async function gapPrune(db: Db, limit: number): Promise<number> {
  // An emit that began during the gap can record its event a little after the end, so an ended gap stays for a day.
  const isOver = sql`case when ${isInactive} then began_at < baton.clock() - ${INACTIVE_DAYS}::integer * interval '24 hours'
                          else coalesce(ended_at, began_at) < baton.clock() - interval '24 hours' and not exists (${missed})
                               and not ${isTargetCatchingUp} end`;
  const rows = await db.query(sql`
    with expired as (select subscription_id from baton.app_subscription_gap as gap where ${isOver}),
    events as (
      delete from baton.app_missed
       where (subscription_id, event_number) in (
               select subscription_id, event_number from baton.app_missed join expired using (subscription_id) limit ${limit})
      returning 1
    ), gaps as (
      delete from baton.app_subscription_gap as gap
       where ${isOver} and not exists (select from baton.app_missed where subscription_id = gap.subscription_id)
      returning 1
    )
    select from events union all select from gaps`);
  return rows.length;
}
