/**
 * The language of references and conditions: `step.output.items[0].id`, `tick.number > 3 && !(step.state == "failed")`.
 *
 * ```
 * or         = and { "||" and }
 * and        = comparison { "&&" comparison }
 * comparison = operand [ ("==" | "!=" | "<" | "<=" | ">" | ">=") operand ]
 * operand    = "!" operand | "(" or ")" | text | number | "true" | "false" | "null" | reference
 * reference  = name { "." name | "[" (number | text) "]" }
 * ```
 *
 * Names may contain hyphens, because the language does not calculate. There are no calls, no loops and no way to the program
 * around it.
 */
import { canonicalNumber, readNumber, type ExactNumber } from "../json/exact-json.ts";
import { EXPRESSION_CHARACTERS_MAX, EXPRESSION_DEPTH_MAX } from "../limits.ts";

export const COMPARISONS = ["==", "!=", "<=", ">=", "<", ">"] as const;
export type Comparison = (typeof COMPARISONS)[number];

/** `position` is the index of the part's first character in its text. */
export type Expression =
  | { readonly kind: "literal"; readonly value: string | number | ExactNumber | boolean | null }
  | {
      readonly kind: "reference";
      readonly position: number;
      readonly name: string;
      /** Properties and indexes below the name. */
      readonly path: readonly (string | number)[];
    }
  | { readonly kind: "not"; readonly position: number; readonly operand: Expression }
  | {
      readonly kind: "and" | "or" | Comparison;
      readonly position: number;
      readonly left: Expression;
      readonly right: Expression;
    };

/** Something wrong with an expression, at an index of its text. */
export class ExpressionError extends Error {
  readonly position: number;

  constructor(position: number, message: string) {
    super(message);
    this.name = "ExpressionError";
    this.position = position;
  }
}

/**
 * Reads a text that is one expression.
 *
 * @throws ExpressionError
 */
export function parseExpression(text: string): Expression {
  const parser = new Parser(text, 0);
  const expression = parser.readOr(0);
  parser.expectEnd();
  return expression;
}

/**
 * Reads the expression from `start` on up to a closing brace.
 *
 * @returns `end`: the index after the brace
 * @throws ExpressionError
 */
export function parseBraced(text: string, start: number): Braced {
  const known = parsed.get(text);
  if (known?.start === start) return known;
  const parser = new Parser(text, start);
  const braced = { start, expression: parser.readOr(0), end: parser.expect("}") };
  if (known === undefined && text.length <= PARSED_CHARACTERS_MAX) {
    if (parsed.size >= PARSED_MAX) parsed.clear();
    parsed.set(text, braced);
  }
  return braced;
}

interface Braced {
  readonly start: number;
  readonly expression: Expression;
  readonly end: number;
}

/** The first expression of short texts. Most have only one, and are filled in for each job. */
const parsed = new Map<string, Braced>();
const PARSED_MAX = 2_000;
const PARSED_CHARACTERS_MAX = 200;

const TOKEN =
  /\s*(?:(?<name>[A-Za-z_][\w-]*)|(?<number>-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)|(?<text>"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')|(?<sign>\|\||&&|[=!<>]=|[!<>()[\].}])|(?<end>$))/y;

interface Token {
  readonly kind: "name" | "number" | "text" | "sign" | "end";
  readonly text: string;
  readonly position: number;
}

class Parser {
  readonly #text: string;
  readonly #start: number;
  #end: number;
  #token: Token;

  constructor(text: string, start: number) {
    this.#text = text;
    this.#start = start;
    this.#end = start;
    this.#token = this.#read();
  }

  readOr(depth: number): Expression {
    let left = this.#readAnd(depth);
    for (let position = this.#take("||"); position !== undefined; position = this.#take("||")) {
      left = { kind: "or", position, left, right: this.#readAnd(depth) };
    }
    return left;
  }

  /** Takes a sign and returns the index after it. */
  expect(sign: string): number {
    const { position } = this.#token;
    if (this.#token.kind !== "sign" || this.#token.text !== sign) this.#fail(`"${sign}"`);
    // What follows the last brace is no part of the expression.
    if (sign !== "}") this.#token = this.#read();
    return position + sign.length;
  }

  expectEnd(): void {
    if (this.#token.kind !== "end") this.#fail("an operator or the end");
  }

  #readAnd(depth: number): Expression {
    let left = this.#readComparison(depth);
    for (let position = this.#take("&&"); position !== undefined; position = this.#take("&&")) {
      left = { kind: "and", position, left, right: this.#readComparison(depth) };
    }
    return left;
  }

  #readComparison(depth: number): Expression {
    const left = this.#readOperand(depth);
    const { kind, text } = this.#token;
    const operator = kind === "sign" ? COMPARISONS.find((sign) => sign === text) : undefined;
    if (operator === undefined) return left;
    const position = this.#advance().position;
    return { kind: operator, position, left, right: this.#readOperand(depth) };
  }

  #readOperand(depth: number): Expression {
    if (depth > EXPRESSION_DEPTH_MAX) {
      this.#fail(`at most ${EXPRESSION_DEPTH_MAX} nested parentheses and negations`);
    }
    const not = this.#take("!");
    if (not !== undefined) {
      return { kind: "not", position: not, operand: this.#readOperand(depth + 1) };
    }
    if (this.#take("(") !== undefined) {
      const inner = this.readOr(depth + 1);
      this.expect(")");
      return inner;
    }
    const token = this.#token;
    switch (token.kind) {
      case "number":
        this.#advance();
        return { kind: "literal", value: numberOf(token.text) };
      case "text":
        this.#advance();
        return { kind: "literal", value: unquote(token.text) };
      case "name":
        this.#advance();
        return LITERALS.get(token.text) ?? this.#readReference(token);
      case "sign":
      case "end":
        return this.#fail("a reference, a value or (");
    }
  }

  #readReference({ text: name, position }: Token): Expression {
    const path: (string | number)[] = [];
    for (;;) {
      if (this.#take(".") !== undefined) {
        if (this.#token.kind !== "name") this.#fail("a name");
        path.push(this.#advance().text);
      } else if (this.#take("[") !== undefined) {
        const { kind, text } = this.#token;
        if (kind === "text") path.push(unquote(text));
        else if (kind === "number" && /^\d+$/.test(text)) path.push(Number(text));
        else this.#fail("an index or a name in quotes");
        this.#advance();
        this.expect("]");
      } else {
        return { kind: "reference", position, name, path };
      }
    }
  }

  /** Takes a sign if it comes next, and returns its position. */
  #take(sign: string): number | undefined {
    const { kind, text } = this.#token;
    return kind === "sign" && text === sign ? this.#advance().position : undefined;
  }

  #advance(): Token {
    const token = this.#token;
    this.#token = this.#read();
    return token;
  }

  #read(): Token {
    TOKEN.lastIndex = this.#end;
    const match = TOKEN.exec(this.#text);
    if (match === null) {
      const position = this.#end + (/^\s*/.exec(this.#text.slice(this.#end))?.[0].length ?? 0);
      return this.#failAt(position, "a reference, a value or an operator");
    }
    this.#end = TOKEN.lastIndex;
    if (this.#end - this.#start > EXPRESSION_CHARACTERS_MAX) {
      this.#failAt(this.#start, `an expression of at most ${EXPRESSION_CHARACTERS_MAX} characters`);
    }
    const groups = match.groups ?? {};
    for (const kind of ["name", "number", "text", "sign"] as const) {
      const text = groups[kind];
      if (text !== undefined) return { kind, text, position: this.#end - text.length };
    }
    return { kind: "end", text: "", position: this.#end };
  }

  #fail(expected: string): never {
    return this.#failAt(this.#token.position, expected);
  }

  #failAt(position: number, expected: string): never {
    const codePoint = this.#text.codePointAt(position);
    const received =
      codePoint === undefined ? "the end" : JSON.stringify(String.fromCodePoint(codePoint));
    throw new ExpressionError(
      position,
      `expected ${expected} at character ${position + 1}, got ${received}`,
    );
  }
}

const LITERALS: ReadonlyMap<string, Expression> = new Map([
  ["true", { kind: "literal", value: true }],
  ["false", { kind: "literal", value: false }],
  ["null", { kind: "literal", value: null }],
]);

/** Unlike JSON, the language allows leading zeros. */
function numberOf(text: string): number | ExactNumber {
  return canonicalNumber(readNumber(text.replace(/^(-?)0+(?=\d)/, "$1")));
}

/** The text between quotes; a backslash keeps the character after it from ending the text. */
function unquote(quoted: string): string {
  return quoted.slice(1, -1).replaceAll(/\\(.)/gs, "$1");
}
