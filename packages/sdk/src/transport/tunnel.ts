/** Reaches a server by its URL. gRPC connects as always, also through a proxy, and the WebSocket takes the place of its TLS handshake. */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";

import { CallCredentials, ChannelCredentials, type experimental } from "@grpc/grpc-js";

import { BatonError } from "../base/errors.ts";
import { gatewayCause, type HeaderValues } from "../base/gateway.ts";
import { SDK } from "../base/version.ts";
import { encrypterOf, resolveTls, type TlsOptions } from "./client-tls.ts";
import { REFUSED_TUNNEL } from "./rpc-error.ts";
import { carry, socketPair, TUNNEL_OPTIONS, TUNNEL_PATH } from "./web-socket.ts";

const HANDSHAKE_MS_MAX = 10_000;

export interface TunnelOptions {
  /** Sent in the handshake, so that a proxy in front of several installations can route the connection. It cannot see the calls inside. */
  readonly namespace: string;
  readonly tls?: TlsOptions | boolean | undefined;
  readonly credentials?: unknown;
  /** Asked before each handshake. */
  readonly gatewayNow: () => HeaderValues;
}

/** @throws BatonError invalid_argument */
export function tunnelTo(
  address: string,
  options: TunnelOptions,
): { readonly server: string; readonly target: string; readonly credentials: ChannelCredentials } {
  // The message does not quote the address, which may contain a password.
  if (/[,@?#\s]/.test(address) || !URL.canParse(address))
    throw invalid("must be one URL such as https://baton.example.com, without user or query");
  if (options.credentials !== undefined)
    throw invalid("is a URL, which takes tls and no credentials");
  const url = new URL(address.replace(/\/*$/, TUNNEL_PATH));
  const tls = resolveTls(options.tls);
  const isSecure = url.protocol === "https:";
  if (tls !== undefined && !isSecure)
    throw invalid("must begin with https, because TLS is configured");
  const encrypt = isSecure
    ? encrypterOf(tls ?? {}, url.hostname.replaceAll(/[[\]]/g, ""))
    : undefined;
  const server = `${url.hostname}:${url.port || (isSecure ? 443 : 80)}`;
  return {
    server,
    target: `dns:${server}`,
    credentials: new TunnelCredentials((socket) => open(url, options, encrypt?.(socket) ?? socket)),
  };
}

export class TunnelCredentials extends ChannelCredentials {
  readonly #open: (socket: Socket) => Promise<Socket>;

  constructor(opener: (socket: Socket) => Promise<Socket>) {
    super();
    this.#open = opener;
  }

  _isSecure(): boolean {
    return false;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    // gRPC lets a handshake go on after its channel was closed. With a silent proxy, that would keep a worker past its deadline.
    let opening: Socket | undefined;
    let isDestroyed = false;
    return {
      connect: async (socket) => {
        if (isDestroyed) throw new Error("the channel was closed");
        opening = socket;
        try {
          return { socket: await this.#open(socket), secure: false };
        } finally {
          opening = undefined;
        }
      },
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => {
        isDestroyed = true;
        opening?.destroy();
      },
    };
  }
}

async function open(url: URL, options: TunnelOptions, outer: Socket): Promise<Socket> {
  outer.on("error", () => undefined).unref();
  const { WebSocket } = await import("ws");
  const [near, far] = await socketPair();
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise((resolve, reject) => {
      if (outer.destroyed) throw outer.errored ?? new Error("the connection was closed at once");
      timer = setTimeout(reject, HANDSHAKE_MS_MAX, new Error("the WebSocket handshake timed out"));
      const webSocket = new WebSocket(url.href.replace("http", "ws"), {
        ...TUNNEL_OPTIONS,
        headers: {
          ...options.gatewayNow(),
          "user-agent": SDK,
          "baton-namespace": options.namespace,
        },
        createConnection: () => outer,
      });
      webSocket.on("error", reject);
      webSocket.once("unexpected-response", (_, response) => reject(refusalOf(response)));
      webSocket.once("open", () => {
        carry(far, webSocket);
        far.once("close", () => outer.end());
        resolve(near);
      });
    });
  } catch (error) {
    for (const socket of [outer, near, far]) socket.destroy();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

function refusalOf({ statusCode: status = 0, headers }: IncomingMessage): Error {
  const told = headers["baton-refusal"];
  if (typeof told === "string") return new Error(`${REFUSED_TUNNEL}: ${told}`);
  if (status >= 500 || status === 429 || status === 408)
    return new Error(`HTTP ${status}: no server is ready behind this URL`);
  // This error is retried, because proxies also answer 404 while a deployment replaces their servers.
  const cause = gatewayCause(status, headers.location) ?? "check its scheme and path";
  return new Error(`HTTP ${status} in place of a WebSocket; ${cause}`);
}

function invalid(problem: string): BatonError {
  return new BatonError("invalid_argument", `address ${problem}`, { option: "address" });
}
