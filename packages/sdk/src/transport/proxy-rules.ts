/**
 * Decides whether a server is reached directly or through a forward proxy. See docs/network.md. Python has the same rules in
 * `network.py`, and test/conformance/network-cases.json checks both.
 */
import { BlockList, isIP } from "node:net";

import { BatonError } from "../base/errors.ts";

export const DIRECT = "direct";
/** {@link DIRECT}, or the URL of a proxy, which may have a password. */
export type Route = string;

type Environment = Readonly<Record<string, string | undefined>>;

/** Like curl, this ignores HTTP_PROXY: in a CGI program, the header `Proxy` of a request sets that variable. */
const PROXY_VARIABLES = [
  ...["grpc_proxy", "https_proxy", "HTTPS_PROXY", "http_proxy"],
  ...["all_proxy", "ALL_PROXY"],
];
const LOOPBACK = "localhost,127.0.0.0/8,::1";

/**
 * The routes to a host, in the order in which they are tried.
 *
 * @param option the option `proxy`
 * @throws BatonError invalid_argument
 */
export function routesTo(
  host: string,
  option: string | false | undefined,
  env: Environment = process.env,
): readonly Route[] {
  const own = option === "auto" ? undefined : option;
  const named = own ?? (env["BATON_PROXY"] || "auto");
  if (named === false || named === "false") return [DIRECT];
  const name = host.toLowerCase().replaceAll(/^\[|[\].]$/g, "");
  const isLoopback = isListed(name, LOOPBACK);
  const isExempt = isListed(name, env["no_grpc_proxy"] || env["no_proxy"] || env["NO_PROXY"] || "");
  if (named !== "auto") {
    const proxy = proxyUrl(named) ?? refuseProxy();
    if (isExempt) return [DIRECT];
    // The variable also reaches Baton's own workers and test servers, which a remote proxy cannot connect to.
    return own === undefined && isLoopback ? [DIRECT, proxy] : [proxy];
  }
  const proxy = PROXY_VARIABLES.map((variable) => proxyUrl(env[variable])).find(Boolean);
  return proxy === undefined || isExempt || isLoopback ? [DIRECT] : [DIRECT, proxy];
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
  // It is not quoted, because it may have a password.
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
