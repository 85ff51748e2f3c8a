/** The APIs of an embedded server, on private sockets. */
import { once } from "node:events";
import type { Server } from "node:http";

import { listenPrivately } from "@baton/sdk/internal";
import {
  ServerCredentials,
  type ConnectionInjector,
  type Server as GrpcServer,
} from "@grpc/grpc-js";
import type { FastifyInstance } from "fastify";

import { createNodeServer } from "../api/http/node-server.ts";
import type { Entrance } from "../app/entrance.ts";
import type { Operations } from "../app/operations.ts";
import { AppError } from "../base/errors.ts";
import { isForeignPeer, type ForeignGuests } from "../embed/foreign-guests.ts";
import type { Startup } from "./startup.ts";

/** Callers on a socket have no address, and count as local ones. */
const LOOPBACK = "127.0.0.1";

/** Treats all callers as local, and refuses encryption to replicas with other secrets keys (see embed/foreign-guests.ts). */
export function localEntrance(entrance: Entrance): Entrance {
  return {
    ...entrance,
    enter: (request) => {
      const entered = entrance.enter({ ...request, from: { ...request.from, address: LOOPBACK } });
      if (!isForeignPeer(request.from?.peer)) return entered;
      return entered instanceof Promise
        ? entered.then(withoutEncryption)
        : withoutEncryption(entered);
    },
  };
}

/** Operations are cached for each caller, and copying them would slow down every submit. */
const restricted = new WeakMap<Operations, Operations>();

function withoutEncryption(operations: Operations): Operations {
  const own = restricted.get(operations) ?? {
    ...operations,
    secretPut: refuseEncryption,
    secretKeyRotate: refuseEncryption,
    channelApply: refuseEncryption,
  };
  restricted.set(operations, own);
  return own;
}

function refuseEncryption(): Promise<never> {
  const message =
    "Cannot encrypt secrets or channels: this replica forwards to a server with another BATON_SECRETS_KEY, and could not decrypt them later. " +
    "Give all applications of this database the same keys, or raise serversMax so that this replica runs its own server.";
  return Promise.reject(new AppError("secret_key_missing", message));
}

/** Serves gRPC to forwarding replicas whose secrets keys this server lacks. */
export function serveForeignGrpc(guests: ForeignGuests, server: GrpcServer): void {
  let injector: ConnectionInjector | undefined;
  guests.serve("grpc", (socket) => {
    injector ??= server.createConnectionInjector(ServerCredentials.createInsecure());
    injector.injectConnection(socket);
  });
}

/** The routes are loaded at the first request: many applications never need their time and memory. */
export async function serveHttpOnDemand(
  { logger, shutdown, foreignGuests }: Pick<Startup, "logger" | "shutdown" | "foreignGuests">,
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
  foreignGuests?.serve("http", (one) => server.emit("connection", one));
  shutdown.add("HTTP", async () => {
    foreignGuests?.close();
    const closed = once(server.close(), "close");
    if (loading === undefined) server.closeAllConnections();
    else await (await loading).http.close();
    await closed;
  });
}
