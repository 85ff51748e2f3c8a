/**
 * The one reader of users' JSON values. A number that a double would change, in value or in spelling, becomes an
 * {@link ExactNumber}, which `JSON.stringify` writes as it was read. So `JSON.stringify` is the one writer.
 */

/** Made by `JSON.rawJSON`. It is an object to `typeof`, and `structuredClone` refuses it. */
export interface ExactNumber {
  readonly rawJSON: string;
}

declare global {
  /** Access to source text, in Node since 21. */
  interface JSON {
    rawJSON(text: string): ExactNumber;
    isRawJSON(value: unknown): boolean;
    parse(
      text: string,
      reviver: (key: string, value: unknown, context: { readonly source: string }) => unknown,
    ): unknown;
  }
}

/** Finds all numbers that may change, and some that do not, also inside of strings. */
const SUSPECT_NUMBER = /(?:^|[:,[])\s*(-0[\d.eE+-]*|-?\d+[.eE][\d.eE+-]*|-?\d{16,})/g;

/** @throws SyntaxError */
export function readJson(text: string): unknown {
  // A reviver makes parsing several times slower.
  for (const [, source = ""] of text.matchAll(SUSPECT_NUMBER)) {
    if (String(Number(source)) !== source) return JSON.parse(text, keepDigits);
  }
  return JSON.parse(text);
}

function keepDigits(_key: string, value: unknown, context: { readonly source: string }): unknown {
  return typeof value === "number" ? readNumber(context.source) : value;
}

/** @param source a number in JSON's syntax */
export function readNumber(source: string): number | ExactNumber {
  const value = Number(source);
  return String(value) === source ? value : JSON.rawJSON(source);
}

export function isExactNumber(value: unknown): value is ExactNumber {
  return JSON.isRawJSON(value);
}

/** Whether a value is a JSON object: not null, a list or a number. */
export function isJsonObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return (
    typeof value === "object" && value !== null && !Array.isArray(value) && !isExactNumber(value)
  );
}
