/** Finds the HTTP API that belongs to a client's gRPC address. */
import { readFile } from "node:fs/promises";
import path from "node:path";
import { urlToHttpOptions } from "node:url";

import type { Client, ConnectionOptions } from "@baton/sdk";
import { connectPrivately, httpRouteTo, portFileOf, readGatewayHeaders } from "@baton/sdk/internal";

import { socketsIn } from "../protocol.ts";
import type { Upstream } from "./proxy.ts";

/** @param url of a separate server. Absent: the one that a running server advertises */
export function upstreamOf(
  client: Client,
  { address = "", apiKey, token, tls, proxy, gatewayHeaders }: ConnectionOptions,
  url: string | undefined,
): Upstream {
  const { env } = process;
  const files = typeof tls === "object" ? tls : {};
  const read = async (file?: string): Promise<Buffer | undefined> =>
    file ? readFile(file) : undefined;
  let gatewayNow: ReturnType<typeof readGatewayHeaders> | undefined;
  return async () => {
    const given = typeof token === "function" ? token() : token;
    const credential = given ?? apiKey ?? (env["BATON_API_KEY"] || undefined);
    const portFile = portFileOf(address)?.replace(/grpc(?=\.port$)/, "http");
    if (portFile !== undefined)
      return { credential, defaultPort: 80, createConnection: () => connectPrivately(portFile) };
    if (address.startsWith("unix:"))
      return { credential, socketPath: socketsIn(path.dirname(address.slice(5))).http };
    const server = new URL(
      url ||
        env["BATON_URL"] ||
        /^https?:\/\/.*/.exec(address)?.[0] ||
        (await advertisedUrl(client)),
    );
    const pems = {
      ca: await read(files.caFile ?? env["BATON_CA_FILE"]),
      cert: await read(files.certFile ?? env["BATON_CERT_FILE"]),
      key: await read(files.keyFile ?? env["BATON_KEY_FILE"]),
    };
    gatewayNow ??= readGatewayHeaders(gatewayHeaders);
    const route = httpRouteTo(server, proxy, pems);
    return { ...urlToHttpOptions(server), ...pems, ...route, credential, gateway: gatewayNow() };
  };
}

async function advertisedUrl(client: Client): Promise<string> {
  const server = (await client.servers()).find((one) => one.isAlive && one.httpAddress);
  if (server?.httpAddress === undefined) throw new Error("set BATON_URL to its HTTP address");
  return server.httpAddress;
}
