/** The language of searches, see docs/search.md. Terms become regular expressions of PostgreSQL, which match stored JSON text. */
import { AppError } from "../../base/errors.ts";

const QUERY_CHARACTERS_MAX = 500;
const TERMS_MAX = 8;

export interface SearchTerm {
  readonly text: string;
  /** Finds it in a text, however JSON has escaped it. With a `path`, it matches a whole value. */
  readonly pattern: string;
  /** A part in lower case that every matching text has. Looking for it is much cheaper than the pattern. */
  readonly literal: string;
  /** It can be the beginning or the end of an id. */
  readonly isIdPart: boolean;
  readonly path?: { readonly root: "input" | "result"; readonly names: readonly string[] };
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
  const body = Array.from(text.replaceAll(/\*+/g, "*"), characterPattern).join("");
  const literal = literalOf(text);
  if (root !== undefined) {
    const names = path.split(/[.[\]]/).filter((name) => name !== "");
    const place = { root: root === "input" ? "input" : "result", names } as const;
    return { text, literal, isIdPart: false, pattern: `^${body}$`, path: place };
  }
  // Order 4711 must not drown among orders 14711 and 47110.
  const before = /^\d/.test(text) ? "(?:^|[^0-9]|\\\\u[0-9a-fA-F]{4})" : "";
  const after = /\d$/.test(text) ? "(?:[^0-9]|$)" : "";
  const isIdPart = /^[\da-f]{8}[\da-f-]{0,28}$|^[\da-f-]{1,27}[\da-f]{8}$/i.test(text);
  return { text, literal, isIdPart, pattern: `${before}${body}${after}` };
}

/** Spells out both letter cases, because PostgreSQL's own folding depends on the locale of the database. */
function characterPattern(character: string): string {
  if (character === "*") return '[^"]*';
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
  return new AppError("invalid_argument", `q must ${rule}.`, { field: "q" });
}
