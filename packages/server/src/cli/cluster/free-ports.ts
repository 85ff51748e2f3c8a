/** Ports for processes that are started again on the same ones. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Server } from "node:net";

/**
 * Below the ports that systems give to connections that go out (from 32768 on Linux, from 49152 elsewhere): otherwise one of
 * those may sit on the port of a server that was killed when it starts again.
 */
const FIRST = 20_000;
const COUNT = 12_000;
const TRIES_MAX = 1_000;

/** Ports of loopback that nothing listens on. While this process lives, no process gets one of them from this function again. */
export async function freePorts(count: number): Promise<number[]> {
  const holders: (readonly [number, Server])[] = [];
  for (let tries = 0; holders.length < count && tries < TRIES_MAX; tries += 1) {
    const port = FIRST + Math.floor(Math.random() * COUNT);
    const holder = (await reserve(port)) ? await hold(port) : undefined;
    if (holder !== undefined) holders.push([port, holder]);
  }
  await Promise.all(
    holders.map(async ([, holder]) => {
      holder.close();
      await once(holder, "close");
    }),
  );
  if (holders.length < count) throw new Error(`Found no ${count} free ports from ${FIRST} on.`);
  return holders.map(([port]) => port);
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

/** @returns undefined when something listens there */
async function hold(port: number): Promise<Server | undefined> {
  const holder = createServer().listen({ host: "127.0.0.1", port });
  return once(holder, "listening").then(
    () => holder,
    () => undefined,
  );
}
