/** Channels: ways to tell people or systems about events. */
import { isDeepStrictEqual } from "node:util";
import type { z } from "zod";

import { isJsonObject } from "../../base/json/exact-json.ts";
import { memberNamed } from "../../base/json/typed-values.ts";
import { SECRET_CHARACTERS_MIN } from "../../base/limits.ts";
import { problemAt, type SpecProblem } from "../../base/names.ts";
import { mustBe, readShape, type Shaped } from "../../base/shape/read-shape.ts";
import * as shape from "../../base/shape/shapes.ts";
import { zoneProblems } from "../../schedules/domain/read-times.ts";
import { BUILT_IN_CHANNELS, COMMON_FIELDS, hasReference, SMTP_TLS_PORT } from "./channel-kinds.ts";

const ChannelBase = shape.fields(COMMON_FIELDS);
type ChannelBase = z.output<typeof ChannelBase>;

type BuiltInKind = keyof typeof BUILT_IN_CHANNELS;
export type BuiltInChannel<Kind extends BuiltInKind = BuiltInKind> = z.output<
  (typeof BUILT_IN_CHANNELS)[Kind]
>;

export const CHANNEL_KINDS = ["webhook", "slack", "email", "sms"] as const satisfies BuiltInKind[];

type Fields = Readonly<Record<string, unknown>>;

/** Of a kind that a plugin adds. Its secrets are stored apart, so that they stay hidden when the plugin is gone. */
export interface PluginChannel extends ChannelBase {
  readonly kind: string;
  readonly shown: Fields;
  readonly secrets: Fields;
}

export type Channel = BuiltInChannel | PluginChannel;
export type ChannelKind = string;

/** What a plugin says about the fields of a kind of channel. */
export interface ChannelFields {
  readonly secretFields: readonly string[];
  /** @throws AppError plugin_failed */
  readonly problemsOf: (fields: Fields, path: string) => readonly SpecProblem[];
}

/** By kind. */
export type ChannelKinds = ReadonlyMap<string, ChannelFields>;

/** A channel as callers see it: without its secrets. */
export type ChannelView = ChannelBase & {
  readonly kind: ChannelKind;
  readonly [field: string]: unknown;
};

export type CheckedChannel =
  | { readonly kind: "channel"; readonly channel: Channel }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

/** Fields that are never shown. */
export const SECRET_FIELDS: Readonly<Record<BuiltInKind, readonly string[]>> = {
  webhook: ["secret"],
  slack: ["url"],
  email: ["password"],
  sms: ["password"],
};

/** Fields that say where the secrets go. */
const DESTINATION_FIELDS: Readonly<Record<BuiltInKind, readonly string[]>> = {
  webhook: ["url"],
  slack: [],
  email: ["host", "username"],
  sms: ["url", "username"],
};

const PLUGIN_FIELDS_CHARACTERS_MAX = 16_384;

/** @param mayChange whether the caller needs all that is not secret, to apply the channel again. Others get no field that can hold a token. */
export function channelView(channel: Channel, mayChange: boolean): ChannelView {
  if ("shown" in channel) {
    const { shown, secrets: _secrets, ...base } = channel;
    return { ...base, ...(mayChange && shown) };
  }
  const secrets = [...SECRET_FIELDS[channel.kind], ...(mayChange ? [] : ["username", "fields"])];
  const shown = Object.entries(channel)
    .filter(([name]) => !secrets.includes(name))
    .map(([name, value]: [string, unknown]): [string, unknown] => [
      name,
      name === "url" && !mayChange ? `${URL.parse(String(value))?.origin ?? ""}/…` : value,
    ]);
  return { name: channel.name, kind: channel.kind, ...Object.fromEntries(shown) };
}

/** Whether a channel can have a password, a token or a signing key. Every URL counts, because it can have a token anywhere. */
export function mayHaveCredentials(channel: Channel): boolean {
  if ("shown" in channel) return Object.keys(channel.secrets).length > 0;
  return channel.kind !== "email" || channel.password !== undefined;
}

/** The host to which a channel sends a credential without TLS, if it does. A webhook sends only a signature, and not its key. */
export function unencryptedHostOf(channel: BuiltInChannel): string | undefined {
  if (channel.kind === "webhook") return undefined;
  if (channel.kind === "email")
    return channel.security === "none" && channel.password !== undefined ? channel.host : undefined;
  const url = URL.parse(channel.url);
  return url?.protocol === "http:" ? url.hostname : undefined;
}

/** The texts of a channel that can be credentials. */
export function channelCredentials(channel: Channel): readonly string[] {
  const url = "url" in channel ? URL.parse(channel.url) : null;
  const texts = [
    ...(url?.pathname.split("/") ?? []),
    ...(url?.searchParams.values() ?? []),
    url?.search,
    ...("fields" in channel ? Object.values(channel.fields) : []),
    ...("secrets" in channel ? Object.values(channel.secrets).flat() : []),
    ...["secret", "username", "password"].map((name) => memberOf(channel, name)),
  ];
  return texts.filter(
    (text): text is string => typeof text === "string" && text.length >= SECRET_CHARACTERS_MIN,
  );
}

/** The fields of a channel's kind, secrets included. */
export function fieldsOf(channel: Channel): Fields {
  if ("shown" in channel) return { ...channel.shown, ...channel.secrets };
  const { name: _name, kind: _kind, quietHours: _hours, ...fields } = channel;
  return fields;
}

/**
 * The channel in a JSON value, or everything that is wrong with it.
 *
 * @param path  where the value stands in its request
 * @param known by name: a secret that the value leaves out stays as it is, as long as it goes to the same place
 */
export function checkChannel(
  value: unknown,
  path: string,
  known: ReadonlyMap<string, Channel>,
  {
    kinds = new Map(),
    isStored = false,
  }: { readonly kinds?: ChannelKinds | undefined; readonly isStored?: boolean } = {},
): CheckedChannel {
  if (!isJsonObject(value))
    return { kind: "problems", problems: [problemAt(path, mustBe("an object", value))] };
  const before = typeof value["name"] === "string" ? known.get(value["name"]) : undefined;
  const read = readChannel(value, path, before, kinds);
  const zone = read.readable.quietHours?.timeZone;
  const storedZone = isStored ? zone : before?.quietHours?.timeZone;
  const problems = [
    ...read.problems,
    ...zoneProblems(`${path}.quietHours.timeZone`, zone, [storedZone]),
  ];
  return read.value === undefined || problems.length > 0
    ? { kind: "problems", problems }
    : { kind: "channel", channel: read.value };
}

function readChannel(
  given: Fields,
  path: string,
  before: Channel | undefined,
  kinds: ChannelKinds,
): Shaped<Channel> {
  const { name, kind: named, quietHours, ...own } = given;
  const all = [...new Set([...CHANNEL_KINDS, ...kinds.keys()])];
  const kind = memberNamed(all, named) ?? "";
  const builtIn = CHANNEL_KINDS.find((one) => one === kind);
  if (builtIn !== undefined)
    return readShape<Channel>(BUILT_IN_CHANNELS[builtIn], completed(builtIn, given, before), {
      path,
    });
  const {
    value: base,
    readable,
    problems,
  } = readShape(ChannelBase, { name, quietHours }, { path });
  const added = kinds.get(kind);
  if (added === undefined) {
    const unknown = problemAt(`${path}.kind`, mustBe(`one of ${all.join(", ")}`, named));
    return { value: undefined, readable, problems: [...problems, unknown] };
  }
  const channel = pluginChannel(kind, Object.entries(own), added, before);
  const ofPlugin = pluginProblems({ ...channel.shown, ...channel.secrets }, added, path);
  return { value: base && { ...channel, ...base }, readable, problems: [...problems, ...ofPlugin] };
}

/** Adds what a channel keeps from the one that it replaces, and the port that follows from TLS. */
function completed(kind: BuiltInKind, given: Fields, before: Channel | undefined): Fields {
  const stored = before?.kind === kind && !("shown" in before) ? fieldsOf(before) : {};
  const isSame = (name: string): boolean => (given[name] ?? undefined) === stored[name];
  const channel: Record<string, unknown> = { ...given, kind };
  if (DESTINATION_FIELDS[kind].every(isSame))
    for (const name of SECRET_FIELDS[kind]) channel[name] ??= stored[name];
  if (kind === "email" && memberNamed(["tls"], given["security"]) !== undefined)
    channel["port"] ??= SMTP_TLS_PORT;
  return channel;
}

function pluginChannel(
  kind: string,
  given: readonly (readonly [string, unknown])[],
  { secretFields }: ChannelFields,
  before: Channel | undefined,
): Omit<PluginChannel, keyof ChannelBase> {
  const shown = Object.fromEntries(given.filter(([name]) => !secretFields.includes(name)));
  const secrets = Object.fromEntries(given.filter(([name]) => secretFields.includes(name)));
  // Omitted secrets are kept only if no other field has changed. Any field of a plugin may be the destination, and a new one must not get
  // the old secrets.
  const isSame =
    before?.kind === kind && "shown" in before && isDeepStrictEqual(before.shown, shown);
  return { kind, shown, secrets: { ...(isSame && before.secrets), ...secrets } };
}

function pluginProblems(fields: Fields, kind: ChannelFields, path: string): readonly SpecProblem[] {
  if (JSON.stringify(fields).length > PLUGIN_FIELDS_CHARACTERS_MAX) {
    const message = `${path} must have at most ${PLUGIN_FIELDS_CHARACTERS_MAX} characters of JSON`;
    return [{ field: path, message }];
  }
  const nameOf = ({ field }: SpecProblem): string => field.slice(path.length).split(".")[1] ?? "";
  return kind
    .problemsOf(fields, path)
    .filter((problem) => !hasReference(JSON.stringify(fields[nameOf(problem)])))
    .map((problem) =>
      // A validator may quote the value.
      kind.secretFields.includes(nameOf(problem)) && nameOf(problem) in fields
        ? { ...problem, message: `${problem.field} is invalid` }
        : problem,
    );
}

/** An own member of a value that is not checked yet. */
export function memberOf(value: unknown, name: string): unknown {
  return Object.getOwnPropertyDescriptor(Object(value), name)?.value;
}
