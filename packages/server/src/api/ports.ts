/** Checks that the server's ports are free, so that a conflict is reported before the slow steps of the start. */
import { once } from "node:events";
import { createServer } from "node:net";

import { AppError } from "../base/errors.ts";
import type { Config } from "../config/config.ts";

export const METRICS_PORT_DEFAULT = 9_090;

/** @throws AppError address_in_use */
export async function requireFreePorts({
  host,
  httpPort,
  grpcPort,
}: Pick<Config, "host" | "httpPort" | "grpcPort">): Promise<void> {
  await requireFree("HTTP", host, httpPort, "BATON_HTTP_PORT");
  await requireFree("gRPC", host, grpcPort, "BATON_GRPC_PORT");
}

/** Converts EADDRINUSE to an error that says what to do. Any other error is passed on unchanged. */
export function asAddressInUse(
  error: unknown,
  what: string,
  host: string,
  port: number,
  setting: string,
): unknown {
  if (!(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) return error;
  return new AppError(
    "address_in_use",
    `${what} cannot listen on ${host}:${port}: another program uses this address, perhaps another Baton. Stop it, or set ${setting}.`,
    { host, port },
    { cause: error },
  );
}

async function requireFree(
  what: string,
  host: string,
  port: number,
  setting: string,
): Promise<void> {
  const probe = createServer();
  try {
    await once(probe.listen({ host, port }), "listening");
  } catch (error) {
    throw asAddressInUse(error, what, host, port, setting);
  }
  probe.close();
  await once(probe, "close");
}

/** Puts an IPv6 address in brackets, so that a port can follow it. */
export function hostInAddress(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}
