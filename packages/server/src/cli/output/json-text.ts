/** JSON that a person typed or a program wrote: read exactly, and refused with the place of the mistake. */
import { isJsonObject, readJson, rounded } from "../../base/json/exact-json.ts";
import { findJsonFault } from "../../base/json/json-fault.ts";
import { depthExceededAt } from "../../base/json/json-text.ts";
import { CliError } from "../../base/shell/cli-error.ts";

/** Only guards the stack of this process. The server enforces its own limit of 200 levels. */
const DEPTH_MAX = 1_000;

/**
 * Reads JSON. Numbers that a double cannot hold are kept as they are written and come out of `JSON.stringify` so.
 *
 * @param what for the message, for example `the input`
 * @throws CliError malformed_json with `details.position`, `line` and `column`
 */
export function parseJsonText(text: string, what: string): unknown {
  // Readers and writers of JSON are recursive, and fail somewhere above this depth.
  if (text.length > DEPTH_MAX && depthExceededAt(text, DEPTH_MAX) !== undefined) {
    const message = `${what} is nested more than ${DEPTH_MAX} levels deep, far beyond what servers take`;
    throw new CliError("malformed_json", message);
  }
  try {
    return readJson(text);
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

/** A value for a schema of options: only its members named `input` keep exact numbers, so `3.0` elsewhere is 3. */
export function withPlainOptions(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withPlainOptions);
  if (!isJsonObject(value)) return rounded(value);
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [
      name,
      name === "input" ? member : withPlainOptions(member),
    ]),
  );
}
