/**
 * Gives DuckDB a table whose types come from all of its rows. DuckDB's own detection is not used: it skips rows that do not fit,
 * and takes types from a sample.
 *
 * A table is normally rewritten as a clean file. That is slow, so DuckDB checks whether a large file is clean already.
 */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";

import type { Column } from "../table/choose-types.ts";
import { CUT_NUMBER } from "../table/column-profile.ts";
import type { Layout } from "../table/layout.ts";
import { TableError } from "../table/table-error.ts";
import { openTableFile, type TableRequest } from "../table/table-file.ts";
import { detectedOf, profileTable, readValues, TOTAL, type Table } from "../table/table.ts";
import { identifier, quoted, type AnalysisSession, type Reader } from "./session.ts";
import { bounded, type SourceFile } from "./source-file.ts";

const SAMPLE_ROWS = 2_000;
const AMBIGUITIES_SHOWN_MAX = 10;

/** @throws TableError, also for a table that is ambiguous */
export async function tableReader(
  session: AnalysisSession,
  source: SourceFile,
  request: Omit<TableRequest, "bytes">,
): Promise<Reader> {
  const file = await openTableFile({ ...request, bytes: source.bytes });
  if (file.layout.isEmpty && file.options.hasHeader !== false) {
    throw new TableError(
      `The table is empty: it has no header and no rows. If that is expected, set ${file.nameOf("hasHeader")} to false.`,
    );
  }
  const sample = await profileTable(file, SAMPLE_ROWS);
  // An ambiguous sample needs the full profile below, because later rows can settle the ambiguity.
  const isSettled = ambiguitiesOf(sample).length === 0;
  const rowCount =
    sample.isComplete || !isSettled ? undefined : await countIfClean(session, source, sample);
  if (rowCount !== undefined)
    return readerOf(
      { ...sample, rowCount },
      original(source, file.layout, columnsOf(sample.columns)),
    );
  const table = sample.isComplete ? sample : await profileTable(file);
  const ambiguities = ambiguitiesOf(table);
  if (ambiguities.length > 0)
    throw new TableError(
      `The table is ambiguous. ${ambiguities.slice(0, AMBIGUITIES_SHOWN_MAX).join(" ")}`,
    );
  await pipeline(bounded(cleanText(table)), createWriteStream(source.copyPath));
  const sql = `read_csv(${quoted(source.copyPath)}, auto_detect = false, header = false, delim = ',',
    quote = '"', escape = '"', ${columnsOf(table.columns)})`;
  return readerOf(table, sql);
}

function ambiguitiesOf({ warnings }: Table): readonly string[] {
  return warnings.filter(({ isAmbiguity }) => isAmbiguity).map(({ message }) => message);
}

function readerOf(table: Table, sql: string): Reader {
  return {
    sql,
    detected: detectedOf(table),
    warnings: table.warnings.map(({ message }) => message),
  };
}

async function* cleanText(table: Table): AsyncGenerator<string, void, undefined> {
  const cell = (value: string | null): string =>
    value !== null && /[",\n]|^ | $/.test(value)
      ? `"${value.replaceAll('"', '""')}"`
      : (value ?? "");
  for await (const rows of readValues(table)) {
    yield rows.map(({ values }) => `${values.map(cell).join(",")}\n`).join("");
  }
}

function columnsOf(columns: readonly Pick<Column, "name" | "type">[]): string {
  const types = columns.map(({ name, type }) => `${identifier(name)}: ${quoted(type)}`);
  return `columns = { ${types.join(", ")} }`;
}

function original(source: SourceFile, { dialect, hasHeader }: Layout, options: string): string {
  return `read_csv(${quoted(source.path)}, auto_detect = false, strict_mode = true, header = ${hasHeader},
    delim = ${quoted(dialect.delimiter)}, quote = ${quoted(dialect.quote)}, escape = ${quoted(dialect.escape)}, ${options})`;
}

const DATE = String.raw`[1-9]\d{3}-\d\d-\d\d`;
const TIME = String.raw`([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,6})?`;
/** Values that DuckDB reads exactly as `readValues` does, by type. */
const CLEAN: Readonly<Record<string, string>> = {
  BIGINT: String.raw`0|-?[1-9]\d{0,17}`,
  DOUBLE: String.raw`-?(0|[1-9]\d{0,14})(\.\d+)?`,
  DATE,
  TIME,
  TIMESTAMP: `${DATE}([T ]${TIME})?`,
  "TIMESTAMP WITH TIME ZONE": String.raw`${DATE}[T ]${TIME}(Z|[-+](0\d|1[0-4])(:[0-5]\d)?)`,
  BOOLEAN: "(?i)true|false",
};
/** White space at an end, a carriage return, the label of a total, or an id that a spreadsheet has cut. */
const UNCLEAN_TEXT = String.raw`^[\s\pZ\x{B}\x{1A}\x{FEFF}]|[\s\pZ\x{B}\x{FEFF}]$|\r|(?i:${TOTAL.source})|${CUT_NUMBER.source}`;

/** The number of rows, if the rest of a file has the types of its sample and nothing that needs a rewrite. */
async function countIfClean(
  session: AnalysisSession,
  source: SourceFile,
  sample: Table,
): Promise<number | undefined> {
  const { file, columns } = sample;
  const { options, layout } = file;
  const isPlain =
    file.format === "csv" &&
    file.text.encoding === "utf-8" &&
    layout.skipRows === 0 &&
    !options.skipFirstRows &&
    options.skipLastRows === undefined &&
    options.nullValues === undefined &&
    columns.every(({ reading }) => reading?.convention !== ",");
  if (!isPlain) return undefined;
  // Even in strict mode DuckDB accepts an empty cell too many, as in `Smith,Cid,` below `name,city`. So one more column is read,
  // and null means that a cell is absent.
  const cells = [...columns, undefined].map((_, index) => ({ name: `c${index}`, type: "VARCHAR" }));
  const reading = `null_padding = true, parallel = false, nullstr = chr(30), ${columnsOf(cells)}`;
  const faults = [
    `c${columns.length} is not null`,
    // A blank row, or a total without a label.
    (columns[0]?.hasGaps === true ? columns : columns.slice(0, 1))
      .map((_, index) => `c${index} = ''`)
      .join(" and "),
    ...columns.map(
      (column, index) =>
        `c${index} is null or (c${index} <> '' and (${faultOf(column, `c${index}`)}))`,
    ),
  ];
  // With padding, DuckDB overlooks a last row whose quote is not closed.
  const strictCount = `select count(*) from ${original(source, layout, columnsOf(columns))}`;
  const sql = `select (${strictCount}), count_if((${faults.join(") or (")})) from ${original(source, layout, reading)}`;
  // Whatever DuckDB cannot read, the rewrite reads or refuses with its line.
  const answer = await session.connection.runAndReadAll(sql).catch(() => undefined);
  file.signal.throwIfAborted();
  const [rowCount, faultCount] = answer?.getRows()[0] ?? [];
  return faultCount === 0n ? Number(rowCount) : undefined;
}

function faultOf({ type, isEmpty }: Column, value: string): string {
  if (isEmpty) return "true";
  if (type === "VARCHAR") return `regexp_matches(${value}, ${quoted(UNCLEAN_TEXT)})`;
  const isChanged =
    type === "DOUBLE"
      ? `length(${value}) > 16 and try_cast(${value} as double)::varchar <> ${value}`
      : `try_cast(${value} as ${type}) is null`;
  return `not regexp_full_match(${value}, ${quoted(CLEAN[type] ?? "")}) or (${isChanged})`;
}
