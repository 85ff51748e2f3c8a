/**
 * Translates the keys of other schedulers to settings: `cluster.http_port` is `BATON_HTTP_PORT`. It gets the values of the file
 * with those of the variables in their place, so both always mean the same.
 */
import { z } from "zod";

import { AppError } from "../base/errors.ts";
import { MAX_ATTEMPTS_MAX, RETRY_BASE_MS_MAX, RETRY_MAX_MS_MAX } from "../base/limits.ts";
import type { CompatibilityConfig } from "./config.ts";
import { RENAMED_KEYS, type Entry } from "./other-keys.ts";
import type { OtherValues } from "./other-values.ts";
import { duration, JWT_SECRET_CHARACTERS_MIN, whole } from "./settings.ts";

/** The settings so far, by the names of their variables. */
export interface SettingSink {
  /** Undefined: not given. */
  textOf(name: string): string | undefined;
  /** Keeps the entry, unless one with a higher precedence is there. */
  put(name: string, entry: Entry): void;
  warn(message: string): void;
}

const LOG_LEVELS: Readonly<Record<string, string>> = {
  warning: "warn",
  fatal: "error",
  panic: "error",
};

/** Keys that no setting of Baton stands for: they make the {@link CompatibilityConfig}. */
export const COMPATIBILITY_KEYS: readonly string[] = [
  ...["storage.backend", "scheduler.host", "log.audit_enabled", "log.audit_output"],
  ...["retry.max_attempts", "retry.initial_backoff", "retry.max_backoff"],
];

/** Puts the settings that the values mean. @returns what only the compatibility APIs need. @throws AppError invalid_config */
export function translateOthers(values: OtherValues, sink: SettingSink): CompatibilityConfig {
  const off = [...translateTls(values, sink), ...translateRateLimit(values, sink)];
  translateAccess(values, sink);
  for (const [key, name] of RENAMED_KEYS) {
    const entry = off.some((group) => key.startsWith(group)) ? undefined : values.take(key);
    if (entry !== undefined) sink.put(name, { ...entry, read: () => respell(name, entry, sink) });
  }
  const isTemporary = translateStorage(values, sink);
  return {
    isTemporary,
    ...translateJoin(values),
    grpcPort: translateAddress(values, sink),
    retries: translateRetries(values),
    decisionLog:
      values.flag("log.audit_enabled") === false ? "off" : values.text("log.audit_output"),
  };
}

function translateRetries(values: OtherValues): CompatibilityConfig["retries"] {
  const maxAttempts = values.parsed("retry.max_attempts", whole(1, MAX_ATTEMPTS_MAX));
  const baseMs = values.parsed("retry.initial_backoff", duration(RETRY_BASE_MS_MAX));
  const maxMs = values.parsed("retry.max_backoff", duration(RETRY_MAX_MS_MAX));
  if ((maxAttempts ?? baseMs ?? maxMs) === undefined) return undefined;
  return {
    ...(maxAttempts !== undefined && { maxAttempts }),
    ...((baseMs ?? maxMs) !== undefined && { retry: { baseMs, maxMs } }),
  };
}

/** A log level as Baton spells it. */
export function logLevelOf(text: string): string {
  const level = text.toLowerCase();
  return Object.hasOwn(LOG_LEVELS, level) ? (LOG_LEVELS[level] ?? level) : level;
}

/** The value of a setting that has another name there, and may have another form. */
function respell(name: string, entry: Entry, sink: SettingSink): string {
  if (name === "BATON_SERVER_NAME") return nameOrNone(entry, sink);
  const text = entry.read();
  if (name === "BATON_LOG_LEVEL") return logLevelOf(text);
  if (name === "BATON_CALLS_PER_SECOND" && /^\d*\.\d+$/.test(text)) {
    return String(Math.ceil(Number(text)));
  }
  const isShortSecret =
    name === "BATON_JWT_SECRET" && text !== "" && text.length < JWT_SECRET_CHARACTERS_MIN;
  // `$NAME` is a variable that was not replaced, and would be a secret that everyone knows.
  if (!isShortSecret || isProduction(sink) || text.startsWith("$")) return text;
  sink.warn(
    `${entry.from} has fewer than ${JWT_SECRET_CHARACTERS_MIN} characters, so tokens can be forged. Production refuses it.`,
  );
  // HMAC fills a short key with zeros (RFC 2104 §2), so this is the same key.
  return text.padEnd(JWT_SECRET_CHARACTERS_MIN, "\0");
}

/** A server needs no name, so an unset variable in it stops no start. */
function nameOrNone(entry: Entry, sink: SettingSink): string {
  try {
    return entry.read();
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    sink.warn(`${error.message} The server uses its default name.`);
    return "";
  }
}

/** Puts a value that follows from a key. */
function derive(sink: SettingSink, name: string, entry: Entry | undefined, value: string): void {
  if (entry !== undefined) sink.put(name, { ...entry, read: () => value });
}

function isProduction(sink: SettingSink): boolean {
  return sink.textOf("BATON_PROFILE") === "production";
}

/** @returns the groups of keys that are switched off */
function translateTls(values: OtherValues, sink: SettingSink): readonly string[] {
  const isOn = values.flag("security.tls.enabled");
  const { key, from } = values.peek("security.tls.enabled") ?? {};
  const hasOwnCertificate = sink.textOf("BATON_TLS_CERT_FILE") !== undefined;
  if (isOn === false) {
    if (hasOwnCertificate) sink.warn(`${from} is false, but tls_cert_file is set: TLS stays on.`);
    return ["security.tls."];
  }
  if (isOn === true && !hasOwnCertificate && values.text("security.tls.cert_file") === undefined) {
    throw new AppError(
      "invalid_config",
      `${key} is true, and security.tls.cert_file is missing. \`baton certs init\` makes certificates for a test.`,
    );
  }
  const skip = "security.tls.skip_verify";
  // Without a CA, `skip_verify` is not read, so that it is listed among the settings without effect.
  if (values.peek("security.tls.ca_file") === undefined || values.flag(skip) !== true) return [];
  const entry = values.peek(skip);
  if (isProduction(sink) || sink.textOf("BATON_TLS_CLIENT_CERTIFICATES") === "required") {
    sink.warn(`${entry?.from} is ignored: client certificates stay required.`);
  } else {
    derive(sink, "BATON_TLS_CLIENT_CERTIFICATES", entry, "optional");
    sink.warn(`${entry?.from} is true: clients need no certificate.`);
  }
  return [];
}

/** @returns the groups of keys that are switched off */
function translateRateLimit(values: OtherValues, sink: SettingSink): readonly string[] {
  const key = "security.rate_limit.enabled";
  if (values.flag(key) !== false) return [];
  derive(sink, "BATON_CALLS_PER_SECOND", values.peek(key), "0");
  return ["security.rate_limit."];
}

function translateAccess(values: OtherValues, sink: SettingSink): void {
  const key = "security.rbac.enabled";
  const isOn = values.flag(key);
  if (isOn !== undefined) derive(sink, "BATON_ACCESS", values.peek(key), isOn ? "on" : "off");
}

/** @returns whether the database is temporary */
function translateStorage(values: OtherValues, sink: SettingSink): boolean {
  const key = "storage.backend";
  const backend = values.parsed(key, z.enum(["memory", "postgres"], "must be memory or postgres"));
  const chosen = values.peek(key);
  if (backend === undefined || chosen === undefined) return false;
  if (backend === "memory") {
    if (sink.textOf("DATABASE_URL") === undefined) return true;
    sink.warn(`${chosen.from} is memory, but DATABASE_URL is set: jobs are stored there.`);
    return false;
  }
  const parts = ["host", "port", "database", "user", "password"].map((part) =>
    values.take(`storage.postgres.${part}`),
  );
  const read = (): string => {
    const [host = "localhost", port = "5432", database = "postgres", user = "", password = ""] =
      parts.map((part) => part?.read() || undefined);
    const login = [user, password].map(encodeURIComponent).join(":");
    return `postgres://${login}@${host}:${port}/${encodeURIComponent(database)}`;
  };
  sink.put("DATABASE_URL", { ...chosen, read });
  return false;
}

/** Servers join through the database: one that bootstraps may have its own, one that joins needs the cluster's. */
function translateJoin(values: OtherValues): Pick<CompatibilityConfig, "join" | "joinSetting"> {
  const isFirst = values.flag("cluster.bootstrap");
  const address = values.take("cluster.join_addr");
  const joinSetting = (
    address ?? (isFirst === false ? values.peek("cluster.bootstrap") : undefined)
  )?.from;
  if (joinSetting === undefined) return {};
  // All servers often share one file with the address, and the first server overrides only `bootstrap`.
  if (isFirst === true) return { joinSetting };
  if (address !== undefined && hasValue(address))
    return { joinSetting, join: { from: address.from, hasAddress: true } };
  const from = isFirst === false ? values.peek("cluster.bootstrap")?.from : undefined;
  return from === undefined ? { joinSetting } : { joinSetting, join: { from, hasAddress: false } };
}

/** False for an entry that names an unset variable, such as `${CLUSTER_JOIN_ADDR}` on a single server. */
function hasValue(entry: Entry): boolean {
  try {
    return entry.read().trim() !== "";
  } catch (error) {
    if (error instanceof AppError) return false;
    throw error;
  }
}

/** @returns the port at which the orchestrator's programs expect gRPC */
function translateAddress(values: OtherValues, sink: SettingSink): number | undefined {
  const key = "scheduler.host";
  const address = values.text(key);
  if (address === undefined) return undefined;
  const [, host = address, portText] = /^(.*):([^:\]]*)$/.exec(address) ?? [];
  derive(sink, "BATON_HOST", values.peek(key), host.replace(/^\[(.*)\]$/, "$1"));
  if (!portText) return undefined;
  const port = whole(0, 65_535).safeParse(portText).data ?? values.refuse(key, "must be host:port");
  // In a file with `client.scheduler_addr`, the port is only that of gRPC. In other files, it is the HTTP port too.
  if (values.take("client.scheduler_addr") === undefined) {
    derive(sink, "BATON_HTTP_PORT", values.peek(key), portText);
  }
  return port === 0 ? undefined : port;
}
