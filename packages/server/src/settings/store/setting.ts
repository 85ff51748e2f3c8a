/** Statements about the settings of the installation. */
import { sql, type Db } from "../../db/sql.ts";

type Texts = Readonly<Record<string, string>>;

export interface StoredSettings {
  /** Null: unknown, because the database is from a release before 0.4, which stored no settings. */
  readonly values: Readonly<Record<string, string | null>>;
  /** What each running server states, by its name. */
  readonly running: Readonly<Record<string, Texts>>;
}

export async function settingList(db: Db): Promise<StoredSettings> {
  const [row] = await db.query<StoredSettings>(
    sql`
    select coalesce((select json_object_agg(name, value) from baton.setting), '{}') as values,
           coalesce((select json_object_agg(server, stated) from baton.server_setting
                      where server in (select name from baton.server where stopped_at is null)), '{}') as running`,
    "setting_list",
  );
  return row ?? { values: {}, running: {} };
}

/** Serialises changes until the commit. @returns how many servers of this name have not stopped */
export async function settingLock(tx: Db, server: string): Promise<number> {
  const [row] = await tx.query<{ count: number }>(sql`
    select (select count(*) from baton.server where name = ${server} and stopped_at is null) as count
      from baton.lease_setting
       for update`);
  return row?.count ?? 0;
}

/**
 * Statements read the leases and the outbox's settings from tables of their own.
 *
 * @param stated all that this server states
 * @param values those of them to store for the installation
 */
export async function settingPut(
  tx: Db,
  server: string,
  { stated, values }: Readonly<Record<"stated" | "values", Texts>>,
): Promise<void> {
  const given = (name: string): string | null => values[name] || null;
  await tx.query(sql`
    with own as (
      insert into baton.server_setting (server, stated) values (${server}, ${JSON.stringify(stated)})
      on conflict (server) do update set stated = excluded.stated, stated_at = excluded.stated_at
    ), forgotten as (
      delete from baton.server_setting
       where server <> ${server} and stated_at < baton.clock() - interval '1 hour'
         and server not in (select name from baton.server where renewed_at > baton.clock() - interval '1 day')
    ), leases as (
      update baton.lease_setting
         set server_lease_ms = coalesce(${given("BATON_CLUSTER_SERVER_LEASE_MS")}::integer, server_lease_ms),
             worker_lease_ms = coalesce(${given("BATON_CLUSTER_WORKER_LEASE_MS")}::integer, worker_lease_ms)
       where is_only
    ), outbox as (
      update baton.outbox_setting
         set is_on = coalesce(${given("BATON_OUTBOX")}::boolean, is_on), role = coalesce(${given("BATON_OUTBOX_ROLE")}, role)
       where is_only
    )
    insert into baton.setting (name, value, changed_by)
    select key, value, ${server} from json_each_text(${JSON.stringify(values)})
    on conflict (name) do update set value = excluded.value, changed_at = excluded.changed_at, changed_by = excluded.changed_by
     where setting.value is distinct from excluded.value`);
}

/**
 * Ends the doubt about a retention after an upgrade. A server that has run for half a day without one is no one-off script, and under
 * the earlier release it has applied the default too, unless the history shows otherwise.
 */
export async function settingSettle(db: Db, server: string): Promise<void> {
  const since = sql`baton.clock() - interval '12 hours'`;
  await db.query(sql`
    delete from baton.setting
     where value is null and not is_longer
       and exists (select from baton.server where name = ${server} and stopped_at is null and started_at < ${since})`);
}

/** The unknown retentions that do not settle by themselves. */
export function settingUnsettled(db: Db): Promise<readonly { name: string; since: Date }[]> {
  return db.query(sql`
    select name, changed_at as since from baton.setting where value is null and (is_longer or changed_at < baton.clock() - interval '7 days') order by name`);
}

/** The fingerprints of the keys that stored secrets need. */
export async function keyIdsInUse(db: Db): Promise<readonly string[]> {
  const rows = await db.query<{ key_id: string }>(sql`select distinct key_id from baton.secret`);
  return rows.map((row) => row.key_id);
}
