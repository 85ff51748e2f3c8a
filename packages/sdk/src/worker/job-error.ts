import { BatonError } from "../base/errors.ts";
import {
  ERROR_CODE_CHARACTERS_MAX,
  ERROR_MESSAGE_CHARACTERS_MAX,
  ERROR_STACK_CHARACTERS_MAX,
} from "../base/limits.ts";
import { withoutTags } from "../base/secret.ts";
import { inspected, shown } from "../base/shown.ts";
import type { JobError } from "../gen/baton/v1/job.ts";
import { truncateCharacters } from "./truncate.ts";

/**
 * A thrown value as it is kept with the attempt. The code is the class's name, or the `code` of errors that carry a
 * stable one of ours. Any other `code`, the members of an `AggregateError` and causes follow the stack.
 */
export function toWireError(thrown: unknown, code = textOf(() => codeOf(thrown))): JobError {
  return wireError(
    code,
    messageOf(thrown),
    textOf(() => stackOf(thrown)),
  );
}

/** An error that the worker itself states. */
export function wireError(code: string, message: string, stack = ""): JobError {
  return {
    code: truncateCharacters(code, ERROR_CODE_CHARACTERS_MAX),
    message: truncateCharacters(withoutTags(message), ERROR_MESSAGE_CHARACTERS_MAX),
    stack: truncateCharacters(withoutTags(stack), ERROR_STACK_CHARACTERS_MAX),
  };
}

/** The message of anything that can be thrown. */
export function messageOf(thrown: unknown): string {
  return textOf(() =>
    thrown instanceof Error ? errorMessage(thrown) : `thrown: ${inspected(thrown, { depth: 2 })}`,
  );
}

/** Getters of what was thrown may throw in turn; the outcome must be told all the same. */
function textOf(read: () => unknown): string {
  try {
    // In plain JavaScript an error's message need not be a string.
    return String(read());
  } catch {
    return "an error that cannot be read";
  }
}

function codeOf(thrown: unknown): string {
  if (thrown instanceof BatonError) return thrown.code;
  if (!(thrown instanceof Error)) return "Error";
  return (thrown.name === "Error" ? thrown.constructor.name : thrown.name) || "Error";
}

/** The `code` of an error whose name says nothing, such as those of Node and pg. */
export function ownCodeOf(thrown: unknown): string | undefined {
  if (!(thrown instanceof Error) || !("code" in thrown)) return undefined;
  const { name, code } = thrown;
  const isCode = typeof code === "number" || (typeof code === "string" && code !== "");
  return isCode && /^error$/i.test(name) ? String(code) : undefined;
}

/** Errors that are told beside the thrown one. */
const CAUSES_MAX = 10;

/** An `AggregateError` often has no message of its own, as when no address of a host accepts a connection. */
function errorMessage(error: Error): string {
  if (error.message !== "") return error.message;
  const messages = errorsOf(error).map((one) => (one instanceof Error ? one.message : shown(one)));
  return messages.join("; ");
}

function errorsOf(error: Error): readonly unknown[] {
  return "errors" in error && Array.isArray(error.errors) ? error.errors.slice(0, CAUSES_MAX) : [];
}

function stackOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return "";
  const errors: unknown[] = [thrown];
  // The loop also visits what it appends.
  for (const error of errors) {
    if (!(error instanceof Error)) continue;
    for (const cause of [...errorsOf(error), error.cause]) {
      const isNew = cause !== undefined && !errors.includes(cause);
      if (isNew && errors.length <= CAUSES_MAX) errors.push(cause);
    }
  }
  return errors.map(stackOfOne).join("\ncaused by: ");
}

function stackOfOne(error: unknown): string {
  if (!(error instanceof Error)) return inspected(error, { depth: 2 });
  const stack = error.stack ?? `${error.name}: ${error.message}`;
  const code = "code" in error ? error.code : undefined;
  // An error that stands for a recorded one has its stack, with the code.
  if (/\n {2}code: .*(?:\ncaused by: |$)/.test(stack)) return stack;
  return typeof code === "string" || typeof code === "number" ? `${stack}\n  code: ${code}` : stack;
}
