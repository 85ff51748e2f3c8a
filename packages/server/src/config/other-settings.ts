/**
 * Settings by the names that other schedulers have for them, so that their files and variables can be used as they are:
 * `cluster.http_port` is `BATON_HTTP_PORT`. Most are in the table of settings.ts; here is what takes more than a name.
 */
import { AppError } from "../base/errors.ts";
import { settingDocs } from "./settings.ts";

/** What exists there, and has no meaning here: either nothing needs it, or the definition of a task says it. */
const WITHOUT_MEANING = new Set([
  ...["bind_addr", "raft_dir", "bootstrap", "join_addr"].map((key) => `cluster.${key}`),
  ...["worker_port", "dial_timeout", "connection_wait"].map((key) => `grpc.${key}`),
  ...[
    ...["worker_id", "master_addr", "heartbeat_interval", "heartbeat_timeout", "result_timeout"],
    ...["max_concurrent_jobs", "shutdown_delay", "host", "concurrency", "metrics_port"],
  ].map((key) => `worker.${key}`),
  ...[
    ...["scheduling_policy", "job_timeout", "assignment_timeout", "max_retries", "retry_delay"],
    ...["rebalance_interval", "max_pending_jobs", "metrics_port"],
  ].map((key) => `scheduler.${key}`),
  ...["max_attempts", "initial_backoff", "max_backoff"].map((key) => `retry.${key}`),
  ...["format", "output", "audit_enabled", "audit_output"].map((key) => `log.${key}`),
  "logging.format",
  ...["enabled", "port", "path", "collect_interval"].map((key) => `metrics.${key}`),
  ...["enabled", "auto_generate", "skip_verify", "cert_file", "key_file", "ca_file"].map(
    (key) => `security.raft_tls.${key}`,
  ),
  ...["auto_generate", "skip_verify", "server_name"].map((key) => `security.tls.${key}`),
  ...[
    ...["secret_key", "public_key_path", "issuer", "audience", "access_token_ttl"],
    ...["refresh_token_ttl", "skip_expiry"],
  ].map((key) => `security.jwt.${key}`),
  ...["cleanup_interval", "client_ttl"].map((key) => `security.rate_limit.${key}`),
]);

/** Whether a key is known from another scheduler and can be left out. A setting that claims it wins. */
export function isWithoutMeaning(key: string): boolean {
  if (key.startsWith("raft.")) return true;
  return WITHOUT_MEANING.has(key) && !OTHER_KEYS.has(key);
}

const OTHER_KEYS: ReadonlyMap<string, string> = new Map(
  settingDocs().flatMap(({ name, otherKeys }) => otherKeys.map((key) => [key, name] as const)),
);

/** Keys of which several make one setting, or one makes several. */
const HOST = "scheduler.host";
const BACKEND = "storage.backend";
const TLS = "security.tls.";
const RATE_LIMIT_ENABLED = "security.rate_limit.enabled";
const TLS_ENABLED = `${TLS}enabled`;
const ACCESS_ENABLED = "security.rbac.enabled";
const POSTGRES = ["host", "port", "database", "user", "password"].map(
  (part) => `storage.postgres.${part}`,
);

/** The first parts of all those keys. */
export const OTHER_GROUPS: readonly string[] = [
  ...new Set(
    ["raft.", HOST, BACKEND, ...WITHOUT_MEANING, ...OTHER_KEYS.keys()].map(
      (key) => key.split(".")[0] ?? key,
    ),
  ),
];

/** A setting that was given under another name. */
export interface TranslatedSetting {
  readonly name: string;
  readonly key: string;
  readonly value: string;
}

/** Collects values by foreign keys, then gives the settings that they mean. */
export class OtherSettings {
  readonly #values = new Map<string, string>();

  readonly keys: readonly string[] = [
    ...OTHER_KEYS.keys(),
    HOST,
    BACKEND,
    TLS_ENABLED,
    ACCESS_ENABLED,
    RATE_LIMIT_ENABLED,
    ...POSTGRES,
  ];

  knows(key: string): boolean {
    return this.keys.includes(key);
  }

  add(key: string, value: string): void {
    this.#values.set(key, value);
  }

  *translate(): Generator<TranslatedSetting> {
    const isUnlimited = this.#values.get(RATE_LIMIT_ENABLED) === "false";
    if (isUnlimited) {
      yield { name: "BATON_CALLS_PER_SECOND", key: RATE_LIMIT_ENABLED, value: "0" };
    }
    const isAccessOn = this.#values.get(ACCESS_ENABLED);
    if (isAccessOn === "true" || isAccessOn === "false") {
      const value = isAccessOn === "true" ? "on" : "off";
      yield { name: "BATON_ACCESS", key: ACCESS_ENABLED, value };
    }
    const isTlsOff = this.#values.get(TLS_ENABLED) === "false";
    if (this.#values.get(TLS_ENABLED) === "true" && !this.#values.get(`${TLS}cert_file`)) {
      throw new AppError(
        "invalid_config",
        `${TLS_ENABLED} is true, and ${TLS}cert_file is missing. \`baton certs init\` makes certificates for a test.`,
      );
    }
    for (const [key, value] of this.#values) {
      const name = OTHER_KEYS.get(key);
      if (name === undefined || (isTlsOff && key.startsWith(TLS))) continue;
      if (isUnlimited && key.startsWith("security.rate_limit.")) continue;
      yield { name, key, value };
    }
    const address = this.#values.get(HOST);
    if (address !== undefined) {
      const at = address.lastIndexOf(":");
      yield { name: "BATON_HOST", key: HOST, value: at < 0 ? address : address.slice(0, at) };
      if (at >= 0) yield { name: "BATON_HTTP_PORT", key: HOST, value: address.slice(at + 1) };
    }
    const url = this.#postgresUrl();
    if (url !== undefined) yield { name: "DATABASE_URL", key: "storage.postgres", value: url };
  }

  /** Only for the backend "postgres": files name the parts also where they choose another one. */
  #postgresUrl(): string | undefined {
    if (this.#values.get(BACKEND) !== "postgres") return undefined;
    const [host = "localhost", port = "5432", database = "postgres", user = "", password = ""] =
      POSTGRES.map((key) => this.#values.get(key) || undefined);
    const login = [user, password].map(encodeURIComponent).join(":");
    return `postgres://${login}@${host}:${port}/${encodeURIComponent(database)}`;
  }
}

/**
 * The variables by which other schedulers override a key: `CONDUCTOR_` and the key always. The short ones, such as
 * `HTTP_PORT`, could be anybody's, so they count only for a process that is started the way of such a scheduler.
 */
export function otherVariablesOf(key: string, environment: Environment): readonly string[] {
  const long = key.toUpperCase().replaceAll(".", "_");
  const isStartedTheirWay = Boolean(environment["CONDUCTOR_PROFILE"] || environment["CONFIG_PATH"]);
  const short = long.replace(/^CLUSTER_|^SECURITY_(?=JWT_|RBAC_)|(?<=^SCHEDULER_)SCHEDULING_/, "");
  return isStartedTheirWay ? [`CONDUCTOR_${long}`, short] : [`CONDUCTOR_${long}`];
}

type Environment = Readonly<Record<string, string | undefined>>;
