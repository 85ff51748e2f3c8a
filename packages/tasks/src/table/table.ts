/**
 * Reads a table from CSV or xlsx, as people and spreadsheets save it. Skipped lines and guessed values give an error or a
 * warning, and callers refuse a table with an ambiguity. The file is read twice: for the types, and for the values.
 */
import { chooseTypes, readingsOf, type Column, type ProfiledColumn } from "./choose-types.ts";
import { ColumnProfile } from "./column-profile.ts";
import { NO_DELIMITER } from "./layout.ts";
import type { TableOptions } from "./options.ts";
import type { CsvRecord } from "./records.ts";
import { NO_ROWS, shown, TableError, type TableWarning } from "./table-error.ts";
import { readRows, type TableFile } from "./table-file.ts";
import { isMissing, isTyped } from "./values.ts";

export interface Table {
  readonly file: TableFile;
  readonly columns: readonly Column[];
  readonly rowCount: number;
  /** False if only the first rows were seen. */
  readonly isComplete: boolean;
  readonly warnings: readonly TableWarning[];
}

export interface Row {
  readonly line: number;
  /** As SQL writes values of the column's type. */
  readonly values: readonly (string | null)[];
}

/** The first cell of a row that sums up the others. RE2 reads it too. */
export const TOTAL =
  /^(?:(?:grand|sub|overall|gesamt) ?)?(?:totals?|totale|totaal|totalt|sum|summe|suma|gesamt|ergebnis|итого|合計|合计|总计)(?:[ :].*)?$|^(?:all|(?:overall )?result)$/i;

/** Finds the types. @param rowsMax when to stop early @throws TableError */
export async function profileTable(file: TableFile, rowsMax = Infinity): Promise<Table> {
  const { options, nameOf, layout } = file;
  const profiled = profilesOf(file);
  const isNull = nullTest(options);
  let rowCount = 0;
  let last: readonly CsvRecord[] = [];
  let isComplete = true;
  for await (const rows of readRows(file)) {
    isComplete = rowCount < rowsMax;
    if (!isComplete) break;
    for (const [column, { profile }] of profiled.entries()) {
      for (const { line, cells } of rows) {
        const cell = cells[column] ?? "";
        if (cell === "") continue;
        if (isNull(cell)) profile.addMissing(cell);
        else profile.add(cell, line);
      }
    }
    for (const column of profiled) requireKind(column, file);
    rowCount += rows.length;
    last = [...last, ...rows.slice(-FOOTER_ROWS_MAX)].slice(-FOOTER_ROWS_MAX);
  }
  const hasCommas = layout.dialect.delimiter.startsWith(",");
  const { columns, warnings } = chooseTypes(profiled, { options, nameOf, hasCommas, rowCount });
  const all = [...file.warnings, ...warnings];
  if (rowCount === 0 && !layout.isEmpty) all.push({ message: NO_ROWS, isAmbiguity: false });
  const hasOneGap = profiled[0]?.profile.valueCount === rowCount - 1;
  if (isComplete && rowCount > 1)
    all.push(...totalWarning(last.slice(1 - rowCount), hasOneGap && rowCount > 2, file));
  return { file, columns, rowCount, isComplete, warnings: all };
}

function profilesOf(file: TableFile): readonly ProfiledColumn[] {
  const { options, nameOf, textColumns = [] } = file;
  const { names } = file.layout;
  const kinds = new Map(Object.entries(options.types ?? {}));
  const unknown = kinds.keys().find((name) => !names.includes(name));
  if (unknown !== undefined) {
    const known = names.slice(0, 50).map(shown).join(", ");
    throw new TableError(
      `${nameOf("types")} names ${shown(unknown)}, but the columns are ${known}.`,
    );
  }
  return names.map((name) => {
    const kind = textColumns.includes(name) ? "text" : kinds.get(name);
    return { name, kind, profile: new ColumnProfile(readingsOf(options, kind)) };
  });
}

function nullTest({ nullValues }: TableOptions): (cell: string) => boolean {
  return nullValues === undefined ? isMissing : (cell) => nullValues.includes(cell);
}

function requireKind({ name, kind, profile }: ProfiledColumn, { nameOf }: TableFile): void {
  const { firstUnread: cell } = profile;
  if (kind === undefined || kind === "text" || cell === undefined) return;
  throw new TableError(
    `Line ${cell.line} has ${shown(cell.text)} in column ${shown(name)}, but ${nameOf("types")} says ${kind}.`,
    { line: cell.line },
  );
}

const FOOTER_ROWS_MAX = 3;

/** @param hasOneGap one cell of the first column is empty: a total may have no label */
function totalWarning(
  last: readonly CsvRecord[],
  hasOneGap: boolean,
  { options, nameOf }: TableFile,
): readonly TableWarning[] {
  const at = last.findIndex(({ cells }, index) => {
    const label = cells.find((cell) => cell !== "") ?? "";
    const isBare =
      hasOneGap &&
      index === last.length - 1 &&
      cells[0] === "" &&
      cells.every((cell) => cell === "" || isTyped(cell));
    return TOTAL.test(label) || isBare;
  });
  if (options.skipLastRows !== undefined || at < 0) return [];
  const message = `Line ${last[at]?.line} may be a total, but is read as data. Set ${nameOf("skipLastRows")} to ${last.length - at} to leave it out, or to 0.`;
  return [{ message, isAmbiguity: true }];
}

/** The values, in batches. @throws TableError if the file has changed since it was profiled */
export async function* readValues({
  file,
  columns,
  rowCount,
}: Table): AsyncGenerator<readonly Row[], void, undefined> {
  const isNull = nullTest(file.options);
  const isGiven = file.options.nullValues !== undefined;
  const changed = (): TableError => new TableError("The file changed while it was being read.");
  const valueOf = (cell: string, column: number): string | null => {
    const reading = columns[column]?.reading;
    if (cell === "" || ((isGiven || reading !== undefined) && isNull(cell))) return null;
    const text = reading === undefined ? cell : reading.read(cell)?.text;
    if (text === undefined) throw changed();
    return text;
  };
  let count = 0;
  for await (const rows of readRows(file)) {
    count += rows.length;
    yield rows.map(({ line, cells }) => ({ line, values: cells.map(valueOf) }));
  }
  if (count !== rowCount) throw changed();
}

/** How a table was read. Beside `rowCount` and `columns`, the names are those of the options. */
export interface Detected {
  readonly sheet?: string;
  readonly encoding?: string;
  /** Null: there is one column. */
  readonly delimiter?: string | null;
  readonly skipRows: number;
  readonly hasHeader: boolean;
  readonly rowCount: number;
  readonly columns: readonly (Pick<Column, "name" | "type"> &
    Pick<TableOptions, "dateFormat"> & {
      readonly decimal?: string;
      readonly nullValues?: readonly string[];
    })[];
}

export function detectedOf({ file, columns, rowCount }: Table): Detected {
  const { dialect, skipRows, hasHeader } = file.layout;
  const delimiter = dialect.delimiter === NO_DELIMITER ? null : dialect.delimiter;
  return {
    ...(file.sheet === undefined
      ? { encoding: file.text.encoding, delimiter }
      : { sheet: file.sheet }),
    skipRows,
    hasHeader,
    rowCount,
    columns: columns.map(({ name, type, convention, reading, nullValues }) => ({
      name,
      type,
      ...(convention !== undefined &&
        (reading?.kind === "date" ? { dateFormat: convention } : { decimal: convention })),
      ...(nullValues.length > 0 && { nullValues }),
    })),
  };
}
