/**
 * Leader election among the processes of one host, without file locks, which Node lacks.
 *
 * Each candidate listens on a socket of its own. The leader is the target of the link `term-N` with the highest N. If that refuses
 * connections, its process has ended, and the candidate that creates the next link succeeds it. The highest link is never removed,
 * so a candidate that was suspended, and then creates a lower one, sees that it has lost. Port files get hard links, which need no
 * privilege on Windows.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { link as hardLink, readdir, readlink, rm, symlink } from "node:fs/promises";
import type { Server } from "node:net";

import {
  connectPrivately,
  isPortFile,
  listenPrivately,
  originalOfPortFile,
  socketFile,
  type Platform,
} from "@baton/sdk/internal";

import { errorCode } from "../db/error-code.ts";

export interface Election {
  readonly isWon: boolean;
  /** The leader's socket, and the link to it. */
  readonly socket: string;
  readonly link: string;
}

/** @param candidate listens from now on; a leader must not close it while it uses the directory */
export async function elect(
  directory: string,
  candidate: Server,
  platform?: Platform,
): Promise<Election> {
  const own = socketFile(directory, randomBytes(6).toString("hex"), platform);
  const linkOf = (term: number): string => socketFile(directory, `term-${term}`, platform);
  await listenPrivately(candidate, own);
  for (;;) {
    const term = Math.max(0, ...(await termsIn(directory)));
    const link = linkOf(term);
    const socket = await targetOf(link);
    if (socket === own) {
      const former = linkOf(term - 1);
      for (const file of [await targetOf(former), former]) await rm(file, { force: true });
    }
    if (socket === own || (await isListening(socket)))
      return { isWon: socket === own, socket, link };
    await (isPortFile(own) ? hardLink : symlink)(own, linkOf(term + 1)).catch((error: unknown) => {
      if (errorCode(error) !== "EEXIST") throw error;
    });
  }
}

async function termsIn(directory: string): Promise<readonly number[]> {
  const names = await readdir(directory);
  return names.flatMap((name) => /^term-(\d+)(?:\.port)?$/.exec(name)?.[1] ?? []).map(Number);
}

async function targetOf(link: string): Promise<string> {
  try {
    return isPortFile(link) ? originalOfPortFile(link) : await readlink(link);
  } catch {
    return link;
  }
}

async function isListening(file: string): Promise<boolean> {
  const socket = connectPrivately(file);
  try {
    await once(socket, "connect");
    if (!isPortFile(file)) return true;
    // After a crash, another program can have the port, and then fails the handshake. A busy or suspended leader only lets it time out.
    return await once(socket, "secureConnect").then(
      () => true,
      (error: unknown) => errorCode(error) === "ETIMEDOUT",
    );
  } catch (error) {
    return errorCode(error) !== "ENOENT" && errorCode(error) !== "ECONNREFUSED";
  } finally {
    socket.destroy();
  }
}
