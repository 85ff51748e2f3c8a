/**
 * Detects servers of earlier releases, which may run beside this one during a rolling upgrade. Each server sets a flag in `baton.server`
 * for each feature that it has. Callers avoid or refuse a feature while a server without it runs, because that server would silently
 * break the feature's guarantee.
 */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";

/**
 * The condition that a server of release 0.1.0 runs. Such a server writes no receipts, cannot decrypt channels, and interprets no
 * workflows.
 */
export const serverOf010: Statement = sql`exists (select from baton.server where stopped_at is null and not writes_receipts)`;

export async function hasServerOf010(db: Db): Promise<boolean> {
  return (await db.query(sql`select where ${serverOf010}`, "server_of_010")).length > 0;
}

/**
 * Such a server delivers no messages, ignores the unique keys of runs, and gives references to stored values to workers that cannot read
 * them.
 */
export async function hasServerWithoutMessages(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not has_messages`;
  return (await db.query(old, "server_without_messages")).length > 0;
}

/** Such a server gives the jobs of a pinned run to any worker. */
export async function hasServerWithoutPins(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not has_pins`;
  return (await db.query(old)).length > 0;
}

/** Such a server starts the jobs of an ordered limit in any order. */
export async function hasServerWithoutOrder(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not keeps_order`;
  return (await db.query(old)).length > 0;
}

/**
 * Such a server retries jobs with `idempotent: false`. It also lacks shared orders, options of subscriptions and notifications of risks,
 * which have no flags of their own and use this test.
 */
export async function hasServerWithoutAtMostOnce(db: Db): Promise<boolean> {
  const old = sql`select from baton.server where stopped_at is null and not has_at_most_once`;
  return (await db.query(old)).length > 0;
}

/**
 * Refuses while a server runs that subscribes no runs to app events, and deletes the stored values of events.
 *
 * @param what continues "Cannot"
 * @throws AppError unavailable
 */
export async function requireAppEvents(db: Db, what: string): Promise<void> {
  const old = await db.query(
    sql`select from baton.server where stopped_at is null and not has_app_events`,
  );
  if (old.length > 0) throw upgradeUnfinished(what);
}

/** Refuses a subscription with options while a server runs that would start its jobs without them. @throws AppError unavailable */
export async function requireStartOptions(db: Db): Promise<void> {
  if (await hasServerWithoutAtMostOnce(db)) throw upgradeUnfinished("subscribe with options");
}

/**
 * Refuses a subscription with a retention while a server runs that would start its jobs without that retention. Retentions came in the same
 * release as renewals of leases, so the flag of that feature identifies the older servers.
 *
 * @throws AppError unavailable
 */
export async function requireRetentions(db: Db): Promise<void> {
  const old = await db.query(
    sql`select from baton.server where stopped_at is null and not honours_renewals`,
  );
  if (old.length > 0) throw upgradeUnfinished("subscribe with a retention");
}

/** @param what continues "Cannot" */
export function upgradeUnfinished(what: string): AppError {
  return new AppError(
    "unavailable",
    `Cannot ${what} while a server of an older release is running. Finish the upgrade.`,
    { isUpgrading: true },
  );
}
