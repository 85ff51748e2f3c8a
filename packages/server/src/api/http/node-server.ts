/** Node's HTTP or HTTPS server, with Baton's timeouts. */
import http, { type RequestListener, type Server } from "node:http";
import https from "node:https";

import { TUNNEL_PATH } from "@baton/sdk/internal";

import { HTTP_KEEP_ALIVE_MS, REQUEST_RECEIVE_MS_MAX } from "../../base/limits.ts";
import type { ServerTls } from "../server-tls.ts";

/**
 * A request that counts as an upgrade only if it is for the gRPC tunnel, or is a CONNECT. Once a server has an `upgrade` listener, Node
 * sends every request with an `Upgrade` header to that listener instead of the routes. Java's HTTP client offers `h2c` on ordinary
 * requests, which would then fail.
 */
class Request extends http.IncomingMessage {
  declare isUpgradeOffered: unknown;

  get upgrade(): unknown {
    return (
      this.isUpgradeOffered === true && (this.url === TUNNEL_PATH || this.method === "CONNECT")
    );
  }

  set upgrade(isOffered: unknown) {
    this.isUpgradeOffered = isOffered;
  }
}

/** @param receiveMsMax time limit for a request to arrive completely */
export function createNodeServer(
  handler: RequestListener,
  tls: ServerTls | undefined,
  receiveMsMax: number = REQUEST_RECEIVE_MS_MAX,
): Server {
  const options = {
    IncomingMessage: Request as typeof http.IncomingMessage,
    requireHostHeader: false,
    requestTimeout: receiveMsMax,
    keepAliveTimeout: HTTP_KEEP_ALIVE_MS,
    // Interval between checks for timeouts.
    connectionsCheckingInterval: Math.min(receiveMsMax, 10_000),
  };
  if (tls === undefined) return http.createServer(options, handler);
  const server = https.createServer(
    { ...options, ...tls.options, ALPNProtocols: ["http/1.1", "h2"] },
    handler,
  );
  tls.attach(server, "HTTP");
  return server;
}
