/** Servers of the release 7599a007, which may run beside this one during a rolling upgrade. */
import type { Db } from "../../db/db.ts";
import { sql, type Statement } from "../../db/sql.ts";

/** They write no receipts, cannot decrypt channels, and interpret no workflows. */
export const serverOf010: Statement = sql`exists (select from baton.server where stopped_at is null and not writes_receipts)`;

export async function hasServerOf010(db: Db): Promise<boolean> {
  return (await db.query(sql`select where ${serverOf010}`, "server_of_010")).length > 0;
}
