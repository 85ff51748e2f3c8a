import { AppError } from "../base/errors.ts";
import { isNulError } from "../db/errors.ts";

/** What an error means that a caller's text has caused, whichever name or id it stood for. */
export function textFault(error: unknown): AppError | undefined {
  if (!isNulError(error)) return undefined;
  return new AppError(
    "invalid_argument",
    "expected names and texts without the character NUL, got one with it",
    {},
    { cause: error },
  );
}
