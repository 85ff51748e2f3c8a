/** The settings that all servers of a database share (ADR 28). */
import { RETENTION_DEAD_DAYS_DEFAULT } from "../base/limits.ts";
import type { ChannelAddresses } from "../notifications/domain/channel-addresses.ts";
import type { BucketSettings } from "../values/dispatch/bucket.ts";
import { Settings, SHARED_SETTINGS, type Values } from "./settings.ts";
import { valueBucketOf, valueBytesMaxOf } from "./value-settings.ts";

/** Texts by the names of their variables. An empty one states the default. */
export type Stated = Readonly<Record<string, string>>;

export interface SharedConfig {
  readonly payloadBytesMax: number;
  /** At least `payloadBytesMax`. */
  readonly conductorPayloadBytesMax: number;
  /** Of a value that is stored by reference; 0 turns that off. */
  readonly valueBytesMax: number;
  /** Absent: large values are stored in PostgreSQL. */
  readonly valueBucket: BucketSettings | undefined;
  /** Of attempts whose job and task have none; 0 is no limit. */
  readonly attemptTimeoutMs: number;
  readonly idempotencyMs: number;
  readonly channelAddresses: ChannelAddresses | undefined;
  readonly retention: Readonly<Record<"finishedDays" | "deadDays" | "auditDays", number>>;
}

/** @throws AppError invalid_config */
export function sharedConfigOf(settings: Values, awsRegion: string | undefined): SharedConfig {
  return {
    payloadBytesMax: settings.BATON_PAYLOAD_BYTES_MAX,
    conductorPayloadBytesMax: Math.max(
      settings.BATON_PAYLOAD_BYTES_MAX,
      settings.BATON_CONDUCTOR_PAYLOAD_BYTES_MAX,
    ),
    valueBytesMax: valueBytesMaxOf(settings),
    valueBucket: valueBucketOf(settings, awsRegion),
    attemptTimeoutMs: settings.BATON_ATTEMPT_TIMEOUT_MS,
    idempotencyMs: settings.BATON_IDEMPOTENCY_MS,
    channelAddresses: settings.BATON_CHANNEL_ADDRESSES,
    retention: {
      finishedDays: settings.BATON_RETENTION_FINISHED_DAYS,
      deadDays: settings.BATON_RETENTION_DEAD_DAYS || RETENTION_DEAD_DAYS_DEFAULT,
      auditDays: settings.BATON_AUDIT_DAYS,
    },
  };
}

/** @param given the variables that are set */
export function statedOf(settings: Values, given: object): Stated {
  // A new bucket must not inherit the endpoint of the former one.
  const isStated = (name: string): boolean =>
    name in given || (name.startsWith("BATON_S3_") && "BATON_VALUE_STORE" in given);
  return Object.fromEntries(
    SHARED_SETTINGS.filter(isStated).map((name) => [name, String(settings[name] ?? "")]),
  );
}

/** Skips stored settings and values that this release does not know, which a later release may have written. */
export function readShared(texts: Stated): SharedConfig {
  const known = SHARED_SETTINGS.filter(
    (name) => texts[name] && Settings.shape[name].safeParse(texts[name]).success,
  );
  const settings = Settings.parse(Object.fromEntries(known.map((name) => [name, texts[name]])));
  return sharedConfigOf(settings, process.env["AWS_REGION"]);
}
