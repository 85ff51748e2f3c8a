/** The network rules for a plain HTTP request to a server. */
import { once } from "node:events";
import type { RequestOptions } from "node:http";
import { isIP, type Socket } from "node:net";
import tls, { type SecureContextOptions } from "node:tls";
import { callbackify } from "node:util";

import { DIRECT, routesTo } from "./proxy-rules.ts";
import { openByFirstRoute } from "./proxy-socket.ts";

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
  const routes = routesTo(url.hostname, proxy);
  if (routes.every((route) => route === DIRECT)) return {};
  const isSecure = url.protocol === "https:";
  const [host, defaultPort] = [url.hostname.replaceAll(/[[\]]/g, ""), isSecure ? 443 : 80];
  const handshake = async (socket: Socket): Promise<Socket> => {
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
  const server = `${url.hostname}:${url.port || defaultPort}`;
  const open = async (): Promise<Socket> =>
    (await openByFirstRoute({ server, routes, handshake })).opened;
  return {
    defaultPort,
    createConnection: (_, done) => {
      callbackify(open)(done);
      return undefined;
    },
  };
}
