/** The APIs of an embedded server, on private sockets. */
import { once } from "node:events";
import type { Server } from "node:http";

import { listenPrivately } from "@baton/sdk/internal";
import type { FastifyInstance } from "fastify";

import { createNodeServer } from "../api/http/node-server.ts";
import type { Entrance } from "../app/entrance.ts";
import type { Startup } from "./startup.ts";

/** Callers on a socket have no address, and count as local ones. */
const LOOPBACK = "127.0.0.1";

export function localEntrance(entrance: Entrance): Entrance {
  return {
    ...entrance,
    enter: (request) =>
      entrance.enter({ ...request, from: { ...request.from, address: LOOPBACK } }),
  };
}

/** The routes are loaded at the first request: many applications never need their time and memory. */
export async function serveHttpOnDemand(
  { logger, shutdown }: Pick<Startup, "logger" | "shutdown">,
  socket: string,
  load: (server: Server) => Promise<{ readonly http: FastifyInstance }>,
): Promise<void> {
  let loading: ReturnType<typeof load> | undefined;
  const server = createNodeServer((request, response) => {
    (loading ??= load(server)).then(
      ({ http }) => http.routing(request, response),
      (error: unknown) => {
        logger.error({ err: error }, "cannot load the HTTP API");
        response.destroy();
      },
    );
  }, undefined);
  server.on("connection", (one) =>
    Object.defineProperty(one, "remoteAddress", { value: LOOPBACK }),
  );
  await listenPrivately(server, socket);
  shutdown.add("HTTP", async () => {
    const closed = once(server.close(), "close");
    if (loading === undefined) server.closeAllConnections();
    else await (await loading).http.close();
    await closed;
  });
}
