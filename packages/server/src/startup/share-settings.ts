/** A replica that forwards runs no server. Its settings still count, or another's default would delete its history. */
import type { Logger } from "pino";

import { DATABASE_ANSWER_MS_MAX } from "../base/limits.ts";
import type { Config } from "../config/config.ts";
import { openSecretKeys } from "../config/secret-keys.ts";
import { openDatabase } from "../db/db.ts";
import { errorCode } from "../db/error-code.ts";
import { SharedSettings } from "../settings/dispatch/shared-settings.ts";
import { KEYS } from "../settings/domain/agreement.ts";
import { settingList } from "../settings/store/setting.ts";

const UNDEFINED_TABLE = "42P01";

/** @returns false if it has secrets keys, and no running server is known to have them */
export async function shareSettings(config: Config, logger: Logger): Promise<boolean> {
  const secretKeys = await openSecretKeys(config, undefined, logger);
  const keys = await secretKeys();
  if (keys.length === 0 && Object.keys(config.stated).length === 0) return true;
  const db = openDatabase({
    connection: { connectionString: config.databaseUrl, currentPassword: config.databasePassword },
    connectionsMax: 1,
    answerMsMax: DATABASE_ANSWER_MS_MAX,
    applicationName: "baton-seat",
    onError: () => undefined,
  });
  try {
    await SharedSettings.open({ ...config, db, logger, secretKeys });
    const running = Object.values((await settingList(db)).running);
    return keys.every(({ id }) => running.some((stated) => stated[KEYS]?.includes(id)));
  } catch (error) {
    // Servers of an earlier release have all seats. After their upgrade nothing is deleted until a server states a retention.
    if (errorCode(error) === UNDEFINED_TABLE) return true;
    throw error;
  } finally {
    await db.close();
  }
}
