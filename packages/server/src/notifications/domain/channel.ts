/** Channels: ways to tell people or systems about events. */
import { isDeepStrictEqual } from "node:util";

import {
  FieldReader,
  readInteger,
  readMember,
  readText,
  withoutUndefined,
} from "../../base/field-reader.ts";
import { isJsonObject } from "../../base/json/exact-json.ts";
import { SECRET_CHARACTERS_MIN } from "../../base/limits.ts";
import { checkName, isPlain, type SpecProblem } from "../../base/names.ts";
import { secretNames } from "../../base/secret-text.ts";
import { checkQuietHours, type QuietHours } from "./quiet-hours.ts";

interface ChannelBase {
  readonly name: string;
  /** Messages wait for the end of these hours, and are put together. */
  readonly quietHours?: QuietHours | undefined;
}

/** Posts JSON that is signed as Standard Webhooks says. */
export interface WebhookChannel extends ChannelBase {
  readonly kind: "webhook";
  readonly url: string;
  /** `whsec_` and 24 to 64 bytes in base64. */
  readonly secret: string;
}

/** Posts `{ "text": … }` to an incoming webhook of Slack, Mattermost, Rocket.Chat and others that take the same. */
export interface SlackChannel extends ChannelBase {
  readonly kind: "slack";
  /** A secret: anyone who has it can post. */
  readonly url: string;
}

export const EMAIL_SECURITIES = ["starttls", "tls", "none"] as const;

export interface EmailChannel extends ChannelBase {
  readonly kind: "email";
  readonly host: string;
  readonly port: number;
  readonly security: (typeof EMAIL_SECURITIES)[number];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly from: string;
  readonly to: readonly string[];
}

export const SMS_FORMATS = ["form", "json"] as const;

/** Posts one request for each number to an HTTP gateway. */
export interface SmsChannel extends ChannelBase {
  readonly kind: "sms";
  readonly url: string;
  readonly format: (typeof SMS_FORMATS)[number];
  /** What the gateway wants; `${to}` and `${text}` are filled in. */
  readonly fields: Readonly<Record<string, string>>;
  readonly to: readonly string[];
  readonly username?: string | undefined;
  /** With a username: HTTP Basic. Without: a bearer token. */
  readonly password?: string | undefined;
}

export type BuiltInChannel = WebhookChannel | SlackChannel | EmailChannel | SmsChannel;
type BuiltInKind = BuiltInChannel["kind"];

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

const URL_CHARACTERS_MAX = 2_000;
const TEXT_CHARACTERS_MAX = 1_000;
const PLUGIN_FIELDS_CHARACTERS_MAX = 16_384;
const RECIPIENTS_MAX = 50;
const FIELDS_MAX = 32;
const SECRET_BYTES_MIN = 24;
const SECRET_BYTES_MAX = 64;
/** RFC 8314 section 3.3. */
const SMTP_PORT = 587;
const SMTP_TLS_PORT = 465;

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
  const given = String(memberOf(value, "kind"));
  const kind = CHANNEL_KINDS.find((one) => one === given);
  const own = Object.entries(isJsonObject(value) ? value : {}).filter(
    ([field]) => !BASE_FIELDS.includes(field),
  );
  const reader = new FieldReader(value, path, [
    ...BASE_FIELDS,
    ...(kind === undefined ? own.map(([field]) => field) : CHANNEL_FIELDS[kind]),
  ]);
  const { problems } = reader;
  const need: Need = (field, read, fallback) =>
    reader.has(field)
      ? (reader.field(field, read) ?? fallback)
      : (read(reader, undefined, `${path}.${field}`) ?? fallback);
  const name = need("name", readChannelName, "");
  const before = known.get(name);
  const quietHours = reader.field("quietHours", (_, hours, field) =>
    checkQuietHours(
      hours,
      field,
      problems,
      isStored ? memberOf(hours, "timeZone") : before?.quietHours?.timeZone,
    ),
  );
  const base = { name, quietHours };
  const added = kinds.get(given);
  let channel: Specific<Channel>;
  if (kind !== undefined) {
    channel = READ[kind]({ reader, need, known: before && "shown" in before ? undefined : before });
  } else if (added === undefined) {
    need("kind", readMember([...new Set([...CHANNEL_KINDS, ...kinds.keys()])]), "webhook");
    return { kind: "problems", problems };
  } else {
    channel = pluginChannel(given, own, added, before);
    problems.push(...pluginProblems({ ...channel, ...base }, added, path));
  }
  if (problems.length > 0) return { kind: "problems", problems };
  return { kind: "channel", channel: withoutUndefined({ ...channel, ...base }) };
}

const BASE_FIELDS = ["name", "kind", "quietHours"];

function pluginChannel(
  kind: string,
  given: readonly (readonly [string, unknown])[],
  { secretFields }: ChannelFields,
  before: Channel | undefined,
): Specific<PluginChannel> {
  const shown = Object.fromEntries(given.filter(([name]) => !secretFields.includes(name)));
  const secrets = Object.fromEntries(given.filter(([name]) => secretFields.includes(name)));
  // Any other field may say where the secrets go.
  const isSame =
    before?.kind === kind && "shown" in before && isDeepStrictEqual(before.shown, shown);
  return { kind, shown, secrets: { ...(isSame && before.secrets), ...secrets } };
}

function pluginProblems(
  channel: Channel,
  kind: ChannelFields,
  path: string,
): readonly SpecProblem[] {
  const fields = fieldsOf(channel);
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

type Read<T> = (reader: FieldReader, value: unknown, field: string) => T | undefined;
/** Reads a field that must be there. The fallback stands for one that was refused. */
type Need = <T>(name: string, read: Read<T>, fallback: T) => T;

interface Given {
  readonly reader: FieldReader;
  readonly need: Need;
  /** The channel of the same name. */
  readonly known: BuiltInChannel | undefined;
}

type Specific<Each> = Each extends Channel ? Omit<Each, keyof ChannelBase> : never;

export const CHANNEL_FIELDS = {
  webhook: ["url", "secret"],
  slack: ["url"],
  email: ["host", "port", "security", "username", "password", "from", "to"],
  sms: ["url", "format", "fields", "to", "username", "password"],
} as const satisfies Readonly<Record<BuiltInKind, readonly string[]>>;

const READ: Readonly<Record<BuiltInKind, (given: Given) => Specific<BuiltInChannel>>> = {
  webhook: ({ reader, need, known }) => {
    const url = need("url", readHttpUrl, "");
    const kept = known?.kind === "webhook" && known.url === url ? known.secret : undefined;
    return {
      kind: "webhook",
      url,
      secret: reader.has("secret") || kept === undefined ? need("secret", readSecret, "") : kept,
    };
  },
  slack: ({ reader, need, known }) => ({
    kind: "slack",
    url: known?.kind === "slack" && !reader.has("url") ? known.url : need("url", readHttpUrl, ""),
  }),
  email: ({ reader, need, known }) => {
    const host = need("host", readHost, "");
    const kept = known?.kind === "email" && known.host === host ? known : undefined;
    const security = reader.field("security", readMember(EMAIL_SECURITIES)) ?? "starttls";
    // 7599a007 gave every channel 587, and applying the same file again must not change that.
    const hasPlainPort =
      security !== "tls" || (kept?.security === "tls" && kept.port === SMTP_PORT);
    return {
      kind: "email",
      host,
      port:
        reader.field("port", readInteger(1, 65_535)) ?? (hasPlainPort ? SMTP_PORT : SMTP_TLS_PORT),
      security,
      ...readLogin(reader, kept),
      from: need("from", readAddress, ""),
      to: need("to", readRecipients(readAddress), []),
    };
  },
  sms: ({ reader, need, known }) => {
    const url = need("url", readHttpUrl, "");
    const kept = known?.kind === "sms" && known.url === url ? known : undefined;
    return {
      kind: "sms",
      url,
      format: reader.field("format", readMember(SMS_FORMATS)) ?? "form",
      fields: need("fields", readFields, {}),
      to: need("to", readRecipients(readPhoneNumber), []),
      ...readLogin(reader, kept),
    };
  },
};

interface Login {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
}

function readLogin(reader: FieldReader, kept: Login | undefined): Login {
  const username = reader.field("username", readShortText);
  const isSameUser = kept !== undefined && kept.username === username;
  const password =
    reader.field("password", readShortText) ?? (isSameUser ? kept.password : undefined);
  return { username, password };
}

const readChannelName: Read<string> = (reader, value, field) => {
  const name = readText(reader, value, field);
  const problem = name === undefined ? undefined : checkName(field, name);
  if (problem === undefined) return name;
  reader.problems.push(problem);
  return undefined;
};

const readShortText: Read<string> = (reader, value, field) =>
  typeof value === "string" && value.length <= TEXT_CHARACTERS_MAX && isPlain(value)
    ? value
    : reader.refuse(field, `text of at most ${TEXT_CHARACTERS_MAX} characters`, hidden(value));

/** Such a field is checked when a message is sent, with the values of its secrets. */
function hasReference(value: unknown): value is string {
  return (
    typeof value === "string" && value.length <= URL_CHARACTERS_MAX && secretNames(value).length > 0
  );
}

const readHttpUrl: Read<string> = (reader, value, field) => {
  if (hasReference(value)) return value;
  const url =
    typeof value === "string" && value.length <= URL_CHARACTERS_MAX ? URL.parse(value) : null;
  const isUsable =
    url !== null && /^https?:$/.test(url.protocol) && url.username === "" && url.password === "";
  return isUsable && typeof value === "string"
    ? value
    : reader.refuse(field, "an http or https URL without user name and password", hidden(value));
};

const readHost: Read<string> = (reader, value, field) =>
  typeof value === "string" && /^[A-Za-z0-9_.:-]{1,253}$/.test(value)
    ? value
    : reader.refuse(field, "a host name or an IP address", value);

const readAddress: Read<string> = (reader, value, field) =>
  typeof value === "string" &&
  value.length <= TEXT_CHARACTERS_MAX &&
  isPlain(value) &&
  /^(?:[^<>@,;]*<[^\s<>@,;]+@[^\s<>@,;]+>|[^\s<>@,;]+@[^\s<>@,;]+)$/.test(value)
    ? value
    : reader.refuse(field, "an e-mail address such as ops@example.com", value);

const readPhoneNumber: Read<string> = (reader, value, field) =>
  typeof value === "string" && /^\+?[0-9]{3,20}$/.test(value)
    ? value
    : reader.refuse(field, "a phone number such as +351210000000", value);

function readRecipients(read: Read<string>): Read<readonly string[]> {
  return (reader, value, field) => {
    const items: readonly unknown[] = Array.isArray(value) ? value : [];
    if (items.length < 1 || items.length > RECIPIENTS_MAX) {
      return reader.refuse(field, `a list of 1 to ${RECIPIENTS_MAX} recipients`, value);
    }
    return items.flatMap((item, index) => read(reader, item, `${field}[${index}]`) ?? []);
  };
}

const readFields: Read<Readonly<Record<string, string>>> = (reader, value, field) => {
  const entries = typeof value === "object" && value !== null ? Object.entries(value) : [];
  const isText = (one: unknown): one is string =>
    typeof one === "string" && one.length <= TEXT_CHARACTERS_MAX;
  const texts = entries.flatMap(([name, text]: [string, unknown]) =>
    isText(text) ? [[name, text] as const] : [],
  );
  const isComplete = texts.some(([, text]) => text.includes("${text}"));
  return texts.length === entries.length && texts.length <= FIELDS_MAX && isComplete
    ? Object.fromEntries(texts)
    : reader.refuse(
        field,
        'an object of at most 32 texts, one of them with ${text}, such as { "To": "${to}", "Body": "${text}" }',
        value,
      );
};

const readSecret: Read<string> = (reader, value, field) => {
  if (hasReference(value)) return value;
  const encoded = typeof value === "string" ? /^whsec_([A-Za-z0-9+/]+=*)$/.exec(value)?.[1] : "";
  const { length } = Buffer.from(encoded ?? "", "base64");
  return typeof value === "string" && length >= SECRET_BYTES_MIN && length <= SECRET_BYTES_MAX
    ? value
    : reader.refuse(
        field,
        `whsec_ and ${SECRET_BYTES_MIN} to ${SECRET_BYTES_MAX} random bytes in base64`,
        hidden(value),
      );
};

/** Of what may be a secret only the size is told. */
function hidden(value: unknown): unknown {
  return typeof value === "string" ? `${value.length} characters` : value;
}

/** An own member of a value that is not checked yet. */
export function memberOf(value: unknown, name: string): unknown {
  return Object.getOwnPropertyDescriptor(Object(value), name)?.value;
}
