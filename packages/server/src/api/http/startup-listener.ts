/** Answers on the HTTP port until the API is there, so that a liveness probe does not kill a long migration. */
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";

import { AppError } from "../../base/errors.ts";
import type { Config } from "../../config/config.ts";
import { asAddressInUse } from "../ports.ts";
import type { ServerTls } from "../server-tls.ts";
import { conductorHealth, PLAIN_TEXT } from "./health.ts";
import { createNodeServer } from "./node-server.ts";
import { problemJson, RETRY_AFTER_SECONDS } from "./problem.ts";

/** @returns a function that frees the port at once @throws AppError address_in_use */
export async function listenDuringStartup(
  { host, httpPort }: Pick<Config, "host" | "httpPort">,
  tls: ServerTls | undefined,
): Promise<() => void> {
  const server = createNodeServer(answer, tls);
  await once(server.listen({ host, port: httpPort }), "listening").catch((error: unknown) => {
    throw asAddressInUse(error, "HTTP", host, httpPort, "BATON_HTTP_PORT");
  });
  return () => server.close().closeAllConnections();
}

function answer({ url = "", headers }: IncomingMessage, response: ServerResponse): void {
  const [path = ""] = url.split("?", 1);
  const send = (status: number, type: string, body: string): void => {
    if (status === 503) response.setHeader("retry-after", RETRY_AFTER_SECONDS);
    response.writeHead(status, { "content-type": type, connection: "close" }).end(body);
  };
  if (path === "/ready") return send(503, PLAIN_TEXT, "NOT READY");
  if (path !== "/health") {
    const error = new AppError("unavailable", "The server is starting. Try again.");
    return send(503, "application/problem+json", problemJson(error, path));
  }
  // Clients of Conductor ask for JSON, and wait for `healthy` before they call.
  return headers.accept?.includes("application/json") === true
    ? send(200, "application/json", JSON.stringify(conductorHealth(false)))
    : send(200, PLAIN_TEXT, "OK");
}
