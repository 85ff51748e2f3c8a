/** The keys and variables of the schedulers behind the compatibility APIs. other-settings.ts says what they mean. */
import { isServiceVariable } from "./config.ts";
import { settingDocs } from "./settings.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** A value of a file or a variable. */
export interface Entry {
  /** As the user wrote it: a key, a variable or an option. */
  readonly key: string;
  /** The same with its place, for messages. */
  readonly from: string;
  readonly line?: number | undefined;
  readonly isOfFile: boolean;
  /** Expands variables. Only values that are used are read, so others may name an unset variable. @throws AppError invalid_config */
  readonly read: () => string;
}

/** Keys that are another name of a setting, with its variable. */
export const RENAMED_KEYS: ReadonlyMap<string, string> = new Map(
  settingDocs().flatMap(({ name, otherKeys }) => otherKeys.map((key) => [key, name] as const)),
);

const TLS_KEYS = "enabled auto_generate skip_verify server_name cert_file key_file ca_file";
const GROUPS: Readonly<Record<string, string>> = {
  cluster: "bind_addr raft_dir bootstrap join_addr",
  raft: "heartbeat_timeout election_timeout barrier_timeout apply_timeout snapshot_interval snapshot_threshold",
  grpc: "worker_port dial_timeout connection_wait",
  worker:
    "worker_id master_addr heartbeat_interval heartbeat_timeout result_timeout max_concurrent_jobs shutdown_delay host concurrency metrics_port",
  scheduler: "host assignment_timeout max_retries retry_delay rebalance_interval max_pending_jobs",
  client: "scheduler_addr",
  retry: "max_attempts initial_backoff max_backoff",
  log: "format output audit_enabled audit_output",
  logging: "format",
  metrics: "enabled path collect_interval",
  storage: "backend",
  "storage.postgres": "host port database user password",
  "security.tls": TLS_KEYS,
  "security.raft_tls": TLS_KEYS,
  "security.jwt": "access_token_ttl refresh_token_ttl skip_expiry",
  "security.rbac": "enabled",
  "security.rate_limit": "enabled cleanup_interval client_ttl",
};

/** All their keys, also those that Baton does not use. */
export const OTHER_KEYS: ReadonlySet<string> = new Set([
  ...RENAMED_KEYS.keys(),
  ...Object.entries(GROUPS).flatMap(([group, keys]) =>
    keys.split(" ").map((key) => `${group}.${key}`),
  ),
]);

/** The first parts of those keys. */
export const OTHER_GROUPS: readonly string[] = [
  ...new Set(Array.from(OTHER_KEYS, (key) => key.replace(/\..*/, ""))),
];

/** Short variables that are not the key in capitals. */
const SHORT_VARIABLES: Readonly<Record<string, string>> = {
  "worker.worker_id": "WORKER_ID",
  "worker.master_addr": "MASTER_ADDR",
  "scheduler.scheduling_policy": "SCHEDULER_POLICY",
};

/**
 * The values of a file, each replaced by the variable for its key.
 *
 * `CONDUCTOR_` and the key always counts. A short variable such as `HTTP_PORT` may belong to another program, so it counts
 * only if the file has its key, if it is about TLS, or with `takesShort`.
 *
 * @returns also the short variables about security that do not count
 */
export function withOtherVariables(
  file: { readonly others: ReadonlyMap<string, Entry>; readonly otherKeys: ReadonlySet<string> },
  environment: Environment,
  takesShort: boolean,
): { readonly entries: ReadonlyMap<string, Entry>; readonly unusedVariables: readonly string[] } {
  const entries = new Map(file.others);
  const unusedVariables: string[] = [];
  const isSet = (name: string): boolean =>
    Boolean(environment[name]) && !isServiceVariable(name, environment[name]);
  for (const key of OTHER_KEYS) {
    const capitals = key.toUpperCase().replaceAll(".", "_");
    const short = SHORT_VARIABLES[key] ?? capitals.replace(/^CLUSTER_|^SECURITY_(?=JWT|RBAC)/, "");
    const name = [`CONDUCTOR_${capitals}`, short].find(isSet);
    if (name === undefined) continue;
    if (
      name !== short ||
      takesShort ||
      file.otherKeys.has(key) ||
      key.startsWith("security.tls.")
    ) {
      entries.set(key, variableEntry(name, environment));
    } else if (key.startsWith("security.")) unusedVariables.push(name);
  }
  return { entries, unusedVariables };
}

export function variableEntry(name: string, environment: Environment): Entry {
  const value = environment[name] ?? "";
  return { key: name, from: `variable ${name}`, isOfFile: false, read: () => value };
}
