/**
 * Statements about outgoing steps: the `ctx.send`, `ctx.ask` and `ctx.join` steps of functions that have not ended. A checkpoint inserts
 * the row, and workflows/messages/transactions/relay-outgoing.ts carries it out when it is due.
 */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { isDueSoon } from "../../../db/due-index.ts";
import { sql, type Db } from "../../../db/sql.ts";
import type { Outgoing } from "../../runs/domain/message.ts";
import type { RunRow } from "../../runs/store/run.ts";

export interface OutgoingRow {
  readonly id: string;
  readonly run_id: string;
  readonly namespace_id: number;
  /** The run whose reply or end the step waits for. Null: the step has not begun to wait. */
  readonly target_id: string | null;
  readonly request: Outgoing;
}

export async function outgoingInsert(
  tx: Db,
  sender: RunRow,
  id: string,
  request: Outgoing,
): Promise<void> {
  await tx.query(
    sql`
    insert into baton.run_outgoing (id, run_id, namespace_id, request)
    values (${id}, ${sender.id}, ${sender.namespace_id}, ${JSON.stringify(request)})`,
    "outgoing_insert",
  );
}

export function outgoingNextDue(db: Db, limit: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select id, namespace_id, ${dueIn(sql`due_at`)}
      from baton.run_outgoing
     where ${isDueSoon(sql`due_at`, among)} and ${isAmong(sql`id`, among)}
     order by due_at, number
     limit ${limit}`,
    "outgoing_next_due",
  );
}

export async function outgoingGetDue(db: Db, id: string): Promise<OutgoingRow | undefined> {
  const [row] = await db.query<OutgoingRow>(
    sql`
    select id, run_id, namespace_id, target_id, request::json as request
      from baton.run_outgoing
     where id = ${id} and due_at <= baton.clock()`,
    "outgoing_get_due",
  );
  return row;
}

export interface Postponed {
  readonly forMs: number;
  readonly targetId?: string;
  readonly arrival?: number | undefined;
}

/**
 * Makes a step due later. `targetId` and `arrival` record which run and reply it waits for; if absent, the stored values stay.
 *
 * So the retry after a refusal does not forget the target. Otherwise a join by key could go on to wait for a later run of that key.
 */
export async function outgoingPostpone(
  tx: Db,
  id: string,
  { forMs, targetId, arrival }: Postponed,
): Promise<void> {
  await tx.query(sql`
    update baton.run_outgoing
       set due_at = baton.clock() + ${forMs}::integer * interval '1 millisecond',
           target_id = coalesce(${targetId ?? null}, target_id), arrival = coalesce(${arrival ?? null}, arrival)
     where id = ${id}`);
}

/**
 * Makes the outgoing steps due that wait for a locked run. Without this, an ask or a join would see its answer only at the hourly
 * recheck.
 *
 * @param arrival wakes only the steps that wait for the reply to this message; undefined wakes all
 * @returns whether there were any
 */
export async function outgoingWake(
  tx: Db,
  targetId: string,
  arrival: number | undefined,
): Promise<boolean> {
  const rows = await tx.query(sql`
    update baton.run_outgoing set due_at = baton.clock()
     where target_id = ${targetId} ${arrival === undefined ? sql`` : sql`and arrival = ${arrival}`}
    returning id`);
  return rows.length > 0;
}

export async function outgoingDelete(tx: Db, id: string): Promise<void> {
  await tx.query(sql`delete from baton.run_outgoing where id = ${id}`, "outgoing_delete");
}
