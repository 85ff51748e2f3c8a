/** Notes which readings fit all cells of a column. A reading is one way to parse a cell, such as a number with a decimal comma. */
import { readSerial } from "./date-serial.ts";
import { DECORATED_NUMBER, type Form, type Reading } from "./values.ts";

export interface Cell {
  readonly line: number;
  readonly text: string;
}

/** How one reading fits a column. */
export interface Fit {
  readonly reading: Reading;
  readonly forms: Set<Form>;
  hitCount: number;
  missCount: number;
  firstMiss?: Cell;
  doubtful?: Cell;
  firstFraction?: Cell;
  /** Digits before and after the decimal point. */
  wholeDigitsMax: number;
  fractionDigitsMax: number;
}

/** A reading is dropped once it has more misses than this, and more misses than hits. Also the number of values "near the top". */
const MISSES_MAX = 20;
const MISSING_KINDS_MAX = 10;
/** How a spreadsheet saves an id of 12 to 20 digits: it keeps six. RE2 reads this pattern too. */
export const CUT_NUMBER = /^\d(?:[.,]\d{1,5})?E\+1[1-9]$/;
/** A spreadsheet writes no whole number with an exponent below 11. */
const SMALL_EXPONENT = /e(?:-\d+|\+(?:0?\d|10))$/i;

export class ColumnProfile {
  /** The readings that may still be meant. */
  fits: readonly Fit[];
  /** The first cell that two readings understand differently. */
  ambiguous: Cell | undefined;
  /** The first cell after which no reading fitted. */
  firstUnread: Cell | undefined;
  decorated: Cell | undefined;
  decoratedCount = 0;
  valueCount = 0;
  /** A number near the top that a spreadsheet may have written for a date. */
  serial: Cell | undefined;
  /** A cell near the top fits no reading. */
  hasText = false;
  /** The first number that a spreadsheet has probably cut. */
  cut: Cell | undefined;
  /** The column has a number such as `0.5` or `2E+03`, which no id is. */
  hasMeasurement = false;
  /** How the column says that a value is missing. */
  readonly missing = new Set<string>();

  constructor(readings: readonly Reading[]) {
    this.fits = readings.map((reading) => ({
      reading,
      forms: new Set(),
      hitCount: 0,
      missCount: 0,
      wholeDigitsMax: 0,
      fractionDigitsMax: 0,
    }));
  }

  addMissing(text: string): void {
    if (this.missing.size < MISSING_KINDS_MAX) this.missing.add(text);
  }

  add(text: string, line: number): void {
    this.valueCount += 1;
    if (this.valueCount <= MISSES_MAX && readSerial(text)) this.serial ??= { line, text };
    if (CUT_NUMBER.test(text)) this.cut ??= { line, text };
    let before: string | undefined;
    for (const fit of this.fits) {
      const value = fit.reading.read(text);
      if (value === undefined) {
        this.#miss(fit, { line, text });
        continue;
      }
      fit.hitCount += 1;
      fit.forms.add(value.form);
      if (value.isDoubtful === true) fit.doubtful ??= { line, text };
      if (value.form === "fraction") fit.firstFraction ??= { line, text };
      this.hasMeasurement ||=
        value.form === "fraction" || (value.form === "scientific" && SMALL_EXPONENT.test(text));
      const point = value.text.indexOf(".");
      fit.wholeDigitsMax = Math.max(fit.wholeDigitsMax, point < 0 ? value.text.length : point);
      if (point >= 0)
        fit.fractionDigitsMax = Math.max(fit.fractionDigitsMax, digitsAfter(value.text, point));
      if (before !== undefined && before !== value.text) this.ambiguous ??= { line, text };
      before = value.text;
    }
    if (before === undefined && this.valueCount <= MISSES_MAX) this.hasText = true;
    const isSampled = this.valueCount <= MISSES_MAX || this.decorated !== undefined;
    if (before === undefined && isSampled && DECORATED_NUMBER.test(text)) {
      this.decorated ??= { line, text };
      this.decoratedCount += 1;
    }
  }

  #miss(fit: Fit, cell: Cell): void {
    fit.firstMiss ??= cell;
    fit.missCount += 1;
    if (this.fits.every(({ missCount }) => missCount > 0)) this.firstUnread ??= cell;
    if (fit.missCount > MISSES_MAX && fit.missCount > fit.hitCount)
      this.fits = this.fits.filter((other) => other !== fit);
  }
}

function digitsAfter(text: string, point: number): number {
  let end = point + 1;
  while (text.charAt(end) >= "0" && text.charAt(end) <= "9") end += 1;
  return end - point - 1;
}
