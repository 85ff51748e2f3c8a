/** The directory of an embedded server's sockets. Its permissions keep other users of the host out. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { lstat, lutimes, mkdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { AppError } from "../base/errors.ts";
import { socketsIn } from "./protocol.ts";

/** A socket's path has at most 103 bytes on macOS, and the names below this directory take 26. */
const PARENT_BYTES_MAX = 77;

/** In the order of preference. Containers with a read-only root still have /dev/shm. */
function parents(): readonly string[] {
  return [...new Set([tmpdir(), "/tmp", "/dev/shm"])]
    .map((folder) => path.resolve(folder, `baton-embed-${process.getuid?.()}`))
    .filter((parent) => Buffer.byteLength(parent) <= PARENT_BYTES_MAX);
}

/**
 * Makes the directory that all processes of this user get for one identity.
 *
 * @param earlier the result of an earlier call, which is used again
 * @throws AppError invalid_config
 */
export async function privateDirectory(identity: unknown, earlier?: string): Promise<string> {
  const name = createHash("sha256").update(JSON.stringify(identity)).digest("hex").slice(0, 12);
  const candidates = earlier ? [earlier] : parents().map((parent) => path.join(parent, name));
  for (const directory of candidates) {
    if ((await makePrivate(path.dirname(directory))) && (await makePrivate(directory)))
      return directory;
  }
  throw new AppError(
    "invalid_config",
    `The embedded server needs a directory that only this user can open, and cannot make ${candidates.join(" or ")}. ` +
      "Set TMPDIR to a writable directory. On Windows, run a separate server and set BATON_ADDRESS.",
  );
}

/** Another user may have made it first. */
async function makePrivate(directory: string): Promise<boolean> {
  await mkdir(directory, { mode: 0o700 }).catch(() => undefined);
  const entry = await lstat(directory).catch(() => undefined);
  return entry?.isDirectory() === true && entry.uid === process.getuid?.() && !(entry.mode & 0o077);
}

/** Keeps cleaners of temporary files away. @returns false if one of the files is gone */
export async function touch(files: readonly string[]): Promise<boolean> {
  const now = new Date();
  const results = await Promise.allSettled(files.map((file) => lutimes(file, now, now)));
  return results.every(({ status }) => status === "fulfilled");
}

/** The addresses of this user's embedded servers. A killed one is listed until its next start. */
export function embeddedAddresses(): readonly string[] {
  return parents()
    .flatMap((parent) => namesIn(parent).map((name) => socketsIn(path.join(parent, name)).grpc))
    .filter((socket) => existsSync(socket))
    .map((socket) => `unix:${socket}`);
}

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}
