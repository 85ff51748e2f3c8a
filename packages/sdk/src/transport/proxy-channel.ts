/**
 * Lets a gRPC channel use the routes of `proxy-rules.ts`.
 *
 * grpc-js opens its TCP connection itself, and lets only the credentials replace that socket afterwards. So the channel's resolver
 * gives grpc-js a placeholder for each server: a listener on loopback that carries no data. The credentials recognise the server by the
 * placeholder's port, close that socket, and open the real one. A server that has been reached directly needs no placeholder.
 */
import { once } from "node:events";
import { createServer } from "node:net";

import { ChannelCredentials, type ClientOptions, type experimental } from "@grpc/grpc-js";

import { DIRECT, routesTo, type Route } from "./proxy-rules.ts";
import { openByFirstRoute } from "./proxy-socket.ts";
import { PLACEHOLDER_OF, ownTarget } from "./several-servers.ts";

interface Channel {
  readonly target: string;
  readonly credentials: ChannelCredentials;
  readonly channelOptions: Partial<ClientOptions>;
}

type RoutesByServer = ReadonlyMap<string, readonly Route[]>;

/** The port of each server's placeholder. All channels share them, and they keep no process alive. */
const placeholders = new Map<string, Promise<number>>();
const serversByPort = new Map<number | undefined, string>();
/** While such a server restarts, its clients must not move to a proxy that is meant for the internet. */
const reachedDirectly = new Set<string>();

/** @param servers each is `host:port` @throws BatonError invalid_argument */
export function withProxy(
  channel: Channel,
  servers: readonly string[],
  option: string | false | undefined,
): Channel {
  const routes: RoutesByServer = new Map(
    servers.map((server) => [server, routesTo(server.replace(/:\d+$/, ""), option)]),
  );
  if ([...routes.values()].flat().every((route) => route === DIRECT)) return channel;
  const placeholderOf = (server: string): Promise<number> | undefined => {
    const [first, second] = routes.get(server) ?? [];
    const isDirect = first === DIRECT && (second === undefined || reachedDirectly.has(server));
    return isDirect ? undefined : placeholderFor(server);
  };
  return {
    target: ownTarget(servers.join(",")),
    credentials: new RoutingCredentials(channel.credentials, routes),
    channelOptions: { ...channel.channelOptions, [PLACEHOLDER_OF]: placeholderOf },
  };
}

function placeholderFor(server: string): Promise<number> {
  const port = placeholders.get(server) ?? listen(server);
  placeholders.set(server, port);
  return port;
}

async function listen(server: string): Promise<number> {
  const listener = createServer((socket) =>
    socket
      .on("error", () => undefined)
      .unref()
      .resume(),
  );
  try {
    await once(listener.listen({ host: "127.0.0.1", port: 0, exclusive: true }), "listening");
  } catch (error) {
    placeholders.delete(server);
    throw error;
  }
  const port = Number(Reflect.get(Object(listener.unref().address()), "port"));
  serversByPort.set(port, server);
  return port;
}

/* oxlint-disable no-underscore-dangle -- grpc-js names these methods. */
class RoutingCredentials extends ChannelCredentials {
  readonly #inner: ChannelCredentials;
  readonly #routes: RoutesByServer;

  constructor(inner: ChannelCredentials, routes: RoutesByServer) {
    super();
    this.#inner = inner;
    this.#routes = routes;
  }

  _isSecure(): boolean {
    return this.#inner._isSecure();
  }

  _equals(other: ChannelCredentials): boolean {
    return (
      #inner in other &&
      this.#inner._equals(other.#inner) &&
      JSON.stringify([...this.#routes]) === JSON.stringify([...other.#routes])
    );
  }

  _createSecureConnector(
    ...parameters: Parameters<ChannelCredentials["_createSecureConnector"]>
  ): experimental.SecureConnector {
    const inner = this.#inner._createSecureConnector(...parameters);
    const closing = new AbortController();
    return {
      connect: async (socket) => {
        const server = socket.remoteAddress === "127.0.0.1" && serversByPort.get(socket.remotePort);
        if (!server) return inner.connect(socket);
        socket.destroy();
        const routes = this.#routes.get(server) ?? [DIRECT];
        const { route, opened } = await openByFirstRoute({
          server,
          routes: routes[0] === DIRECT && reachedDirectly.has(server) ? [DIRECT] : routes,
          handshake: (real) => inner.connect(real),
          signal: closing.signal,
        });
        if (route === DIRECT) reachedDirectly.add(server);
        return opened;
      },
      waitForReady: () => inner.waitForReady(),
      getCallCredentials: () => inner.getCallCredentials(),
      destroy: () => {
        closing.abort();
        inner.destroy();
      },
    };
  }
}
