/**
 * Gives each column the type that fits all of its cells. Where two conventions fit, as for `1.200` or `01/05/2026`, the other
 * columns decide. If they cannot, there is a warning.
 */
import type { Cell, ColumnProfile, Fit } from "./column-profile.ts";
import { dateNameLikelihood, readSerial } from "./date-serial.ts";
import { dateOrderOf, type ColumnKind, type OptionNames, type TableOptions } from "./options.ts";
import { shown, type TableWarning } from "./table-error.ts";
import {
  BOOLEAN_READING,
  dateReading,
  numberReading,
  TIME_READING,
  type Form,
  type Reading,
} from "./values.ts";

export interface Column {
  readonly name: string;
  /** DuckDB's. */
  readonly type: string;
  readonly isEmpty: boolean;
  readonly hasGaps: boolean;
  /** Absent for text. */
  readonly reading?: Reading;
  /** The decimal separator or date order of `reading`. Absent if the other convention would give the same values. */
  readonly convention?: string | undefined;
  /** What was read as a missing value, beside empty cells. */
  readonly nullValues: readonly string[];
}

/** The readings to try, the default of each kind first. @param kind the one that the user asks for */
export function readingsOf(
  options: TableOptions,
  kind: ColumnKind | undefined,
): readonly Reading[] {
  const order = dateOrderOf(options.dateFormat ?? "");
  const orSerial = (reading: Reading): Reading =>
    kind === "date"
      ? { ...reading, read: (cell) => reading.read(cell) ?? readSerial(cell) }
      : reading;
  return [
    ...(options.decimal === undefined ? ([".", ","] as const) : [options.decimal]).map(
      numberReading,
    ),
    ...(order === undefined
      ? [dateReading("DMY", false), dateReading("MDY", false)]
      : [dateReading(order, true)]
    ).map(orSerial),
    TIME_READING,
    BOOLEAN_READING,
  ].filter((reading) => kind === undefined || reading.kind === kind);
}

export interface ProfiledColumn {
  readonly name: string;
  readonly kind: ColumnKind | undefined;
  readonly profile: ColumnProfile;
}

export interface TypeContext {
  readonly options: TableOptions;
  readonly nameOf: OptionNames;
  /** Where commas separate cells, `1.200` is an ordinary decimal. */
  readonly hasCommas: boolean;
  readonly rowCount: number;
}

export function chooseTypes(
  profiled: readonly ProfiledColumn[],
  context: TypeContext,
): { readonly columns: readonly Column[]; readonly warnings: readonly TableWarning[] } {
  const fitting = profiled.map((column) => ({ ...column, fits: completeFits(column) }));
  const proven = fitting.flatMap(({ fits }) => (fits.length === 1 ? fits : []));
  const warnings: TableWarning[] = [];
  const columns = fitting.map(({ name, kind, profile, fits }): Column => {
    const warn = (message: string, isAmbiguity: boolean): void =>
      void warnings.push({ message: `Column ${shown(name)} ${message}`, isAmbiguity });
    const isEmpty = profile.valueCount === 0;
    const hasGaps = profile.valueCount < context.rowCount;
    const hasOwnType = Object.hasOwn(context.options.types ?? {}, name);
    const serial = kind === undefined ? serialDoubt(name, profile, context.nameOf) : undefined;
    if (serial !== undefined) warn(serial.message, serial.isAmbiguity);
    if (profile.cut !== undefined && !profile.hasMeasurement && !hasOwnType)
      warn(
        `has ${place(profile.cut)}, which has probably lost digits in a spreadsheet. Export the column again with all digits. If the value is right, set ${context.nameOf("types")} to number or text for it.`,
        true,
      );
    const [first] = fits;
    if (first === undefined) {
      const reason = kind === "text" ? undefined : whyText(profile, context.nameOf);
      if (reason !== undefined) warn(reason, false);
      const nullValues = context.options.nullValues === undefined ? [] : [...profile.missing];
      return { name, type: "VARCHAR", isEmpty, hasGaps, nullValues };
    }
    const known = new Set(
      proven
        .filter(({ reading }) => reading.kind === first.reading.kind)
        .map(({ reading }) => reading.convention),
    );
    const fit = fits.find(({ reading }) => known.has(reading.convention)) ?? first;
    const doubt = doubtOf(
      fit,
      fits.length > 1 ? profile.ambiguous : undefined,
      { knownCount: known.size, isAsked: kind !== undefined },
      context,
    );
    if (doubt !== undefined) warn(doubt, true);
    if (fit.reading.kind !== "number" && fit.fractionDigitsMax > MICROSECOND_DIGITS)
      warn("has fractions of microseconds, which SQL cuts off.", false);
    const type = typeOf(fit, kind !== undefined) ?? "VARCHAR";
    const { reading } = fit;
    const matters = fits.length === 1 || profile.ambiguous !== undefined;
    const convention = matters ? reading.convention : undefined;
    return { name, type, isEmpty, hasGaps, reading, convention, nullValues: [...profile.missing] };
  });
  return { columns, warnings };
}

function completeFits({ name, kind, profile }: ProfiledColumn): readonly Fit[] {
  const isAsked = kind !== undefined;
  if (profile.valueCount === 0 && !isAsked) return [];
  // Version 1.10 is not version 1.1.
  if (!isAsked && /version$/i.test(name) && profile.fits.some(({ forms }) => forms.has("fraction")))
    return [];
  return profile.fits.filter((fit) => fit.missCount === 0 && typeOf(fit, isAsked) !== undefined);
}

const DECIMAL_DIGITS_MAX = 38;
const MICROSECOND_DIGITS = 6;

/** @returns undefined if only text keeps all values as they are */
function typeOf(fit: Fit, isAsked: boolean): string | undefined {
  const { forms, wholeDigitsMax, fractionDigitsMax } = fit;
  const hasOnly = (...some: readonly Form[]): boolean => forms.isSubsetOf(new Set(some));
  switch (fit.reading.kind) {
    case "number": {
      if (!isAsked && (forms.has("code") || hasOnly("groups"))) return undefined;
      if (hasOnly("integer", "groups", "long")) return "BIGINT";
      if (hasOnly("integer", "groups", "fraction", "scientific")) return "DOUBLE";
      const isTooLong = wholeDigitsMax + fractionDigitsMax > DECIMAL_DIGITS_MAX;
      if (forms.has("scientific") || isTooLong) return isAsked ? "DOUBLE" : undefined;
      return `DECIMAL(${DECIMAL_DIGITS_MAX},${fractionDigitsMax})`;
    }
    case "date":
      if (hasOnly("date")) return "DATE";
      if (hasOnly("date", "timestamp")) return "TIMESTAMP";
      return hasOnly("instant") ? "TIMESTAMP WITH TIME ZONE" : undefined;
    case "time":
      return "TIME";
    case "boolean":
      if (isAsked) return "BOOLEAN";
      return forms.has("yes") === forms.has("no") && !forms.has("translated")
        ? "BOOLEAN"
        : undefined;
  }
}

function doubtOf(
  { reading, doubtful, firstFraction }: Fit,
  ambiguous: Cell | undefined,
  { knownCount, isAsked }: { readonly knownCount: number; readonly isAsked: boolean },
  { options, nameOf, hasCommas }: TypeContext,
): string | undefined {
  const readAs = (cell: Cell): string =>
    `has ${place(cell)}, which is ambiguous and is read as ${reading.read(cell.text)?.text}.`;
  if (reading.kind === "date") {
    const cell = doubtful ?? (knownCount === 1 ? undefined : ambiguous);
    if (cell === undefined || options.dateFormat !== undefined) return undefined;
    return `${readAs(cell)} Set ${nameOf("dateFormat")}, such as DD/MM/YYYY or MM/DD/YYYY.`;
  }
  // 12E3 may be a code, and 1,2 among decimal points a list.
  const odd =
    doubtful ?? (knownCount > 1 && reading.convention === "," ? firstFraction : undefined);
  if (odd !== undefined && !isAsked)
    return `${readAs(odd)} Set ${nameOf("types")} to number or text for it.`;
  if (ambiguous === undefined) return undefined;
  // Between commas, "1,2" may be a list, so it proves nothing for other columns.
  const isSure = hasCommas
    ? reading.convention === "." &&
      (knownCount === 1 || (knownCount === 0 && !ambiguous.text.includes(",")))
    : knownCount === 1;
  if (isSure) return undefined;
  return `${readAs(ambiguous)} Set ${nameOf("decimal")} to "." or ",".`;
}

/** For a column that is named like dates, or has some. */
function serialDoubt(
  name: string,
  { serial, fits, hasText }: ColumnProfile,
  nameOf: OptionNames,
): TableWarning | undefined {
  const hasDates = fits.some(({ reading, hitCount }) => reading.kind === "date" && hitCount > 0);
  const likelihood = dateNameLikelihood(name);
  if (serial === undefined || (!hasDates && likelihood === undefined)) return undefined;
  return {
    message: `has ${place(serial)}, which may be a spreadsheet's serial for the date ${readSerial(serial.text)?.text}. Set ${nameOf("types")} to date, number or text for it.`,
    // A column with words, dates and numbers may have values of any kind, as in a list of settings.
    isAmbiguity: likelihood === "likely" || (hasDates && !hasText),
  };
}

/** For a column that is text although at least half of it is not. */
function whyText(profile: ColumnProfile, nameOf: OptionNames): string | undefined {
  const [best] = profile.fits
    .filter(({ forms }) => !forms.has("code") && !forms.has("yes") && !forms.has("no"))
    .toSorted((a, b) => b.hitCount - a.hitCount);
  const hitCount = best?.hitCount ?? 0;
  const cell = hitCount > 0 ? best?.firstMiss : profile.decorated;
  if (best?.missCount === 0 && best.forms.has("instant"))
    return "is text, because only some of its times have an offset.";
  if (best?.missCount === 0 && best.forms.has("translated"))
    return `is text, but has only a spreadsheet's words for TRUE and FALSE. Set ${nameOf("types")} to boolean or text for it.`;
  if (cell === undefined || (hitCount + profile.decoratedCount) * 2 < profile.valueCount)
    return undefined;
  const kind = hitCount > 0 ? best?.reading.kind : "number";
  return `is text, because ${place(cell)} is not a ${kind}. Correct it, or set ${nameOf("nullValues")} or ${nameOf("types")}.`;
}

function place({ line, text }: Cell): string {
  return `${shown(text)} on line ${line}`;
}
