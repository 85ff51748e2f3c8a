/**
 * Decides whether a row with too few values may be filled up with nulls. Many programs omit the empty values at the end of a row. But
 * a row is also short if the file was cut off, or if a value in its middle is missing, and padding would then hide wrong data.
 */
import type { Layout } from "./layout.ts";
import type { CsvRecord } from "./records.ts";
import { shown } from "./table-error.ts";
import { isMissing, kindOf } from "./values.ts";

/** A short row that is probably damaged. */
export interface Doubt {
  readonly row: CsvRecord;
  /** A sentence. */
  readonly cause: string;
}

const OTHER_DELIMITERS = ["\t", ";", ",", "|"];

/** Sees all rows of one reading in their order, because a later row can cast doubt on an earlier one. */
export class ShortRows {
  readonly #layout: Layout;
  #kinds: readonly (string | undefined)[] | undefined;
  #firstShort: CsvRecord | undefined;
  /** The row before the current one, if it was short. */
  #above: CsvRecord | undefined;
  #hasFullRow = false;
  /** The first row that ends with an empty value. */
  #emptyEndLine: number | undefined;

  constructor(layout: Layout) {
    this.#layout = layout;
  }

  addFull(row: CsvRecord): Doubt | undefined {
    this.#hasFullRow = true;
    this.#above = undefined;
    this.#noteEmptyEnd(row);
    return this.#mixedStyles();
  }

  addShort(row: CsvRecord): Doubt | undefined {
    const doubt = this.#doubtOf(row);
    this.#firstShort ??= row;
    this.#above = row;
    this.#noteEmptyEnd(row);
    return doubt ?? this.#mixedStyles();
  }

  /** After the last row. */
  finish(): Doubt | undefined {
    if (this.#firstShort === undefined || this.#hasFullRow) return undefined;
    const cause = "No row has a value for every column, so the header may not belong to the rows.";
    return { row: this.#firstShort, cause };
  }

  #noteEmptyEnd({ line, cells }: CsvRecord): void {
    const { offset, names, cellCounts } = this.#layout;
    const end = offset + names.length;
    // If every line ends with a delimiter, the empty cell after that delimiter is no value.
    const hasEndMark = cells.at(-1) === "" && cellCounts.some((count) => count > end);
    const valueCount = Math.min(end, cells.length - (hasEndMark ? 1 : 0));
    if (cells[valueCount - 1]?.trim() === "") this.#emptyEndLine ??= line;
  }

  /** A program either writes the empty values at the end of its rows, or omits them. */
  #mixedStyles(): Doubt | undefined {
    if (this.#firstShort === undefined || this.#emptyEndLine === undefined) return undefined;
    const cause = `The file does not omit empty values at the end of line ${this.#emptyEndLine}, so a value may be lost.`;
    return { row: this.#firstShort, cause };
  }

  #doubtOf(row: CsvRecord): Doubt | undefined {
    const { hasHeader, names, offset } = this.#layout;
    const cells = row.cells.slice(offset).map((cell) => cell.trim());
    const hasTypedValue = cells.some((cell) => kindOf(cell) !== undefined);
    const above = this.#above;
    if (above !== undefined && !hasTypedValue) {
      const cause = `Together with line ${row.line} it makes one row, so a value may contain a line break and lack its quotes.`;
      if (above.cells.length + row.cells.length - 1 === offset + names.length)
        return { row: above, cause };
    }
    const mayBeCut = row.lacksLineEnd === true && above?.cells.length !== row.cells.length;
    const cause =
      (mayBeCut && "The file ends in this row without a line break, so it may be cut off.") ||
      this.#otherDelimiter(row) ||
      (cells.length === 1 && !hasTypedValue && "A single text may be a note, and not a row.") ||
      (!hasHeader && "Without a header, the number of columns is uncertain.") ||
      this.#shiftedValue(cells);
    return cause === undefined ? undefined : { row, cause };
  }

  #otherDelimiter({ cells }: CsvRecord): string | undefined {
    const { dialect, names } = this.#layout;
    const text = cells.join(dialect.delimiter);
    const other = OTHER_DELIMITERS.find(
      (one) => !dialect.delimiter.startsWith(one) && text.split(one).length === names.length,
    );
    return other && `The row seems to have the delimiter ${shown(other)}.`;
  }

  /** If a value in the middle of a row is missing, the values after it are in the wrong columns. */
  #shiftedValue(cells: readonly string[]): string | undefined {
    const kinds = (this.#kinds ??= kindsOf(this.#layout));
    const column = cells.findIndex((cell, index) => {
      const [own, wanted] = [kindOf(cell) ?? "text", kinds[index]];
      if (!isValue(cell) || wanted === undefined || own === wanted) return false;
      // A column of text can have a value that looks like a number, such as the version 4.10 among `24.04 LTS`.
      return wanted !== "text" || (index === cells.length - 1 && kinds.includes(own, index));
    });
    if (column < 0) return undefined;
    return `${shown(cells[column] ?? "")} does not fit the column ${shown(this.#layout.names[column] ?? "")}, so a value before it may be missing.`;
  }
}

/** For each column, the kind that all its values have in the first full rows. */
function kindsOf({ firstRows, names, offset }: Layout): readonly (string | undefined)[] {
  const full = firstRows.filter(({ cells }) => cells.length >= offset + names.length);
  return names.map((_, column) => {
    const values = full.map(({ cells }) => cells[offset + column] ?? "").filter(isValue);
    const [kind, other] = new Set(values.map((cell) => kindOf(cell) ?? "text"));
    return other === undefined ? kind : undefined;
  });
}

function isValue(cell: string): boolean {
  return cell !== "" && !isMissing(cell);
}
