/** Tasks that Conductor runs itself, as jobs of Baton's built-in tasks. */
import { isJsonNumber, rounded } from "../../../base/json/exact-json.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { javaText } from "./java-values.ts";
import { memberOf } from "./references.ts";
import { SCRIPT_FRAME } from "./script-frame.ts";
import { asObject, systemOutput } from "./system-output.ts";

export type CalledType = "HTTP" | "INLINE" | "LAMBDA" | "JSON_JQ_TRANSFORM";

/** A job for the queue `system`. */
export interface SystemJob {
  readonly task: string;
  readonly input: unknown;
}

export interface TaskEnd {
  readonly status: "COMPLETED" | "FAILED" | "FAILED_WITH_TERMINAL_ERROR";
  readonly output: object;
  readonly reason?: string | undefined;
}

export type JobEnd = { readonly result: unknown } | { readonly error: JobError };

/** Conductor's limit for scripts. */
const SCRIPT_MS_MAX = 4_000;
/** The most that the task `http` allows. The server's limit for outputs applies too. */
const HTTP_MAX = { timeoutMs: 15 * 60_000, responseBytes: 16 * 1024 * 1024 } as const;
/** The connection sets these, and the task `http` refuses them. */
const FRAMING_HEADER = /^(?:connection|content-length|expect|keep-alive|te|transfer-encoding)$/i;

/** Scripts see their input as `$`. The job's result is the script's value. */
export function scriptJob(code: string, input: object): SystemJob {
  const script = { code: SCRIPT_FRAME, input: { code, data: input }, timeoutMs: SCRIPT_MS_MAX };
  return { task: "script", input: { ...script, ...keepingIntegers(input) } };
}

/** Lets a script read the large integers of its input as doubles. Conductor's definitions have no place for the option `largeIntegers`. */
export function keepingIntegers(input: unknown): { readonly keepIntegers?: true } {
  return /\d{16}/.test(JSON.stringify(input)) ? { keepIntegers: true } : {};
}

/** The job that does the work of a task, or the task's end if its input decides it. */
export function systemCall(type: CalledType, input: object): SystemJob | TaskEnd {
  const text = (name: string): string => javaText(memberOf(input, [name]) ?? "");
  switch (type) {
    case "INLINE":
      return inlineCall(text("evaluatorType"), text("expression"), input);
    case "LAMBDA":
      if (text("scriptExpression").trim() === "") return lacks("scriptExpression");
      return scriptJob(`(function () { ${text("scriptExpression")}\n})()`, input);
    case "JSON_JQ_TRANSFORM": {
      const filter = text("queryExpression");
      if (filter === "") return lacks("queryExpression");
      return { task: "jq", input: { filter, input, all: true, timeoutMs: SCRIPT_MS_MAX } };
    }
    case "HTTP":
      return httpCall(memberOf(input, ["http_request"]) ?? input);
  }
}

/** How a task ends whose job has ended. */
export function systemEnd(type: CalledType, end: JobEnd, isLegacy = false): TaskEnd {
  if ("result" in end) {
    const output = systemOutput(type, end.result);
    const isEmpty = type === "JSON_JQ_TRANSFORM" && memberOf(output, ["result"]) === undefined;
    return {
      status: "COMPLETED",
      output: isEmpty && !isLegacy ? { ...output, result: null } : output,
    };
  }
  const { code, message } = end.error;
  const reason = message.replace(/^jq: error \(at [^)]*\): /, "");
  // A script that ran out of time, or lost its server, is retried.
  const isFinal = type === "INLINE" && code === "script_failed" && !hasTimedOut(end.error);
  const status = isFinal ? "FAILED_WITH_TERMINAL_ERROR" : "FAILED";
  return { status, output: systemOutput(type, undefined, reason), reason };
}

/** The task `script` has one code for all its failures. The code of the cause, which a worker appends to the stack, tells them apart. */
function hasTimedOut({ message, stack = "" }: JobError): boolean {
  return stack.endsWith("\n  code: script_timed_out") || isTimeoutInReleasedWords(message);
}

/** In the errors that releases up to 0.4 have stored, the cause has no code. */
function isTimeoutInReleasedWords(message: string): boolean {
  return message === "The script took too long.";
}

function lacks(parameter: string): TaskEnd {
  return { status: "FAILED", output: {}, reason: `The task's input has no ${parameter}.` };
}

function inlineCall(evaluator: string, expression: string, input: object): SystemJob | TaskEnd {
  const refused = (reason: string): TaskEnd => ({
    status: "FAILED_WITH_TERMINAL_ERROR",
    output: { error: reason },
    reason,
  });
  if (expression.trim() === "") return refused("The task's input has no expression.");
  if (evaluator === "python") {
    return refused("Cannot run a Python expression. Write it in JavaScript, or use a worker.");
  }
  if (evaluator !== "value-param") return scriptJob(expression, input);
  return { status: "COMPLETED", output: { result: memberOf(input, [expression]) ?? null } };
}

function httpCall(request: unknown): SystemJob | TaskEnd {
  const member = (name: string): unknown => memberOf(request, [name]) ?? undefined;
  const [url, body, method = "GET"] = [member("uri"), member("body"), member("method")];
  if (url === undefined) return lacks("uri");
  const given = Object.entries(asObject(member("headers")))
    .filter(([name, value]) => value !== null && !FRAMING_HEADER.test(name))
    .map(([name, value]) => [name.toLowerCase(), javaText(value)]);
  const headers: unknown = Object.fromEntries([
    ["accept", [member("accept") ?? "application/json"].flat().map(javaText).join(", ")],
    ["content-type", javaText(member("contentType") ?? "application/json")],
    ...given,
  ]);
  const input = {
    ...{ url, method, headers, headerLists: true, lenient: true },
    ...(body !== undefined && { body }),
    ...(body !== undefined && method === "GET" && { allowGetBody: true }),
    ...httpTimeouts(member("readTimeOut")),
    responseBytesMax: HTTP_MAX.responseBytes,
  };
  return { task: "http", input };
}

/** @param readTimeOut milliseconds without a byte of the response; 0 is no limit */
function httpTimeouts(readTimeOut: unknown): object {
  if (!isJsonNumber(readTimeOut) && typeof readTimeOut !== "string") return {};
  const readTimeoutMs = Math.trunc(Number(rounded(readTimeOut)));
  const { timeoutMs } = HTTP_MAX;
  if (Number.isNaN(readTimeoutMs)) return {};
  return { timeoutMs, ...(readTimeoutMs > 0 && readTimeoutMs < timeoutMs && { readTimeoutMs }) };
}
