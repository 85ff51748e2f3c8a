/** The language of searches, see docs/search.md. Terms become regular expressions of PostgreSQL, which match stored JSON text. */
import { AppError } from "../../base/errors.ts";

const QUERY_CHARACTERS_MAX = 500;
const TERMS_MAX = 8;

export interface SearchPath {
  readonly root: "input" | "result";
  readonly names: readonly string[];
  /** Matches the JSON numbers that equal the value, with any trailing zeros. */
  readonly numberPattern: string | undefined;
}

export interface SearchTerm {
  /** Of a number at a path, only its whole part. */
  readonly text: string;
  /** Finds it in a text, however JSON has escaped it. With a `path`, it matches a whole value. */
  readonly pattern: string;
  /** A part in lower case that every matching text has. Looking for it is much cheaper than the pattern. */
  readonly literal: string;
  /** It can be the beginning or the end of an id. */
  readonly isIdPart: boolean;
  readonly path?: SearchPath;
}

/** The terms of a query, all of which must match. @throws AppError invalid_argument */
export function readSearchQuery(query: string): readonly [SearchTerm, ...SearchTerm[]] {
  if (query.length > QUERY_CHARACTERS_MAX)
    throw badQuery(`have at most ${QUERY_CHARACTERS_MAX} characters, got ${query.length}`);
  if (query.includes("\0") || !query.isWellFormed())
    throw badQuery("have no NUL and no lone surrogate");
  const [first, ...others] = (query.match(/(?:"[^"]*"|\S)+/g) ?? []).map(readTerm);
  if (first === undefined) throw badQuery("have a word or a number");
  if (others.length >= TERMS_MAX)
    throw badQuery(`have at most ${TERMS_MAX} terms. Put a phrase in double quotes`);
  return [first, ...others];
}

function readTerm(given: string): SearchTerm {
  const [, root, path = "", value = given] =
    /^(input|result|output)((?:[.[][^=]*)?)=(.*)$/s.exec(given) ?? [];
  const text = value.replace(/^"([^"]*)"$/, "$1");
  if (/^[\s*]*$/.test(text)) throw badQuery(`have a word or a number in ${JSON.stringify(given)}`);
  if (/^(?:input|result|output)[.[][^=]*(?:[<>]|[!=]=)/.test(given))
    throw badQuery(`compare with a single "=", got ${JSON.stringify(given)}`);
  if (root !== undefined) return pathTerm(root === "input" ? "input" : "result", path, text);
  // An unescaped quote ends the value.
  const body = textPattern(text, '(?:[^"]|\\\\")*');
  const literal = literalOf(text);
  // Numbers match whole: 4711 matches neither 14711 nor 47110.
  const before = /^\d/.test(text) ? "(?:^|[^0-9]|\\\\u[0-9a-fA-F]{4})" : "";
  const after = /\d$/.test(text) ? "(?:[^0-9]|$)" : "";
  const isIdPart = /^[\da-f]{8}[\da-f-]{0,28}$|^[\da-f-]{1,27}[\da-f]{8}$/i.test(text);
  return { text, literal, isIdPart, pattern: `${before}${body}${after}` };
}

function pathTerm(root: SearchPath["root"], path: string, value: string): SearchTerm {
  const names = path.split(/[.[\]]/).filter((name) => name !== "");
  const [, whole, fraction = ""] = /^(-?\d+)(?:\.(\d*?)0*)?$/.exec(value) ?? [];
  const numberPattern = whole && `^${whole}${fraction === "" ? "(?:\\.0+)?" : `\\.${fraction}0*`}$`;
  const text = whole ?? value;
  const pattern = `^${textPattern(value, ".*")}$`;
  return {
    text,
    pattern,
    literal: literalOf(text),
    isIdPart: false,
    path: { root, names, numberPattern },
  };
}

function textPattern(text: string, wildcard: string): string {
  const characters = Array.from(text.replaceAll(/\*+/g, "*"));
  return characters.map((one) => (one === "*" ? wildcard : characterPattern(one))).join("");
}

/** Spells out both letter cases, because PostgreSQL's own folding depends on the locale of the database. */
function characterPattern(character: string): string {
  const cases = [character, character.toLowerCase(), character.toUpperCase()];
  if (/[a-z\d]/i.test(character)) return `[${[...new Set(cases)].join("")}]`;
  const forms = cases.flatMap((one) => [
    escaped(one),
    escaped(one === "/" ? "\\/" : JSON.stringify(one).slice(1, -1)),
    one.split("").map(unicodeEscapePattern).join(""),
  ]);
  return `(?:${[...new Set(forms)].join("|")})`;
}

function unicodeEscapePattern(unit: string): string {
  const digits = unit.charCodeAt(0).toString(16).padStart(4, "0");
  return `\\\\u${Array.from(digits, characterPattern).join("")}`;
}

function escaped(text: string): string {
  return text.replaceAll(/[!-/:-@[-`{-~]/g, "\\$&");
}

/** Of the characters that no JSON writer escapes. Digits are preferred: they need no case folding. */
function literalOf(text: string): string {
  const longest = (part: RegExp): string =>
    (text.match(part) ?? []).toSorted((a, b) => b.length - a.length)[0] ?? "";
  return longest(/\d{4,}/g) || longest(/[\w.-]+/g).toLowerCase();
}

function badQuery(rule: string): AppError {
  return new AppError("invalid_argument", `The query (q) must ${rule}.`, { field: "q" });
}
