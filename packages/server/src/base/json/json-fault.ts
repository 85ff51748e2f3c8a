/**
 * Finds the place at which a text stops being JSON (RFC 8259). It exists because the
 * messages of `JSON.parse` name a position only for some mistakes and quote the caller's text in
 * others.
 */
import { JsonScanner } from "@baton/sdk/internal";

/** Where and why a text is not JSON. */
export interface JsonFault {
  /** Index into the text, from 0. */
  readonly position: number;
  /** From 1. */
  readonly line: number;
  /** From 1, in characters. */
  readonly column: number;
  /** Example: `"," or "}"`. */
  readonly expected: string;
  /** Example: `"x"` or `the end of the text`. */
  readonly received: string;
}

const EXPECTED = {
  value: "a value",
  "first value": 'a value or "]"',
  "first name": 'a property name in double quotes or "}"',
  name: "a property name in double quotes",
  colon: '":"',
  "list comma": '"," or "]"',
  comma: '"," or "}"',
  escape: "a JSON escape such as \\n or \\u0041",
  text: "an escape such as \\n instead of a control character",
  end: "the end of the text",
} as const;

/** Where a character stands, for people: line and column from 1, the index from 0. */
export function describePlace(text: string, position: number): string {
  const { line, column } = placeOf(text, position);
  return `line ${line}, column ${column} (character ${position})`;
}

/** The first fault of a text, or `undefined` when it is JSON. */
export function findJsonFault(text: string): JsonFault | undefined {
  const bytes = Buffer.from(text);
  // With a listener, the scanner checks only the syntax.
  const scanner = new JsonScanner(Infinity, () => undefined);
  try {
    scanner.write(bytes);
    scanner.end();
    return undefined;
  } catch {
    const { at, expected } = scanner.fault();
    const position = bytes.toString("utf8", 0, at).length;
    const isUnclosed = expected === "text" && position === text.length;
    const wanted = isUnclosed ? 'the closing "\\"" of a string' : EXPECTED[expected];
    return faultAt(text, position, wanted);
  }
}

function placeOf(text: string, position: number): { line: number; column: number } {
  const before = text.slice(0, position);
  const lineStart = before.lastIndexOf("\n") + 1;
  let line = 1;
  for (let at = before.indexOf("\n"); at !== -1; at = before.indexOf("\n", at + 1)) line += 1;
  return { line, column: position - lineStart + 1 };
}

function faultAt(text: string, position: number, expected: string): JsonFault {
  const codePoint = text.codePointAt(position);
  const received =
    codePoint === undefined
      ? "the end of the text"
      : JSON.stringify(String.fromCodePoint(codePoint));
  return { position, ...placeOf(text, position), expected, received };
}
