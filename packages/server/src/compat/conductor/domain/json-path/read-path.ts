/** The syntax of JSONPath in Conductor, which is that of the Java library Jayway JsonPath. */
import { readJson, readNumber } from "../../../../base/json/exact-json.ts";
import { isOperator, type Operator } from "./operators.ts";

export type Selector =
  | { readonly kind: "names"; readonly names: readonly string[] }
  | { readonly kind: "indexes"; readonly indexes: readonly number[] }
  | { readonly kind: "slice"; readonly from: number; readonly to: number | undefined }
  | { readonly kind: "all" }
  /** `..`: the next selector applies at every depth. */
  | { readonly kind: "scan" }
  | { readonly kind: "filter"; readonly test: Test }
  | { readonly kind: "function"; readonly name: string; readonly operands: readonly Operand[] };

export type Operand =
  | { readonly kind: "literal"; readonly value: unknown }
  /** `@` is the item of a filter, and `$` has all that references can name. */
  | { readonly kind: "@" | "$"; readonly path: readonly Selector[] };

export type Test =
  | { readonly kind: "||" | "&&"; readonly tests: readonly Test[] }
  | { readonly kind: "!"; readonly test: Test }
  | { readonly kind: "exists"; readonly operand: Operand }
  | {
      readonly kind: "compare";
      readonly left: Operand;
      readonly operator: Operator;
      readonly right: Operand;
    };

const NESTING_MAX = 64;
const STRING = /'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"/sy;
const NUMBER = /-?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE]-?\d+)?/y;
/** A name after a dot. In a filter or an argument, more characters end it. */
const NAME = { outer: /[^.[(]+/y, inner: /[^.[()\s<>=~!&|,]+/y } as const;
const ESCAPES: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" };

/** Reads one path. Its methods throw a SyntaxError. */
export class PathReader {
  hasPattern = false;
  readonly #text: string;
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
  }

  whole(): readonly Selector[] {
    const path = this.#path(NAME.outer);
    // Conductor overlooks a bracket at the end.
    this.#need(/\[?$/y);
    return path;
  }

  #path(name: RegExp): readonly Selector[] {
    const path: Selector[] = [];
    for (;;) {
      const dots = this.#take(/\.\.?/y);
      if (dots === "..") path.push({ kind: "scan" });
      if (this.#take(/\[(?!$) */y) !== undefined) {
        path.push(this.#bracket());
        this.#need(/ *\]/y);
      } else if (this.#take(/\*/y) !== undefined) path.push({ kind: "all" });
      else if (dots !== undefined) path.push(this.#named(this.#need(name)));
      else if (name === NAME.outer && /[^[]/.test(this.#text.charAt(this.#at))) {
        // After a bracket, the dot can be left out.
        path.push(this.#named(this.#need(name)));
      } else return path;
    }
  }

  #named(name: string): Selector {
    if (this.#take(/\(/y) === undefined) return { kind: "names", names: [name] };
    if (this.#take(/\s*\)/y) !== undefined) return { kind: "function", name, operands: [] };
    const operands = this.#list(/\s*,/y, () => this.#operand());
    this.#need(/\s*\)/y);
    return { kind: "function", name, operands };
  }

  #bracket(): Selector {
    if (this.#take(/\*/y) !== undefined) return { kind: "all" };
    if (this.#take(/\? *(?=\()/y) !== undefined) return { kind: "filter", test: this.#term() };
    // The step of a slice is ignored.
    const [from, to] = this.#take(/(?:-?\d+)?:(?:-?\d+)?(?::-?\d*)*/y)?.split(":") ?? [];
    if (from !== undefined) {
      return { kind: "slice", from: Number(from), to: to ? Number(to) : undefined };
    }
    if (this.#take(/(?=['"])/y) !== undefined) {
      return { kind: "names", names: this.#list(/ *, */y, () => unquote(this.#need(STRING))) };
    }
    return { kind: "indexes", indexes: this.#list(/ *, */y, () => Number(this.#need(/-?\d+/y))) };
  }

  #term(): Test {
    return this.#nested(() => {
      if (this.#take(/\s*!/y) !== undefined) return { kind: "!", test: this.#term() };
      if (this.#take(/\s*\(/y) === undefined) return this.#comparison();
      const all = (): Test => ({ kind: "&&", tests: this.#list(/\s*&&/y, () => this.#term()) });
      const tests = this.#list(/\s*\|\|/y, all);
      this.#need(/\s*\)/y);
      return { kind: "||", tests };
    });
  }

  #comparison(): Test {
    const left = this.#operand();
    const operator = this.#take(/\s*(?:[<>=~!]+|[a-z]+(?= ))/iy)
      ?.trim()
      .toLowerCase();
    if (operator === undefined && left.kind !== "literal") return { kind: "exists", operand: left };
    if (operator === undefined || !isOperator(operator)) throw new SyntaxError("No operator");
    return { kind: "compare", left, operator, right: this.#operand() };
  }

  #operand(): Operand {
    this.#take(/\s*/y);
    const kind = this.#take(/[@$]/y);
    if (kind !== "@" && kind !== "$") return { kind: "literal", value: this.#item() };
    return { kind, path: this.#nested(() => this.#path(NAME.inner)) };
  }

  #literal(): unknown {
    this.#take(/\s*/y);
    const string = this.#take(STRING);
    if (string !== undefined) return unquote(string);
    const number = this.#take(NUMBER);
    if (number !== undefined) {
      return /^-?(?:0\d|\.)|\.(?!\d)/.test(number) ? Number(number) : readNumber(number);
    }
    const pattern = this.#take(/\/(?:[^/\\]|\\.)*\/[dixmsuU]*/sy);
    if (pattern !== undefined) {
      this.hasPattern = true;
      return wholeMatch(pattern);
    }
    if (this.#take(/\[/y) !== undefined) return this.#items(/\s*\]/y, () => this.#item());
    if (this.#take(/\{/y) === undefined) return readJson(this.#need(/true|false|null/y));
    const member = (): [string, unknown] => {
      const name = String(this.#item());
      this.#need(/\s*:/y);
      return [name, this.#item()];
    };
    return Object.fromEntries(this.#items(/\s*\}/y, member));
  }

  /** A literal, or a word without quotes. */
  #item(): unknown {
    const word = this.#take(/\s*(?!(?:true|false|null)\b)[a-z_][\w.-]*/iy);
    return word?.trim() ?? this.#nested(() => this.#literal());
  }

  #items<Item>(end: RegExp, read: () => Item): readonly Item[] {
    if (this.#take(end) !== undefined) return [];
    const items = this.#list(/\s*,/y, read);
    this.#need(end);
    return items;
  }

  #list<Item>(separator: RegExp, read: () => Item): readonly Item[] {
    const items = [read()];
    while (this.#take(separator) !== undefined) items.push(read());
    return items;
  }

  #nested<Result>(read: () => Result): Result {
    if (this.#depth >= NESTING_MAX) throw new SyntaxError("Nested too deeply");
    this.#depth += 1;
    try {
      return read();
    } finally {
      this.#depth -= 1;
    }
  }

  #take(token: RegExp): string | undefined {
    token.lastIndex = this.#at;
    const found = token.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  #need(token: RegExp): string {
    const found = this.#take(token);
    if (found === undefined) throw new SyntaxError(`Unexpected character at ${this.#at}`);
    return found;
  }
}

function unquote(quoted: string): string {
  return quoted
    .slice(1, -1)
    .replaceAll(/\\(u[\da-fA-F]{4}|.)/gs, (_, code: string) =>
      code.length > 1 ? String.fromCharCode(parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code),
    );
}

/** @param literal such as `/a.*z/i` or `/(?i)a.*z/` */
function wholeMatch(literal: string): RegExp {
  const [, leading = "", source = "", flags = ""] =
    /^\/(?:\(\?([a-zU]+)\))?(.*)\/(\w*)$/s.exec(literal) ?? [];
  const known = ["i", "m", "s"].filter((flag) => (leading + flags).includes(flag));
  if (source.includes("\\p{")) known.push("u");
  return new RegExp(`(?:${source})(?![^])`, `${known.join("")}y`);
}
