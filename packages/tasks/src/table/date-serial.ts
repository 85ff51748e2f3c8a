/** Spreadsheets store a date as the days since 1899-12-30, and export that number when a cell has lost its format. */
import type { Value } from "./values.ts";

/** Five digits, which are the dates from 1927 to 2119. A shorter number may be a year. */
const SERIAL = /^[1-7]\d{4}(?:[.,]\d+)?$/;
const EPOCH_MS = Date.UTC(1899, 11, 30);

/** Matches a name in lower case, with spaces between its words. */
const DATE_NAME =
  /(?<!up|candi|man|vali)date\b|datum|\b(?:dates|datetime|timestamp|dt|dob|birthday|fecha|data)\b|日付|日期|дата|(?<!per )\b(?:on|at|am|day|month|time|when|since|until|from|to|start|end|deadline|born|expiry|expires|created|updated|modified)$|^(?:due|[a-z]{3,}[^e]ed)$/;
/** Those of `DATE_NAME` that fit no amount. `sales_to_date` is an amount. */
const ONLY_DATE_NAME =
  /(?<!\w to )\bdate\b|datum|\b(?:duedate|birthdate|datetime|dob|birthday|fecha)\b|日付|日期|дата|(?:ed|paid|sent|due) (?:on|at)$/;

/** A fraction is the time of day, to the second. */
export function readSerial(cell: string): Value | undefined {
  if (!SERIAL.test(cell)) return undefined;
  const seconds = Math.round(Number(cell.replace(",", ".")) * 86_400);
  const text = new Date(EPOCH_MS + seconds * 1_000).toISOString().replace("T", " ");
  return seconds % 86_400 === 0
    ? { text: text.slice(0, 10), form: "date" }
    : { text: text.slice(0, 19), form: "timestamp" };
}

/**
 * Only its name tells a column of serials from one of amounts or postal codes.
 *
 * @returns `possible` for a name that fits other numbers too, such as `response_time` or `ship_to`
 */
export function dateNameLikelihood(name: string): "likely" | "possible" | undefined {
  const words = name
    .replaceAll(/\([^()]*\)|(?<=\p{Ll})(?=\p{Lu})|[^\p{L}(]+/gu, " ")
    .trim()
    .toLowerCase();
  if (!DATE_NAME.test(words)) return undefined;
  return ONLY_DATE_NAME.test(words) ? "likely" : "possible";
}
