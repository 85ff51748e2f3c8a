/** Splits CSV text into records. */
import Papa from "papaparse";

import type { OptionNames } from "./options.ts";
import { TableError } from "./table-error.ts";

export interface Dialect {
  readonly delimiter: string;
  /** Empty: values are never quoted. */
  readonly quote: string;
  readonly escape: string;
}

export interface CsvRecord {
  /** Where it starts, from 1. */
  readonly line: number;
  readonly cells: readonly string[];
  /** It has a quote that is not closed, or text follows the closing quote. */
  readonly isMalformed: boolean;
  /** It is the last one, and no line break follows it. */
  readonly lacksLineEnd?: true;
}

/** DuckDB reads no longer lines either. */
const RECORD_CHARACTERS_MAX = 2_000_000;

export interface SplitOptions {
  readonly firstLine: number;
  /** More text follows, so the last line may be incomplete. */
  readonly hasMore: boolean;
  /** A record counts as one line, as the row of a workbook does. */
  readonly countsRecords: boolean;
}

/** The complete records of a text, and what is left of it. */
export function splitRecords(
  text: string,
  { delimiter, quote, escape }: Dialect,
  { firstLine, hasMore, countsRecords }: SplitOptions,
): { readonly records: readonly CsvRecord[]; readonly rest: string; readonly nextLine: number } {
  const hasQuotes = quote !== "" && text.includes(quote);
  const parser = new Papa.Parser({
    delimiter,
    newline: "\n",
    fastMode: !hasQuotes,
    quoteChar: quote,
    escapeChar: escape,
  });
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- the library declares any
  const { data, errors, meta }: Papa.ParseResult<string[]> = parser.parse(text, 0, hasMore);
  const malformed = new Set(errors.map(({ row }) => row));
  let nextLine = firstLine;
  const records = data.map((cells, index) => {
    const line = nextLine;
    nextLine += hasQuotes && !countsRecords ? lineCountOf(cells) : 1;
    return { line, cells, isMalformed: malformed.has(index) };
  });
  return { records, rest: text.slice(meta.cursor), nextLine };
}

function lineCountOf(cells: readonly string[]): number {
  let count = 1;
  for (const cell of cells) if (cell.includes("\n")) count += cell.split("\n").length - 1;
  return count;
}

/** The records of a text, in batches. @throws TableError for a record without end */
export async function* readRecords(
  chunks: AsyncIterable<string>,
  dialect: Dialect,
  { countsRecords, nameOf }: { readonly countsRecords: boolean; readonly nameOf: OptionNames },
): AsyncGenerator<readonly CsvRecord[], void, undefined> {
  let rest = "";
  let line = 1;
  for await (const chunk of chunks) {
    const options = { firstLine: line, hasMore: true, countsRecords };
    const split = splitRecords(rest + chunk, dialect, options);
    yield split.records;
    rest = split.rest;
    line = split.nextLine;
    if (rest.length <= RECORD_CHARACTERS_MAX) continue;
    throw new TableError(
      `Line ${line} starts a row of more than ${RECORD_CHARACTERS_MAX} characters. ` +
        `Look for a quote that is not closed, or set ${nameOf("quote")}.`,
      { line },
    );
  }
  const last = splitRecords(rest, dialect, { firstLine: line, hasMore: false, countsRecords });
  yield last.records.map((record) => ({ ...record, lacksLineEnd: true }));
}

/** Of DOS. */
const END_OF_FILE = "\u001A";

export function isBlank({ cells, isMalformed }: CsvRecord): boolean {
  return !isMalformed && cells.every((cell) => cell.trim() === "" || cell === END_OF_FILE);
}
