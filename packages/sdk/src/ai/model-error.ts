/** Decides whether a failed model call waits, is retried or fails at once. */
import { controlOf, Fatal, RateLimited } from "../jobs/control-errors.ts";
import { messageOf } from "../worker/job-error.ts";

/** Of the waits that no header sets. Providers count their rates per minute. */
const BACKOFF_MS_MAX = 60_000;
/** The longest quota window of providers. */
const RETRY_AFTER_MS_MAX = 86_400_000;
/** Names of the library's errors, and types and codes in providers' errors. OpenAI reports an empty balance with status 429. */
const PERMANENT =
  /^(?:AI_(?:LoadAPIKey|LoadSetting|InvalidArgument|InvalidPrompt|NoSuchModel|UnsupportedFunctionality)Error|insufficient_quota|context_length_exceeded)$/;
/** For error parts, which have no HTTP status. */
const STATUSES = new Map<unknown, number>([
  ["invalid_request_error", 400],
  ["authentication_error", 401],
  ["permission_error", 403],
  ["rate_limit_error", 429],
  ["rate_limit_exceeded", 429],
]);

/** @param thrown an error, or the provider's JSON in an error part @returns what the step throws */
export function modelError(thrown: unknown, attempt: number): Error {
  if (thrown instanceof Error && controlOf(thrown) !== undefined) return thrown;
  const body = at(thrown, "data", "error") ?? at(thrown, "error") ?? thrown;
  const labels = [at(thrown, "statusCode"), at(body, "code"), at(body, "type"), at(thrown, "name")];
  const status = labels
    .map((label) => STATUSES.get(label) ?? Number(label))
    .find((number) => number >= 400 && number < 600);
  const text = at(body, "message");
  const message = typeof text === "string" && text !== "" ? text : messageOf(thrown);
  const isRefused = status !== undefined && status < 500 && ![408, 409, 429].includes(status);
  if (isRefused || labels.some((label) => typeof label === "string" && PERMANENT.test(label)))
    return new Fatal(message, { code: "model_refused", cause: thrown });
  if (status === 429) return new RateLimited(waitMs(thrown, attempt), message);
  return thrown instanceof Error ? thrown : new Error(message);
}

/** `Retry-After` has seconds or a date (RFC 9110 §10.2.3). */
function waitMs(thrown: unknown, attempt: number): number {
  const headers = at(thrown, "responseHeaders") ?? at(thrown, "cause", "responseHeaders");
  const after = String(at(headers, "retry-after"));
  const askedMs = [
    Number(at(headers, "retry-after-ms")),
    Number(after) * 1_000,
    Date.parse(after) - Date.now(),
  ].find((ms) => ms > 0);
  const backoffMs = (baseMs: number): number =>
    Math.min(BACKOFF_MS_MAX, baseMs * 2 ** (attempt - 1));
  // Each wait is recorded, so endless short ones would fill the history.
  return Math.min(RETRY_AFTER_MS_MAX, Math.max(askedMs ?? backoffMs(1_000), backoffMs(1)));
}

function at(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce<unknown>((outer, key): unknown => Reflect.get(Object(outer), key), value);
}
