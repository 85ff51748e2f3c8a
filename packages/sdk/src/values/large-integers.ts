/**
 * The one reader of users' JSON values, which rounds no integer unless it is told to. See docs/sdk.md#large-numbers.
 *
 * Without a choice of the user, an integer that a number would change is read as a `bigint`. Code that only passes the value on, such as
 * a list of jobs, then keeps its digits. Where a value goes to code that expects numbers, the caller first asks {@link integerProblem}.
 *
 * Some runtimes other than Node lack `JSON.rawJSON` and the source text in `JSON.parse`. So an integer passes both directions as a marked string.
 */
import { BatonError } from "../base/errors.ts";
import { findMember } from "../base/find-member.ts";
import { shown } from "../base/shown.ts";
import { bytesOf, textOf, toHex } from "./bytes.ts";
import { JsonScanner } from "./json-scanner.ts";

/** The option `largeIntegers`. */
export type LargeIntegers = "bigint" | "round" | undefined;

/** Integers with fewer digits are safe. Most texts have no such run of digits, and need no further check. */
const UNSAFE_DIGITS_MIN = 16;
/** Finds all long integers, and some look-alikes inside of strings. */
const LONG_INTEGER = /(?:^|[:,[])\s*(-?\d{16,})(?![\d.eE])/g;
const INTEGER = /^-?\d{16,}$/;

/**
 * Lets `exact` skip its search for a `bigint` until this process has read one. In a large result, the search is slower than the parsing.
 */
let hasReadBigInt = false;

/** @throws BatonError invalid_argument */
export function checkLargeIntegers(given: unknown): void {
  if (given === undefined || given === "bigint" || given === "round") return;
  const message = `largeIntegers must be "bigint" or "round", got ${shown(given)}`;
  throw new BatonError("invalid_argument", message, { option: "largeIntegers" });
}

/** @throws SyntaxError, BatonError malformed_json */
export function readValue(json: string, largeIntegers?: LargeIntegers): unknown {
  if (!mayHaveBigInt(json, largeIntegers)) return JSON.parse(json);
  hasReadBigInt = true;
  const [bytes, mark] = [bytesOf(json), newMark()];
  let [marked, done] = ["", 0];
  const scanner = new JsonScanner(Infinity, (word, end) => {
    if (!INTEGER.test(word) || !becomesBigInt(word, largeIntegers)) return;
    marked += `${textOf(bytes.subarray(done, end - word.length))}"${mark}${word}"`;
    done = end;
  });
  scanner.write(bytes);
  scanner.end();
  return JSON.parse(marked + textOf(bytes.subarray(done)), (_name: string, value: unknown) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value,
  );
}

/** Like `JSON.stringify`, but writes a `bigint` as a number with all its digits. It checks nothing: see base/json-text.ts. */
export function stringifyValue(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    // A replacer is several times slower, and few values need one. Any other fault is thrown again.
    const mark = newMark();
    const marked = JSON.stringify(value, (_name: string, member: unknown) =>
      typeof member === "bigint" ? `${mark}${member}` : member,
    );
    return marked.replaceAll(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1");
  }
}

/**
 * The error message if this JSON has an integer that a number would round, and `largeIntegers` is not set. Otherwise undefined.
 *
 * @param name of the value, for instance `input`
 * @param owner what takes the option, for instance `the task`
 */
export function integerProblem(
  name: string,
  json: string,
  { largeIntegers, owner }: { readonly largeIntegers: LargeIntegers; readonly owner: string },
): string | undefined {
  if (largeIntegers !== undefined || !mayHaveBigInt(json, undefined)) return undefined;
  return problemIn(name, readValue(json), owner);
}

/** How a client reads values. */
export interface ClientReader {
  readonly parseJson: (text: string) => unknown;
  /**
   * Returns a value from `parseJson` that the caller has asked for by itself, such as a result.
   *
   * @throws BatonError invalid_result: it has a large integer, and the client has made no choice
   */
  readonly exact: <Value>(name: string, value: Value) => Value;
}

/** @param owner what takes the option @throws BatonError invalid_argument */
export function clientReader(
  options: {
    readonly largeIntegers?: LargeIntegers;
    readonly parseJson?: ClientReader["parseJson"] | undefined;
  },
  owner: string = "the client",
): ClientReader {
  const { largeIntegers, parseJson } = options;
  checkLargeIntegers(largeIntegers);
  if (largeIntegers !== undefined && parseJson !== undefined)
    throw new BatonError("invalid_argument", "pass either largeIntegers or parseJson, not both");
  const hasChosen = largeIntegers !== undefined || parseJson !== undefined;
  return {
    parseJson: parseJson ?? ((text) => readValue(text, largeIntegers)),
    exact: (name, value) => {
      const problem = hasChosen || !hasReadBigInt ? undefined : problemIn(name, value, owner);
      if (problem !== undefined) throw new BatonError("invalid_result", problem);
      return value;
    },
  };
}

function problemIn(name: string, value: unknown, owner: string): string | undefined {
  const found = findMember(value, (member) => typeof member === "bigint");
  return (
    found &&
    `${name}${found.path} is ${shown(found.value).replace(/n$/, "")}, which a JavaScript number would round; ` +
      `give ${owner} the option largeIntegers: "bigint" to get all digits, or "round" if they do not matter, or send a string`
  );
}

function mayHaveBigInt(json: string, largeIntegers: LargeIntegers): boolean {
  if (largeIntegers === "round" || !hasManyDigits(json)) return false;
  for (const [, word = ""] of json.matchAll(LONG_INTEGER))
    if (becomesBigInt(word, largeIntegers)) return true;
  return false;
}

/**
 * Whether the text has `UNSAFE_DIGITS_MIN` digits in a row. It reads each stretch of that length backwards, and continues behind the first
 * character that is no digit. So it skips most characters, whereas a regular expression would read all characters of every large input.
 */
function hasManyDigits(json: string): boolean {
  for (let start = 0; start + UNSAFE_DIGITS_MIN <= json.length;) {
    let at = start + UNSAFE_DIGITS_MIN - 1;
    while (at >= start && json.charCodeAt(at) >= 0x30 && json.charCodeAt(at) <= 0x39) at -= 1;
    if (at < start) return true;
    start = at + 1;
  }
  return false;
}

function becomesBigInt(word: string, largeIntegers: LargeIntegers): boolean {
  const number = Number(word);
  if (Number.isSafeInteger(number)) return false;
  // JavaScript writes 2 ** 60 as 1152921504606847000. Without a choice that stays a number, because it is written with the same digits
  // again. With "bigint" it must not, or `BigInt(id)` would give 1152921504606846976.
  if (largeIntegers === "bigint") return true;
  return number.toExponential().replaceAll(/\.|e.*/g, "") !== word.replace(/(?<!0)0+$/, "");
}

/** Random, so that no string of a user can pass for an integer. */
function newMark(): string {
  return toHex(crypto.getRandomValues(new Uint8Array(16)));
}
