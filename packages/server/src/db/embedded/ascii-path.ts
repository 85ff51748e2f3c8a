import { execFile } from "node:child_process";
import { realpath } from "node:fs/promises";
import { promisify } from "node:util";

import { PLATFORM, windowsProgram } from "@baton/sdk/internal";

import { AppError } from "../../base/errors.ts";

/** Without the percent sign, by which the shell that PostgreSQL's tools use would find variables. */
const PLAIN = /^[ -$&-~]+$/;
const PROGRAM_MS_MAX = 60_000;

/**
 * A name of an existing folder that PostgreSQL can use. On Windows it takes bytes of the code page for UTF-8, so `initdb` fails for a
 * user named Björn. Most drives keep a second, short name in ASCII.
 *
 * @throws AppError postgres_start_failed
 */
export async function pathForPostgres(folder: string): Promise<string> {
  if (PLATFORM.hasUtf8Paths || PLAIN.test(folder)) return folder;
  const { stdout } = await promisify(execFile)(
    windowsProgram("cmd"),
    ["/d /c for %I in (.) do @echo %~fsI"],
    {
      cwd: folder,
      windowsVerbatimArguments: true,
      windowsHide: true,
      timeout: PROGRAM_MS_MAX,
    },
  );
  const short = stdout.trim();
  // On a network share, the shell starts in another folder.
  if (PLAIN.test(short) && (await realpath(short).catch(() => "")) === (await realpath(folder)))
    return short;
  throw new AppError(
    "postgres_start_failed",
    `On Windows, the embedded PostgreSQL needs paths in ASCII and without %, and ${folder} has no such name. ` +
      "Move that folder, or set DATABASE_URL to a PostgreSQL of your own.",
    { directory: folder },
  );
}
