/** The port of an embedded PostgreSQL on a platform without Unix sockets. Its password and its certificate keep other users out. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:net";

import { AppError } from "../../base/errors.ts";
import { errorCode } from "../error-code.ts";

export const LOOPBACK = "127.0.0.1";
/** Below the ports that systems give to outgoing connections, which could take it during a restart. */
const PORTS = { first: 20_000, count: 10_000 };
const TRIES = 100;

/** The same for a directory whenever it is free, so that a database URL outlasts a restart. @throws AppError postgres_start_failed */
export async function freePortFor(directory: string): Promise<number> {
  for (let tries = 0; tries < TRIES; tries += 1) {
    const hash = createHash("sha256").update(`${tries} ${directory}`).digest();
    const port = PORTS.first + (hash.readUInt32BE() % PORTS.count);
    const probe = createServer((socket) => socket.destroy());
    try {
      await once(probe.listen({ host: LOOPBACK, port, exclusive: true }), "listening");
      await once(probe.close(), "close");
      return port;
    } catch {
      // It is in use, or Hyper-V has reserved it.
    }
  }
  throw new AppError(
    "postgres_start_failed",
    `The embedded PostgreSQL finds no free port on ${LOOPBACK}. Set DATABASE_URL to a PostgreSQL of your own.`,
  );
}

export async function isPortOpen(port: number): Promise<boolean> {
  const socket = connect({ host: LOOPBACK, port });
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    return errorCode(error) !== "ECONNREFUSED";
  } finally {
    socket.destroy();
  }
}
