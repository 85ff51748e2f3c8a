/** Sends a plain HTTP request to a server through a forward proxy, if one applies. */
import { once } from "node:events";
import type { IncomingMessage, RequestOptions } from "node:http";
import { isIP, type Socket } from "node:net";
import { unescape } from "node:querystring";
import tls, { type SecureContextOptions } from "node:tls";
import { callbackify } from "node:util";

import { trusted } from "../base/trusted.ts";
import { SDK } from "../base/version.ts";
import { proxyFor } from "./proxy-rules.ts";

/** A proxy can accept a connection and never answer. */
const TUNNEL_MS_MAX = 10_000;

/**
 * Options for `http.request` and `https.request`. They are empty unless a proxy applies.
 *
 * @throws BatonError invalid_argument
 */
export function httpRouteTo(
  url: URL,
  proxy: string | false | undefined,
  files: SecureContextOptions = {},
): Pick<RequestOptions, "createConnection" | "defaultPort"> {
  const isSecure = url.protocol === "https:";
  const [host, defaultPort] = [url.hostname.replaceAll(/[[\]]/g, ""), isSecure ? 443 : 80];
  const server = `${url.hostname}:${url.port || defaultPort}`;
  const through = proxyFor(server, isSecure ? "https" : "http", proxy);
  if (through === undefined) return {};
  const open = async (): Promise<Socket> => {
    const socket = await askProxy(new URL(through), server);
    if (!isSecure) return socket;
    const secured = tls.connect({
      ...files,
      socket,
      host,
      ...(!isIP(host) && { servername: host }),
    });
    await once(secured, "secureConnect");
    return secured;
  };
  return {
    defaultPort,
    createConnection: (_, done) => {
      callbackify(open)(done);
      return undefined;
    },
  };
}

/** Asks for a tunnel (RFC 9110, section 9.3.6). The proxy resolves the server's name. @param connected an open connection to the proxy */
export async function askProxy(proxy: URL, server: string, connected?: Socket): Promise<Socket> {
  const { request } = await import("node:http");
  const login = unescape(`${proxy.username}:${proxy.password}`);
  const headers = {
    host: server,
    "user-agent": SDK,
    connection: "keep-alive",
    ...(login !== ":" && {
      "proxy-authorization": `Basic ${Buffer.from(login).toString("base64")}`,
    }),
  };
  const options = {
    method: "CONNECT",
    path: server,
    headers,
    ...(connected ? { createConnection: () => connected } : { agent: false }),
  };
  // Only the origin is passed, because Node would send the login in the proxy's URL as `Authorization`.
  const asking = request(proxy.origin, options).end();
  const timeout = new Error(`the proxy ${proxy.hostname} has not answered`);
  const timer = setTimeout(() => asking.destroy(timeout), TUNNEL_MS_MAX);
  const [{ statusCode: status = 0 }, socket, head]: readonly [IncomingMessage, Socket, Buffer] =
    trusted(await once(asking, "connect").finally(() => clearTimeout(timer)));
  if (status < 200 || status >= 300) {
    socket.destroy();
    throw new Error(`${refusalText(status)} (HTTP ${status})`);
  }
  // A gRPC server speaks first, so its first bytes can arrive together with the proxy's response.
  if (head.length > 0) socket.unshift(head);
  return socket;
}

function refusalText(status: number): string {
  // Tinyproxy answers a wrong password with 401.
  if (status === 407 || status === 401)
    return "the proxy asks for a login; its URL needs the right user and password, percent-encoded, for Basic authentication";
  return status >= 500
    ? "the proxy cannot reach the server"
    : "the proxy does not allow CONNECT to this host and port";
}
