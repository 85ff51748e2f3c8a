/**
 * Statements about the messages of runs (`baton.run_message`) and their published state (`baton.run_published`). Apart from retention,
 * only a transaction that has locked the run changes them. A message keeps its row after it is read, so that a repeat with the same id
 * finds it and its reply.
 */
import { bigintArray } from "../../../db/array-parameter.ts";
import { sql, type Db } from "../../../db/sql.ts";
import { valuesOwn } from "../../../engine/jobs/store/value-owner.ts";
import type { Mailbox } from "../../functions/domain/mailbox.ts";
import {
  keyHashOf,
  startOf,
  type Address,
  type KeyedStart,
  type Message,
} from "../../runs/domain/message.ts";
import { runIdAt } from "./run-key.ts";
import { hasOtherKey, type RunSubscription } from "../../subscriptions/store/run-subscription.ts";
import type { RunRow } from "../../runs/store/run.ts";

export interface MessageRow {
  readonly run_id: string;
  readonly arrival: number;
  readonly name: string;
  readonly is_start: boolean;
  /** The generation of the run that has read the message. Null: it is unread. */
  readonly read_in: number | null;
  readonly reply: string | null;
  /** The current generation of the message's run. Null: the run has ended. */
  readonly generation: number | null;
}

/**
 * Finds an earlier message with this id. It looks at all messages to the key, because the key may have a new run since the first send,
 * and at the run that the address means now, because the first send may have used the other kind of address.
 */
export async function messageFind(
  db: Db,
  namespaceId: number,
  to: Address,
  id: string,
): Promise<MessageRow | undefined> {
  const columns = sql`run_id, arrival, name, is_start, read_in, reply`;
  const [row] = await db.query<MessageRow>(
    sql`
    select ${columns}, (select generation from baton.run where run.id = run_id) as generation
      from (select ${columns} from baton.run_message
             where key_hash = ${typeof to === "string" ? null : keyHashOf(namespaceId, to)} and id = ${id}
            union all
            select ${columns} from baton.run_message
             where run_id = ${runIdAt(namespaceId, to)} and id = ${id} and namespace_id = ${namespaceId}) as message`,
    "message_find",
  );
  return row;
}

export async function messagePayload(db: Db, row: MessageRow): Promise<string | undefined> {
  const [found] = await db.query<{ payload: string }>(
    sql`select payload from baton.run_message where run_id = ${row.run_id} and arrival = ${row.arrival}`,
    "message_payload",
  );
  return found?.payload;
}

export interface OfEvent {
  /** If an app event has sent the message: the rule and the key by which it found the run. */
  readonly rule?: Omit<RunSubscription, "runId"> | undefined;
}

/** Stores a message. Unless the message has started its run, its `start` options are kept, so that it can start a successor later. */
export async function messageInsert(
  tx: Db,
  namespaceId: number,
  { to, id, payload, rule }: Message & OfEvent,
  row: MessageRow,
): Promise<void> {
  await tx.query(
    sql`
    insert into baton.run_message (run_id, arrival, namespace_id, read_in, is_start, id, key_hash, name, payload, start, rule_id, rule_key)
    values (${row.run_id}, ${row.arrival}, ${namespaceId}, ${row.read_in}, ${row.is_start}, ${id},
            ${typeof to === "string" ? null : keyHashOf(namespaceId, to)}, ${row.name}, ${payload},
            ${row.is_start ? null : (JSON.stringify(startOf(to)) ?? null)}, ${rule?.ruleId ?? null}, ${rule?.key ?? null})`,
    "message_insert",
  );
  await valuesOwn(
    tx,
    [payload, startOf(to)?.input].map((input) => ({ id: row.run_id, input })),
  );
}

/**
 * Writes the mailbox into the state of a locked run. The revision stays the same, which is an optimisation: the next checkpoint of a
 * running function still takes one statement.
 *
 * @returns the run with its new state
 */
export async function mailboxSet(tx: Db, row: RunRow, mailbox: Mailbox): Promise<RunRow> {
  const state = { ...row.state, mailbox };
  await tx.query(
    sql`update baton.run set state = ${JSON.stringify(state)}::json where id = ${row.id}`,
    "mailbox_set",
  );
  return { ...row, state };
}

/**
 * Marks the first unread message of a name as read, and returns it. It passes over a signal that an app event sent for a key that the run
 * no longer has. Otherwise the payment of one order would ship another, after the run's input has changed.
 */
export async function messageTake(
  tx: Db,
  { id, generation }: RunRow,
  name: string,
): Promise<{ readonly arrival: number; readonly payload: string } | undefined> {
  const [row] = await tx.query<{ arrival: number; payload: string }>(
    sql`
    update baton.run_message set read_in = ${generation}
     where run_id = ${id}
       and arrival = (select min(arrival) from baton.run_message as unread
                       where run_id = ${id} and name = ${name} and read_in is null
                         and (rule_id is null or not ${hasOtherKey(sql`unread.run_id`, sql`unread.rule_id`, sql`rule_key`)}))
    returning arrival, payload`,
    "message_take",
  );
  return row;
}

/**
 * Marks messages as read or unread.
 *
 * @param readIn the generation that has read them; null makes them unread
 * @returns those of `arrivals` that belong to messages. The others belong to plain signals, which have no row.
 */
export async function messageMark(
  tx: Db,
  runId: string,
  arrivals: readonly number[],
  readIn: number | null,
): Promise<ReadonlySet<number>> {
  const rows = await tx.query<{ arrival: number }>(sql`
    update baton.run_message set read_in = ${readIn}
     where run_id = ${runId} and arrival = any(${bigintArray(arrivals)}::bigint[])
    returning arrival`);
  return new Set(rows.map(({ arrival }) => arrival));
}

interface Unread extends Pick<Mailbox, "count" | "bytes"> {
  readonly names: readonly string[];
}

export async function messagesUnread(db: Db, runId: string): Promise<Unread> {
  const [row] = await db.query<Unread>(sql`
    select count(*) as count, coalesce(sum(octet_length(payload)), 0) as bytes, coalesce(array_agg(distinct name), '{}') as names
      from baton.run_message
     where run_id = ${runId} and read_in is null`);
  return row ?? { count: 0, bytes: 0, names: [] };
}

/** The ids of those among these messages that count as read, and have no reply. */
export async function messagesUnanswered(
  db: Db,
  runId: string,
  arrivals: readonly number[],
): Promise<readonly string[]> {
  const rows = await db.query<{ id: string }>(sql`
    select id from baton.run_message
     where run_id = ${runId} and arrival = any(${bigintArray(arrivals)}::bigint[]) and read_in is not null and reply is null
     order by arrival`);
  return rows.map(({ id }) => id);
}

/**
 * Stores a reply, unless the message has one: a repaired function may reply again, and every asker must get the same answer. The
 * statement returns a row only for the first reply.
 */
export async function messageReply(
  tx: Db,
  runId: string,
  arrival: number,
  reply: string,
): Promise<void> {
  await tx.query(
    sql`update baton.run_message set reply = ${reply} where run_id = ${runId} and arrival = ${arrival} and reply is null returning arrival`,
    "message_reply",
  );
}

/**
 * The start options of the first unread message that can start a successor.
 *
 * A message that was forwarded to this run counts only if the run has read some message. Otherwise a workflow that never reads its
 * messages would start successors without end.
 */
export async function messageNextStart(tx: Db, runId: string): Promise<KeyedStart | undefined> {
  const [row] = await tx.query<{ start: KeyedStart }>(sql`
    select start::json as start
      from baton.run_message
     where run_id = ${runId} and read_in is null and reply is null and start is not null
       and (not is_forwarded or exists (select from baton.run_message where run_id = ${runId} and read_in is not null))
     order by arrival
     limit 1`);
  return row?.start;
}

/**
 * Moves the unread messages that were sent to the key to a successor. Those sent to the run's id stay, and so do those that have a reply,
 * or whose id the successor has accepted for another message.
 *
 * A successor that has waited for the key can have later messages and signals. If needed, the moved messages get lower arrivals, so that
 * they come first and share no arrival with those.
 *
 * @param createdMs when such a successor was created
 * @returns the arrivals that the moved messages had in the old run
 */
export async function messageForward(
  tx: Db,
  fromId: string,
  toId: string,
  createdMs: number | undefined,
): Promise<Set<number>> {
  const rows = await tx.query<{ arrival: number; payload: string; start: KeyedStart | null }>(sql`
    with later as (select id, arrival from baton.run_message where run_id = ${toId}),
         moved as (
           select arrival,
                  greatest(0, max(arrival) over () + 1
                              - least(floor(${createdMs ?? null}::float8)::bigint, (select min(arrival) from later))) as shift
             from baton.run_message
            where run_id = ${fromId} and read_in is null and reply is null and key_hash is not null
              and id not in (select id from later))
    update baton.run_message as message
       set run_id = ${toId}, is_forwarded = true, arrival = moved.arrival - moved.shift
      from moved
     where message.run_id = ${fromId} and message.arrival = moved.arrival
    returning moved.arrival, payload, start::json`);
  const inputs = rows.flatMap(({ payload, start }) => [payload, start?.input]);
  await valuesOwn(
    tx,
    inputs.map((input) => ({ id: toId, input })),
  );
  return new Set(rows.map(({ arrival }) => arrival));
}

/**
 * Deletes the old messages that earlier generations of endless runs have read.
 *
 * A row is all that recognises a repeat of its id, and holds its reply. So the messages of the current and the previous generation stay,
 * however old they are. Otherwise a sender that repeats such a message would have it processed twice.
 *
 * @returns how many of at most `limit`
 */
export async function messagePrune(db: Db, beforeMs: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.run_message
     where ctid = any(array(
             select message.ctid
               from baton.run
               join baton.run_message as message on message.run_id = run.id
              where run.generation > 1 and arrival < ${Math.floor(beforeMs)} and read_in < run.generation - 1
              limit ${limit}))
    returning run_id`);
  return rows.length;
}

export async function publishedPut(
  tx: Db,
  runId: string,
  name: string,
  value: string,
): Promise<void> {
  await tx.query(
    sql`
    insert into baton.run_published (run_id, name, value) values (${runId}, ${name}, ${value})
        on conflict (run_id, name) do update set value = excluded.value`,
    "published_put",
  );
}

/** @param name absent: all */
export async function publishedDelete(tx: Db, runId: string, name?: string): Promise<void> {
  await tx.query(
    sql`delete from baton.run_published where run_id = ${runId} and name = coalesce(${name ?? null}, name)`,
  );
}

/** @param name absent: all */
export function publishedList(
  db: Db,
  runId: string,
  name: string | undefined,
): Promise<readonly { readonly name: string; readonly value: string }[]> {
  return db.query(
    sql`select name, value from baton.run_published where run_id = ${runId} and name = coalesce(${name ?? null}, name) order by name`,
    "published_list",
  );
}
