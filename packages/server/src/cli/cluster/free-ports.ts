/** Ports for processes that are started again on the same ones. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

/**
 * Below the ports that systems give to connections that go out (from 32768 on Linux, from 49152 elsewhere): otherwise one of
 * those may sit on the port of a server that was killed when it starts again.
 */
const FIRST = 20_000;
const COUNT = 12_000;
const TRIES_MAX = 1_000;

/** Ports of loopback that nothing listens on. While this process lives, no process gets one of them from this function again. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count && tries < TRIES_MAX; tries += 1) {
    const port = FIRST + Math.floor(Math.random() * COUNT);
    if ((await reserve(port)) && (await canListen(port))) ports.push(port);
  }
  if (ports.length < count) throw new Error(`Found no ${count} free ports from ${FIRST} on.`);
  return ports;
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
