/** Decides whether a failed model call waits, is retried or fails at once. */
import { backoffMs } from "../base/backoff.ts";
import { memberAt } from "../base/member-at.ts";
import { controlOf, Fatal, RateLimited, RetryAfter } from "../jobs/control-errors.ts";
import { messageOf } from "../worker/job-error.ts";

/** The longest backoff when no header sets the wait. Providers count their rates per minute. */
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

export const BROKEN_OFF = "The model's stream ended without a finish reason.";
/** OpenAI's words for one request that exceeds the quota of a whole minute, which no wait cures. */
const TOO_LARGE = /^Request too large/i;

/** @param thrown an error, or the provider's JSON in an error part @returns what the step throws */
export function modelError(thrown: unknown, attempt: number): Error {
  if (thrown instanceof Error && controlOf(thrown) !== undefined) return thrown;
  const status = statusOf(thrown);
  const text = memberAt(bodyOf(thrown), "message");
  const message = typeof text === "string" && text !== "" ? text : messageOf(thrown);
  const isRefused = status !== undefined && status < 500 && ![408, 409, 429].includes(status);
  const isPermanent = labelsOf(thrown).some(
    (label) => typeof label === "string" && PERMANENT.test(label),
  );
  if (isRefused || isPermanent || TOO_LARGE.test(message))
    return new Fatal(message, { code: "model_refused", cause: thrown });
  const askedMs = askedMsOf(thrown);
  const ownMs = (firstMs: number): number => backoffMs(attempt - 1, firstMs, BACKOFF_MS_MAX);
  // Each wait is recorded, so endless short ones would fill the history.
  const waitMs = Math.min(RETRY_AFTER_MS_MAX, Math.max(askedMs ?? ownMs(1_000), ownMs(1)));
  if (status === 429) return new RateLimited(waitMs, message);
  if (askedMs === undefined) return thrown instanceof Error ? thrown : new Error(message);
  // The name is the code of the step's failure.
  const { name = "Error" } = thrown instanceof Error ? thrown : {};
  return Object.assign(new RetryAfter(waitMs, message, { cause: thrown }), { name });
}

/** HTTP statuses that may be caused by the content of the prompt, and not by the account that sends it. */
const BAD_PROMPT: ReadonlySet<unknown> = new Set([400, 413, 415, 422]);
/** Errors that blame the prompt's content: the AI SDK cannot build a request from it, or the provider's error part says so. */
const BAD_CONTENT =
  /^(?:AI_(?:InvalidPrompt|InvalidDataContent|InvalidMessageRole|MessageConversion|MissingToolResults|UnsupportedFunctionality)Error|InvalidCharacterError|ERR_INVALID_URL|context_length_exceeded)$/;

/** Whether the same call could succeed with less in its prompt. */
export function mayBlamePrompt(thrown: unknown): boolean {
  return (
    BAD_PROMPT.has(statusOf(thrown)) ||
    TOO_LARGE.test(modelError(thrown, 1).message) ||
    labelsOf(thrown).some((label) => typeof label === "string" && BAD_CONTENT.test(label))
  );
}

/** @throws Error the provider, or its package, says that the response has broken off */
export function requireFinished({
  unified,
  raw,
}: {
  readonly unified: string;
  readonly raw: string | undefined;
}): void {
  if (unified === "error" || raw === "error")
    throw new Error(`The model ended with the finish reason ${raw ?? "error"}.`);
  // Packages add a finish part of their own, without a reason, when the connection closes.
  if ((unified === "other" || unified === "interrupted") && !raw) throw new Error(BROKEN_OFF);
}

export function statusOf(thrown: unknown): number | undefined {
  return labelsOf(thrown)
    .map((label) => STATUSES.get(label) ?? Number(label))
    .find((number) => number >= 400 && number < 600);
}

function bodyOf(thrown: unknown): unknown {
  return memberAt(thrown, "data", "error") ?? memberAt(thrown, "error") ?? thrown;
}

function labelsOf(thrown: unknown): readonly unknown[] {
  const body = bodyOf(thrown);
  return [
    memberAt(thrown, "statusCode"),
    memberAt(body, "code"),
    memberAt(body, "type"),
    memberAt(thrown, "name"),
  ];
}

/** `Retry-After` has seconds or a date (RFC 9110 §10.2.3). */
function askedMsOf(thrown: unknown): number | undefined {
  const headers =
    memberAt(thrown, "responseHeaders") ?? memberAt(thrown, "cause", "responseHeaders");
  const after = String(memberAt(headers, "retry-after"));
  return [
    Number(memberAt(headers, "retry-after-ms")),
    Number(after) * 1_000,
    Date.parse(after) - Date.now(),
  ].find((ms) => ms > 0);
}
