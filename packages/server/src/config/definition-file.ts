/** The one reader of files that people write: workflows, schedules, calendars, channels, policies and settings. */
import { isMap, isScalar, isSeq, LineCounter, parseAllDocuments, visit, type Document } from "yaml";

import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { isJsonObject, readJson } from "../base/json/exact-json.ts";
import { findJsonFault } from "../base/json/json-fault.ts";
import { decodeText, ENCODING_ADVICE } from "./decode-text.ts";
import { keepTyped, type Remark } from "./yaml-scalars.ts";

/** Both from 1; 0 where nothing has a place. */
export interface Place {
  readonly line: number;
  readonly column: number;
}

export interface FileProblem extends Place {
  readonly file: string;
  readonly message: string;
}

/** One document of a file. */
export interface Definition {
  /** Numbers keep all their digits. */
  readonly value: unknown;
  /** Of a field such as `steps.pay.needs[1]`, or of the innermost thing around it that is there. */
  readonly placeOf: (field: string) => Place;
}

export interface DefinitionFile {
  /** None if there is a problem. Empty documents are left out. */
  readonly definitions: readonly Definition[];
  readonly problems: readonly FileProblem[];
  /** Where YAML may not read what was meant. */
  readonly warnings: readonly FileProblem[];
  /** Values that YAML changes, such as 01234. Only with `acceptsAmbiguities`: otherwise they are problems. */
  readonly ambiguities: readonly FileProblem[];
}

export interface DefinitionOptions {
  /** Keeps all values as the text that was typed: 1.10 is then a name, and no number. */
  readonly isAllText?: boolean;
  /** Takes YAML in a file that is named .json. */
  readonly isAnyName?: boolean;
  /** For a file of which the caller uses only a part. */
  readonly acceptsAmbiguities?: boolean;
  /** The value of `--encoding`, for a command that has this option. */
  readonly encoding?: string;
}

/** A short text with aliases of aliases can mean gigabytes. */
const ALIASES_MAX = 1_000;
export const NO_PLACE: Place = { line: 0, column: 0 };

/** Reads YAML or JSON. Messages never quote a line, which may hold a secret. */
export function readDefinitions(
  file: string,
  bytes: Buffer,
  options: DefinitionOptions = {},
): DefinitionFile {
  const lineCounter = new LineCounter();
  const placeAt = (offset: number): Place => {
    const { line, col } = lineCounter.linePos(offset);
    return { line, column: col };
  };
  const placed = (remarks: readonly Remark[]): FileProblem[] =>
    remarks.map(({ at, message }) => ({ file, ...placeAt(at), message }));
  const refuse = (...problems: FileProblem[]): DefinitionFile => ({
    definitions: [],
    problems,
    warnings: [],
    ambiguities: [],
  });
  try {
    const { encoding } = options;
    const text = decodeText(bytes, encoding, encoding === undefined ? undefined : ENCODING_ADVICE);
    const mayBeJson = /\.json$/i.test(file) || /^\s*[[{]/.test(text);
    const fault = mayBeJson ? findJsonFault(text) : undefined;
    if (fault !== undefined && /\.json$/i.test(file) && options.isAnyName !== true) {
      const { line, column, expected, received } = fault;
      return refuse({
        file,
        line,
        column,
        message: `must be valid JSON: expected ${expected}, got ${received}`,
      });
    }
    const isJson = mayBeJson && fault === undefined && options.isAllText !== true;
    const documents: readonly Document[] = parseAllDocuments(text, {
      lineCounter,
      merge: true,
      prettyErrors: false,
      // The library's check for repeated keys takes quadratic time, so `repeatedKeys` replaces it.
      uniqueKeys: false,
      ...(options.isAllText === true && { schema: "failsafe" }),
    });
    const faults = documents.flatMap((document) => [
      ...(isJson
        ? []
        : document.errors.map(({ pos: [at], message }) => ({
            at,
            message: message.replace(/: ".*/s, ""),
          }))),
      ...repeatedKeys(document),
    ]);
    if (faults.length > 0) return refuse(...placed(faults));
    const remarks = isJson ? [] : documents.flatMap((document) => keepTyped(document, text));
    const ambiguities = placed(remarks.filter(({ isAmbiguity }) => isAmbiguity === true));
    if (ambiguities.length > 0 && options.acceptsAmbiguities !== true)
      return { ...refuse(), problems: ambiguities };
    const others = remarks.filter(({ isAmbiguity }) => isAmbiguity !== true);
    const definitions = documents
      .map((document): Definition => ({
        value: withoutSchema(
          isJson ? readJson(text) : document.toJS({ maxAliasCount: ALIASES_MAX }),
        ),
        placeOf: (field) => placeAt(offsetOf(document, field)),
      }))
      .filter(({ value }) => value !== null && value !== "");
    return { definitions, problems: [], warnings: placed(others), ambiguities };
  } catch (error) {
    const message = /alias count/i.test(reasonOf(error))
      ? `has aliases that repeat its parts more than ${ALIASES_MAX} times`
      : error instanceof RangeError
        ? "is nested too deeply"
        : reasonOf(error);
    return refuse({ file, ...NO_PLACE, message });
  }
}

/** A file that a server reads at its start, which has at most one document. @throws AppError invalid_config */
export function readSettingsFile(
  file: string,
  bytes: Buffer,
  options: DefinitionOptions = {},
): Definition & Pick<DefinitionFile, "warnings" | "ambiguities"> {
  const { definitions, problems, warnings, ambiguities } = readDefinitions(file, bytes, {
    ...options,
    isAnyName: true,
  });
  const [only = EMPTY, second] = definitions;
  const problem =
    second === undefined
      ? problems[0]
      : { file, ...second.placeOf(""), message: "starts a second document; use one" };
  if (problem === undefined) return { ...only, warnings, ambiguities };
  throw new AppError("invalid_config", problemText(problem), { file });
}

const EMPTY: Definition = { value: null, placeOf: () => ({ line: 1, column: 1 }) };

/** As compilers write it, so that editors and terminals lead to the place. */
export function problemText({ file, line, column, message }: FileProblem): string {
  return line === 0 ? `${file}: ${message}` : `${file}:${line}:${column}: ${message}`;
}

/** Editors find the JSON Schema of a file there. */
function withoutSchema(value: unknown): unknown {
  if (!isJsonObject(value)) return value;
  const { $schema: _schema, ...rest } = value;
  return rest;
}

function repeatedKeys(document: Document): readonly Remark[] {
  const repeated: Remark[] = [];
  visit(document, {
    Map: (_key, { items }) => {
      const names = new Set<string>();
      for (const { key } of items) {
        const name = String(key);
        if (names.has(name)) repeated.push({ at: startOf(key), message: `${name} is there twice` });
        names.add(name);
      }
    },
  });
  return repeated;
}

function offsetOf(document: Document, field: string): number {
  let node: unknown = document.contents;
  let offset = startOf(node);
  let rest = field;
  while (rest !== "") {
    if (isSeq(node)) {
      const index = /^\[(\d+)\]/.exec(rest);
      node = index?.[1] === undefined ? undefined : node.items[Number(index[1])];
      if (node === undefined) return offset;
      offset = startOf(node);
      rest = rest.slice(index?.[0].length ?? rest.length);
    } else if (isMap(node)) {
      const path = rest.replace(/^\./, "");
      // Names may have dots: the longest one that fits.
      const [pair] = node.items
        .filter(({ key }) => isScalar(key) && isPathStart(path, String(key.value)))
        .toSorted((a, b) => String(b.key).length - String(a.key).length);
      if (pair === undefined) return offset;
      offset = startOf(pair.key);
      node = pair.value;
      rest = path.slice(String(pair.key).length);
    } else return offset;
  }
  return offset;
}

/** `timeoutMs` may be written as `timeout`. */
function isPathStart(path: string, name: string): boolean {
  if (path === `${name}Ms`) return true;
  return path.startsWith(name) && ["", ".", "["].includes(path.charAt(name.length));
}

function startOf(node: unknown): number {
  return typeof node === "object" && node !== null && "range" in node && Array.isArray(node.range)
    ? Number(node.range[0])
    : 0;
}
