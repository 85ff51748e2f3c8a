/** The fields of the built-in kinds of channels. */
import { z } from "zod";

import { isJsonNumber } from "../../base/json/exact-json.ts";
import { isPlain } from "../../base/names.ts";
import { secretNames } from "../../base/secret-text.ts";
import { mustBe } from "../../base/shape/read-shape.ts";
import * as shape from "../../base/shape/shapes.ts";
import { QuietHours } from "./quiet-hours.ts";

const URL_CHARACTERS_MAX = 2_000;
const TEXT_CHARACTERS_MAX = 1_000;
const RECIPIENTS_MAX = 50;
const FIELDS_MAX = 32;
const SECRET_BYTES_MIN = 24;
const SECRET_BYTES_MAX = 64;
/** RFC 8314 section 3.3. */
const SMTP_PORT = 587;
export const SMTP_TLS_PORT = 465;

const ADDRESS = /^(?:[^<>@,;]*<[^\s<>@,;]+@[^\s<>@,;]+>|[^\s<>@,;]+@[^\s<>@,;]+)$/;

const Login = secret(`text of at most ${TEXT_CHARACTERS_MAX} characters`, isShortText).optional();
const HttpUrl = secret("an http or https URL without user name and password", (text) => {
  if (hasReference(text)) return true;
  const url = text.length <= URL_CHARACTERS_MAX ? URL.parse(text) : null;
  return (
    url !== null && /^https?:$/.test(url.protocol) && url.username === "" && url.password === ""
  );
});
const SigningKey = secret(
  `whsec_ and ${SECRET_BYTES_MIN} to ${SECRET_BYTES_MAX} random bytes in base64`,
  (text) => {
    const { length } = Buffer.from(/^whsec_([A-Za-z0-9+/]+=*)$/.exec(text)?.[1] ?? "", "base64");
    return hasReference(text) || (length >= SECRET_BYTES_MIN && length <= SECRET_BYTES_MAX);
  },
);
const Host = shape.textThat("a host name or an IP address", (text) =>
  /^[A-Za-z0-9_.:-]{1,253}$/.test(text),
);
const Address = shape.textThat(
  "an e-mail address such as ops@example.com",
  (text) => isShortText(text) && ADDRESS.test(text),
);
const PhoneNumber = shape.textThat("a phone number such as +351210000000", (text) =>
  /^\+?[0-9]{3,20}$/.test(text),
);
const GatewayText = secret(
  `text of at most ${TEXT_CHARACTERS_MAX} characters`,
  ({ length }) => length <= TEXT_CHARACTERS_MAX,
);
const GatewayFields = z
  .preprocess(
    (value) => (Array.isArray(value) ? Object.fromEntries(value.entries()) : value),
    shape.record(GatewayText, { blank: "" }),
  )
  .refine((fields) => {
    const texts = Object.values(fields);
    return texts.length <= FIELDS_MAX && texts.some((text) => text.includes("${text}"));
  }, `must have at most ${FIELDS_MAX} texts, one of them with \${text}, such as { "To": "\${to}", "Body": "\${text}" }`);

/** What channels of all kinds have, also those of plugins. */
export const COMMON_FIELDS = { name: shape.plainName, quietHours: QuietHours.optional() };

/** By kind. */
export const BUILT_IN_CHANNELS = {
  webhook: shape.fields({
    kind: z.literal("webhook").describe("Posts JSON that is signed as Standard Webhooks says."),
    url: HttpUrl,
    secret: SigningKey.describe("whsec_ and 24 to 64 bytes in base64."),
    ...COMMON_FIELDS,
  }),
  slack: shape.fields({
    kind: z.literal("slack").describe("Posts text to Slack, Mattermost, Rocket.Chat and the like."),
    url: HttpUrl.describe("Of an incoming webhook. A secret: anyone who has it can post."),
    ...COMMON_FIELDS,
  }),
  email: shape.fields({
    kind: z.literal("email"),
    host: Host,
    port: shape.integer(1, 65_535).default(SMTP_PORT),
    security: shape.oneOf(["starttls", "tls", "none"]).default("starttls"),
    username: Login,
    password: Login,
    from: Address,
    to: shape.list(Address, RECIPIENTS_MAX),
    clientName: Host.optional().describe("The name with which Baton greets the server (EHLO)."),
    ...COMMON_FIELDS,
  }),
  sms: shape.fields({
    kind: z.literal("sms").describe("Posts one request for each number to an HTTP gateway."),
    url: HttpUrl,
    format: shape.oneOf(["form", "json"]).default("form"),
    fields: GatewayFields.describe("What the gateway wants; ${to} and ${text} are filled in."),
    to: shape.list(PhoneNumber, RECIPIENTS_MAX),
    username: Login,
    password: Login.describe("With a username: HTTP Basic. Without: a bearer token."),
    successText: shape
      .textThat(
        `text of 1 to ${TEXT_CHARACTERS_MAX} characters`,
        (text) => text.trim() !== "" && isShortText(text),
      )
      .optional()
      .describe("Text that the gateway's answer has only if it has accepted the message."),
    ...COMMON_FIELDS,
  }),
};

/** Such a field is checked when a message is sent, with the values of its secrets. */
export function hasReference(value: unknown): boolean {
  return (
    typeof value === "string" && value.length <= URL_CHARACTERS_MAX && secretNames(value).length > 0
  );
}

/** Text that may be a secret: messages tell only its size. */
function secret(expected: string, isValid: (text: string) => boolean): z.ZodString {
  return shape.textThat(expected, isValid, (_, value) => {
    if (typeof value === "string") return `must be ${expected}, got ${value.length} characters`;
    return isJsonNumber(value) ? `must be ${expected}, got a number` : mustBe(expected, value);
  });
}

function isShortText(text: string): boolean {
  return text.length <= TEXT_CHARACTERS_MAX && isPlain(text);
}
