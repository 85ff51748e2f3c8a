/** JSON that a person typed or a program wrote: read exactly, and refused with the place of the mistake. */
import { findJsonFault } from "../domain/json-fault.ts";
import { CliError } from "./failure.ts";

/** Servers take 200. */
const DEPTH_MAX = 1_000;
// 16 digits and more may not fit a double; an exponent of three digits may overflow it.
const LOSSY_NUMBER = /[\d.]{16}|\d[eE][+-]?\d{3}/;

/**
 * Reads JSON. Numbers that a double cannot hold are kept as they are written and come out of `JSON.stringify` so.
 *
 * @param what for the message, for example `the input`
 * @throws CliError malformed_json with `details.position`, `line` and `column`
 */
export function parseJsonText(text: string, what: string): unknown {
  if (isDeep(text)) {
    const message = `${what} is nested more than ${DEPTH_MAX} levels deep, far beyond what servers take`;
    throw new CliError("malformed_json", message);
  }
  try {
    const value: unknown = JSON.parse(text);
    return LOSSY_NUMBER.test(text) ? exactValue(text) : value;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const fault = findJsonFault(text);
    if (fault === undefined) throw error;
    const { position, line, column, expected, received } = fault;
    const place = line === 1 ? `column ${column}` : `line ${line}, column ${column}`;
    throw new CliError(
      "malformed_json",
      `${what} must be valid JSON: expected ${expected} at ${place}, got ${received}`,
      { position, line, column },
      { cause: error },
    );
  }
}

function exactValue(text: string): unknown {
  return JSON.parse(text, (_key, member, context) =>
    typeof member === "number" && String(member) !== context.source
      ? JSON.rawJSON(context.source)
      : member,
  );
}

/** Counts brackets outside of strings. Readers and writers of JSON are recursive and fail somewhere above. */
function isDeep(text: string): boolean {
  if (text.length <= DEPTH_MAX) return false;
  let depth = 0;
  let isString = false;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (isString) {
      if (character === "\\") at += 1;
      else if (character === '"') isString = false;
    } else if (character === '"') isString = true;
    else if (character === "[" || character === "{") {
      depth += 1;
      if (depth > DEPTH_MAX) return true;
    } else if (character === "]" || character === "}") depth -= 1;
  }
  return false;
}
