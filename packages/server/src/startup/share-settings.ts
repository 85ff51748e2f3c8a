/**
 * Stores the shared settings of a replica that runs no server and forwards to another. Otherwise that server's defaults would apply, and
 * its shorter retention could delete this application's history.
 */
import type { Logger } from "pino";

import { DATABASE_ANSWER_MS_MAX } from "../base/limits.ts";
import type { Config } from "../config/config.ts";
import { openSecretKeys } from "../config/secret-keys.ts";
import { openDatabase } from "../db/db.ts";
import { requireNoOfflineMigration } from "../db/migrate.ts";
import { SharedSettings } from "../settings/dispatch/shared-settings.ts";
import { KEYS } from "../settings/domain/agreement.ts";
import { settingList } from "../settings/store/setting.ts";

/** @returns false if it has secrets keys, and no running server is known to have them @throws AppError schema_too_old, schema_too_new */
export async function shareSettings(config: Config, logger: Logger): Promise<boolean> {
  const secretKeys = await openSecretKeys(config, undefined, logger);
  const keys = await secretKeys();
  const db = openDatabase({
    connection: { connectionString: config.databaseUrl, currentPassword: config.databasePassword },
    connectionsMax: 1,
    answerMsMax: DATABASE_ANSWER_MS_MAX,
    applicationName: "baton-seat",
    onError: () => undefined,
  });
  try {
    // Otherwise this replica would forward to a server of an earlier release, and fail only when that one stops and leaves it a seat.
    await requireNoOfflineMigration(db);
    if (keys.length === 0 && Object.keys(config.stated).length === 0) return true;
    await SharedSettings.open({ ...config, db, logger, secretKeys });
    const running = Object.values((await settingList(db)).running);
    return keys.every(({ id }) => running.some((stated) => stated[KEYS]?.includes(id)));
  } finally {
    await db.close();
  }
}
