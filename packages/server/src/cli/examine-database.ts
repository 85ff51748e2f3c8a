import { remedyFor } from "./database-error.ts";
import { reasonOf } from "../base/error-reason.ts";
import type { Finding } from "../base/finding.ts";
import { checkDatabase } from "../db/check-database.ts";
import { openDatabase } from "../db/db.ts";
import { DATABASE_URL_RULE, readDatabaseUrl } from "../db/login/database-url.ts";
import { passwordByCommand } from "../db/login/password.ts";

/** Checks a database without a server. One that cannot be reached is a finding, too. */
export async function examineDatabase(connectionString: string): Promise<readonly Finding[]> {
  try {
    if (readDatabaseUrl(connectionString) === undefined)
      throw new Error(`DATABASE_URL ${DATABASE_URL_RULE}`);
    const currentPassword = passwordByCommand(process.env["BATON_DATABASE_PASSWORD_COMMAND"]);
    const db = openDatabase({
      connection: { connectionString, currentPassword },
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
    return [{ severity: "error", check: "connection", message, remedy: remedyFor(error) }];
  }
}
