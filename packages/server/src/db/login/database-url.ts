/**
 * Turns the forms in which applications name their database into libpq's URL.
 *
 * @see https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING
 */
import { SERVER_NAME, UrlParameters } from "./libpq-parameters.ts";

export const DATABASE_URL_RULE =
  "must begin with postgres:// or postgresql://, with any +driver, or be pairs such as host=db dbname=shop, without a service";

/** Of SQLAlchemy and of dj-database-url. */
const OTHER_URL =
  /^(?:postgres(?:ql)?(?:\+\w+)?|postgis|pgsql):\/\/([^/]*@)?([^/?]*)\/?([^?]*)\??(.*)$/s;
/** What the driver cannot read: hosts in the query, a port without a host, and asyncpg's `ssl`. Other URLs keep its meaning. */
const BEYOND_DRIVER =
  /[?&]host=[\w.-]+(?:,|%2C|(?::|%3A)\d+(?:&|$))|^\w+:\/\/(?:[^/]*@)?:\d+\/|^(?!.*[?&]ssl\w).*[?&]ssl=(?:disable|allow|prefer|require|verify-)/;
const PAIR = /\s*(\w+)\s*=\s*(?:'((?:\\.|[^\\'])*)'|(?!')((?:\\.|[^\s\\])*))/gsy;

/** @returns undefined unless it keeps {@link DATABASE_URL_RULE} */
export function readDatabaseUrl(text: string): string | undefined {
  if (/^postgres(ql)?:\/\//.test(text) && !BEYOND_DRIVER.test(text)) return text;
  // SQLAlchemy leaves spaces as they are, and the driver then takes the whole URL for unencoded.
  const url = OTHER_URL.exec(text.replaceAll(" ", "%20"));
  if (url !== null) {
    const [, login = "", hosts = "", database = "", query] = url;
    return urlOf(new URLSearchParams(query), { login, hosts, database });
  }
  const pairs = [...text.matchAll(PAIR)];
  if (pairs.length === 0 || text.replaceAll(PAIR, "").trim() !== "") return undefined;
  const parameters = new URLSearchParams();
  for (const [, name = "", quoted, plain = ""] of pairs)
    parameters.set(name, (quoted ?? plain).replaceAll(/\\(.)/gs, "$1"));
  return urlOf(parameters, { login: "", hosts: "", database: "" });
}

/** The driver ignores `dbname`, `hostaddr` and `service`, and would silently reach another database. */
function urlOf(
  parameters: URLSearchParams,
  given: Readonly<Record<"login" | "hosts" | "database", string>>,
): string | undefined {
  if (parameters.has("service")) return undefined;
  const take = (name: string): string => {
    const value = parameters.getAll(name).join(",");
    parameters.delete(name);
    return value;
  };
  const [addresses, names] = [take("hostaddr"), take("host")];
  const hosts = addresses || names ? hostsOf(addresses || names, take("port")) : given.hosts;
  // The driver decodes a path with decodeURI.
  const database = encodeURI(take("dbname")) || given.database;
  // asyncpg calls the parameter `ssl` instead of `sslmode`.
  const ssl = take("ssl").toLowerCase();
  if (ssl) parameters.set("sslmode", { true: "verify-full", false: "disable" }[ssl] ?? ssl);
  // Baton connects to the address, and the certificate must still have the name. Applications get this URL too, and libpq refuses an unknown
  // parameter, so the name is added only where it is verified.
  if (addresses && names && isVerified(parameters)) parameters.set(SERVER_NAME, names);
  const query = Array.from(parameters, ([name, value]) => `${name}=${encodeURIComponent(value)}`);
  const port = hosts === given.hosts || /:\d+$/.test(hosts) ? "" : /:\d+$/.exec(given.hosts)?.[0];
  return `postgresql://${given.login}${hosts}${port ?? ""}/${database}?${query.join("&")}`.replace(
    /\?$/,
    "",
  );
}

function isVerified(given: URLSearchParams): boolean {
  const parameters = new UrlParameters(`?${given.toString()}`);
  return (
    parameters.get("sslmode")?.startsWith("verify-") === true ||
    parameters.get("sslrootcert") === "system"
  );
}

function hostsOf(names: string, portList: string): string {
  const ports = portList.split(",");
  const hosts = names.split(",").map((name, index) => {
    const port = ports[ports.length === 1 ? 0 : index];
    const isIpv6 = /^[^[].*:.*:|^::/.test(name);
    const host = name.startsWith("/") ? encodeURIComponent(name) : isIpv6 ? `[${name}]` : name;
    return port ? `${host}:${port}` : host;
  });
  return hosts.join(",");
}
