import { createHash } from "node:crypto";
import { lchown, lstat, mkdir, mkdtemp, readlink, rm, symlink } from "node:fs/promises";
import os from "node:os";
import path from "node:path";

import type { Platform } from "@baton/sdk/internal";

import { errorCode } from "../error-code.ts";
import type { Account } from "./account.ts";

const SOCKET_FILE = ".s.PGSQL.5432";

/**
 * Finds or makes the directory of the socket: `socket` in the data directory, or, where that path cannot hold a
 * socket, a directory below /tmp that `socket` links to. Private, because every user who may enter may try passwords.
 *
 * @param directory the data directory, absolute
 * @param account who must be able to make the socket in it; `undefined`: this process's own user
 */
export async function socketDirectoryOf(
  directory: string,
  account: Account | undefined,
  platform: Platform,
): Promise<string> {
  const inside = path.join(directory, "socket");
  if (!canHoldSocket(inside, platform)) return linkedDirectory(inside, account, platform);
  await mkdir(inside, { recursive: true, mode: 0o700 });
  await giveTo(inside, account);
  return inside;
}

async function linkedDirectory(
  link: string,
  account: Account | undefined,
  platform: Platform,
): Promise<string> {
  const parent = canHoldSocket(path.join(os.tmpdir(), "baton-01234567-abcdef"), platform)
    ? os.tmpdir()
    : "/tmp";
  // Names the place, so that a copy of the data directory does not share the socket of the original.
  const place = createHash("sha256").update(link).digest("hex").slice(0, 8);
  const prefix = `baton-${place}-`;

  if (await exists(link)) {
    const present = await readlink(link).catch(() => "");
    // The link counts whatever its parent is. Otherwise a process with another TMPDIR would miss the running server, and stop it as hung.
    if (path.basename(present).startsWith(prefix) && (await isPrivate(present, account)))
      return present;
    await rm(link, { recursive: true, force: true });
  }
  // A random name, so that nobody can have made it first.
  const made = await mkdtemp(path.join(parent, prefix));
  await giveTo(made, account);
  await symlink(made, link).catch(async (error: unknown) => {
    await rm(made, { recursive: true });
    // Another Baton that starts at the same time was faster.
    if (errorCode(error) !== "EEXIST") throw error;
  });
  return readlink(link);
}

function canHoldSocket(directory: string, platform: Platform): boolean {
  // PostgreSQL and libpq would read it as a list of directories.
  if (platform.hasUnixSockets && directory.includes(",")) return false;
  return Buffer.byteLength(path.join(directory, SOCKET_FILE)) <= platform.socketPathBytesMax;
}

async function isPrivate(directory: string, account: Account | undefined): Promise<boolean> {
  const entry = await lstat(directory).catch(() => undefined);
  const owner = account?.uid ?? process.getuid?.();
  return (
    entry !== undefined && entry.isDirectory() && entry.uid === owner && (entry.mode & 0o077) === 0
  );
}

/** Gives a directory to the account. A link in its place is left alone: it could lead anywhere. */
async function giveTo(directory: string, account: Account | undefined): Promise<void> {
  if (account === undefined || !(await lstat(directory)).isDirectory()) return;
  await lchown(directory, account.uid, account.gid);
}

export async function exists(name: string): Promise<boolean> {
  return lstat(name).then(
    () => true,
    () => false,
  );
}
