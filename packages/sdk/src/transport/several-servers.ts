/**
 * Addresses of several servers as one target of gRPC. A channel connects to one of them, and to another one when it is gone.
 * The order is random, so that many workers spread over the servers.
 */
import { lookup } from "node:dns/promises";

import { type ChannelOptions, experimental, Metadata, status as Rpc } from "@grpc/grpc-js";

import { brand } from "../base/brand.ts";
import { trusted } from "../base/trusted.ts";
import { isPortFile, readPortFile } from "../platform/private-socket.ts";

const SCHEME = "baton";

/** Option of a channel: `host:port` of a server that is tried last, as it has sent the worker away. */
export const AVOIDED_SERVER = "baton.avoided_server";

/** Option of a channel: its {@link ServerSwitch}. The prefix lets channels still share their connections. */
export const SERVER_SWITCH = `${experimental.SUBCHANNEL_ARGS_EXCLUDE_KEY_PREFIX}.baton_server_switch`;

/** Option of a channel: its {@link Proxies}. */
export const PROXIES = `${experimental.SUBCHANNEL_ARGS_EXCLUDE_KEY_PREFIX}.baton_proxies`;

/** The proxy for `host:port`, if that server has one. See proxy-channel.ts. */
export type Proxies = (server: string) => URL | undefined;

/** Moves a channel away from a server that is connected, but cannot serve. gRPC itself moves only when a connection breaks. */
export class ServerSwitch {
  static {
    brand(this, "ServerSwitch");
  }

  /** Takes the server in the form of `getPeer()`. Set by the channel's resolver; does nothing with one address. */
  leave: (server: string) => void = () => undefined;
}

/** The target for `host:port`, or for several separated by commas. */
export function grpcTarget(address: string): string {
  return address.includes(",") ? ownTarget(address) : address;
}

/** A target for the resolver of this file, also with one server. */
export function ownTarget(address: string): string {
  register();
  return `${SCHEME}:${address}`;
}

export function portFileTarget(file: string): string {
  return ownTarget(encodeURIComponent(file));
}

let isRegistered = false;

function register(): void {
  if (isRegistered) return;
  isRegistered = true;
  experimental.registerResolver(SCHEME, SeveralServers);
}

/**
 * Minimum interval between two name resolutions. gRPC asks for a new one as soon as it has failed to connect to every address. While all
 * servers are down, that would be a busy loop.
 */
const RESOLUTION_INTERVAL_MS = 1_000;

class SeveralServers implements experimental.Resolver {
  readonly #servers: readonly string[];
  readonly #listener: experimental.ResolverListener;
  readonly #avoided: unknown;
  readonly #proxies: Proxies | undefined;
  /** A server to omit from the next address list. The channel stays connected to it until another server answers. */
  #left: string | undefined;
  #current: object | undefined;
  #rest: NodeJS.Timeout | undefined;
  /** Whether gRPC has asked for a resolution during the current interval. */
  #isWanted = false;

  constructor(
    target: experimental.GrpcUri,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    this.#servers = target.path.split(",");
    this.#listener = listener;
    this.#avoided = options[AVOIDED_SERVER];
    this.#proxies = trusted(options[PROXIES]);
    const serverSwitch: unknown = options[SERVER_SWITCH];
    if (serverSwitch instanceof ServerSwitch) {
      serverSwitch.leave = (server) => {
        this.#left = server;
        this.updateResolution();
      };
    }
  }

  /** With TLS, the name that all certificates must have. */
  static getDefaultAuthority(target: experimental.GrpcUri): string {
    return isPortFile(target.path) ? "localhost" : (target.path.split(",")[0] ?? "");
  }

  updateResolution(): void {
    if (this.#rest !== undefined) {
      this.#isWanted = true;
      return;
    }
    this.#isWanted = false;
    this.#rest = setTimeout(() => {
      this.#rest = undefined;
      if (this.#isWanted) this.updateResolution();
    }, RESOLUTION_INTERVAL_MS).unref();
    const current = {};
    this.#current = current;
    const found = this.#servers.map((server) =>
      endpointOf(server, this.#proxies?.(server) !== undefined),
    );
    void Promise.allSettled(found).then((results) => {
      // The resolver was destroyed meanwhile, or a newer resolution has begun.
      if (this.#current !== current) return;
      this.#current = undefined;
      const endpoints = results.flatMap((result) =>
        result.status === "fulfilled" ? [result.value] : [],
      );
      let others = endpoints.filter((endpoint) => !hasAddress(endpoint, this.#left));
      // Behind a proxy, `getPeer()` names the proxy, so the failing server is unknown. Each failure omits a random server until it hits
      // that one.
      if (this.#proxies && this.#left !== undefined && others.length === endpoints.length)
        others = inRandomOrder(endpoints, undefined).slice(1);
      this.#left = undefined;
      this.#listener(
        endpoints.length > 0
          ? experimental.statusOrFromValue(
              inRandomOrder(others.length > 0 ? others : endpoints, this.#avoided),
            )
          : this.#notFound(),
        {},
        null,
        "",
      );
    });
  }

  destroy(): void {
    clearTimeout(this.#rest);
    this.#rest = undefined;
    this.#isWanted = false;
    this.#current = undefined;
  }

  #notFound(): experimental.StatusOr<experimental.Endpoint[]> {
    return experimental.statusOrFromError({
      code: Rpc.UNAVAILABLE,
      details: this.#servers.some(isPortFile)
        ? "no server listens there"
        : `Name resolution failed for ${this.#servers.join(",")}`,
      metadata: new Metadata(),
    });
  }
}

/** Shuffles servers, and puts the one last whose address is `avoided`, in the form of `getPeer()`. */
export function inRandomOrder(
  endpoints: readonly experimental.Endpoint[],
  avoided: unknown,
): experimental.Endpoint[] {
  return endpoints
    .map((endpoint) => ({ endpoint, place: hasAddress(endpoint, avoided) ? 1 : Math.random() }))
    .sort((left, right) => left.place - right.place)
    .map(({ endpoint }) => endpoint);
}

function hasAddress({ addresses }: experimental.Endpoint, peer: unknown): boolean {
  return addresses.some((address) => experimental.subchannelAddressToString(address) === peer);
}

async function endpointOf(server: string, isProxied: boolean): Promise<experimental.Endpoint> {
  if (isPortFile(server)) {
    const { host, port } = readPortFile(decodeURIComponent(server));
    return { addresses: [{ host, port }] };
  }
  const colon = server.lastIndexOf(":");
  const host = server.slice(0, colon).replace(/^\[|\]$/g, "");
  const port = Number(server.slice(colon + 1));
  // The proxy resolves the name, which this host may not know.
  if (isProxied) return { addresses: [{ host, port }] };
  const found = await lookup(host, { all: true });
  return { addresses: found.map(({ address }) => ({ host: address, port })) };
}
