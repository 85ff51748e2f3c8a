/**
 * The one reader of users' JSON values. A number that a double would change, in value or in spelling, becomes an
 * {@link ExactNumber}, which `JSON.stringify` writes as it was read. So `JSON.stringify` is the one writer.
 */

/** Made by `JSON.rawJSON`. It is an object to `typeof`, and `structuredClone` refuses it. */
export interface ExactNumber {
  readonly rawJSON: string;
}

declare global {
  /** Access to source text, in Node since 21. */
  interface JSON {
    rawJSON(text: string): ExactNumber;
    isRawJSON(value: unknown): boolean;
    parse(
      text: string,
      reviver: (key: string, value: unknown, context: { readonly source: string }) => unknown,
    ): unknown;
  }
}

/** Finds all numbers that may change, and some that do not, also inside of strings. */
const SUSPECT_NUMBER = /(?:^|[:,[])\s*(-0[\d.eE+-]*|-?\d+[.eE][\d.eE+-]*|-?\d{16,})/g;

/** @throws SyntaxError */
export function readJson(text: string): unknown {
  return hasExactNumber(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
}

/** {@link readJson} for a text that `JSON.parse` has read already, as `parsed`. */
export function exactJson(parsed: unknown, text: string): unknown {
  return hasExactNumber(text) ? JSON.parse(text, keepDigits) : parsed;
}

/** A reviver makes parsing several times slower, and few texts need one. */
function hasExactNumber(text: string): boolean {
  // `matchAll` copies its pattern, which costs more than parsing a short text.
  if (text.search(SUSPECT_NUMBER) < 0) return false;
  for (const [, source = ""] of text.matchAll(SUSPECT_NUMBER)) {
    if (String(Number(source)) !== source) return true;
  }
  return false;
}

function keepDigits(_key: string, value: unknown, context: { readonly source: string }): unknown {
  return typeof value === "number" ? readNumber(context.source) : value;
}

/** @param source a number in JSON's syntax */
export function readNumber(source: string): number | ExactNumber {
  const value = Number(source);
  return String(value) === source ? value : JSON.rawJSON(source);
}

export function isExactNumber(value: unknown): value is ExactNumber {
  return JSON.isRawJSON(value);
}

/** Whether a value is a JSON object: not null, a list or a number. */
export function isJsonObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return isNested(value) && !Array.isArray(value);
}

/** Whether a value is a JSON object or a list. */
export function isNested(value: unknown): value is object {
  return typeof value === "object" && value !== null && !isExactNumber(value);
}

export function isJsonNumber(value: unknown): value is number | ExactNumber {
  return typeof value === "number" || isExactNumber(value);
}

/** The nearest double for an exact number, as options need it; any other value as it is. */
export function rounded(value: unknown): unknown {
  return isExactNumber(value) ? Number(value.rawJSON) : value;
}

/** Negative, zero or positive, by value. A double stands for the decimal number that it is written as. */
export function compareNumbers(left: number | ExactNumber, right: number | ExactNumber): number {
  // Rounding keeps the order, so only numbers with the same double need their digits.
  const order = orderOf(Number(rounded(left)), Number(rounded(right)));
  if (order !== 0 || left === right) return order;
  const [a, b] = [decimalOf(left), decimalOf(right)];
  if (a.sign !== b.sign) return a.sign - b.sign;
  return a.sign * (orderOf(a.point, b.point) || orderOf(a.digits, b.digits));
}

/** Deep equality, with numbers by value and members in any order. Needs no stack. */
export function isSameJson(left: unknown, right: unknown): boolean {
  const pending: (readonly [unknown, unknown])[] = [[left, right]];
  for (let pair = pending.pop(); pair !== undefined; pair = pending.pop()) {
    const [a, b] = pair;
    if (a === b) continue;
    if (isJsonNumber(a) && isJsonNumber(b)) {
      if (compareNumbers(a, b) !== 0) return false;
    } else if (Array.isArray(a) && Array.isArray(b) && a.length === b.length) {
      for (const [index, item] of a.entries()) pending.push([item, b[index]]);
    } else if (isJsonObject(a) && isJsonObject(b)) {
      const names = Object.keys(a);
      if (names.length !== Object.keys(b).length) return false;
      if (!names.every((name) => Object.hasOwn(b, name))) return false;
      for (const name of names) pending.push([a[name], b[name]]);
    } else {
      return false;
    }
  }
  return true;
}

/** JSON in which equal numbers have one spelling, for keys: `1.0` is `1`. */
export function canonicalJson(value: unknown): string {
  if (typeof value !== "object") return JSON.stringify(value);
  return JSON.stringify(value, (_name, member: unknown) =>
    isExactNumber(member) ? canonicalNumber(member) : member,
  );
}

/** A compact JSON text with {@link canonicalJson}'s numbers, for fingerprints; any other text as it is. */
export function withCanonicalNumbers(text: string): string {
  // If no number has an unusual spelling, the text is not parsed: `value` is undefined, and the text is returned as it is.
  const value = exactJson(undefined, text);
  return JSON.stringify(value) === text ? canonicalJson(value) : text;
}

/** A canonical number has an exponent where it would need more zeros than these. */
const PADDING_ZEROS_MAX = 20;

/** The one spelling of a number's value: a double if that loses nothing. */
export function canonicalNumber(value: number | ExactNumber): number | ExactNumber {
  const double = Number(rounded(value));
  if (Number.isFinite(double) && compareNumbers(value, double) === 0) return double;
  const { sign, digits, point } = decimalOf(value);
  const at = Number(point);
  let text: string;
  if (at < -PADDING_ZEROS_MAX || at > digits.length + PADDING_ZEROS_MAX) {
    text = `${digits}e${point - BigInt(digits.length)}`;
  } else if (at <= 0) text = `0.${"0".repeat(-at)}${digits}`;
  else if (at < digits.length) text = `${digits.slice(0, at)}.${digits.slice(at)}`;
  else text = digits.padEnd(at, "0");
  return JSON.rawJSON(sign < 0 ? `-${text}` : text);
}

/** The number sign × 0.digits × 10^point. `digits` has no zeros at either end. */
function decimalOf(value: number | ExactNumber): { sign: number; digits: string; point: bigint } {
  const text = typeof value === "number" ? String(value) : value.rawJSON;
  const [, minus, whole = "", fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:[eE](.+))?$/.exec(text) ?? [];
  const all = whole + fraction;
  const start = all.search(/[1-9]/);
  if (start < 0) return { sign: 0, digits: "", point: 0n };
  let end = all.length;
  while (all[end - 1] === "0") end -= 1;
  const point = BigInt(exponent) + BigInt(whole.length - start);
  return { sign: minus === "-" ? -1 : 1, digits: all.slice(start, end), point };
}

function orderOf<Value extends number | bigint | string>(left: Value, right: Value): number {
  return Number(left > right) - Number(left < right);
}
