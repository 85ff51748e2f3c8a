/**
 * Leader election among the processes of one host, without file locks, which Node lacks.
 *
 * Each candidate listens on a socket of its own. The leader is the target of the link `term-N` with the highest N. If that refuses
 * connections, its process has ended, and the candidate that creates the next link succeeds it. The highest link is never removed,
 * so a candidate that was suspended, and then creates a lower one, sees that it has lost.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readdir, readlink, rm, symlink } from "node:fs/promises";
import { connect, type Server } from "node:net";
import path from "node:path";

import { errorCode } from "../db/error-code.ts";

export interface Election {
  readonly isWon: boolean;
  /** The leader's socket, and the link to it. */
  readonly socket: string;
  readonly link: string;
}

/** @param candidate listens from now on; a leader must not close it while it uses the directory */
export async function elect(directory: string, candidate: Server): Promise<Election> {
  const own = path.join(directory, randomBytes(6).toString("hex"));
  const linkOf = (term: number): string => path.join(directory, `term-${term}`);
  await once(candidate.listen(own), "listening");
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
    await symlink(own, linkOf(term + 1)).catch((error: unknown) => {
      if (errorCode(error) !== "EEXIST") throw error;
    });
  }
}

async function termsIn(directory: string): Promise<readonly number[]> {
  const names = await readdir(directory);
  return names.flatMap((name) => /^term-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
}

function targetOf(link: string): Promise<string> {
  return readlink(link).catch(() => link);
}

async function isListening(file: string): Promise<boolean> {
  const socket = connect(file);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    return errorCode(error) !== "ENOENT" && errorCode(error) !== "ECONNREFUSED";
  } finally {
    socket.destroy();
  }
}
