/**
 * What Baton does with each parameter of libpq 18, the library of psql. Users copy their connection strings from psql, and the driver
 * silently drops most parameters. So each one is honoured, refused or warned about. A demand for security that Baton cannot meet is always
 * refused, because a warning would come after the password has been sent.
 *
 * @see https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
 */
import path from "node:path";

import { AppError } from "../../base/errors.ts";

interface Parameter {
  /** The environment variable that supplies the parameter if the URL omits it. */
  readonly variable?: string;
  /** The values with which Baton does what psql does. Absent: all values, unless `ignored` or `refused` is present. */
  readonly honoured?: RegExp;
  /** Why any other value has no effect. Such a value gets a warning. */
  readonly ignored?: string;
  /** Why any other value is refused. */
  readonly refused?: string;
}

const OWN_TIMEOUTS = { ignored: "Baton sets its own timeouts and keepalives" };
const NO_GSS = "Baton does not support Kerberos";
const PASSWORDS_ONLY = { ignored: "Baton logs in only with a password or a client certificate" };
const TLS_VERSION = { honoured: /^TLSv1(\.[123])?$/i, refused: "it must be TLSv1.2 or TLSv1.3" };
const METHOD = "(password|md5|gss|sspi|scram-sha-256|oauth|none)";

export const LIBPQ_PARAMETERS = {
  host: { variable: "PGHOST" },
  port: { variable: "PGPORT" },
  // other-target.ts reports the next three where the driver ignores them.
  dbname: {},
  hostaddr: {},
  service: {},
  user: { variable: "PGUSER" },
  password: { variable: "PGPASSWORD" },
  passfile: { variable: "PGPASSFILE" },
  options: { variable: "PGOPTIONS" },
  application_name: {},
  fallback_application_name: {},
  channel_binding: {
    variable: "PGCHANNELBINDING",
    honoured: /^(disable|prefer|require)$/,
    refused: "it must be disable, prefer or require",
  },
  require_auth: {
    variable: "PGREQUIREAUTH",
    honoured: new RegExp(`^(!?)${METHOD}(,\\1${METHOD})*$`),
    refused:
      "it must list methods such as scram-sha-256, and either all or none of them begin with !",
  },
  requirepeer: {
    variable: "PGREQUIREPEER",
    refused: "Baton cannot check which user owns the other end of a Unix socket",
  },
  sslmode: { variable: "PGSSLMODE" },
  requiressl: { variable: "PGREQUIRESSL" },
  sslnegotiation: { variable: "PGSSLNEGOTIATION" },
  sslrootcert: { variable: "PGSSLROOTCERT" },
  sslcert: { variable: "PGSSLCERT" },
  sslkey: { variable: "PGSSLKEY" },
  sslpassword: {},
  sslcrl: { variable: "PGSSLCRL" },
  sslcrldir: { variable: "PGSSLCRLDIR" },
  sslcertmode: {
    variable: "PGSSLCERTMODE",
    honoured: /^(disable|allow)$/,
    refused: "Baton cannot check that PostgreSQL asks for a client certificate",
  },
  ssl_min_protocol_version: { variable: "PGSSLMINPROTOCOLVERSION", ...TLS_VERSION },
  ssl_max_protocol_version: { variable: "PGSSLMAXPROTOCOLVERSION", ...TLS_VERSION },
  sslsni: { variable: "PGSSLSNI", honoured: /^1/, ignored: "Baton always sends the host's name" },
  sslcompression: { honoured: /^0$/, ignored: "Baton does not compress connections" },
  sslkeylogfile: { ignored: "Baton does not write the keys of its connections to a file" },
  gssencmode: { variable: "PGGSSENCMODE", honoured: /^(disable|prefer)$/, refused: NO_GSS },
  gssdelegation: { honoured: /^0$/, ignored: NO_GSS },
  gsslib: { ignored: NO_GSS },
  krbsrvname: { honoured: /^postgres$/, ignored: NO_GSS },
  oauth_issuer: PASSWORDS_ONLY,
  oauth_client_id: PASSWORDS_ONLY,
  oauth_client_secret: PASSWORDS_ONLY,
  oauth_scope: PASSWORDS_ONLY,
  scram_client_key: PASSWORDS_ONLY,
  scram_server_key: PASSWORDS_ONLY,
  min_protocol_version: {
    variable: "PGMINPROTOCOLVERSION",
    honoured: /^3\.0$/,
    refused: "Baton speaks version 3.0 of PostgreSQL's protocol",
  },
  max_protocol_version: {},
  replication: { honoured: /^(false|off|no|0)$/i, refused: "Baton needs ordinary connections" },
  client_encoding: { honoured: /^(utf-?8|unicode|auto)$/i, ignored: "Baton always uses UTF-8" },
  connect_timeout: OWN_TIMEOUTS,
  keepalives: { honoured: /^1$/, ...OWN_TIMEOUTS },
  keepalives_idle: OWN_TIMEOUTS,
  keepalives_interval: OWN_TIMEOUTS,
  keepalives_count: OWN_TIMEOUTS,
  tcp_user_timeout: OWN_TIMEOUTS,
  target_session_attrs: {
    honoured: /^(any|read-write|primary)$/,
    ignored: "Baton itself finds the primary and the standbys among the hosts",
  },
  load_balance_hosts: {
    honoured: /^disable$/,
    ignored: "Baton writes to the primary, and reads from all standbys in rotation",
  },
} as const satisfies Record<string, Parameter>;

export type ParameterName = keyof typeof LIBPQ_PARAMETERS;

/** The name that a server's certificate must have, where `hostaddr` has taken the host's place in a URL. Only Baton knows it. */
export const SERVER_NAME = "servername";

/** Parameters that are not libpq's, and that Baton or its driver reads. `schema` is Prisma's. */
const OTHER_NAMES = new Set([
  ...[SERVER_NAME, "ssl", "uselibpqcompat", "schema"],
  ...["statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout", "query_timeout"],
]);

/** In `postgres://app:12?ab@db`, the `?` of the password begins the parameters, so their names are parts of the password. */
const SPLIT_PASSWORD = /^\w+:\/\/[^/?@]*:\d*(?:\/[^?]*)?\?.*@/s;
const UNNAMED_PARAMETERS =
  "Some parameters are unknown. They are not shown, because they may be part of a password. In a password, write ? as %3F and / as %2F.";

const PARAMETERS: ReadonlyMap<string, Parameter> = new Map(Object.entries(LIBPQ_PARAMETERS));

/** The parameters of one URL, with the environment's defaults. */
export class UrlParameters {
  /** Those in the URL itself. */
  readonly given: URLSearchParams;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #mayHaveSplitPassword: boolean;

  constructor(url: string, environment: NodeJS.ProcessEnv = process.env) {
    // For libpq, a `+` is no space.
    this.given = new URLSearchParams(/\?(.*)/s.exec(url)?.[1]?.replaceAll("+", "%2B"));
    this.#environment = environment;
    this.#mayHaveSplitPassword = SPLIT_PASSWORD.test(url);
  }

  /** As in libpq, the last of several values counts, and an empty one means none. */
  get(name: ParameterName): string | undefined {
    return this.#valueOf(name);
  }

  /** The path of a file that libpq reads by default, such as `root.crt`. */
  homeFile(name: string): string | undefined {
    const home = this.#environment["HOME"];
    return home ? path.join(home, ".postgresql", name) : undefined;
  }

  /** @param isSocket libpq ignores `requirepeer` for TCP @throws AppError invalid_config */
  requireSupported(isSocket: boolean): void {
    for (const [name, { refused }] of this.#unhonoured()) {
      if (refused === undefined || (name === "requirepeer" && !isSocket)) continue;
      throw new AppError(
        "invalid_config",
        `Cannot connect to the database with ${this.#sourceOf(name)}=${this.#valueOf(name)}: ${refused}. Change or remove that setting.`,
      );
    }
  }

  /** A sentence for each parameter without an effect. It names no value, because some values are secrets. */
  ignored(): readonly string[] {
    const known = this.#unhonoured().flatMap(([name, { ignored }]) =>
      ignored === undefined ? [] : `${this.#sourceOf(name)} has no effect: ${ignored}.`,
    );
    const unknown = [...new Set(this.given.keys())]
      .filter((name) => !PARAMETERS.has(name) && !OTHER_NAMES.has(name))
      .map(
        (name) =>
          `${JSON.stringify(name.slice(0, 40))} has no effect: it is no parameter of libpq.`,
      );
    const isHidden = this.#mayHaveSplitPassword && unknown.length > 0;
    return [...known, ...(isHidden ? [UNNAMED_PARAMETERS] : unknown)];
  }

  #unhonoured(): readonly (readonly [string, Parameter])[] {
    return [...PARAMETERS].filter(([name, { honoured }]) => {
      const value = this.#valueOf(name);
      return value !== undefined && honoured?.test(value) !== true;
    });
  }

  #valueOf(name: string): string | undefined {
    const { variable = "" } = PARAMETERS.get(name) ?? {};
    return (this.given.getAll(name).at(-1) ?? this.#environment[variable]) || undefined;
  }

  #sourceOf(name: string): string {
    return this.given.has(name) ? name : (PARAMETERS.get(name)?.variable ?? name);
  }
}
