import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";

const SHOWN_CHARACTERS_MAX = 80;

/**
 * Refuses a query that is not percent-encoded UTF-8. Fastify's parser would replace the invalid bytes with U+FFFD, and a filter would then
 * match a different text than the caller sent.
 *
 * @param url path and query as they came
 * @throws AppError invalid_argument
 */
export function checkQueryText(url: string): void {
  const start = url.indexOf("?");
  if (start === -1) return;
  const query = url.slice(start + 1);
  if (isQueryText(query)) return;
  const parameter = query.split("&").find((pair) => !isQueryText(pair)) ?? query;
  throw new AppError(
    "invalid_argument",
    "expected a query of UTF-8 with valid percent-encoding, got " +
      cutText(parameter, SHOWN_CHARACTERS_MAX),
  );
}

function isQueryText(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
