/** The rows of a CSV file or a sheet, as text. */
import { findLayout, NO_DELIMITER, type Layout } from "./layout.ts";
import type { OptionNames, TableOptions } from "./options.ts";
import { isBlank, readRecords, type CsvRecord } from "./records.ts";
import { ShortRows, type Doubt } from "./short-rows.ts";
import { shown, TableError, type TableWarning } from "./table-error.ts";
import { TextStream, type Bytes } from "./text-stream.ts";
import { readSheet } from "./workbook.ts";

export interface TableRequest {
  readonly format: "csv" | "xlsx";
  readonly bytes: Bytes;
  readonly options: TableOptions;
  readonly nameOf: OptionNames;
  readonly signal: AbortSignal;
}

export interface TableFile extends TableRequest {
  readonly text: TextStream;
  readonly layout: Layout;
  readonly sheet?: string;
  /** The columns that stay text whatever the option `types` says. */
  readonly textColumns?: readonly string[];
  readonly warnings: readonly TableWarning[];
}

const HEAD_CHARACTERS = 256 * 1024;
const CHUNK_BYTES = 64 * 1024;

/** Reads the first lines. @throws TableError */
export async function openTableFile(request: TableRequest): Promise<TableFile> {
  const source =
    request.format === "xlsx" ? await sheetAsCsv(request) : { ...request, warnings: [] };
  const { bytes, options, nameOf, format } = source;
  await refuseArchive(bytes);
  const text = new TextStream(bytes, options.encoding, nameOf("encoding"));
  const head = { text: "", hasMore: false, countsRecords: format === "xlsx" };
  for await (const chunk of text) {
    head.hasMore = head.text.length >= HEAD_CHARACTERS && head.text.includes("\n");
    if (head.hasMore || head.text.length > 8 * HEAD_CHARACTERS) break;
    head.text += chunk;
  }
  const layout = findLayout(head, options, nameOf);
  return { ...source, text, layout, warnings: [...source.warnings, ...layout.warnings] };
}

/** Without this check, the message about a workbook would ask for its encoding. */
async function refuseArchive(bytes: Bytes): Promise<void> {
  for await (const chunk of bytes()) {
    if (String.fromCharCode(...chunk.subarray(0, 4)) !== "PK\u0003\u0004") return;
    throw new TableError(
      "The file is a workbook or a ZIP archive, not CSV. If it is xlsx, set that format.",
    );
  }
}

async function sheetAsCsv(request: TableRequest): Promise<Omit<TableFile, "text" | "layout">> {
  const { sheet, decimal = "." } = request.options;
  const read = await readSheet(request.bytes, { sheet, decimal }, request.signal);
  const warnings: TableWarning[] = [];
  if (sheet === undefined && read.others.length > 0) {
    const message = `The workbook has several sheets: ${[read.name, ...read.others].map(shown).join(", ")}. Set ${request.nameOf("sheet")}.`;
    warnings.push({ message, isAmbiguity: true });
  }
  if (read.hasUnsavedFormulas) {
    const message =
      "The workbook has formulas without saved values. Save it with a spreadsheet program.";
    warnings.push({ message, isAmbiguity: true });
  }
  // The separator is not detected as in CSV: if a text cell made it a comma, a cell with the number 1.234 would be read as 1234.
  if (request.options.decimal === undefined && read.ambiguousCell !== undefined) {
    const message = `The workbook has the text ${shown(read.ambiguousCell)}, whose comma can separate decimals or thousands. Set ${request.nameOf("decimal")} to "," or ".".`;
    warnings.push({ message, isAmbiguity: true });
  } else if (request.options.decimal === undefined && read.commaCell !== undefined) {
    const message = `The workbook has the text ${shown(read.commaCell)}, whose comma is not read as a decimal separator. Set ${request.nameOf("decimal")} to "," or ".".`;
    warnings.push({ message, isAmbiguity: false });
  }
  const csv = Buffer.from(read.csv);
  const dialect = { delimiter: ",", quote: '"', escape: '"', encoding: "utf-8", decimal };
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < csv.length; at += CHUNK_BYTES) {
      // Yields to the event loop, so that a large sheet does not hold up the worker's heartbeats.
      await new Promise(setImmediate);
      yield csv.subarray(at, at + CHUNK_BYTES);
    }
  }
  return {
    ...request,
    bytes,
    options: { ...request.options, ...dialect },
    sheet: read.name,
    warnings,
  };
}

/** The rows below the header, in batches, each with one cell for each column. @throws TableError for a malformed row */
export async function* readRows(
  file: TableFile,
): AsyncGenerator<readonly CsvRecord[], void, undefined> {
  const { layout, options, nameOf, format, signal } = file;
  const lastLineAbove = layout.skipRows + (layout.hasHeader ? 1 : 0);
  const reading = { countsRecords: format === "xlsx", nameOf };
  const held: CsvRecord[] = [];
  const shortRows = options.padRows === undefined ? new ShortRows(layout) : undefined;
  let skipCount = options.skipFirstRows ?? 0;
  for await (const records of readRecords(file.text, layout.dialect, reading)) {
    signal.throwIfAborted();
    for (const record of records) {
      // An open quote would swallow the rows below.
      if (record.isMalformed && record.line > layout.skipRows) throw malformed(record, file);
      if (record.line > lastLineAbove && !isBlank(record)) held.push(record);
    }
    skipCount -= held.splice(0, skipCount).length;
    const ready = held.splice(0, Math.max(0, held.length - (options.skipLastRows ?? 0)));
    yield ready.map((record) => fitted(record, file, shortRows));
  }
  refuseDoubt(shortRows?.finish(), file);
}

/** @param shortRows absent if the option `padRows` decides about short rows */
function fitted(record: CsvRecord, file: TableFile, shortRows: ShortRows | undefined): CsvRecord {
  const { names, offset, cellCounts } = file.layout;
  const cells =
    file.options.trim === false ? record.cells : record.cells.map((cell) => cell.trim());
  const end = offset + names.length;
  const isExact = offset === 0 && cells.length === end;
  const isRestEmpty =
    isExact || cells.toSpliced(offset, names.length).every((cell) => cell.trim() === "");
  if (!isRestEmpty) throw malformed(record, file);
  const row = { ...record, cells: isExact ? cells : cells.slice(offset, end) };
  if (cellCounts.includes(cells.length)) {
    refuseDoubt(shortRows?.addFull(record), file);
    return row;
  }
  if (cells.length > Math.max(...cellCounts) || file.options.padRows === false)
    throw malformed(record, file);
  refuseDoubt(shortRows?.addShort(record), file);
  return { ...row, cells: names.map((_, column) => row.cells[column] ?? "") };
}

function refuseDoubt(doubt: Doubt | undefined, file: TableFile): void {
  if (doubt === undefined) return;
  const { nameOf } = file;
  throw new TableError(
    `${wrongCountText(doubt.row, file)} ${doubt.cause} If the row only omits empty values at its end, set ${nameOf("padRows")}. ` +
      `Otherwise correct the row, or set ${layoutOptionsText(file)}.`,
    { line: doubt.row.line },
  );
}

function malformed(record: CsvRecord, file: TableFile): TableError {
  const { line, cells, isMalformed } = record;
  const { layout, nameOf } = file;
  const { names, dialect } = layout;
  if (isMalformed) {
    const message = `Line ${line} has a quote that is not closed, or text after a closing quote: ${shown(cells.join(dialect.delimiter))}. Correct it, or set ${nameOf("quote")} or ${nameOf("escape")}.`;
    return new TableError(message, { line });
  }
  const advice =
    cells.length > names.length && dialect.delimiter !== NO_DELIMITER
      ? `Put quotes around a value that contains ${shown(dialect.delimiter)}`
      : "Correct the row";
  return new TableError(
    `${wrongCountText(record, file)} ${advice}, or set ${layoutOptionsText(file)}.`,
    { line },
  );
}

function wrongCountText({ line, cells }: CsvRecord, { layout }: TableFile): string {
  const { names, dialect, skipRows } = layout;
  const row = shown(cells.join(dialect.delimiter));
  return `Line ${line} has ${cells.length} ${cells.length === 1 ? "value" : "values"}, but line ${skipRows + 1} has ${names.length}: ${row}.`;
}

function layoutOptionsText({ nameOf }: TableFile): string {
  return `${nameOf("delimiter")}, ${nameOf("skipRows")} or ${nameOf("skipLastRows")}`;
}
