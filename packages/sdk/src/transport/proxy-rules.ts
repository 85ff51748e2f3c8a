/**
 * Decides whether a server is reached directly or through a forward proxy. See docs/network.md. By default, Node reads no proxy variables, and
 * grpc-js reads only the lower-case ones, for a single address, and also applies them to loopback.
 */
import { BlockList, isIP } from "node:net";

import { BatonError } from "../base/errors.ts";

type Environment = Readonly<Record<string, string | undefined>>;

const LOOPBACK = "localhost,127.0.0.0/8,::1";

/**
 * The URL of the proxy for a server, which may have a password. Undefined if the connection is direct.
 *
 * @param server `host:port`
 * @param scheme of the server's URL; `https` for a gRPC port, as in other gRPC clients
 * @param option the option `proxy`
 * @throws BatonError invalid_argument
 */
export function proxyFor(
  server: string,
  scheme: "http" | "https",
  option: string | false | undefined,
  env: Environment = process.env,
): string | undefined {
  const own = option === "auto" ? undefined : option;
  const named = own ?? (env["BATON_PROXY"] || "auto");
  if (named === false || named === "false") return undefined;
  const proxy =
    named === "auto" ? proxyUrl(variableFor(scheme, env)) : (proxyUrl(named) ?? refuseProxy());
  const name = server.toLowerCase();
  const host = name.replace(/:\d+$/, "").replaceAll(/^\[|[\].]$/g, "");
  // Baton's own workers and test servers inherit the proxy variables, and a remote proxy cannot connect to this host's loopback. So only a
  // proxy in the option applies to loopback.
  if (own === undefined && isListed(host, LOOPBACK)) return undefined;
  const exceptions = env["no_proxy"] || env["NO_PROXY"] || "";
  return isListed(host, exceptions) || isListed(name, exceptions) ? undefined : proxy;
}

function variableFor(scheme: "http" | "https", env: Environment): string | undefined {
  if (scheme === "https") return env["https_proxy"] || env["HTTPS_PROXY"];
  // In a CGI program, the header `Proxy` of a request sets HTTP_PROXY.
  return env["http_proxy"] || (env["REQUEST_METHOD"] ? undefined : env["HTTP_PROXY"]);
}

/** `http://user:password@host:port`, always with the port. Undefined unless the text names an HTTP proxy. */
function proxyUrl(given: unknown): string | undefined {
  const text = typeof given === "string" ? given.trim() : "";
  const written = text.includes("://") ? text : `http://${text}`;
  if (!URL.canParse(written)) return undefined;
  const { protocol, username, password, hostname, port } = new URL(written);
  const login = username || password ? `${username}:${password}@` : "";
  return protocol === "http:" ? `http://${login}${hostname}:${port || 80}` : undefined;
}

function refuseProxy(): never {
  // The message does not quote the value, which may contain a password.
  const message =
    'proxy must be false, "auto" or a URL such as http://proxy.example.com:3128, with a percent-encoded password; ' +
    "https and socks proxies are not supported";
  throw new BatonError("invalid_argument", message, { option: "proxy" });
}

function isListed(host: string, list: string): boolean {
  return list
    .toLowerCase()
    .split(/[\s,]+/)
    .some((given) => {
      const entry = given.replaceAll(/^[*.[]+|[.\]]+$/g, "");
      if (given === "*") return true;
      return entry !== "" && (`.${host}`.endsWith(`.${entry}`) || isInNetwork(host, entry));
    });
}

function isInNetwork(host: string, network: string): boolean {
  const version = isIP(host);
  const bitsMax = version === 4 ? 32 : 128;
  const [address = "", bits = String(bitsMax)] = network.split("/");
  if (version === 0 || isIP(address) !== version || !/^\d+$/.test(bits) || Number(bits) > bitsMax)
    return false;
  const family = version === 4 ? "ipv4" : "ipv6";
  const list = new BlockList();
  list.addSubnet(address, Number(bits), family);
  return list.check(host, family);
}
