/** Ports for processes that are started again on the same ones. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

/**
 * Below the ephemeral ports (from 32768 on Linux, from 49152 elsewhere). Otherwise an outgoing connection could take the port of a killed
 * server before it restarts.
 */
const FIRST = 20_000;
const COUNT = 12_000;
const TRIES_MAX = 1_000;

/** A port of loopback that nothing listens on. While this process lives, no process gets it from this function again. */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const port = FIRST + Math.floor(Math.random() * COUNT);
    if ((await reserve(port)) && (await canListen(port))) return port;
  }
  throw new Error(`Found no free port from ${FIRST} on.`);
}

/** Several ports of {@link freePort}, all different. */
export function freePorts(count: number): Promise<number[]> {
  return Array.fromAsync({ length: count }, () => freePort());
}

/** Binds the UDP port of the same number, which stays taken while a server is down and its TCP port is free. */
async function reserve(port: number): Promise<boolean> {
  const socket = createSocket("udp4").unref();
  try {
    await once(socket.bind(port, "127.0.0.1"), "listening");
    return true;
  } catch {
    socket.close();
    return false;
  }
}

async function canListen(port: number): Promise<boolean> {
  const server = createServer().listen({ host: "127.0.0.1", port });
  try {
    await once(server, "listening");
  } catch {
    return false;
  }
  await once(server.close(), "close");
  return true;
}
