/** The rows of a CSV file or a sheet, as text. */
import { findLayout, NO_DELIMITER, type Layout } from "./layout.ts";
import type { OptionNames, TableOptions } from "./options.ts";
import { isBlank, readRecords, type CsvRecord } from "./records.ts";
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
  readonly warnings: readonly TableWarning[];
}

const HEAD_CHARACTERS = 256 * 1024;
const CHUNK_BYTES = 64 * 1024;

/** Reads the first lines. @throws TableError */
export async function openTableFile(request: TableRequest): Promise<TableFile> {
  const source =
    request.format === "xlsx" ? await sheetAsCsv(request) : { ...request, warnings: [] };
  const { bytes, options, nameOf, format } = source;
  const text = new TextStream(bytes, options.encoding, nameOf("encoding"));
  const head = { text: "", hasMore: false, countsRecords: format === "xlsx" };
  for await (const chunk of text) {
    head.hasMore = head.text.length >= HEAD_CHARACTERS && head.text.includes("\n");
    if (head.hasMore || head.text.length > 8 * HEAD_CHARACTERS) break;
    head.text += chunk;
  }
  if (head.text.startsWith("PK\u0003\u0004"))
    throw new TableError(
      "The file is a workbook or a ZIP archive, not CSV. If it is xlsx, set that format.",
    );
  const layout = findLayout(head, options, nameOf);
  return { ...source, text, layout, warnings: [...source.warnings, ...layout.warnings] };
}

async function sheetAsCsv(request: TableRequest): Promise<Omit<TableFile, "text" | "layout">> {
  const { sheet, decimal = "." } = request.options;
  const read = await readSheet(request.bytes, { sheet, decimal }, request.signal);
  const warnings: TableWarning[] = [];
  if (sheet === undefined && read.others.length > 0) {
    const message = `The workbook has several sheets: ${shown(read.name)} is read, and not ${read.others.map(shown).join(", ")}. Set ${request.nameOf("sheet")}.`;
    warnings.push({ message, isAmbiguity: true });
  }
  if (read.hasUnsavedFormulas) {
    const message =
      "The workbook has formulas without saved values, which are read as empty. Save it with a spreadsheet program.";
    warnings.push({ message, isAmbiguity: true });
  }
  // Not detected as in CSV: a comma would then make thousands of the cell with the number 1.234.
  if (request.options.decimal === undefined && read.commaCell !== undefined) {
    const message = `The workbook has the text ${shown(read.commaCell)}, whose comma is not read as a decimal separator. Set ${request.nameOf("decimal")} to "," or ".".`;
    warnings.push({ message, isAmbiguity: false });
  }
  const csv = Buffer.from(read.csv);
  const dialect = { delimiter: ",", quote: '"', escape: '"', encoding: "utf-8", decimal };
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < csv.length; at += CHUNK_BYTES) {
      // Heartbeats go on meanwhile.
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
    yield ready.map((record) => fitted(record, file));
  }
}

function fitted(record: CsvRecord, file: TableFile): CsvRecord {
  const { names, offset, cellCounts } = file.layout;
  const cells =
    file.options.trim === false ? record.cells : record.cells.map((cell) => cell.trim());
  const end = offset + names.length;
  if (offset === 0 && cells.length === end) return { line: record.line, cells, isMalformed: false };
  const isRestEmpty = cells.toSpliced(offset, names.length).every((cell) => cell.trim() === "");
  if (!cellCounts.includes(cells.length) || !isRestEmpty) throw malformed(record, file);
  return { ...record, cells: cells.slice(offset, end) };
}

function malformed(
  { line, cells, isMalformed }: CsvRecord,
  { layout, nameOf }: TableFile,
): TableError {
  const { names, dialect, skipRows } = layout;
  const row = shown(cells.join(dialect.delimiter));
  if (isMalformed) {
    const message = `Line ${line} has a quote that is not closed, or text after a closing quote: ${row}. Correct it, or set ${nameOf("quote")} or ${nameOf("escape")}.`;
    return new TableError(message, { line });
  }
  const advice =
    cells.length > names.length && dialect.delimiter !== NO_DELIMITER
      ? `Put quotes around a value that contains ${shown(dialect.delimiter)}`
      : "Correct the row";
  return new TableError(
    `Line ${line} has ${cells.length} ${cells.length === 1 ? "value" : "values"}, but line ${skipRows + 1} has ${names.length}: ${row}. ` +
      `${advice}, or set ${nameOf("delimiter")}, ${nameOf("skipRows")} or ${nameOf("skipLastRows")}.`,
    { line },
  );
}
