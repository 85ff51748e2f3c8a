/** Statements about the list of deliveries. */
import { NAMED_RECEIPT_KEPT_MS } from "../../base/limits.ts";
import { sql, type Db } from "../../db/sql.ts";
import type { DeliveryOutcome, WebhookDeliveryView } from "../domain/webhook.ts";

export interface DeliveryNote extends Omit<WebhookDeliveryView, "at" | "attemptCount" | "event"> {
  /** The delivery has created its job or run, and has not only signalled or found it. */
  readonly isStart?: boolean | undefined;
}

export interface DeliveryRow {
  readonly number: number;
  readonly at: Date;
  readonly delivery_id: string | null;
  readonly outcome: DeliveryOutcome;
  readonly attempt_count: number;
  readonly job_id: string | null;
  readonly run_id: string | null;
  readonly event: NonNullable<WebhookDeliveryView["event"]> | null;
  readonly error_code: string | null;
  readonly error: string | null;
}

/** Records an attempt. A delivery that was accepted stays so. */
export function deliveryNote(
  db: Db,
  { namespaceId, webhook, key }: { namespaceId: number; webhook: string; key: string },
  { deliveryId, outcome, jobId, runId, isStart = false, errorCode, error }: DeliveryNote,
): Promise<readonly { readonly outcome: string; readonly attempt_count: number }[]> {
  return db.query(
    sql`
    insert into baton.webhook_delivery as old (namespace_id, webhook, key, delivery_id, outcome, job_id, run_id, is_start, error_code, error)
    values (${namespaceId}, ${webhook}, ${key}, ${deliveryId ?? null}, ${outcome}, ${jobId ?? null}, ${runId ?? null},
            ${isStart}, ${errorCode ?? null}, ${error ?? null})
    on conflict (namespace_id, key) do update
       set number = excluded.number, at = excluded.at, attempt_count = least(old.attempt_count, 2000000000) + 1,
           is_start = old.is_start or excluded.is_start,
           (delivery_id, outcome, job_id, run_id, error_code, error) = (
             select old.delivery_id, old.outcome, old.job_id, old.run_id, old.error_code, old.error
              where old.outcome = 'accepted'
             union all
             select excluded.delivery_id, excluded.outcome, excluded.job_id, excluded.run_id, excluded.error_code, excluded.error
              where old.outcome <> 'accepted')
    returning outcome, attempt_count`,
    "webhook_delivery_note",
  );
}

export interface CommittedRow extends Pick<DeliveryRow, "delivery_id" | "job_id" | "run_id"> {
  /** Of the job or run. The other fields are null until the delivery is listed. */
  readonly id: string;
  /** The submit or start has found an earlier job or run by its key. */
  readonly is_duplicate: boolean;
}

/** What the receipt of a delivery confirms, if it has one. */
export async function deliveryCommitted(
  db: Db,
  namespaceId: number,
  key: string,
): Promise<CommittedRow | undefined> {
  const [row] = await db.query<CommittedRow>(
    sql`
    select receipt.ids[1] as id, receipt.is_duplicates[1] is true as is_duplicate, delivery.delivery_id, delivery.job_id, delivery.run_id
      from baton.receipt
      left join baton.webhook_delivery as delivery
        on delivery.namespace_id = receipt.namespace_id and delivery.key = receipt.request_id and delivery.outcome = 'accepted'
     where receipt.namespace_id = ${namespaceId} and receipt.request_id = ${key} and receipt.ids <> '{}'`,
    "webhook_delivery_committed",
  );
  return row;
}

/** The tags by which an erasure finds a finished run: its own, and its links. A run can collect shared links without end, so the list is cut. */
export function runErasureTags(
  db: Db,
  namespaceId: number,
  runId: string,
): Promise<readonly { readonly tag: string; readonly isShared: boolean }[]> {
  return db.query(sql`
    select unnest(tags) as tag, false as "isShared" from baton.run_finished where id = ${runId} and namespace_id = ${namespaceId}
     union
    select tag, is_shared from baton.work_link where id = ${runId} and namespace_id = ${namespaceId}
     order by 2, 1
     limit 1000`);
}

/** By their latest attempts, newest first. The receipt of a delivery that has emitted an app event has the `uuid` of that event. */
export function deliveryList(
  db: Db,
  namespaceId: number,
  webhook: string,
  page: { outcome: DeliveryOutcome | undefined; beforeNumber: number; limit: number },
): Promise<readonly DeliveryRow[]> {
  const count = sql`select count(*) from baton.app_delivery where event_number = event.number`;
  return db.query(sql`
    select number, at, delivery_id, outcome, attempt_count, job_id, run_id, error_code, error,
           (select json_build_object('name', event.name, 'id', event.id, 'subscriberCount', event.subscriber_count,
                                     'pendingCount', (${count} and state = 'pending'),
                                     'quarantinedCount', (${count} and state = 'quarantined'))
              from baton.receipt
              join baton.app_event as event on event.uuid = receipt.ids[1]
             where receipt.namespace_id = delivery.namespace_id and receipt.request_id = delivery.key) as event
      from baton.webhook_delivery as delivery
     where namespace_id = ${namespaceId} and webhook = ${webhook} and number < ${page.beforeNumber}
       and outcome = coalesce(${page.outcome ?? null}, outcome)
     order by number desc
     limit ${page.limit}`);
}

/** Deletes deliveries whose receipts have expired. @returns how many of at most `limit` */
export async function deliveryPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.webhook_delivery
     where ctid = any(array(
             select ctid from baton.webhook_delivery
              where at <= baton.clock() - ${NAMED_RECEIPT_KEPT_MS}::bigint * interval '1 ms'
              order by at
              limit ${limit}
                for update skip locked))
    returning namespace_id`);
  return rows.length;
}
