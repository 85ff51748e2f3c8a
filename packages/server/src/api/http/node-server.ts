/** Node's HTTP or HTTPS server, with Baton's timeouts. */
import http, { type RequestListener, type Server } from "node:http";
import https from "node:https";

import { HTTP_KEEP_ALIVE_MS, REQUEST_RECEIVE_MS_MAX } from "../../base/limits.ts";
import type { ServerTls } from "../server-tls.ts";

/** @param receiveMsMax time limit for a request to arrive completely */
export function createNodeServer(
  handler: RequestListener,
  tls: ServerTls | undefined,
  receiveMsMax: number = REQUEST_RECEIVE_MS_MAX,
): Server {
  const options = {
    requireHostHeader: false,
    requestTimeout: receiveMsMax,
    keepAliveTimeout: HTTP_KEEP_ALIVE_MS,
    // Interval between checks for timeouts.
    connectionsCheckingInterval: Math.min(receiveMsMax, 10_000),
  };
  if (tls === undefined) return http.createServer(options, handler);
  const server = https.createServer({ ...options, ...tls.options }, handler);
  tls.attach(server, "HTTP");
  return server;
}
