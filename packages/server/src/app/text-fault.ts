import { AppError } from "../base/errors.ts";
import { isEncodingError, isNulError } from "../db/errors.ts";

/** What an error means that a caller's text has caused, whichever name or id it stood for. */
export function textFault(error: unknown): AppError | undefined {
  if (isEncodingError(error)) {
    const message =
      "A text has a character that the database cannot store. Check that its encoding is UTF8.";
    return new AppError("invalid_argument", message, {}, { cause: error });
  }
  if (!isNulError(error)) return undefined;
  return new AppError(
    "invalid_argument",
    "expected names and texts without the character NUL, got one with it",
    {},
    { cause: error },
  );
}
