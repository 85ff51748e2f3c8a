/**
 * Jobs as JSON lines: `{"task", "input", …options}`, one object a line, the options as in `POST /api/v1/jobs`. Lines are
 * cut at line feeds only, because other separators are legal inside of JSON strings.
 */
import type { EnqueueOptions, JobRequest } from "@baton/sdk";
import { z } from "zod";

import { readTyped } from "../../base/json/typed-values.ts";
import { show, type SpecProblem } from "../../base/names.ts";
import { parseJsonText, withPlainOptions } from "../output/json-text.ts";
import { ENCODING_ADVICE } from "../../config/decode-text.ts";
import { INPUT_BYTES_MAX } from "./input.ts";
import { JobObject } from "./job-line-shape.ts";
import { WrongLines } from "./wrong-lines.ts";
import { CliError } from "../../base/shell/cli-error.ts";

/** One line that is not empty. */
export interface JobLine {
  /** From 1. */
  readonly line: number;
  readonly request: JobRequest;
}

export interface JobSource {
  /** Undefined: it can be read only once, so it was not checked. */
  readonly count: number | undefined;
  readonly jobs: () => AsyncIterable<JobLine>;
}

/** What lines leave out. */
export interface LineDefaults {
  readonly task: string | undefined;
  readonly options: EnqueueOptions;
}

/** The members of a job. */
export const JOB_SCHEMA = z.toJSONSchema(JobObject, { io: "input" });

/**
 * Reads jobs from chunks of a file. At a wrong line it looks at the others of the same chunk and names all that are
 * wrong; it does not wait for more.
 *
 * @throws CliError malformed_json, invalid_argument, payload_too_large; `details.line` says which line, or
 *   `details.items` which ones
 */
export async function* readJobLines(
  chunks: AsyncIterable<Buffer>,
  defaults: LineDefaults,
): AsyncGenerator<JobLine, void, undefined> {
  for await (const lines of splitLines(chunks)) {
    const wrong = new WrongLines();
    for (const line of lines) {
      const read = readLine(line, defaults);
      if (read.kind === "wrong") wrong.add(line.number, read.error);
      else if (read.kind === "job" && wrong.count === 0) {
        yield { line: line.number, request: read.request };
      }
    }
    wrong.throwIfAny();
  }
}

/**
 * Reads a whole file only to check it.
 *
 * @returns how many jobs it has
 * @throws CliError as {@link readJobLines}, with the wrong lines of the whole file
 */
export async function checkJobLines(
  chunks: AsyncIterable<Buffer>,
  defaults: LineDefaults,
): Promise<number> {
  const wrong = new WrongLines();
  let jobCount = 0;
  try {
    for await (const lines of splitLines(chunks)) {
      for (const line of lines) {
        const read = readLine(line, defaults);
        if (read.kind === "wrong") wrong.add(line.number, read.error);
        else if (read.kind === "job") jobCount += 1;
      }
    }
  } catch (error) {
    // A line that exceeds the size limit ends the reading. It is reported together with the wrong lines before it.
    const line = error instanceof CliError ? error.details["line"] : undefined;
    if (!(error instanceof CliError) || typeof line !== "number") throw error;
    wrong.add(line, error);
  }
  wrong.throwIfAny();
  return jobCount;
}

interface Line {
  /** From 1. */
  readonly number: number;
  readonly bytes: Buffer;
}

type ReadLine =
  | { readonly kind: "job"; readonly request: JobRequest }
  | { readonly kind: "empty" }
  | { readonly kind: "wrong"; readonly error: CliError };

function decodeLine(number: number, bytes: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch (cause) {
    const message = `line ${number} is not UTF-8. ${ENCODING_ADVICE}`;
    throw new CliError("malformed_json", message, {}, { cause });
  }
}

function readLine({ number, bytes }: Line, defaults: LineDefaults): ReadLine {
  try {
    const text = withLine(number, () => decodeLine(number, bytes));
    if (text.trim() === "") return { kind: "empty" };
    return { kind: "job", request: parseLine(number, text, defaults) };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { kind: "wrong", error };
  }
}

function parseLine(line: number, text: string, defaults: LineDefaults): JobRequest {
  return jobOf(
    line,
    withLine(line, () => parseJsonText(text, `line ${line}`)),
    defaults,
  );
}

/** @throws CliError invalid_argument */
export function jobOf(line: number, given: unknown, defaults: LineDefaults): JobRequest {
  const value = withPlainOptions(given);
  let parsed = JobObject.safeParse(value);
  if (!parsed.success) {
    const problems: SpecProblem[] = [];
    parsed = JobObject.safeParse(readTyped(JOB_SCHEMA, value, problems));
    if (problems[0] !== undefined) throw wrongLine(line, problems[0].message);
  }
  if (!parsed.success) throw wrongLine(line, problemOf(parsed.error.issues, value));
  const { task = defaults.task, input, ...own } = parsed.data;
  if (task === undefined) throw wrongLine(line, "task: expected the name of a task, got none");
  const { delayMs, runAt, ...untimed } = defaults.options;
  // A line's own time replaces the other kind of time, too.
  const isTimed = own.runAt !== undefined || own.delayMs !== undefined;
  const options = { ...untimed, ...(!isTimed && { delayMs, runAt }), ...own };
  return { task, input: inputOf(line, input, options.inputContentType), options };
}

/** The first problem: where it is, what was expected and what came. */
function problemOf([issue]: readonly z.core.$ZodIssue[], value: unknown): string {
  if (issue === undefined) return "wrong";
  const { path } = issue;
  const message = issue.message.replace(", received ", ", got ");
  if (path.length === 0) return message;
  const isTold = message.includes(", got ");
  const got = isTold ? "" : `, got ${shownValue(valueAt(value, path))}`;
  return `${path.join(".")}: ${message}${got}`;
}

function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (inner, key) =>
      typeof inner === "object" && inner !== null ? Reflect.get(inner, key) : undefined,
    value,
  );
}

function shownValue(value: unknown): string {
  return typeof value === "string" ? show(value) : JSON.stringify(value);
}

/** Bytes travel as base64, as in the REST API. */
function inputOf(line: number, input: unknown, contentType: string | undefined): unknown {
  if (contentType === undefined || contentType === "application/json") return input;
  const isBase64 = z.base64().safeParse(input);
  if (isBase64.success) return Buffer.from(isBase64.data, "base64");
  throw wrongLine(line, `input: expected base64, because inputContentType is ${show(contentType)}`);
}

function wrongLine(line: number, problem: string): CliError {
  return new CliError("invalid_argument", `Line ${line} is not a valid job: ${problem}.`, { line });
}

function withLine<Value>(line: number, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    throw new CliError(
      error.code,
      error.message,
      { ...error.details, line },
      { cause: error.cause },
    );
  }
}

const LINE_FEED = 0x0a;

/** The lines that end in each chunk; the last one needs no line feed. */
async function* splitLines(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<readonly Line[], void, undefined> {
  let parts: Buffer[] = [];
  let length = 0;
  let line = 1;
  for await (const chunk of chunks) {
    const lines: Line[] = [];
    let from = 0;
    for (let at = chunk.indexOf(LINE_FEED); at !== -1; at = chunk.indexOf(LINE_FEED, from)) {
      lines.push({ number: line, bytes: Buffer.concat([...parts, chunk.subarray(from, at)]) });
      parts = [];
      length = 0;
      line += 1;
      from = at + 1;
    }
    if (lines.length > 0) yield lines;
    if (from === chunk.length) continue;
    parts.push(chunk.subarray(from));
    length += chunk.length - from;
    if (length > INPUT_BYTES_MAX) {
      const message = `Line ${line} is longer than ${INPUT_BYTES_MAX} bytes; is it JSON lines?`;
      throw new CliError("payload_too_large", message, { line, bytesMax: INPUT_BYTES_MAX });
    }
  }
  if (parts.length > 0) yield [{ number: line, bytes: Buffer.concat(parts) }];
}
