/** Finds the delimiter, the header and the columns of a table in its first lines. */
import { headerWarnings, looksLikeHeader, titleCountOf } from "./header.ts";
import type { OptionNames, TableOptions } from "./options.ts";
import { isBlank, splitRecords, type CsvRecord, type Dialect } from "./records.ts";
import { shown, TableError, type TableWarning } from "./table-error.ts";

export interface Layout {
  readonly dialect: Dialect;
  /** Lines above the header, or above the first row if there is none. */
  readonly skipRows: number;
  readonly hasHeader: boolean;
  readonly names: readonly string[];
  /** It has neither a header nor a row. */
  readonly isEmpty?: true;
  /** Empty columns to the left of the table. */
  readonly offset: number;
  /** Cells that a row may have. Those behind the last column must be empty. */
  readonly cellCounts: readonly number[];
  /** A sample of the rows below the first one, trimmed. */
  readonly firstRows: readonly CsvRecord[];
  readonly warnings: readonly TableWarning[];
}

export interface Head {
  readonly text: string;
  readonly hasMore: boolean;
  readonly countsRecords: boolean;
}

/** Splits nothing: the table has one column. */
export const NO_DELIMITER = "\u001F";
/** Of delimiters that fit equally well, the first wins. `;` precedes `,` because a file with semicolons may have decimal commas. */
const DELIMITERS = ["\t", ";", ",", "|", "; ", ", "];
const SAMPLE_ROWS = 200;
/** As in Excel. */
const COLUMNS_MAX = 16_384;

/** @throws TableError for too many columns */
export function findLayout(head: Head, options: TableOptions, nameOf: OptionNames): Layout {
  const declared = /^"?sep=(.)"?\W*$/im.exec(head.text.split("\n", 1)[0] ?? "")?.[1];
  const skipped = options.skipRows ?? (declared === undefined ? 0 : 1);
  const delimiter = options.delimiter ?? declared;
  const quote = options.quote ?? (/^'[^\n]*'(?:\n|$)/.test(head.text) ? "'" : '"');
  const mayEscape = quote !== "" && head.text.includes(`\\${quote}`);
  const escapes = options.escape ?? (mayEscape ? [quote, "\\"] : [quote]);
  const read = (one: string, escape: string): Sample => {
    const dialect = { delimiter: one, quote, escape };
    const { records } = splitRecords(head.text, dialect, { ...head, firstLine: 1 });
    const rows = records.filter(({ line }) => line > skipped).slice(0, SAMPLE_ROWS);
    return sampleOf(dialect, rows, options.skipRows === undefined);
  };
  const [best = read(NO_DELIMITER, quote)] = (delimiter === undefined ? DELIMITERS : [delimiter])
    .flatMap((one) => [escapes].flat().map((escape) => read(one, escape)))
    .filter(({ rows: [first] }) => delimiter !== undefined || (first?.cells.length ?? 0) > 1)
    .toSorted((a, b) => b.score - a.score);
  return layoutOf(best, options, nameOf);
}

interface Sample {
  readonly dialect: Dialect;
  /** Without blank rows, and trimmed. */
  readonly titles: readonly CsvRecord[];
  readonly rows: readonly CsvRecord[];
  readonly score: number;
}

function sampleOf(dialect: Dialect, records: readonly CsvRecord[], findsTitles: boolean): Sample {
  const filled = records
    .filter((record) => !isBlank(record))
    .map((record) => ({ ...record, cells: record.cells.map((cell) => cell.trim()) }));
  const start = findsTitles ? titleCountOf(filled) : 0;
  const rows = filled.slice(start);
  const width = rows[0]?.cells.length ?? 0;
  // A quote at the start of a value shows that something before it belongs to the delimiter.
  const fitting = rows.filter(
    ({ cells, isMalformed }) =>
      !isMalformed && cells.length === width && !cells.some((cell) => cell.startsWith('"')),
  );
  // A delimiter that splits the first line is more likely than one that needs it to be a title.
  const isWhole = start === 0 && fitting.length * 2 > rows.length;
  const score = fitting.length + (isWhole ? 0.5 : 0);
  return { dialect, titles: filled.slice(0, start), rows, score };
}

function layoutOf(
  { dialect, titles, rows }: Sample,
  options: TableOptions,
  nameOf: OptionNames,
): Layout {
  const [first, ...others] = rows;
  if (first !== undefined && first.cells.length > COLUMNS_MAX) {
    const message = `Line ${first.line} has ${first.cells.length} columns; the limit is ${COLUMNS_MAX}.`;
    throw new TableError(message, { line: first.line });
  }
  if (first === undefined) {
    const warnings = [{ message: "The table has no header and no rows.", isAmbiguity: false }];
    const skipRows = options.skipRows ?? 1;
    return {
      dialect,
      skipRows,
      hasHeader: false,
      names: ["column0"],
      isEmpty: true,
      offset: 0,
      cellCounts: [1],
      firstRows: [],
      warnings,
    };
  }
  const hasHeader = options.hasHeader ?? looksLikeHeader(first, others);
  const isUsed = (column: number): boolean => rows.some(({ cells }) => Boolean(cells[column]));
  const width = first.cells.findLastIndex((_, column) => isUsed(column)) + 1;
  const offset = hasHeader
    ? Math.max(
        0,
        first.cells.findIndex((_, column) => isUsed(column)),
      )
    : 0;
  const given = first.cells.slice(offset, hasHeader ? width : undefined);
  const names = namesOf(hasHeader ? given : given.map(() => ""));
  const warnings = [...headerWarnings({ titles, first, others, hasHeader }, options, nameOf)];
  const renamed = names.find((name, column) => hasHeader && name !== given[column]?.normalize());
  if (renamed !== undefined) {
    const message = `A name in the header on line ${first.line} is empty or repeated: its column is ${shown(renamed)}.`;
    warnings.push({ message, isAmbiguity: false });
  }
  // Some programs end each row with a delimiter, but not the header.
  const hasEndMark = others.length > 0 && others.every(({ cells }) => cells.at(-1) === "");
  const usualCount = hasEndMark && others.length > 1 ? commonCount(others) : undefined;
  const cellCounts = [first.cells.length, offset + names.length];
  if (usualCount === first.cells.length + 1) cellCounts.push(usualCount);
  return {
    dialect,
    skipRows: first.line - 1,
    hasHeader,
    names,
    offset,
    cellCounts,
    firstRows: others,
    warnings,
  };
}

function commonCount(rows: readonly CsvRecord[]): number | undefined {
  const [count, other] = new Set(rows.map(({ cells }) => cells.length));
  return other === undefined ? count : undefined;
}

/** As DuckDB names them: `column3` for an empty name, `a_1` for a second `a`. */
function namesOf(given: readonly string[]): readonly string[] {
  const taken = new Set<string>();
  const digitCount = String(given.length - 1).length;
  return given.map((cell, column) => {
    const wanted = cell.normalize() || `column${String(column).padStart(digitCount, "0")}`;
    let name = wanted;
    for (let count = 1; taken.has(name.toLowerCase()); count += 1) name = `${wanted}_${count}`;
    taken.add(name.toLowerCase());
    return name;
  });
}
