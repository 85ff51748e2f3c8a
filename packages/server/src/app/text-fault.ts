/** Errors of PostgreSQL that a caller's text has caused. */
import { storableText } from "../base/cut-text.ts";
import { AppError } from "../base/errors.ts";
import { show } from "../base/names.ts";
import { isDataError, isEncodingError, isNulError } from "../db/errors.ts";

/** @param given the arguments of the call, where the text is looked for so that the error can name its field */
export function textFault(error: unknown, given: readonly unknown[] = []): AppError | undefined {
  if (!isDataError(error)) return undefined;
  const refusal = (message: string, details = {}): AppError =>
    new AppError("invalid_argument", message, details, { cause: error });
  const [found] = given.flatMap((one) => unstorable(one, "").take(1).toArray());
  if (found !== undefined) {
    const { field, text } = found;
    const message = `${field || "the text"} must not contain NUL or a lone surrogate, got ${show(text)}`;
    return refusal(message, { field });
  }
  if (isNulError(error))
    return refusal("expected names and texts without the character NUL, got one with it");
  if (!isEncodingError(error)) return undefined;
  return refusal(
    "A text has a character that the database cannot store. Check that its encoding is UTF8.",
  );
}

function* unstorable(value: unknown, field: string): Generator<{ field: string; text: string }> {
  if (typeof value === "string" && value !== storableText(value)) yield { field, text: value };
  if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) yield* unstorable(item, `${field}[${index}]`);
  } else if (isData(value)) {
    for (const [name, member] of Object.entries(value)) {
      yield* unstorable(name, field);
      yield* unstorable(member, field === "" ? name : `${field}.${name}`);
    }
  }
}

/** Not a signal, a date or a part of the server. */
function isData(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  const inherited: unknown = Reflect.getPrototypeOf(value)?.constructor;
  return inherited === undefined || inherited === Object;
}
