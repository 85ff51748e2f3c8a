/** Statements about the deliveries of app events. */
import { isAmong, type Among, type DueItem } from "../../db/among.ts";
import { uuidArray } from "../../db/array-parameter.ts";
import { queryViews, sql, type Db } from "../../db/sql.ts";
import { hasOtherKey } from "../../workflows/subscriptions/store/run-subscription.ts";
import type { DeliveryView, RelatedEventView } from "../domain/app-event.ts";
import type { Delivery, Outcome } from "../domain/delivery.ts";

const LISTED_MAX = 1_000;
const RELATED_MAX = 20;

export interface NewDelivery extends Delivery {
  readonly eventNumber: number;
}

interface StoredDelivery extends NewDelivery {
  readonly number: number;
}

export interface PendingDelivery extends StoredDelivery {
  /** Its run has got a new input since the event has found it. */
  readonly isKeyChanged: boolean;
}

/** The `job_id` of a start that was refused names only its turn, see held-turn.ts. */
const shownJobId = sql`case when state not in ('quarantined', 'dismissed') then job_id end`;
const shown = sql`action, task, workflow, signal, state, key, ${shownJobId} as "jobId", run_id as "runId", error_code as "errorCode", error`;
const columns = sql`number, event_number as "eventNumber", subscription_id as "subscriptionId", ${shown}`;

export async function deliveryInsert(tx: Db, deliveries: readonly NewDelivery[]): Promise<void> {
  if (deliveries.length === 0) return;
  await tx.query(
    sql`
    insert into baton.app_delivery (event_number, subscription_id, action, task, workflow, signal, state, key, job_id, run_id, error_code, error)
    select "eventNumber", "subscriptionId", action, task, workflow, signal, state, key, "jobId", "runId", "errorCode", error
      from json_to_recordset(${JSON.stringify(deliveries)}::json)
           as given("eventNumber" bigint, "subscriptionId" uuid, action text, task text, workflow text, signal text, state text, key text,
                    "jobId" uuid, "runId" uuid, "errorCode" text, error text)`,
    "app_delivery_insert",
  );
}

/** Inserts a pending copy of a delivery for each run with its key, unless there are over `runsMax`. @returns their count, and the first ids */
export async function deliveryFanOut(
  tx: Db,
  eventNumber: number,
  { subscriptionId, action, workflow, signal, key }: Delivery,
  {
    runsMax,
    idsMax,
    isLate,
  }: { readonly runsMax: number; readonly idsMax: number; readonly isLate: boolean },
): Promise<{ readonly count: number; readonly runIds: readonly string[] }> {
  const isEarlier = sql`(select created_at from baton.run where id = run_id) < (select at from baton.app_event where number = ${eventNumber})`;
  const [row] = await tx.query<{ count: number; runIds: string[] }>(sql`
    with matched as (
      select run_id from baton.run_subscription
       where rule_id = ${subscriptionId} and key = ${key} and not is_ended and ${isLate ? isEarlier : sql`true`}
       limit ${runsMax + 1}
    ), inserted as (
      insert into baton.app_delivery (event_number, subscription_id, action, workflow, signal, key, state, run_id)
      select ${eventNumber}, ${subscriptionId}, ${action}, ${workflow}, ${signal ?? null}, ${key}, 'pending', run_id
        from matched
       where (select count(*) from matched) <= ${runsMax}
    )
    select count(*) as count, array(select run_id from matched limit ${idsMax}) as "runIds" from matched`);
  return row ?? { count: 0, runIds: [] };
}

export async function deliveryDeleteUnmatched(
  tx: Db,
  eventNumber: number,
  ruleIds: readonly string[],
): Promise<void> {
  await tx.query(sql`
    delete from baton.app_delivery
     where event_number = ${eventNumber} and state = 'unmatched' and subscription_id = any(${uuidArray(ruleIds)}::uuid[])`);
}

/** The runs of the oldest events' pending deliveries. */
export function deliveryNextRuns(db: Db, limit: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select run_id as id, (select namespace_id from baton.app_event where app_event.number = event_number), 0 as due_in_ms
      from baton.app_delivery
     where state = 'pending' and ${isAmong(sql`run_id`, among)}
     order by event_number
     limit ${limit}`,
    "app_delivery_next_runs",
  );
}

/** The first pending deliveries of locked runs. */
export function deliveryLockPending(
  tx: Db,
  runIds: readonly string[],
  limit: number,
): Promise<readonly PendingDelivery[]> {
  // `+ 0` keeps the planner from walking the primary key.
  return queryViews(
    tx,
    sql`
    select ${columns}, ${hasOtherKey(sql`app_delivery.run_id`, sql`subscription_id`, sql`app_delivery.key`)} as "isKeyChanged"
      from baton.app_delivery
     where state = 'pending' and run_id = any(${uuidArray(runIds)}::uuid[])
     order by number + 0
     limit ${limit}
       for update`,
  );
}

export function deliveryLockQuarantinedStarts(
  tx: Db,
  eventNumber: number,
): Promise<readonly (StoredDelivery & { readonly heldKeys: readonly string[] })[]> {
  return queryViews(
    tx,
    sql`
    select ${columns}, array(select turn.key from baton.job_turn as turn where turn.job_id = app_delivery.job_id) as "heldKeys"
      from baton.app_delivery
     where event_number = ${eventNumber} and state = 'quarantined' and action = 'start'
     order by number
       for update`,
  );
}

export async function deliverySettle(
  tx: Db,
  number: number,
  { state, jobId, runId, errorCode, error }: Outcome,
): Promise<void> {
  await tx.query(sql`
    update baton.app_delivery
       set state = ${state}, job_id = ${jobId ?? null}, run_id = coalesce(${runId ?? null}, run_id),
           error_code = ${errorCode ?? null}, error = ${error ?? null}
     where number = ${number}`);
}

/** Makes an event's quarantined deliveries to runs pending. @returns the first of these runs */
export async function deliveryRequeue(
  tx: Db,
  eventNumber: number,
  idsMax: number,
): Promise<string[]> {
  const rows = await tx.query<{ run_id: string }>(sql`
    with requeued as (
      update baton.app_delivery set state = 'pending', error_code = null, error = null
       where event_number = ${eventNumber} and state = 'quarantined' and run_id is not null
      returning run_id
    )
    select run_id from requeued order by run_id limit ${idsMax}`);
  return rows.map((row) => row.run_id);
}

export async function deliveryDismiss(db: Db, eventNumber: number): Promise<void> {
  await db.query(
    sql`
    with event as (update baton.app_event set is_dismissed = true where number = ${eventNumber})
    update baton.app_delivery set state = 'dismissed' where event_number = ${eventNumber} and state = 'quarantined'`,
  );
}

export function deliveryList(db: Db, eventNumber: number): Promise<readonly DeliveryView[]> {
  return queryViews(
    db,
    sql`
    select ${shown}
      from baton.app_delivery
     where event_number = ${eventNumber}
     order by state <> 'quarantined', action <> 'start', number
     limit ${LISTED_MAX}`,
  );
}

/** The first and the latest events of a job or run, oldest first. Many signals must not hide the one that has started it. */
export function eventsOfWork(db: Db, workId: string): Promise<readonly RelatedEventView[]> {
  const own = sql`select number, event_number, action, signal, state from baton.app_delivery where coalesce(job_id, run_id) = ${workId}`;
  return queryViews(
    db,
    sql`
    select name, id, at, action, signal, state
      from ((${own} order by number limit 1) union (${own} order by number desc limit ${RELATED_MAX - 1})) as delivery
     cross join lateral (select name, id, at from baton.app_event where number = event_number offset 0) as event
     order by delivery.number`,
  );
}
