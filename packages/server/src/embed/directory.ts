/** The directory of an embedded server's sockets. Its permissions keep other users of the host out. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { lutimes } from "node:fs/promises";
import path from "node:path";

import { addressOfSocket, PLATFORM } from "@baton/sdk/internal";

import { AppError } from "../base/errors.ts";
import { makePrivateFolder } from "../base/host/private-folder.ts";
import { socketsIn } from "./protocol.ts";

/** A socket's path has at most 103 bytes on macOS, and the names below this directory take 26. */
const PARENT_BYTES_MAX = 77;

/** In the order of preference. */
function parents(): readonly string[] {
  return PLATFORM.socketFolders()
    .map((folder) => path.resolve(folder, `baton-embed-${process.getuid?.() ?? "user"}`))
    .filter((parent) => !PLATFORM.hasUnixSockets || Buffer.byteLength(parent) <= PARENT_BYTES_MAX);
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
    if ((await makePrivateFolder(path.dirname(directory))) && (await makePrivateFolder(directory)))
      return directory;
  }
  throw new AppError(
    "invalid_config",
    `The embedded server needs a directory that only this user can open, and cannot make ${candidates.join(" or ")}. ` +
      `Set ${PLATFORM.hasUnixSockets ? "TMPDIR" : "USERPROFILE"} to a writable directory.`,
  );
}

/** Updates the times of the files, so that cleaners of temporary folders keep them. @returns false if one of the files is gone */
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
    .map(addressOfSocket);
}

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}
