/** Servers that must not join the cluster: why, and what status pages show of it. */
import { AppError } from "../../../base/errors.ts";
import { clockNow } from "../../../db/clock.ts";
import type { Db } from "../../../db/db.ts";
import { refusalNote } from "../store/refusal.ts";

/**
 * Refuses a server whose clock is far from the database's. Jobs would be safe, but tokens would expire too early or too late.
 *
 * @param now this server's clock, Unix time
 * @throws AppError clock_wrong
 */
export async function requireRightClock(
  db: Db,
  differenceMsMax: number,
  now: () => number,
): Promise<void> {
  const before = now();
  const database = await clockNow(db);
  // The database read its clock at some instant between the request and the response. Only a difference beyond that interval counts, so a
  // slow query does not refuse a server.
  const aheadMs = before > database ? before - database : Math.min(0, now() - database);
  if (Math.abs(aheadMs) <= differenceMsMax) return;
  const seconds = Math.round(Math.abs(aheadMs) / 1_000);
  throw new AppError(
    "clock_wrong",
    `The clock of this server is ${seconds} s ${aheadMs > 0 ? "ahead of" : "behind"} that of the database; the limit is ` +
      `${differenceMsMax / 1_000} s. Synchronize the clocks of both machines, for example by NTP.`,
    { aheadMs },
  );
}

/** Records for status pages why a server was refused. A failure is ignored, because the schema may lack the table, for example. */
export async function noteRefusedServer(db: Db, name: string, error: AppError): Promise<void> {
  const { code, message } = error;
  await refusalNote(db, undefined, { name, code, message }).catch(() => undefined);
}
