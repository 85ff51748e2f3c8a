/** References to secrets in a job's input, `${secret.name}`. */
import { readJson } from "./exact-json.ts";
import { SECRET_INPUT_CHARACTERS_MAX } from "./limits.ts";

/** A value that an attempt was given. */
export interface GivenSecret {
  readonly name: string;
  readonly value: string;
}

export const SECRET_BEGIN = "${secret.";
/** With a second dollar it is text, and loses that dollar. */
const REFERENCE = /\$?\$\{secret\.([^{}"\\\s]+)\}/g;

/** A JSON value from elsewhere as part of an input, in which it must not name secrets. @param text the value as JSON */
export function withoutReferences(value: unknown, text: string): unknown {
  if (!text.includes(SECRET_BEGIN)) return value;
  return readJson(text.replaceAll(REFERENCE, (whole) => `$${whole}`));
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
  | { readonly kind: "missing"; readonly name: string }
  | { readonly kind: "too_large" };

/**
 * Puts values into a JSON text.
 *
 * @param values by name
 */
export function fillSecrets(input: string, values: ReadonlyMap<string, string>): FilledInput {
  const given = new Map<string, string>();
  const names = secretNames(input);
  for (const name of names) {
    const value = values.get(name);
    if (value === undefined) return { kind: "missing", name };
    given.set(name, value);
  }
  let characters = input.length;
  for (const [whole, name = ""] of input.matchAll(REFERENCE)) {
    characters += whole.startsWith("$$") ? 0 : inJson(given.get(name) ?? "").length;
    // Before it is made: a small input can name a large value very often.
    if (characters > SECRET_INPUT_CHARACTERS_MAX) return { kind: "too_large" };
  }
  return {
    kind: "filled",
    input: input.replaceAll(REFERENCE, (whole, name: string) =>
      whole.startsWith("$$") ? whole.slice(1) : inJson(given.get(name) ?? ""),
    ),
    given: Array.from(given, ([name, value]) => ({ name, value })),
  };
}

/** As it stands between the quotes of a JSON string. */
function inJson(value: string): string {
  return JSON.stringify(value).slice(1, -1);
}
