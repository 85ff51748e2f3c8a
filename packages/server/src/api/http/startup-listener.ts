/** Answers on the HTTP port until the API is ready, so that a liveness probe does not kill the server during a long migration. */
import { once } from "node:events";
import type { RequestListener, ServerResponse } from "node:http";

import { AppError } from "../../base/errors.ts";
import type { Config } from "../../config/config.ts";
import { asAddressInUse, METRICS_PORT_DEFAULT } from "../ports.ts";
import type { ServerTls } from "../server-tls.ts";
import { conductorHealth, PLAIN_TEXT } from "./health.ts";
import { createNodeServer } from "./node-server.ts";
import { pathOf, problemJson, RETRY_AFTER_SECONDS } from "./problem.ts";
import { refuseTunnel } from "./tunnel.ts";

/** A script may call as soon as `/health` answers. Its requests wait this long for the start, and then get 503. */
const HOLD_MS = 10_000;
const HELD_MAX = 1_000;

/** Frees the port at once. @param api serves the requests that have waited; without it they are dropped */
export type FreePort = (api?: RequestListener) => void;

/** @throws AppError address_in_use */
export async function listenDuringStartup(
  { host, httpPort, metricsPort, compatibility, platformPort = httpPort }: Config,
  tls: ServerTls | undefined,
): Promise<FreePort> {
  const freeOwn = await listenAt(host, httpPort, tls);
  // If the platform's port is also that of HTTP, metrics or compatibility gRPC, no second listener may take it. Those ports are opened
  // before this listener ends.
  if (
    [httpPort, metricsPort ?? METRICS_PORT_DEFAULT, compatibility.grpcPort].includes(platformPort)
  )
    return freeOwn;
  // Hosting platforms kill a process that does not listen on PORT. If another program has that port, the API logs a warning later.
  const freePlatform = await listenAt(host, platformPort, tls).catch(() => undefined);
  return (api) => {
    freeOwn(api);
    freePlatform?.(api);
  };
}

async function listenAt(host: string, port: number, tls: ServerTls | undefined): Promise<FreePort> {
  const held = new Map<ServerResponse, NodeJS.Timeout>();
  const server = createNodeServer((request, response) => {
    const path = pathOf(request.url ?? "");
    response.setHeader("connection", "close");
    if (path === "/health" || path === "/ready" || held.size >= HELD_MAX)
      return answer(path, response);
    held.set(response, setTimeout(answer, HOLD_MS, path, response));
    response.on("close", () => {
      clearTimeout(held.get(response));
      held.delete(response);
    });
  }, tls);
  server.on("upgrade", (_, socket) => refuseTunnel(socket, 503));
  // On a shared port, an answer in HTTP/1.1 would make gRPC clients give up.
  server.on("clientError", (_, socket) => socket.destroy());
  await once(server.listen({ host, port }), "listening").catch((error: unknown) => {
    throw asAddressInUse(error, "HTTP", host, port, "BATON_HTTP_PORT");
  });
  return (api) => {
    server.close();
    if (api === undefined) return server.closeAllConnections();
    server.removeAllListeners("request").on("request", api);
    for (const [response, timer] of held) {
      clearTimeout(timer);
      if (!response.headersSent) api(response.req, response);
    }
  };
}

function answer(path: string, response: ServerResponse): void {
  const send = (status: number, type: string, body: string): void => {
    if (status === 503) response.setHeader("retry-after", RETRY_AFTER_SECONDS);
    response.writeHead(status, { "content-type": type }).end(body);
  };
  if (path === "/ready") return send(503, PLAIN_TEXT, "NOT READY");
  if (path !== "/health") {
    const error = new AppError("unavailable", "The server is starting. Try again.");
    return send(503, "application/problem+json", problemJson(error, path));
  }
  // Clients of Conductor ask for JSON, and wait for `healthy` before they call.
  return response.req.headers.accept?.includes("application/json") === true
    ? send(200, "application/json", JSON.stringify(conductorHealth(false)))
    : send(200, PLAIN_TEXT, "OK");
}
