/** Servers of earlier releases, which may run beside this one during a rolling upgrade. */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/** Those of 7599a007 write no receipts, cannot decrypt channels, and interpret no workflows. */
export const serverOf010: Statement = sql`exists (select from baton.server where stopped_at is null and not writes_receipts)`;

export async function hasServerOf010(db: Db): Promise<boolean> {
  return (await db.query(sql`select where ${serverOf010}`, "server_of_010")).length > 0;
}

/** They deliver no messages, ignore unique keys of runs, and would give references to workers that take them for values. */
export async function hasServerWithoutMessages(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not has_messages`;
  return (await db.query(old, "server_without_messages")).length > 0;
}

/** They give the jobs of a pinned run to any worker. */
export async function hasServerWithoutPins(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not has_pins`;
  return (await db.query(old)).length > 0;
}

/** They start the jobs of an ordered limit in any order. */
export async function hasServerWithoutOrder(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not keeps_order`;
  return (await db.query(old)).length > 0;
}

/** They retry jobs with `idempotent: false`. */
export async function hasServerWithoutAtMostOnce(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not has_at_most_once`;
  return (await db.query(old)).length > 0;
}

/** They subscribe no runs, and delete the stored values of app events. @param what continues "Cannot" @throws AppError unavailable */
export async function requireAppEvents(db: Db, what: string): Promise<void> {
  const old = await db.query(
    sql`select from baton.server where stopped_at is null and not has_app_events`,
  );
  if (old.length > 0) throw upgradeUnfinished(what);
}

/** They would start the subscription's jobs without them. @throws AppError unavailable */
export async function requireStartOptions(db: Db): Promise<void> {
  if (await hasServerWithoutAtMostOnce(db)) throw upgradeUnfinished("subscribe with options");
}

/** @param what continues "Cannot" */
export function upgradeUnfinished(what: string): AppError {
  return new AppError(
    "unavailable",
    `Cannot ${what} while a server of an older release is running. Finish the upgrade.`,
    { isUpgrading: true },
  );
}
