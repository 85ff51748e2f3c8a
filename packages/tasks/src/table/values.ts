/** The ways in which a cell can be a number, a date, a time or a boolean. None of them rounds or drops a digit. */
import type { ColumnKind, DateOrder } from "./options.ts";

export type Form =
  | "integer"
  /** Fits 64 bits, but no double. */
  | "long"
  | "fraction"
  /** More digits than a double holds. */
  | "precise"
  | "scientific"
  /** An id or a phone number: a leading zero or plus, or too long for 64 bits. */
  | "code"
  /** `612 345 678`: a number only among other numbers. */
  | "groups"
  | "date"
  | "timestamp"
  | "instant"
  | "time"
  | "boolean"
  /** `WAHR` or `FAUX`: a boolean only if the user says so, because released programs get such a column as text. */
  | "translated"
  /** `yes` or `f`: a boolean only if its opposite occurs too. `NO` is also a country. */
  | "yes"
  | "no";

export interface Value {
  /** As SQL and JSON write it. */
  readonly text: string;
  readonly form: Form;
  /** A year of two digits, or a number such as `12E3`. */
  readonly isDoubtful?: boolean;
}

export interface Reading {
  readonly kind: Exclude<ColumnKind, "text">;
  /** The decimal separator, or the order of a date. */
  readonly convention?: string;
  readonly read: (cell: string) => Value | undefined;
}

const NUMBERS = {
  ".": /^([-+−]?)([1-9]\d{0,2}([,'’ \u00A0\u202F])\d{3}(?:\3\d{3})*|\d*)(?:\.(\d*))?([eE][-+]?\d{1,3})?$/,
  ",": /^([-+−]?)([1-9]\d{0,2}([.'’ \u00A0\u202F])\d{3}(?:\3\d{3})*|\d*)(?:,(\d+))?([eE][-+]?\d{1,3})?$/,
};
const SAFE_INTEGER = /^(?:0|-?[1-9]\d{0,14})$/;
const INFINITY = /^[-+]?inf(?:inity)?$/i;
const DOUBLE_DIGITS_MAX = 17;

export function numberReading(decimal: "." | ","): Reading {
  return {
    kind: "number",
    convention: decimal,
    read: (cell) => readNumber(cell, NUMBERS[decimal]),
  };
}

function readNumber(cell: string, pattern: RegExp): Value | undefined {
  if (SAFE_INTEGER.test(cell)) return { text: cell, form: "integer" };
  const match = pattern.exec(cell);
  if (match === null) return INFINITY.test(cell) ? { text: cell, form: "scientific" } : undefined;
  const [, sign, grouped = "", separator, fraction = "", exponent = ""] = match;
  if (grouped === "" && fraction === "") return undefined;
  const digits = separator === undefined ? grouped : grouped.replaceAll(separator, "");
  const whole = digits.replace(/^0+/, "") || "0";
  const minus = sign === "" || sign === "+" ? "" : "-";
  const text = `${minus}${whole}${fraction === "" ? "" : "."}${fraction}${exponent}`;
  if (sign === "+" || digits.length > whole.length) return { text, form: "code" };
  if (exponent !== "")
    return Number.isFinite(Number(text))
      ? { text, form: "scientific", isDoubtful: /^\d+e\d+$/i.test(cell) }
      : undefined;
  if (fraction !== "") return { text, form: isDouble(text) ? "fraction" : "precise" };
  if (BigInt.asIntN(64, BigInt(text)) !== BigInt(text)) return { text, form: "code" };
  if (!Number.isSafeInteger(Number(text))) return { text, form: "long" };
  const isInGroups = (separator === " " || separator === ".") && digits.length > 6;
  return { text, form: isInGroups ? "groups" : "integer" };
}

/** Whether a double gives back all digits. */
function isDouble(text: string): boolean {
  if (text.length <= 16) return true;
  const digits = text.replaceAll(/\D/g, "").replace(/^0+/, "");
  const count = digits.split("").findLastIndex((digit) => digit !== "0") + 1;
  if (count === 0 || count > DOUBLE_DIGITS_MAX) return count === 0;
  const back = Math.abs(Number(text)).toExponential(count - 1);
  return back.replaceAll(/\.|e.*/g, "") === digits.slice(0, count);
}

const MONTHS =
  "january february march april may june july august september october november december".split(
    " ",
  );
const DAY =
  /^(\d{1,4}|[a-z]{3,9})([-/. ]) ?(\d{1,2}|[a-z]{3,9})(?:\2 ?|, )(\d{1,4})(?:(?:T|,? )(\d.*))?$/i;
const TIME = /^(\d\d?):([0-5]\d)(?::([0-5]\d)(\.\d{1,9})?)?(?: ?([ap])m)?$/i;
const OFFSET = / ?(?:Z|UTC|([-+](?:0\d|1[0-4]))(?::?([0-5]\d))?)$/i;
/** As in POSIX: 68 is 2068, and 69 is 1969. */
const SHORT_YEAR_MAX = 68;

/**
 * Dates that show their order, such as `2026-01-05` and `5 Jan 2026`, are read in any order.
 *
 * @param isGiven by the user. Otherwise a date with dots never starts with the month
 */
export function dateReading(order: DateOrder, isGiven: boolean): Reading {
  const read = (cell: string): Value | undefined => {
    const match = DAY.exec(cell);
    if (match === null) return undefined;
    const [, first = "", separator, second = "", third = "", time] = match;
    const shownOrder = orderShownBy(first, second);
    if (shownOrder === undefined && !isGiven) {
      // `1.2.10` is a version, and `1 2 10` a list.
      const isVersion = third.length === 2 && first.length + second.length < 4;
      if (separator === " " || (separator === "." && (order === "MDY" || isVersion)))
        return undefined;
    }
    const parts = [first, second, third];
    const part = (letter: string): string => parts[(shownOrder ?? order).indexOf(letter)] ?? "";
    const date = dateOf(part("Y"), part("M"), part("D"));
    if (date === undefined) return undefined;
    const isDoubtful = part("Y").length === 2;
    if (time === undefined) return { text: date, form: "date", isDoubtful };
    const offset = OFFSET.exec(time);
    const clock = readTime(time.slice(0, offset?.index));
    if (clock === undefined) return undefined;
    const text = `${date} ${clock.text}`;
    if (offset === null) return { text, form: "timestamp", isDoubtful };
    const zone = offset[1] === undefined ? "Z" : `${offset[1]}:${offset[2] ?? "00"}`;
    return { text: text + zone, form: "instant", isDoubtful };
  };
  return { kind: "date", convention: order, read };
}

function orderShownBy(first: string, second: string): DateOrder | undefined {
  if (/^\d{4}$/.test(first)) return "YMD";
  if (/^\D/.test(first)) return "MDY";
  return /^\D/.test(second) ? "DMY" : undefined;
}

function dateOf(yearText: string, monthText: string, dayText: string): string | undefined {
  if (!/^(?:\d\d|[1-9]\d{3})$/.test(yearText) || dayText.length > 2) return undefined;
  const given = Number(yearText);
  const year = yearText.length === 4 ? given : given + (given <= SHORT_YEAR_MAX ? 2000 : 1900);
  const name = monthText.toLowerCase();
  const month = Number(name) || MONTHS.findIndex((one) => one.startsWith(name)) + 1;
  const day = Number(dayText);
  const isInMonth = day <= 28 || Date.UTC(year, month - 1, day) < Date.UTC(year, month, 1);
  if (!(month >= 1 && month <= 12 && day >= 1 && isInMonth)) return undefined;
  return `${year}-${twoDigits(month)}-${twoDigits(day)}`;
}

function readTime(cell: string): Value | undefined {
  const match = TIME.exec(cell);
  if (match === null) return undefined;
  const [, hourText, minute, second = "00", fraction = "", half] = match;
  const given = Number(hourText);
  if (half === undefined ? given > 23 : given < 1 || given > 12) return undefined;
  const hour = half === undefined ? given : (given % 12) + (half.toLowerCase() === "p" ? 12 : 0);
  return { text: `${twoDigits(hour)}:${minute}:${second}${fraction}`, form: "time" };
}

function twoDigits(number: number): string {
  return String(number).padStart(2, "0");
}

export const TIME_READING: Reading = { kind: "time", read: readTime };

/** TRUE and FALSE, as spreadsheets in other languages save them. */
const TRANSLATED_TRUE = /^(?:WAHR|VRAI|VERDADERO|VERDADEIRO|VERO|WAAR|SANT|PRAWDA|ИСТИНА)$/;
const TRANSLATED_FALSE = /^(?:FALSCH|FAUX|FALSO|ONWAAR|FALSKT|FAŁSZ|ЛОЖЬ)$/;

export const BOOLEAN_READING: Reading = {
  kind: "boolean",
  read: (cell) => {
    const word = cell.toLowerCase();
    if (word === "true" || word === "false") return { text: word, form: "boolean" };
    if (TRANSLATED_TRUE.test(cell)) return { text: "true", form: "translated" };
    if (TRANSLATED_FALSE.test(cell)) return { text: "false", form: "translated" };
    if (word === "yes" || word === "t") return { text: "true", form: "yes" };
    return word === "no" || word === "f" ? { text: "false", form: "no" } : undefined;
  },
};

/** A number with a currency, a unit or an accountant's minus. It stays text, with a warning. */
export const DECORATED_NUMBER =
  /^(?:-?\p{Sc} ?-?\d[\d.,]*|\(\d[\d.,]*\)|-?\d[\d.,]*(?:-| ?[%\p{Sc}]| \p{L}{1,3}))$/u;

const MISSING = /^(?:#?n\/?a|n\.a\.|null|none|nil|nan|\\n|--?|[–—])$/i;

/** Whether a cell says that a value is missing. In a column of text, it is text: `NA` is Namibia. */
export function isMissing(cell: string): boolean {
  return MISSING.test(cell);
}

const TYPED = [
  numberReading("."),
  numberReading(","),
  dateReading("DMY", false),
  dateReading("MDY", false),
  TIME_READING,
];

/** What a cell looks like by itself. Undefined: text. */
export function kindOf(cell: string): Reading["kind"] | undefined {
  if (/^(?:true|false)$/i.test(cell)) return "boolean";
  return TYPED.find(({ read }) => read(cell) !== undefined)?.kind;
}

/** Whether a cell looks like data, and not like the name of a column. */
export function isTyped(cell: string): boolean {
  return kindOf(cell) !== undefined;
}
