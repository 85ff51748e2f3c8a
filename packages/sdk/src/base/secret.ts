/**
 * References to secrets in inputs. `secret(name)` is a string, so that it fits every schema and can be part of a longer text. A
 * random tag tells it from the same text of a user. The tag is removed before anything is sent.
 */
import { refuse } from "./errors.ts";
import { shown } from "./shown.ts";

export const SECRET_BEGIN = "${secret.";
/** As the server finds them: with a second dollar it is text. */
const REFERENCE = /(\$?)\$\{secret\.([^{}"\\\s]+?)(?:#([\da-f]{32}))?\}/g;
const TAGS = Symbol.for("@baton/sdk secret tags");

/** By name, so that a tag which was logged gives no other secret away. All copies of this package share them. */
const shared: typeof globalThis & { [TAGS]?: Map<string, string> } = globalThis;
const tags = (shared[TAGS] ??= new Map<string, string>());

/**
 * Stands for the value of a secret, as a string of a job's input or a part of one. The job's worker gets the value. It holds only
 * in this process, so do not store it.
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
 * JSON as the server takes it: each `secret(name)` is a reference.
 *
 * @param fillSecrets whether text that looks like a reference is one. If not, it gets the escape of the stored form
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
