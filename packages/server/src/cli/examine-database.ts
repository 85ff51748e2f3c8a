import { reasonOf } from "../base/error-reason.ts";
import type { Finding } from "../base/finding.ts";
import { checkDatabase } from "../db/check-database.ts";
import { openDatabase } from "../db/db.ts";

/** Checks a database without a server. One that cannot be reached is a finding, too. */
export async function examineDatabase(connectionString: string): Promise<readonly Finding[]> {
  try {
    const db = openDatabase({
      connection: { connectionString },
      connectionsMax: 1,
      applicationName: "baton doctor",
      onError: () => undefined,
    });
    try {
      return await checkDatabase(db);
    } finally {
      await db.close();
    }
  } catch (error) {
    const message = `Cannot use the database: ${reasonOf(error)}`;
    const remedy = "Check DATABASE_URL, and that PostgreSQL runs there and accepts this user.";
    return [{ severity: "error", check: "connection", message, remedy }];
  }
}
