/** Reads an authentic request, and fills the templates of its webhook with it. All throw AppError. */
import { Buffer, isUtf8 } from "node:buffer";

import { AppError } from "../../base/errors.ts";
import { fillInput, fillKey, passesFilter } from "../../base/expression/trigger.ts";
import { exactJson, isJsonObject, readJson } from "../../base/json/exact-json.ts";
import { parseJsonText } from "../../base/json/json-text.ts";
import { asData } from "../../base/json/opaque-json.ts";
import { KEY_CHARACTERS_MAX } from "../../base/limits.ts";
import { checkText } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import type { Headers } from "./signature.ts";
import type { WebhookDefinition } from "./webhook.ts";

/** Templates get no others: signatures must not be stored, nor credentials that a proxy adds. */
export const TEMPLATE_HEADERS = [
  "content-type",
  "user-agent",
  "webhook-id",
  "webhook-timestamp",
  "x-github-event",
  "x-github-delivery",
  "x-github-hook-id",
  "x-github-hook-installation-target-id",
  "x-github-hook-installation-target-type",
];

export interface Delivery {
  /** The sender's id. */
  readonly id: string;
  /** Equal for repeats, and only for them. */
  readonly identity: string;
  /** What templates can name. */
  readonly values: { readonly body: unknown; readonly headers: Headers };
}

const FORM_START = "payload=";

export function readDelivery(
  { scheme, trustsDeliveryHeader }: WebhookDefinition,
  headers: Headers,
  bytes: Buffer,
): Delivery {
  // By the signed bytes, because the content type is not signed.
  const isForm =
    scheme === "github" && bytes.toString("latin1", 0, FORM_START.length) === FORM_START;
  const json = parseJsonText(isForm ? formPayload(bytes) : bytes, { bytesMax: bytes.length });
  if (json.kind === "invalid")
    throw new AppError(json.code, `the body must be valid JSON: ${json.message}`);
  const text = asData(json.text);
  const body = text === json.text ? exactJson(json.value, text) : readJson(text);
  const sources = {
    standard: ["the header webhook-id", headers["webhook-id"]],
    github: ["the header X-GitHub-Delivery", headers["x-github-delivery"]],
    stripe: ["body.id", isJsonObject(body) ? body["id"] : undefined],
  } as const;
  const [field, id] = sources[scheme];
  if (typeof id !== "string" || id === "")
    throw new AppError("invalid_argument", `${field} must be the delivery's id`, { field });
  refuse(checkText(field, id, KEY_CHARACTERS_MAX));
  // GitHub signs neither an id nor a time, so only the body can tell a replay.
  const isByBody = scheme === "github" && trustsDeliveryHeader !== true;
  const shown = Object.entries(headers).filter(([name]) => TEMPLATE_HEADERS.includes(name));
  return {
    id,
    identity: isByBody ? `body ${json.text}` : `id ${id}`,
    values: { body, headers: Object.fromEntries(shown) },
  };
}

/** `URLSearchParams` would replace invalid UTF-8 without an error. */
function formPayload(bytes: Buffer): Buffer {
  try {
    const encoded = bytes.toString("utf8", FORM_START.length).replaceAll("+", " ");
    if (isUtf8(bytes)) return Buffer.from(decodeURIComponent(encoded));
  } catch {
    // The same error as below.
  }
  throw new AppError("malformed_json", "the form field payload must be percent-encoded UTF-8");
}

/** Why a delivery starts nothing, or undefined. */
export function reasonToIgnore(
  { scheme, filter }: WebhookDefinition,
  { values }: Delivery,
): string | undefined {
  if (scheme === "github" && values.headers["x-github-event"] === "ping") return "It is a ping.";
  return passesFilter(filter, values) ? undefined : "The filter is false.";
}

/** The input or payload, as JSON text. The sender cannot name secrets in it. */
export function inputOf(
  { input = '"${body}"', task }: WebhookDefinition,
  { values }: Delivery,
  bytesMax: number,
): string {
  return fillInput(input, values, { bytesMax, isForJob: task !== undefined });
}

export const KEY_FIELDS = ["runId", "correlationId", "idempotencyKey", "uniqueKey"] as const;
export type RunKeys = Pick<WebhookDefinition, (typeof KEY_FIELDS)[number]>;

export function runKeysOf(webhook: WebhookDefinition, { values }: Delivery): RunKeys {
  const fill = (field: keyof RunKeys): string | undefined => {
    const template = webhook[field];
    return template === undefined ? undefined : fillKey(field, template, values);
  };
  return Object.fromEntries(KEY_FIELDS.map((field) => [field, fill(field)]));
}
