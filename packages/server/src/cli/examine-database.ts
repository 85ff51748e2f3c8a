import { remedyFor } from "./database-error.ts";
import { reasonOf } from "../base/error-reason.ts";
import type { Finding } from "../base/finding.ts";
import { checkDatabase } from "../db/check-database.ts";
import { openDatabase } from "../db/db.ts";

/** Checks a database without a server. One that cannot be reached is a finding, too. */
export async function examineDatabase(connectionString: string): Promise<readonly Finding[]> {
  try {
    if (!/^postgres(ql)?:\/\//.test(connectionString))
      throw new Error("DATABASE_URL must begin with postgres://");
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
    return [{ severity: "error", check: "connection", message, remedy: remedyFor(error) }];
  }
}
