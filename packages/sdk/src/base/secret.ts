/**
 * References to secrets in inputs. `secret(name)` is a string, so that it fits every schema and can be part of a longer text. A
 * random tag tells it from the same text of a user. The tag is removed before anything is sent.
 */
import { defaultsOf } from "./defaults.ts";
import { refuse } from "./errors.ts";
import { emitWarning, environmentVariable } from "./runtime.ts";
import { shown } from "./shown.ts";

export const SECRET_BEGIN = "${secret.";
/** As the server finds them: with a second dollar it is text. */
const REFERENCE = /(\$?)\$\{secret\.([^{}"\\\s]+?)(?:#([\da-f]{32}))?\}/g;
const TAGS = Symbol.for("@baton/sdk secret tags");
const VARIABLE = "BATON_SECRETS_IN_TEXT";
const UNDECLARED =
  "Cannot enqueue an input whose text looks like a reference to a secret: the worker is from @baton/sdk/v2, where that is plain text, " +
  "but the running task is from @baton/sdk, where it is a reference. Import task from @baton/sdk/v2, or set the worker's option secretsInText.";

/** Whether text can refer to a secret. Unless the environment decides, such text gets a warning if undefined, and an error if "undeclared". */
export type SecretsInText = boolean | "undeclared" | undefined;

/** By name, so that a tag which was logged gives no other secret away. All copies of this package share them. */
const shared: typeof globalThis & { [TAGS]?: Map<string, string> } = globalThis;
const tags = (shared[TAGS] ??= new Map<string, string>());
let hasWarned = false;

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
 * @param secretsInText whether text that looks like a reference is one. Undefined: as the environment says, or else with a warning
 * @throws BatonError invalid_argument
 */
export function withReferences(json: string, secretsInText: SecretsInText): string {
  if (!json.includes(SECRET_BEGIN)) return json;
  const isMeant = typeof secretsInText === "boolean" ? secretsInText : readVariable();
  return json.replaceAll(REFERENCE, (whole, dollar: string, name: string, tag?: string) => {
    if (tag !== undefined && tag === tags.get(name)) {
      if (dollar !== "") refuse(`secret(${shown(name)}) cannot follow a dollar sign`);
      return `${SECRET_BEGIN}${name}}`;
    }
    if (isMeant === undefined && dollar === "") {
      if (secretsInText === "undeclared") refuse(UNDECLARED);
      warnOnce();
    }
    return isMeant === false ? `$${whole}` : whole;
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

/** @throws BatonError invalid_argument: text such as "false" must not pass for true */
export function checkSecretsInText(given: boolean | undefined): boolean | undefined {
  if (given === undefined || typeof given === "boolean") return given;
  return refuse(`option secretsInText must be true or false, got ${shown(given)}`);
}

/** What text means to a client with these options. @throws BatonError invalid_argument */
export function secretsInTextOf(options: {
  readonly secretsInText?: boolean | undefined;
}): boolean | undefined {
  const given = checkSecretsInText(options.secretsInText);
  if (!defaultsOf(options).isTextLiteral) return given;
  if (given === true)
    refuse(
      "option secretsInText cannot be true in a v2 client, where text never refers to a secret; write secret(name) in the input",
    );
  return false;
}

function readVariable(): boolean | undefined {
  const text = environmentVariable(VARIABLE)?.trim().toLowerCase();
  if (text === "true" || text === "false") return text === "true";
  return text ? refuse(`${VARIABLE} must be true or false, got ${shown(text)}`) : undefined;
}

/** Not `tolerate`: this was the documented way, also under `BATON_STRICT`. */
function warnOnce(): void {
  if (hasWarned) return;
  hasWarned = true;
  emitWarning(
    "The text of an input names a secret, and so can any text of your users. " +
      `Write secret(name), and set the client's option secretsInText or ${VARIABLE} to false.`,
    "BATON_SECRET_IN_TEXT",
  );
}
