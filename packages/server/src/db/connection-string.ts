/**
 * Turns a connection string into one URL for each host, which the driver reads in its libpq mode. The driver itself knows only one host,
 * and uses no TLS unless the URL asks for it. Baton requires TLS unless the URL says `sslmode=disable` or the host is this machine.
 *
 * @see https://www.postgresql.org/docs/current/libpq-ssl.html
 */
import { existsSync } from "node:fs";

import pg from "pg";

import { readDatabaseUrl } from "./login/database-url.ts";
import { SERVER_NAME, UrlParameters } from "./login/libpq-parameters.ts";
import { revocationFiles } from "./login/tls-options.ts";
import { AppError } from "../base/errors.ts";
import { errorCode } from "./error-code.ts";

/** One server of a connection string. */
export interface Host {
  /** The connection string for the driver. */
  readonly url: string;
  /** Its `sslmode`, if TLS is asked for and the server's identity is not fully verified. */
  readonly unverifiedSslMode?: string;
  /** That its sessions assume, from `options=-c role=…`. The URL lacks it, because poolers refuse startup options. */
  readonly role?: string | undefined;
  /** A sentence for each of its parameters that has no effect. */
  readonly ignored: readonly string[];
}

type DriverUrl = Pick<Host, "url" | "unverifiedSslMode">;

const URL_PARTS = /^(postgres(?:ql)?:\/\/(?:[^@/?#]*@)?)([^@/?#]*)(.*)$/s;
const CREDENTIALS = /^postgres(?:ql)?:\/\/[^/]*@|[?&]password=[^&]*/g;
const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;
const DRIVER_TLS = /^ssl(|mode|rootcert|cert|key|negotiation)$/;
const LOOPBACK = /^(localhost|127(\.\d+){3}|::1)$/i;
const ROLE_OPTION = /(?:^|\s)(?:-c\s*|--)role=((?:\\.|\S)+)/;
/** Where libpq's builds look for a server when no host is named. */
const SOCKET_DIRECTORIES = ["/var/run/postgresql", "/tmp"];
/** The CA bundles of Debian, of Red Hat, and of Alpine and macOS. */
const SYSTEM_CA_FILES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/cert.pem",
];

/**
 * The hosts of a connection string such as `postgres://user@a:5432,b:5432/baton?sslmode=require`.
 *
 * @throws AppError invalid_config
 */
export function hostsOf(
  given: string,
  environment: NodeJS.ProcessEnv = process.env,
): readonly Host[] {
  // For the driver, a `#` would end the URL.
  const { connectionString, role } = withoutRole(
    (readDatabaseUrl(given) ?? given).replaceAll(CREDENTIALS, (part) =>
      part.replaceAll("#", "%23"),
    ),
  );
  const [, start = "", hosts = "", end = ""] = URL_PARTS.exec(connectionString) ?? [];
  const urls = hosts.includes(",")
    ? hosts.split(",").map((host, index) => `${start}${host}${withOwnName(end, index)}`)
    : [connectionString];
  // The driver takes no host for localhost, where a login that works by the socket's peer needs a password.
  const socket = start && hosts === "" ? defaultSocket(end, environment) : undefined;
  if (socket !== undefined) urls.push(`${start}${encodeURIComponent(socket)}${end}`);
  return urls.map((url) => {
    const found = driverUrlOf(url, environment);
    return Object.assign(found, { role, ignored: ignoredOf(url, found, environment) });
  });
}

/** Whether `other` names every host of `given`, with the same port. False if either cannot be read. */
export function isOnHostsOf(given: string, other: string): boolean {
  const addressesOf = (connectionString: string): ReadonlySet<string> =>
    new Set(
      hostsOf(connectionString).map(({ url }) => {
        const { host, port } = new pg.Client({ connectionString: url });
        return `${host}:${port}`;
      }),
    );
  if (readDatabaseUrl(other) === undefined) return false;
  try {
    return addressesOf(given).isSubsetOf(addressesOf(other));
  } catch {
    return false;
  }
}

/** Keeps only one host's entry in the list of the names that certificates must have. */
function withOwnName(rest: string, index: number): string {
  const names = new RegExp(`(?<=[?&]${SERVER_NAME}=)[^&]*`);
  return rest.replace(names, (list) => list.split("%2C")[index] ?? "");
}

function ignoredOf(
  url: string,
  found: DriverUrl,
  environment: NodeJS.ProcessEnv,
): readonly string[] {
  const parameters = new UrlParameters(url, environment);
  const isChecked =
    revocationFiles(parameters).length > 0 && /[?&](sslrootcert=|sslmode=verify-)/.test(found.url);
  const isAsked = (parameters.get("sslcrl") ?? parameters.get("sslcrldir")) !== undefined;
  const unchecked =
    "sslcrl and sslcrldir have no effect: they need an existing revocation list, and a CA in sslrootcert.";
  return [...parameters.ignored(), ...(isAsked && !isChecked ? [unchecked] : [])];
}

function withoutRole(url: string): { connectionString: string; role: string | undefined } {
  let role: string | undefined;
  const connectionString = url.replace(/(?<=[?&])options=[^&]*/, (pair) => {
    const options = new URLSearchParams(pair).get("options") ?? "";
    role = ROLE_OPTION.exec(options)?.[1]?.replaceAll(/\\(.)/g, "$1");
    return role ? `options=${encodeURIComponent(options.replace(ROLE_OPTION, "").trim())}` : pair;
  });
  return { connectionString, role };
}

function defaultSocket(rest: string, environment: NodeJS.ProcessEnv): string | undefined {
  const query = new URLSearchParams(rest.split("?")[1]);
  if (query.get("host") || environment["PGHOST"]) return undefined;
  const port = query.get("port") || environment["PGPORT"] || 5432;
  return SOCKET_DIRECTORIES.find((directory) => existsSync(`${directory}/.s.PGSQL.${port}`));
}

function driverUrlOf(url: string, environment: NodeJS.ProcessEnv): DriverUrl {
  const [, address = "", query = ""] = /^([^?]*)\??(.*)$/s.exec(url) ?? [];
  const given = new URLSearchParams(query);
  // Not encoded anew: the driver guesses from the whole text whether it is encoded.
  const others = query
    .split("&")
    .filter((pair) => !/^(ssl(mode|rootcert|cert|key)?=|uselibpqcompat=|$)/.test(pair));
  const withTls = (parameters: Readonly<Record<string, string | undefined>>): string => {
    const pairs = Object.entries(parameters).flatMap(([name, value]) =>
      value ? [`${name}=${encodeURIComponent(value).replaceAll("%2F", "/")}`] : [],
    );
    return `${address}?${[...others, ...pairs].join("&")}`;
  };
  const setting = (name: string): string | undefined =>
    given.get(name) ?? environment[`PG${name.toUpperCase()}`];
  const plain = withTls({ sslmode: "disable" });
  const parameters = new UrlParameters(url, environment);
  const host = hostOf(address, given.get("host"));
  const isSocket = host.startsWith("/");
  parameters.requireSupported(isSocket);
  if (isSocket) return { url: plain };
  // The driver's own spellings, such as `ssl=true` and `sslmode=no-verify`, keep their meaning.
  if (given.has("ssl") && !given.has("sslmode")) return { url };

  const root = setting("sslrootcert") ?? defaultRoot(parameters);
  // `requiressl=1` is the older spelling of `sslmode=require`. In the URL, it takes precedence over PGSSLMODE.
  const older = parameters.get("requiressl")?.startsWith("1") ? "require" : undefined;
  const asked =
    given.get("sslmode") ??
    (given.has("requiressl") && !setting("sslmode")?.startsWith("verify-") ? older : undefined) ??
    setting("sslmode") ??
    (root === "system" ? "verify-full" : older);
  const mode = SSL_MODES.find((known) => known === asked);
  // The driver verifies fully if the URL has a misspelt mode, but would use no TLS at all if the variable has one.
  if (asked && mode === undefined && asked !== "no-verify" && !given.has("sslmode"))
    throw new AppError("invalid_config", `PGSSLMODE must be one of ${SSL_MODES.join(", ")}.`);
  if (asked === "no-verify") return { url, unverifiedSslMode: asked };
  // For the driver, each of its parameters about TLS demands it. The default below would weaken that.
  if (mode === undefined && (asked || given.keys().some((name) => DRIVER_TLS.test(name))))
    return { url };
  if (root === "system" && mode !== "verify-full") {
    throw new AppError(
      "invalid_config",
      `DATABASE_URL cannot have sslmode=${mode} with sslrootcert=system. Use sslmode=verify-full.`,
    );
  }
  // libpq ignores a missing file. Where TLS is asked for, the error helps more.
  const file = (name: string): string | undefined =>
    mode !== undefined || existsSync(setting(name) ?? "") ? setting(name) : undefined;
  const encrypted = (sslmode: string, sslrootcert: string | undefined): string =>
    withTls({
      uselibpqcompat: "true",
      sslmode,
      sslrootcert,
      sslcert: file("sslcert"),
      sslkey: file("sslkey"),
    });
  // With a CA, `require` verifies the chain.
  const required = encrypted("require", root !== undefined && existsSync(root) ? root : undefined);
  switch (mode) {
    case "disable":
      return { url: plain };
    case undefined:
    case "allow":
    case "prefer": {
      // A database for development often has no TLS. LoginClient accepts that under `prefer`, which direct negotiation rules out.
      const mayLackTls = LOOPBACK.test(host) && setting("sslnegotiation") !== "direct";
      return {
        url: mayLackTls ? encrypted("prefer", undefined) : required,
        ...(mode !== undefined && { unverifiedSslMode: mode }),
      };
    }
    case "require":
      return { url: required, unverifiedSslMode: mode };
    case "verify-ca":
      // Without a CA libpq gives up. Public CAs sign for everyone, so with them the name must match too.
      return root === undefined
        ? { url: encrypted("verify-full", undefined) }
        : { url: encrypted(mode, root), unverifiedSslMode: mode };
    case "verify-full":
      return { url: encrypted(mode, root === "system" ? systemRoot(environment) : root) };
  }
}

/** A name, an address, or the directory of a Unix socket. @throws AppError invalid_config */
function hostOf(address: string, hostParameter: string | null): string {
  try {
    const { host } = new pg.Client({ connectionString: address, ssl: true });
    return hostParameter || host;
  } catch (error) {
    if (errorCode(error) !== "ERR_INVALID_URL" && !(error instanceof URIError)) throw error;
    throw new AppError(
      "invalid_config",
      "DATABASE_URL is not a valid URL. Check its port, and percent-encode special characters in the user name and the " +
        "password: / as %2F, ? as %3F, # as %23, % as %25.",
    );
  }
}

function defaultRoot(parameters: UrlParameters): string | undefined {
  const file = parameters.homeFile("root.crt");
  return file && existsSync(file) ? file : undefined;
}

/** @returns undefined where the system has no bundle: Node's CAs apply */
function systemRoot(environment: NodeJS.ProcessEnv): string | undefined {
  return environment["SSL_CERT_FILE"] ?? SYSTEM_CA_FILES.find((file) => existsSync(file));
}
