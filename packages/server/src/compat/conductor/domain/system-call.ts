/** Tasks that Conductor runs itself, as jobs of Baton's built-in tasks. */
import type { JobError } from "../../../engine/domain/job.ts";
import { memberOf } from "./references.ts";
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

const SCRIPT_MS_MAX = 4_000;

/** Scripts see their input as `$`. */
export function scriptJob(code: string, input: object): SystemJob {
  const script = { code: `const $ = input; ${code}`, input, timeoutMs: SCRIPT_MS_MAX };
  return { task: "script", input: script };
}

/** The job that does the work of a task, or the task's end if its input decides it. */
export function systemCall(type: CalledType, input: object): SystemJob | TaskEnd {
  const text = (name: string): string => String(memberOf(input, [name]) ?? "");
  switch (type) {
    case "INLINE":
      if (text("evaluatorType") !== "value-param") return scriptJob(text("expression"), input);
      return { status: "COMPLETED", output: { result: memberOf(input, [text("expression")]) } };
    case "LAMBDA":
      return scriptJob(`(function () { ${text("scriptExpression")} })()`, input);
    case "JSON_JQ_TRANSFORM":
      return { task: "jq", input: { filter: text("queryExpression"), input, all: true } };
    case "HTTP": {
      const request = memberOf(input, ["http_request"]) ?? input;
      const member = (name: string): unknown => memberOf(request, [name]) ?? undefined;
      const headers = { accept: "application/json", ...asObject(member("headers")) };
      const call = { url: member("uri"), method: member("method") ?? "GET", body: member("body") };
      return { task: "http", input: { ...call, headers, headerLists: true, lenient: true } };
    }
  }
}

/** How a task ends whose job has ended. */
export function systemEnd(type: CalledType, end: JobEnd): TaskEnd {
  if ("result" in end) return { status: "COMPLETED", output: systemOutput(type, end.result) };
  const { message } = end.error;
  const status = type === "INLINE" ? "FAILED_WITH_TERMINAL_ERROR" : "FAILED";
  return { status, output: systemOutput(type, undefined, message), reason: message };
}
