import { randomBytes } from "node:crypto";
import { link, readFile, rm, stat, writeFile } from "node:fs/promises";
import path from "node:path";

import { AppError } from "../../base/errors.ts";
import { ignoringCodes } from "../error-code.ts";

const FILE = "baton.json";

/**
 * Reads the superuser's password from `baton.json` in a data directory, or makes one. Of two processes that make it at
 * once, one wins and both use its password.
 *
 * @throws AppError data_directory_unusable when there are data but no password for them
 */
export async function readPassword(directory: string, pgdata: string): Promise<string> {
  const file = path.join(directory, FILE);
  const existing = await readFile(file, "utf8").catch(ignoringCodes("ENOENT"));
  if (existing !== undefined) return parsePassword(existing, file);

  if (await isFile(path.join(pgdata, "PG_VERSION"))) {
    throw new AppError(
      "data_directory_unusable",
      `${file} is missing, and with it the password of the database in ${pgdata}. Restore the file from a backup ` +
        "of the data directory, or move the directory away to begin with an empty one.",
      { directory },
    );
  }
  const password = randomBytes(24).toString("base64url");
  await writeOnce(file, `${JSON.stringify({ password }, undefined, 2)}\n`);
  return parsePassword(await readFile(file, "utf8"), file);
}

function parsePassword(text: string, file: string): string {
  const value: unknown = JSON.parse(text);
  if (typeof value !== "object" || value === null || !("password" in value)) {
    throw new Error(`${file} must hold an object with a password`);
  }
  if (typeof value.password !== "string") {
    throw new Error(`the password in ${file} must be a string`);
  }
  return value.password;
}

/** Creates the file atomically, unless it exists. Unlike a rename, a hard link never replaces an existing file. */
export async function writeOnce(file: string, text: string): Promise<void> {
  const draft = `${file}.${process.pid}.${randomBytes(4).toString("hex")}`;
  await writeFile(draft, text, { mode: 0o600, flush: true });
  try {
    await link(draft, file).catch(ignoringCodes("EEXIST"));
  } finally {
    await rm(draft, { force: true });
  }
}

async function isFile(name: string): Promise<boolean> {
  return stat(name).then(
    (entry) => entry.isFile(),
    () => false,
  );
}
