/** Tells titles, the header and data apart. Rows here are trimmed, and none is blank. */
import type { OptionNames, TableOptions } from "./options.ts";
import type { CsvRecord } from "./records.ts";
import { shown, type TableWarning } from "./table-error.ts";
import { isMissing, isTyped } from "./values.ts";

const TITLE_ROWS_MAX = 30;

function filledCountOf({ cells }: CsvRecord): number {
  return cells.filter((cell) => cell !== "").length;
}

/** Rows are taken for a title only if the row below them looks like a header. */
export function titleCountOf(rows: readonly CsvRecord[]): number {
  const counts = rows.map(filledCountOf);
  const usual = counts.toSorted((a, b) => b - a)[Math.floor(counts.length / 4)] ?? 0;
  const cellsAt = (index: number): readonly string[] => rows[index]?.cells ?? [];
  const isComment = (index: number): boolean =>
    counts[index] === 1 && /^#(?:TYPE)? /.test(cellsAt(index)[0] ?? "");
  // A header may lack the first name, as that of pandas does.
  const isFull = (index: number): boolean =>
    !isComment(index) && ((counts[index] ?? 0) + (cellsAt(index)[0] === "" ? 1 : 0)) * 2 > usual;
  const isHeader = (index: number): boolean =>
    isFull(index) && index < TITLE_ROWS_MAX && hasOnlyNames(cellsAt(index));
  const first = rows.findIndex((_, index) => isFull(index));
  // Export details are pairs of name and value. Below them is a blank line, or a wider header.
  const below = rows.findIndex(
    ({ line }, index) =>
      index > first && ((counts[index] ?? 0) > 2 || line > (rows[index - 1]?.line ?? 0) + 1),
  );
  const hasGap = (rows[below]?.line ?? 0) > (rows[below - 1]?.line ?? 0) + 1;
  const hasDataAbove = rows.slice(first + 1, below).some(({ cells }) => cells.some(isTyped));
  const isBelowDetails =
    isHeader(below) &&
    !cellsAt(below).some(isMissing) &&
    (counts[below] ?? 0) >= usual &&
    cellsAt(below + 1).some(isTyped) &&
    counts.slice(0, below).every((count) => count <= 2) &&
    (!isHeader(first) || (hasGap && (!hasDataAbove || (counts[below] ?? 0) > 2)));
  if (isBelowDetails) return below;
  return isHeader(first) ? first : 0;
}

/** Consecutive years count as names. */
function hasOnlyNames(cells: readonly string[]): boolean {
  const typed = cells.filter(isTyped);
  const isNextYear = (cell: string, index: number): boolean =>
    /^(?:19|20)\d\d$/.test(cell) &&
    (index === 0 || Math.abs(Number(cell) - Number(typed[index - 1])) === 1);
  return typed.length === 0 || (typed.length > 1 && typed.every(isNextYear));
}

/** An address, a URL, and an id. */
const VALUES = [/^[^\s@]+@[^\s@]+$/, /^https?:\/\//, /^[\w-]*\d{3}[\w-]*$/];

/** Text above a column of numbers makes a header. An address above addresses does not. */
export function looksLikeHeader({ cells }: CsvRecord, rows: readonly CsvRecord[]): boolean {
  const columns = cells.map((cell, column) => ({
    cell,
    below: rows.map((row) => row.cells[column] ?? "").filter((one) => one !== ""),
  }));
  const typed = columns.filter(
    ({ cell, below }) => cell !== "" && below.length > 0 && below.every(isTyped),
  );
  if (typed.some(({ cell }) => !isTyped(cell) && !isMissing(cell))) return true;
  const isLikeBelow = columns.some(({ cell, below }) =>
    VALUES.some((form) => [cell, ...below].every((one) => form.test(one) && !isTyped(one))),
  );
  return hasOnlyNames(cells) && !isLikeBelow && !typed.some(({ cell }) => isMissing(cell));
}

/** What people often call a column. */
const COLUMN_NAME =
  /^(?:(?:.*[ _-]|first|last|full|nick|user|file|host)?(?:name|id|e-?mail|code|key|number|url)|user|login|account|customer|client|company|tenant|team|product|item|sku|order|title|label|tag|category|type|kind|status|state|city|country|region|language|address|phone|domain|host|path|file|slug|word|keyword|query|prompt|question|text|note|comment|message|description|value|price|amount|date|day|version|task|input(?:\..+)?)s?$/i;
/** Names of columns seldom have these. */
const VALUE_MARK = /[\d@]|:\/\//;

/** A single column in which nothing tells the first value from the others, as in a list of names. */
function isPlainList({ cells }: CsvRecord, rows: readonly CsvRecord[]): boolean {
  const [name = ""] = cells;
  if (cells.length > 1 || COLUMN_NAME.test(name) || /^[a-z]+(?:Id|Name)$/.test(name)) return false;
  const below = rows
    .map((row) => row.cells[0] ?? "")
    .filter((one) => one !== "" && !isMissing(one));
  const typed = below.filter((one) => isTyped(one) || /^(?:true|false|yes|no)$/i.test(one));
  const areAllMarked = below.length > 0 && below.every((one) => VALUE_MARK.test(one));
  return typed.length * 2 <= below.length && (!areAllMarked || VALUE_MARK.test(name));
}

/** In brackets, with a symbol, a ratio, the format of a date, or a common name. */
const UNIT =
  /^[([][^\d]\D*\d?[)\]]$|^\D{0,6}[\p{Sc}%‰°²³]\D{0,6}$|^\p{L}{1,4}\/\p{L}{1,4}\d?$|^[dmy]{2,4}[-./][dmy./-]+$|^(?:in )?(?:[kcmµ]?[glmsw]|h|min|sec|days|hours|years|lbs?|kwh|[kmg]b|pcs|stk|units|count|eur|usd|gbp|chf|jpy)\.?$/iu;

/** A row without values above columns of numbers or dates. Without a known unit it may be data, and is only `possible`. */
function unitRowLikelihood(
  { cells }: CsvRecord,
  rows: readonly CsvRecord[],
  { nullValues = [] }: TableOptions,
): "likely" | "possible" | undefined {
  if (cells.some(isTyped)) return undefined;
  const isValue = (cell: string): boolean =>
    cell !== "" && !isMissing(cell) && !nullValues.includes(cell);
  const aboveTyped = cells.filter((_, column) => {
    const below = rows.map((row) => row.cells[column] ?? "").filter(isValue);
    return below.length > 0 && below.every(isTyped);
  });
  const words = aboveTyped.filter((cell) => isValue(cell) && !/^\D?\d/.test(cell));
  const hasNoLabel =
    aboveTyped.length < cells.length && cells.filter(isValue).length === words.length;
  if (words.some((word) => UNIT.test(word))) return "likely";
  return new Set(words).size > 1 || (aboveTyped.length > 0 && hasNoLabel) ? "possible" : undefined;
}

export interface Top {
  readonly titles: readonly CsvRecord[];
  readonly first: CsvRecord;
  readonly others: readonly CsvRecord[];
  readonly hasHeader: boolean;
}

export function* headerWarnings(
  { titles, first, others, hasHeader }: Top,
  options: TableOptions,
  nameOf: OptionNames,
): Generator<TableWarning> {
  const [title] = titles;
  const [second] = others;
  if (title !== undefined) {
    // A header above one column of names such as `Smith, Cid` looks the same.
    const mayBeHeader =
      first.line === title.line + 1 &&
      title.cells.length === 1 &&
      !title.cells.some((cell) => cell.startsWith("#TYPE ")) &&
      !first.cells.some((cell) => COLUMN_NAME.test(cell)) &&
      !others.some(({ cells }) => cells.some(isTyped));
    const mayBeRow = titles.some(
      (one) => filledCountOf(one) > 1 && filledCountOf(one) * 2 > filledCountOf(first),
    );
    const start = shown(title.cells.find((cell) => cell !== "") ?? "");
    const orElse = mayBeHeader ? `, or ${nameOf("delimiter")} to a tab if there is one column` : "";
    const message = `Skipped the text above the header on line ${first.line}, starting with ${start}. Set ${nameOf("skipRows")} to choose the header${orElse}.`;
    yield { message, isAmbiguity: mayBeHeader || mayBeRow };
  }
  if (options.hasHeader === undefined && hasHeader && isPlainList(first, others)) {
    yield {
      message: `Line ${first.line} has ${shown(first.cells[0] ?? "")}, which may be the header or the first value. Set ${nameOf("hasHeader")} to say whether it is the header.`,
      isAmbiguity: true,
    };
  } else if (options.hasHeader === undefined && (!hasHeader || second === undefined)) {
    const what = hasHeader
      ? "is read as the header, and no row follows"
      : "looks like data, so the columns are named column0 and so on";
    yield {
      message: `Line ${first.line} ${what}. Set ${nameOf("hasHeader")} to say whether it is the header.`,
      isAmbiguity: false,
      lacksNames: !hasHeader,
    };
  }
  if (hasHeader && second !== undefined && options.skipFirstRows === undefined) {
    const likelihood = unitRowLikelihood(second, others.slice(1), options);
    const message = `Line ${second.line} may be a row of units, but is read as data. Set ${nameOf("skipFirstRows")} to 1 to leave it out, or to 0.`;
    if (likelihood !== undefined) yield { message, isAmbiguity: likelihood === "likely" };
  }
  // In one column of text, only a blank line tells a title from the header.
  const mayBeTitle =
    first.cells.length === 1 &&
    second !== undefined &&
    second.line > first.line + 1 &&
    hasOnlyNames(second.cells);
  if (mayBeTitle && options.skipRows === undefined) {
    const message = `Line ${first.line} is read as the header, but may be a title above line ${second.line}. Set ${nameOf("skipRows")}.`;
    yield { message, isAmbiguity: true };
  }
}
