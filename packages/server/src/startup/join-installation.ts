/** From a migrated database to the settings in force, and the outbox of an embedded server. */
import { createOutbox } from "@baton/sdk";

import { reasonOf } from "../base/error-reason.ts";
import type { Config } from "../config/config.ts";
import { openSecretKeys } from "../config/secret-keys.ts";
import type { Database } from "../db/db.ts";
import { isWithheld } from "../db/errors.ts";
import { atStart } from "../engine/core.ts";
import type { SecretKeys } from "../engine/secrets/transactions/secrets.ts";
import { SharedSettings } from "../settings/dispatch/shared-settings.ts";
import { joinHomes } from "./join-homes.ts";
import type { Startup } from "./startup.ts";

export interface Installation {
  /** With the shared settings as they were at the start. */
  readonly config: Config;
  readonly settings: SharedSettings;
  readonly secretKeys: SecretKeys;
  /** See {@link joinHomes}. */
  readonly firstDb: Database | undefined;
}

/** @param dataDirectory of the embedded PostgreSQL @throws AppError invalid_config */
export async function joinInstallation(
  startup: Startup,
  db: Database,
  dataDirectory: string | undefined,
): Promise<Installation> {
  const { config, logger, sockets } = startup;
  const firstDb = await joinHomes(startup, db);
  const secretKeys = await openSecretKeys(config, dataDirectory, logger);
  const proposed = sockets === undefined ? {} : { BATON_OUTBOX: "on" };
  const settings = await atStart({ db }, () =>
    SharedSettings.open({ ...config, db, logger, secretKeys, proposed }),
  );
  // An embedded server ignores the stored BATON_OUTBOX. Otherwise a script that turns it off, because it has a relay, would stop the
  // jobs of an application that has none.
  const takesOwn = sockets !== undefined && config.outbox.isOn !== false;
  if (takesOwn) {
    await installOutbox(db).catch((error: unknown) => {
      if (!isWithheld(error)) throw error;
      logger.warn(
        { check: "outbox" },
        `Cannot install the outbox: ${reasonOf(error)}. Calls with tx fail. Let this role own the schema baton_outbox, or run \`baton outbox install\` as its owner.`,
      );
    });
  }
  const { channelAddresses = config.channelAddresses } = settings.config;
  const outbox = takesOwn ? { isOn: true } : config.outbox;
  return {
    config: { ...config, ...settings.config, channelAddresses, outbox },
    settings,
    secretKeys,
    firstDb,
  };
}

async function installOutbox(db: Database): Promise<void> {
  const session = await db.connect("baton outbox");
  try {
    // A producer's open transaction must not hold up the start for ever.
    await session.query("set statement_timeout = '30s'");
    await createOutbox(session).install();
  } finally {
    await session.end();
  }
}
