/** Finds the keys that encrypt secrets: in a setting, in a file, or in one that it makes in the data directory. */
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";

import type { Logger } from "pino";

import { AppError } from "../base/errors.ts";
import { readSecretKeys } from "../engine/secrets/domain/sealed-secret.ts";
import { NO_SECRET_KEYS, type SecretKeys } from "../engine/secrets/transactions/secrets.ts";
import type { Config } from "./config.ts";
import { SECRET_KEYS_RULE } from "./settings.ts";

const KEY_BYTES = 32;

/**
 * @param dataDirectory of the embedded PostgreSQL; a key there protects backups of the database, but not the disk
 * @throws AppError invalid_config: a file that cannot be read or has no keys
 */
export async function openSecretKeys(
  { secrets, profile }: Pick<Config, "secrets" | "profile">,
  dataDirectory: string | undefined,
  logger: Logger,
): Promise<SecretKeys> {
  if (secrets.keys !== undefined) {
    const keys = readSecretKeys(secrets.keys) ?? [];
    return () => Promise.resolve(keys);
  }
  let { keyFile } = secrets;
  if (keyFile === undefined) {
    if (dataDirectory === undefined || profile === "production") return NO_SECRET_KEYS;
    keyFile = path.join(dataDirectory, "secrets.key");
    await makeKeyFile(keyFile);
  }
  const file = keyFile;
  const read: SecretKeys = async () => {
    const keys = readSecretKeys(await readText(file));
    if (keys !== undefined) return keys;
    throw new AppError("invalid_config", `${file}: ${SECRET_KEYS_RULE} or lines`, { file });
  };
  let lastValid = await read();
  let logged: string | undefined;
  return async (options) => {
    try {
      lastValid = await read();
      logged = undefined;
    } catch (error) {
      if (options?.isStrict) {
        const message = "The server's key file is unreadable or invalid. Repair it and try again.";
        throw new AppError("secret_key_missing", message, {}, { cause: error });
      }
      if (String(error) !== logged) logger.warn({ err: error }, "kept the old keys for secrets");
      logged = String(error);
    }
    return lastValid;
  };
}

async function makeKeyFile(file: string): Promise<void> {
  const text = `${randomBytes(KEY_BYTES).toString("hex")}\n`;
  await writeFile(file, text, { mode: 0o600, flag: "wx" }).catch((error: unknown) => {
    if (!(error instanceof Error && "code" in error && error.code === "EEXIST")) throw error;
  });
}

async function readText(file: string): Promise<string> {
  try {
    return await readFile(file, "utf8");
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new AppError(
      "invalid_config",
      `Cannot read the keys for secrets: ${reason}`,
      { file },
      { cause: error },
    );
  }
}
