/**
 * Reads OpenTelemetry's variables, and `OTEL_TRACE_ENABLED`. By its specification of SDK variables an empty one is absent, words
 * may have any case, and a wrong value gives a warning and the default: tracing never stops a start.
 */
import { maySendUnencrypted } from "../config/unencrypted.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

const PROTOCOLS = ["http/protobuf", "grpc"] as const;
const SAMPLERS = [
  "parentbased_always_on",
  "parentbased_always_off",
  "parentbased_traceidratio",
  "always_on",
  "always_off",
  "traceidratio",
] as const;

export interface OtelSettings {
  readonly protocol: (typeof PROTOCOLS)[number];
  /** Where spans are sent. */
  readonly url: string;
  readonly sampler: (typeof SAMPLERS)[number];
  /** Of the samplers that have one, 0 to 1. */
  readonly ratio: number;
}

/** @returns undefined when tracing is off */
export function readOtelSettings(
  environment: Environment,
  onWarning: (message: string) => void,
): OtelSettings | undefined {
  const text = (name: string): string | undefined => environment[name]?.trim() || undefined;
  const warn = (name: string, expected: string, used: string | number): void =>
    onWarning(`${name} must be ${expected}, got ${JSON.stringify(text(name))}. Using ${used}.`);
  /** The first word is the default. Of a list, the first known word counts. */
  const choice = <Word extends string>(name: string, words: readonly [Word, ...Word[]]): Word => {
    const given = (text(name) ?? words[0]).toLowerCase().split(/\s*,\s*/);
    const word = words.find((one) => given.includes(one));
    if (word === undefined) warn(name, `one of ${words.join(", ")}`, words[0]);
    return word ?? words[0];
  };
  const isTrue = (name: string): boolean => choice(name, ["false", "true"]) === "true";
  /** The variable for traces if it is set, otherwise that for all signals. */
  const otlp = (suffix: string): string => {
    const own = `OTEL_EXPORTER_OTLP_TRACES_${suffix}`;
    return text(own) === undefined ? `OTEL_EXPORTER_OTLP_${suffix}` : own;
  };

  const endpoint = text(otlp("ENDPOINT"));
  const isOn = text("OTEL_TRACE_ENABLED") ? isTrue("OTEL_TRACE_ENABLED") : endpoint !== undefined;
  if (!isOn || isTrue("OTEL_SDK_DISABLED")) return undefined;
  if (choice("OTEL_TRACES_EXPORTER", ["otlp", "none"]) === "none") return undefined;

  const protocol = choice(otlp("PROTOCOL"), PROTOCOLS);
  const address = endpoint ?? (protocol === "grpc" ? "localhost:4317" : "localhost:4318");
  const hasHeaders = text(otlp("HEADERS")) !== undefined;
  const isInsecure = isTrue(otlp("INSECURE"));
  // Other schedulers write a bare `host:port` for a collector without TLS, although OpenTelemetry's default is TLS. Headers usually have
  // a key, and port 443 is for TLS, so those cases follow OpenTelemetry.
  const isSecureByDefault = endpoint !== undefined && (hasHeaders || /:443(?:\/|$)/.test(endpoint));
  const isSecure =
    text(otlp("CERTIFICATE")) !== undefined ||
    (text(otlp("INSECURE")) === undefined ? isSecureByDefault : !isInsecure);
  const base = address.includes("://") ? address : `${isSecure ? "https" : "http"}://${address}`;
  const target = URL.parse(base);
  const allowsUnencrypted = isInsecure || text("BATON_ALLOW_UNENCRYPTED") === "true";
  if (
    target?.protocol === "http:" &&
    (hasHeaders || target.password !== "") &&
    !maySendUnencrypted({ allowsUnencrypted }, target.hostname)
  ) {
    onWarning(
      `Tracing is off, because the credentials for ${target.host} would travel unencrypted. ` +
        "Use an https endpoint, or set OTEL_EXPORTER_OTLP_INSECURE=true.",
    );
    return undefined;
  }
  const isWhole = protocol === "grpc" || otlp("ENDPOINT").includes("TRACES");
  const url = isWhole ? base : `${base.replace(/\/$/, "")}/v1/traces`;

  const sampler = choice("OTEL_TRACES_SAMPLER", SAMPLERS);
  const ratio = sampler.endsWith("ratio") ? Number(text("OTEL_TRACES_SAMPLER_ARG") ?? 1) : 1;
  const isRatio = ratio >= 0 && ratio <= 1;
  if (!isRatio) warn("OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1", 1);
  return { protocol, url, sampler, ratio: isRatio ? ratio : 1 };
}
