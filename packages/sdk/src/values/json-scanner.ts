/**
 * Checks JSON part by part, by the server's rules for payloads, and finds the members of its outermost object or list. Parsing 100 MiB
 * would block the event loop for a second, and take several times that memory.
 */
import { BatonError } from "../base/errors.ts";
import { textOf } from "./bytes.ts";
import { PART_BYTES } from "./opaque.ts";

/** Where a value is, in bytes. */
export interface Member {
  /** Absent in a list. */
  readonly name: string | undefined;
  readonly start: number;
  readonly end: number;
}

/** Called for each number and literal, with the offset of the byte after it. */
type OnWord = (word: string, end: number) => void;

type Expected = "value" | "first value" | "name" | "first name" | "colon" | "comma";

/** The server's limit, and the levels of a request around a payload. */
const DEPTH_MAX = 200 + 3;
const WORD = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const WORD_CHARACTERS_MAX = 65_536;
const ESCAPE = /^\\(?:["\\/bfnrt]|u[\da-fA-F]{4})$/;
/** Longer member names are not recorded. The names that callers look for are shorter, even with an escape for each letter. */
const NAME_BYTES_MAX = 72;

export class JsonScanner {
  readonly members: Member[] = [];
  readonly #memberBytesMin: number;
  readonly #onWord: OnWord | undefined;
  /** For each open object the name of its latest member; undefined for a list. */
  readonly #open: (string | undefined)[] = [];
  #expected: Expected = "value";
  #isInString = false;
  /** What has been read of the current name, escape, and number or literal. */
  #name: string | undefined;
  #escape = "";
  #word = "";
  #at = 0;
  #memberStart = 0;
  #escapeStart = 0;

  /** @param onWord if given, any valid JSON is accepted: the server's rules on depth and prototype keys do not apply */
  constructor(memberBytesMin: number = Infinity, onWord?: OnWord) {
    this.#memberBytesMin = memberBytesMin;
    this.#onWord = onWord;
  }

  /** @throws BatonError malformed_json */
  write(part: Uint8Array): void {
    const offset = this.#at;
    for (let index = 0; index < part.length; index += 1) {
      if (this.#isInString && this.#escape === "" && this.#name === undefined)
        index = endOfPlainText(part, index);
      this.#at = offset + index;
      const character = String.fromCharCode(part[index] ?? 0);
      if (this.#isInString) this.#inString(character);
      else this.#outsideString(character);
    }
    this.#at = offset + part.length;
  }

  /** @throws BatonError malformed_json */
  end(): void {
    this.#outsideString(" ");
    this.#require(!this.#isInString && this.#open.length === 0 && this.#expected === "comma");
  }

  /** After a syntax error: the byte at which the wrong part starts, and what is valid there. */
  fault(): {
    readonly at: number;
    readonly expected: Expected | "escape" | "text" | "list comma" | "end";
  } {
    if (this.#escape !== "") return { at: this.#escapeStart, expected: "escape" };
    const at = this.#at - this.#word.length;
    if (this.#isInString) return { at, expected: "text" };
    if (this.#expected !== "comma") return { at, expected: this.#expected };
    if (this.#open.length === 0) return { at, expected: "end" };
    return { at, expected: this.#open.at(-1) === undefined ? "list comma" : "comma" };
  }

  #inString(character: string): void {
    if (this.#escape !== "" || character === "\\") {
      if (this.#escape === "") this.#escapeStart = this.#at;
      this.#escape += character;
      if (ESCAPE.test(this.#escape)) this.#escape = "";
      this.#require(this.#escape.length < 6);
    } else if (character === '"') {
      this.#isInString = false;
      return this.#expected === "colon" ? this.#endName() : this.#endValue(this.#at + 1);
    } else this.#require(character >= " ");
    if (this.#name !== undefined)
      this.#name = this.#name.length < NAME_BYTES_MAX ? this.#name + character : undefined;
  }

  #outsideString(character: string): void {
    if (!' \n\r\t",:[]{}'.includes(character)) {
      if (this.#word === "") this.#beginValue();
      this.#word += character;
      return this.#require(this.#word.length <= WORD_CHARACTERS_MAX);
    }
    if (this.#word !== "") {
      this.#require(WORD.test(this.#word));
      this.#onWord?.(this.#word, this.#at);
      this.#word = "";
      this.#endValue(this.#at);
    }
    if (character > " ") this.#punctuate(character);
  }

  #punctuate(character: string): void {
    const [open, expected] = [this.#open, this.#expected];
    const isInList = open.at(-1) === undefined;
    if (character === '"') {
      if (expected === "name" || expected === "first name") {
        this.#name = "";
        this.#expected = "colon";
      } else this.#beginValue();
      this.#isInString = true;
    } else if (character === "{" || character === "[") {
      this.#beginValue();
      this.#requireRule(open.push(character === "{" ? "" : undefined) <= DEPTH_MAX, "less nesting");
      this.#expected = character === "{" ? "first name" : "first value";
    } else if (character === "," || character === ":") {
      this.#require(open.length > 0 && expected === (character === "," ? "comma" : "colon"));
      this.#expected = character === ":" || isInList ? "value" : "name";
    } else {
      const mayEnd = expected === "comma" || expected.startsWith("first");
      this.#require(mayEnd && open.length > 0 && isInList === (character === "]"));
      open.pop();
      this.#endValue(this.#at + 1);
    }
  }

  #endName(): void {
    const written = this.#name ?? "";
    const name = written.includes("\\") ? String(JSON.parse(`"${written}"`)) : written;
    this.#name = undefined;
    this.#open[this.#open.length - 1] = name;
    this.#requireRule(
      name !== "__proto__" && (name !== "prototype" || this.#open.at(-2) !== "constructor"),
      "no key that changes prototypes",
    );
  }

  #beginValue(): void {
    this.#require(this.#expected === "value" || this.#expected === "first value");
    if (this.#open.length === 1) this.#memberStart = this.#at;
  }

  #endValue(end: number): void {
    this.#expected = "comma";
    if (this.#open.length === 1 && end - this.#memberStart >= this.#memberBytesMin)
      this.members.push({ name: this.#open[0], start: this.#memberStart, end });
  }

  #requireRule(isValid: boolean, expected: string): void {
    if (this.#onWord === undefined) this.#require(isValid, expected);
  }

  #require(isValid: boolean, expected: string = "valid JSON"): void {
    if (!isValid)
      throw new BatonError("malformed_json", `expected ${expected} at byte ${this.#at}`);
  }
}

/** The index of the next quote, backslash or control character, or else the last index. */
function endOfPlainText(part: Uint8Array, start: number): number {
  let index = start;
  for (; index < part.length - 1; index += 1) {
    const byte = part[index] ?? 0;
    if (byte === 0x22 || byte === 0x5c || byte < 0x20) break;
  }
  return index;
}

/** The top-level members of at least `bytesMin` bytes. Yields to the event loop after each part. @throws BatonError malformed_json */
export async function membersOf(json: Uint8Array, bytesMin: number): Promise<readonly Member[]> {
  const scanner = new JsonScanner(bytesMin);
  for (let at = 0; at < json.length; at += PART_BYTES) {
    if (at > 0) await new Promise((resolve) => void setTimeout(resolve));
    scanner.write(json.subarray(at, at + PART_BYTES));
  }
  scanner.end();
  return scanner.members;
}

/** Returns the JSON with these members replaced. @param around transforms the text between them */
export async function replaceMembers(
  json: Uint8Array,
  members: readonly Member[],
  replace: (json: Uint8Array, name: string | undefined) => Promise<string>,
  around: (text: string) => string,
): Promise<string> {
  let [text, done] = ["", 0];
  for (const { name, start, end } of members.toSorted((a, b) => a.start - b.start)) {
    text += around(textOf(json.subarray(done, start)));
    text += await replace(json.subarray(start, end), name);
    done = end;
  }
  return text + around(textOf(json.subarray(done)));
}
