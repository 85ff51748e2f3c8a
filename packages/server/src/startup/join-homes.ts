/** Connects to the first of several installations, and joins it once. */
import { DATABASE_ANSWER_MS_MAX, DATABASE_LOCK_MS_MAX } from "../base/limits.ts";
import { openDatabase, type Database } from "../db/db.ts";
import { atStart } from "../engine/core.ts";
import { joinInstallations } from "../homes/transactions/join.ts";
import type { Startup } from "./startup.ts";

/** @returns the first installation's database, if that needs a connection of its own @throws AppError invalid_config */
export async function joinHomes(
  { config, shutdown }: Startup,
  db: Database,
): Promise<Database | undefined> {
  if (config.installation === undefined) return undefined;
  const { name, homesUrl } = config.installation;
  const first = homesUrl === config.databaseUrl ? undefined : openFirst(homesUrl, name);
  if (first) shutdown.add("the connection to the first installation", () => first.close());
  await atStart({ db }, () => joinInstallations(db, first ?? db, name));
  return first;
}

function openFirst(connectionString: string, installation: string): Database {
  return openDatabase({
    connection: { connectionString },
    connectionsMax: 1,
    applicationName: `baton-homes ${installation}`,
    answerMsMax: DATABASE_ANSWER_MS_MAX,
    lockMsMax: DATABASE_LOCK_MS_MAX,
    // The loop sync_homes reports them.
    onError: () => undefined,
  });
}
