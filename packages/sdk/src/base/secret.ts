/**
 * References to secrets in inputs. `secret(name)` is a string, so that it fits every schema and can be part of a longer text. A
 * random tag distinguishes it from the same text typed by a user. The tag is removed before anything is sent.
 */
import { refuse } from "./errors.ts";
import { shown } from "./shown.ts";

export const SECRET_BEGIN = "${secret.";
/** Matches references as the server does. A second dollar sign escapes a reference, and makes it plain text. */
const REFERENCE = /(\$?)\$\{secret\.([^{}"\\\s]+?)(?:#([\da-f]{32}))?\}/g;
const TAGS = Symbol.for("@baton/sdk secret tags");

/** Each secret has its own tag, so that a leaked tag exposes no other secret. All copies of this package share the tags. */
const shared: typeof globalThis & { [TAGS]?: Map<string, string> } = globalThis;
const tags = (shared[TAGS] ??= new Map<string, string>());

/**
 * A placeholder for the value of a secret, as a string in a job's input or as part of a string. The job's worker gets the value. The
 * placeholder is valid only in this process, so do not store it.
 *
 * @example client.enqueue(charge, { authorization: `Bearer ${secret("payment-key")}` })
 * @throws BatonError invalid_argument
 * @see docs/security.md#secrets
 */
export function secret(name: string): string {
  if (typeof name !== "string" || !/^[^{}"\\\s\p{C}]+$/u.test(name))
    refuse(`secret needs the name of a secret, got ${shown(name)}`);
  if (!tags.has(name)) {
    const bytes = crypto.getRandomValues(new Uint8Array(16));
    tags.set(name, Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(""));
  }
  return `${SECRET_BEGIN}${name}#${tags.get(name)}}`;
}

/**
 * Converts JSON to the form that the server expects, in which each `secret(name)` is a reference without its tag.
 *
 * @param fillSecrets whether untagged text that looks like a reference counts as one. If not, it is escaped with a second dollar sign
 * @throws BatonError invalid_argument
 */
export function withReferences(json: string, fillSecrets: boolean): string {
  if (!json.includes(SECRET_BEGIN)) return json;
  return json.replaceAll(REFERENCE, (whole, dollar: string, name: string, tag?: string) => {
    if (tag !== undefined && tag === tags.get(name)) {
      if (dollar !== "") refuse(`secret(${shown(name)}) cannot follow a dollar sign`);
      return `${SECRET_BEGIN}${name}}`;
    }
    return fillSecrets ? whole : `$${whole}`;
  });
}

/** Stored JSON as its sender wrote it: `$${secret.name}` loses a dollar. */
export function withoutEscapes(json: string): string {
  return json.replaceAll(REFERENCE, (whole, dollar: string) => whole.slice(dollar.length));
}

/** Removes tags from errors and logs. A leaked tag in an input would be accepted as `secret(name)`. */
export function withoutTags(text: string): string {
  return text.includes(SECRET_BEGIN) ? text.replaceAll(REFERENCE, `$1${SECRET_BEGIN}$2}`) : text;
}
