/** References to secrets in a job's input, `${secret.name}`. */
import { readJson } from "./json/exact-json.ts";

/** An input with the values of its secrets. */
export const SECRET_INPUT_CHARACTERS_MAX = 17 * 1024 * 1024;

/** A value that an attempt was given. */
export interface GivenSecret {
  readonly name: string;
  readonly value: string;
}

/** A decrypted secret. */
export interface SecretValue {
  readonly value: string;
  /** The tasks, `webhook:<name>` and `channel:<name>` that get it. Empty: all of them. */
  readonly tasks: readonly string[];
}

/** What gets the values of secrets: a job of a task, or a channel. */
export type SecretUser = { readonly task: string } | { readonly channel: string };

/** Any worker can declare a task called `webhook:github`. Its jobs must not get the signing key of that webhook. */
const NOT_A_TASK = /^(?:webhook|channel):/;

function mayUse({ tasks }: SecretValue, user: SecretUser): boolean {
  if (tasks.length === 0) return true;
  if ("channel" in user) return tasks.includes(`channel:${user.channel}`);
  return tasks.includes(user.task) && !NOT_A_TASK.test(user.task);
}

/** How the placeholders begin that are stored instead of approval links. */
export const LINK_PLACEHOLDER_BEGIN = "[approval-";

export const SECRET_BEGIN = "${secret.";
/** Matches `${secret.name}`, and its escape `$${secret.name}`, which a handler gets as the text `${secret.name}`. */
const REFERENCE = /\$?\$\{secret\.([^{}"\\\s]+)\}/g;

/** A JSON value from elsewhere as part of an input, in which it must not name secrets. @param text the value as JSON */
export function withoutReferences(value: unknown, text: string): unknown {
  if (!text.includes(SECRET_BEGIN)) return value;
  return readJson(escapeReferences(text));
}

/** The stored form of a JSON text that names no secret, whatever its strings look like. */
export function escapeReferences(json: string): string {
  return json.replaceAll(REFERENCE, (whole) => `$${whole}`);
}

/** A stored input whose references reach the handler as text, instead of being filled in. */
export function asSecretText(input: string): string {
  if (!mayNameSecrets(input)) return input;
  return input.replaceAll(REFERENCE, (whole) => (whole.startsWith("$$") ? whole : `$${whole}`));
}

/** Whether a text may name a secret. Costs next to nothing, as every input is asked. */
export function mayNameSecrets(input: string): boolean {
  return input.includes(SECRET_BEGIN);
}

/** Names of the secrets in a text, each once. */
export function secretNames(input: string): readonly string[] {
  const names = new Set<string>();
  for (const [whole, name = ""] of input.matchAll(REFERENCE)) {
    if (!whole.startsWith("$$")) names.add(name);
  }
  return [...names];
}

const REFERENCE_HERE = new RegExp(REFERENCE, "y");

/** The reference that begins at an index of a text. */
export function secretReferenceAt(text: string, index: number): string | undefined {
  REFERENCE_HERE.lastIndex = index;
  return REFERENCE_HERE.exec(text)?.[0];
}

export type FilledInput =
  | { readonly kind: "filled"; readonly input: string; readonly given: readonly GivenSecret[] }
  | {
      readonly kind: "refused";
      readonly error: { readonly code: string; readonly message: string };
    };

/**
 * Puts values into a JSON text.
 *
 * @param secrets by name
 */
export function fillSecrets(
  input: string,
  secrets: ReadonlyMap<string, SecretValue>,
  user: SecretUser,
): FilledInput {
  const given = new Map<string, string>();
  for (const name of secretNames(input)) {
    const secret = secrets.get(name);
    const start = `The ${"channel" in user ? "channel" : "input"} names the secret ${JSON.stringify(name)}`;
    if (secret === undefined) return refused("secret_not_found", `${start}, which does not exist.`);
    if (!mayUse(secret, user)) {
      const remedy =
        "task" in user && NOT_A_TASK.test(user.task)
          ? "A task whose name begins with webhook: or channel: cannot be among them, so rename the task."
          : `An administrator can add ${JSON.stringify("channel" in user ? `channel:${user.channel}` : user.task)} to its tasks.`;
      return refused(
        "permission_denied",
        `${start}, which is restricted to other tasks. ${remedy}`,
      );
    }
    given.set(name, secret.value);
  }
  let characters = input.length;
  for (const [whole, name = ""] of input.matchAll(REFERENCE)) {
    characters += whole.startsWith("$$") ? 0 : inJson(given.get(name) ?? "").length;
    // The size is checked before the text is built, because a small input can name a large secret many times.
    if (characters > SECRET_INPUT_CHARACTERS_MAX) {
      return refused("payload_too_large", "The input is too large with the values of its secrets.");
    }
  }
  return {
    kind: "filled",
    input: input.replaceAll(REFERENCE, (whole, name: string) =>
      whole.startsWith("$$") ? whole.slice(1) : inJson(given.get(name) ?? ""),
    ),
    given: Array.from(given, ([name, value]) => ({ name, value })),
  };
}

function refused(code: string, message: string): FilledInput {
  return { kind: "refused", error: { code, message } };
}

/** As it stands between the quotes of a JSON string. */
function inJson(value: string): string {
  return JSON.stringify(value).slice(1, -1);
}
