import { execFile } from "node:child_process";
import { lstat, mkdir } from "node:fs/promises";
import { userInfo } from "node:os";
import { promisify } from "node:util";

import { PLATFORM, windowsProgram } from "@baton/sdk/internal";

/** SYSTEM and the administrators, whose names are translated. Like root, they cannot be kept out. */
const PRIVILEGED = ["*S-1-5-18", "*S-1-5-32-544"];
const PROGRAM_MS_MAX = 60_000;

/** Makes a folder that only this user can open. @returns false if that fails, as when another user has made it first */
export async function makePrivateFolder(folder: string): Promise<boolean> {
  await mkdir(folder, { mode: 0o700 }).catch(() => undefined);
  const entry = await lstat(folder).catch(() => undefined);
  if (entry?.isDirectory() !== true) return false;
  if (PLATFORM.hasFileModes) return entry.uid === process.getuid?.() && !(entry.mode & 0o077);
  return restrictAccessList(folder).then(
    () => true,
    () => false,
  );
}

/** Mode 0700 for Windows, where a folder outside a profile inherits access for every user. It applies to the folder's files too. */
export async function restrictAccessList(folder: string): Promise<void> {
  const id = /S-1-[\d-]+(?="\s*$)/.exec(await run("whoami", "/user", "/fo", "csv", "/nh"))?.[0];
  // The user is named even if they are an administrator, because PostgreSQL drops that group from its own processes.
  const owners = [id === undefined ? userInfo().username : `*${id}`, ...PRIVILEGED];
  const grants = owners.flatMap((owner) => ["/grant:r", `${owner}:(OI)(CI)F`]);
  await run("icacls", folder, "/inheritance:r", ...grants);
}

async function run(name: string, ...words: string[]): Promise<string> {
  const options = { windowsHide: true, timeout: PROGRAM_MS_MAX };
  return (await promisify(execFile)(windowsProgram(name), words, options)).stdout;
}
