/** Statements about an outbox in this database. Their functions are in the migrations `shared-outbox` and `outbox-order`. */
import assert from "node:assert/strict";

import { entryClaim, PARKED, type ClaimedEntry, type OutboxPool } from "@baton/sdk/internal";

import { jobIdBefore } from "../../base/job-id.ts";
import type { Scope } from "../../base/scope.ts";
import type { Db } from "../../db/db.ts";
import { sql, Statement } from "../../db/sql.ts";

export interface Look {
  readonly role: string | null;
  /** Whether producers have been sending wake-ups. */
  readonly is_notified: boolean;
  /** Whether a server has told them to send none for a moment. */
  readonly is_muted: boolean;
  /** Those with due entries. */
  readonly namespaces: readonly string[];
  readonly due_in_ms: number | null;
}

/** What a server has taken since its last look. */
export interface Load {
  readonly hasEntries: boolean;
  readonly isBusy: boolean;
}

/** Whether this server takes entries: its own setting, and what applies if none is stored either. */
export interface Taking {
  readonly isOn: boolean | undefined;
  readonly isOnByDefault: boolean;
}

/** Whether there is an outbox, which a server without a setting of its own leaves alone. */
export async function outboxIsIgnored(db: Db, { isOnByDefault }: Taking): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.outbox_setting where not coalesce(is_on, ${isOnByDefault}) and to_regnamespace('baton_outbox') is not null`);
  return rows.length > 0;
}

/** Also tells producers whether to send wake-ups. @returns undefined if this server takes no entries */
export async function outboxLook(
  db: Db,
  { isOn, isOnByDefault }: Taking,
  { hasEntries, isBusy }: Load,
): Promise<Look | undefined> {
  const [look] = await db.query<Look>(
    sql`
    select role, is_notified, is_muted, namespaces, due_in_ms
      from baton.outbox_look(${isOn ?? null}, ${isOnByDefault}, ${hasEntries}, ${isBusy})`,
    "outbox_look",
  );
  return look;
}

/** The position of the last pending entry, if this server takes entries. */
export async function outboxLast(
  db: Db,
  { isOn, isOnByDefault }: Taking,
  namespace: string,
): Promise<number | undefined> {
  const [row] = await db.query<{ last: number | null }>(
    sql`select baton.outbox_last(${isOn ?? null}, ${isOnByDefault}, ${namespace})::float8 as last`,
    "outbox_last",
  );
  return row?.last ?? undefined;
}

/** For the SDK's statements. */
export function poolOf(db: Db, name?: string): OutboxPool {
  return {
    query: async (text, given = []) => {
      const values = [...text.matchAll(/\$(\d+)/g)].map(([, place]) => given[Number(place) - 1]);
      return { rows: await db.query(new Statement(text.split(/\$\d+/), values), name) };
    },
  };
}

export interface TakenEntry extends ClaimedEntry {
  /** Its id, if its job can have that. */
  readonly jobId?: string | null;
}

/** Without the upper bound, PostgreSQL would open the empty partitions of the coming weeks, which takes longer than the whole claim. */
const IS_RECENT =
  "finished_at between now() - interval '24 hours' and baton.clock() + interval '1 hour'";

/** `baton.outbox_id_if_free` within the claim, which then opens the tables once and not for each entry. */
const IS_ID_FREE = `baton.outbox_id_time(id) between now() - interval '23 hours' and now() + interval '1 minute'
  and not exists (select from baton.job where id = entry.id offset 0)
  and not exists (select from baton.run where id = entry.id offset 0)
  and not exists (select from baton.job_finished where id = entry.id and ${IS_RECENT} offset 0)
  and not exists (select from baton.run_finished where id = entry.id and ${IS_RECENT} offset 0)`;

/** Does not wait for the disk: a claim only saves work. */
export function outboxClaim(
  db: Db,
  namespace: string,
  leaseMs: number,
): Promise<readonly TakenEntry[]> {
  const more = `, case when kind = 'job' and ${IS_ID_FREE} then id end as "jobId", set_config('synchronous_commit', 'off', true)`;
  return entryClaim(poolOf(db, "outbox_claim"), namespace, leaseMs, more);
}

export interface Location {
  /** `gone`: taken, or never committed. `unseen`: this database has no usable outbox. */
  readonly state: "uncommitted" | "pending" | "set_aside" | "alias" | "gone" | "unseen";
  /** The id behind an alias, or the code of an entry's last refusal. */
  readonly detail: string | null;
  readonly age_ms: number;
}

export async function outboxLocate(
  db: Db,
  { namespaceId, caller }: Scope,
  id: string,
): Promise<Location> {
  const [location] = await db.query<Location>(
    sql`
    select state, nullif(detail, ${PARKED}) as detail,
           abs(extract(epoch from now() - baton.outbox_id_time(${id})))::float8 * 1000 as age_ms
      from baton.outbox_locate(${id}, ${namespaceId}, ${caller.tasks ? [...caller.tasks] : null})`,
    "outbox_locate",
  );
  assert(location !== undefined, "a function with out parameters gives a row");
  return location;
}

/** Deletes the aliases from before `beforeMs` whose job or run is gone. @returns how many of at most `limit` */
export async function aliasPrune(db: Db, beforeMs: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.outbox_alias
     where entry_id = any(array(
             select entry_id from baton.outbox_alias as own
              where entry_id < ${jobIdBefore(beforeMs)}::uuid
                and not exists (select from baton.job where id = own.id offset 0)
                and not exists (select from baton.run where id = own.id offset 0)
                and not exists (select from baton.job_finished where id = own.id offset 0)
                and not exists (select from baton.run_finished where id = own.id offset 0)
              limit ${limit}))
    returning entry_id`);
  return rows.length;
}
