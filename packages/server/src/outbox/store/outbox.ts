/** Statements about an outbox in this database. Their functions are in the migration `shared-outbox`. */
import assert from "node:assert/strict";

import { entryClaim, type ClaimedEntry, type OutboxPool } from "@baton/sdk/internal";

import { jobIdBefore } from "../../base/job-id.ts";
import type { Scope } from "../../base/scope.ts";
import type { Db } from "../../db/db.ts";
import { sql, Statement } from "../../db/sql.ts";

/** Undefined keeps what is stored. */
export interface OutboxSettings {
  readonly isOn?: boolean | undefined;
  readonly role?: string | undefined;
}

export async function outboxSettingsPut(db: Db, { isOn, role }: OutboxSettings): Promise<void> {
  if ((isOn ?? role) === undefined) return;
  await db.query(sql`
    update baton.outbox_setting set is_on = coalesce(${isOn ?? null}, is_on), role = coalesce(${role ?? null}, role) where is_only`);
}

export interface Look {
  readonly role: string | null;
  /** Whether producers have been sending wake-ups. */
  readonly is_notified: boolean;
  /** Those with due entries. */
  readonly namespaces: readonly string[];
  readonly due_in_ms: number | null;
}

/** Also asks producers for wake-ups. @returns undefined if this server takes no entries */
export async function outboxLook(
  db: Db,
  isOn: boolean | undefined,
  isOnByDefault: boolean,
): Promise<Look | undefined> {
  const [look] = await db.query<Look>(
    sql`select role, is_notified, namespaces, due_in_ms from baton.outbox_look(${isOn ?? null}, ${isOnByDefault})`,
    "outbox_look",
  );
  return look;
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

/** Does not wait for the disk: a claim only saves work. */
export function outboxClaim(
  db: Db,
  namespace: string,
  leaseMs: number,
): Promise<readonly TakenEntry[]> {
  const more = `, case when kind = 'job' then baton.outbox_id_if_free(id) end as "jobId", set_config('synchronous_commit', 'off', true)`;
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
    select state, detail, abs(extract(epoch from now() - baton.outbox_id_time(${id})))::float8 * 1000 as age_ms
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
