/** Serves metrics for Prometheus, on a port of their own: a client that reads them must not be able to run jobs. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { isIPv4 } from "node:net";

import { METRICS_CONTENT_TYPE } from "./metrics-text.ts";

/** Enough for scrapers and manual requests. */
const CONNECTIONS_MAX = 50;

export interface ServeMetricsOptions {
  /** @default "127.0.0.1" */
  readonly host?: string | undefined;
  /** 0: any free one. */
  readonly port: number;
  /** Whether any free port will do when another program has this one. @default false */
  readonly isPortOptional?: boolean | undefined;
  /** Gives the text. */
  readonly collect: () => Promise<string> | string;
  /** Decides whether `GET /ready` answers 200 or 503, for readiness probes. Absent: there is no such path. */
  readonly isReady?: (() => boolean) | undefined;
  /** Called when `collect` fails; the scraper gets status 500. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

export interface MetricsServer {
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Answers `GET /metrics`. It does not keep the process alive, so a program exits when its worker has stopped or was refused.
 *
 * @throws the error of `listen`
 */
export async function serveMetrics(options: ServeMetricsOptions): Promise<MetricsServer> {
  const { host = "127.0.0.1", port, onError, isPortOptional = false } = options;
  const server = createServer((request, response) => {
    answer(request, response, { ...options, host }).catch((error: unknown) => {
      onError?.(error);
      if (!response.headersSent) response.writeHead(500);
      response.end();
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  try {
    await once(server.listen({ host, port }), "listening");
  } catch (error) {
    if (!isPortOptional || !isAddressInUse(error)) throw error;
    await once(server.listen({ host, port: 0 }), "listening");
  }
  server.unref().on("connection", (socket) => socket.unref());
  return { port: portOf(server), close: () => close(server) };
}

async function answer(
  { method, url = "", headers }: IncomingMessage,
  response: ServerResponse,
  { host, collect, isReady }: ServeMetricsOptions & { readonly host: string },
): Promise<void> {
  const isReading = method === "GET" || method === "HEAD";
  const [path] = url.split("?");
  if (isReading && path === "/ready" && isReady !== undefined) {
    return isReady() ? say(response, 200, "Ready.") : say(response, 503, "Not ready.");
  }
  if (!isReading || path !== "/metrics") {
    return say(response, 404, "Not found. Metrics are at /metrics.");
  }
  // With DNS rebinding, a web page could read these metrics through its visitor's browser. Such a request has the page's own name in its
  // `Host` header.
  const name = (headers.host ?? "localhost").replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");
  if (isLoopback(host) && !isLoopback(name)) {
    return say(response, 403, "Metrics on a loopback address answer only to loopback names.");
  }
  const text = await collect();
  response.writeHead(200, { "content-type": METRICS_CONTENT_TYPE, "cache-control": "no-store" });
  response.end(method === "HEAD" ? undefined : text);
}

function say(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8" });
  response.end(`${text}\n`);
}

function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."));
}

function isAddressInUse(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "EADDRINUSE";
}

function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("listening without a port");
  return address.port;
}

async function close(server: Server): Promise<void> {
  const closed = once(server, "close");
  server.close();
  server.closeAllConnections();
  await closed;
}
