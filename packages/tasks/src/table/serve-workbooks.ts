/** The program of a thread that turns one sheet of an xlsx workbook into CSV; workbook.ts starts it. */
import { unzipSync, zipSync } from "fflate";
import Papa from "papaparse";
import readExcelFile from "read-excel-file/node";

import { Refused, serve } from "../isolation/serve.ts";

export interface WorkbookRequest {
  readonly bytes: Uint8Array;
  /** Default: the first that is not empty. */
  readonly sheet: string | undefined;
  readonly decimal: string;
}

export interface SheetText {
  readonly csv: string;
  readonly name: string;
  /** The other sheets that are not empty. */
  readonly others: readonly string[];
  readonly hasUnsavedFormulas: boolean;
  /** The first cell that would be a number with a decimal comma. */
  readonly commaCell: string | undefined;
  /** The first cell such as `1,200`, unless another cell shows that commas separate thousands. */
  readonly ambiguousCell: string | undefined;
}

const COMMA_NUMBER = /^-?\d[\d. ]*,\d+$/;
const AMBIGUOUS_NUMBER = /^-?[1-9]\d{0,2},\d{3}$/;
const GROUPED_NUMBER = /^-?[1-9]\d{0,2},\d{3}(?:(?:,\d{3})+|(?:,\d{3})*\.\d+)$/;
/** About three million cells. */
const XML_BYTES_MAX = 128 * 1024 * 1024;
/** The value of a formula that gives text may be empty. */
const UNSAVED_FORMULA = /<c (?![^<>]*t="str")[^<>]*><f>[^<]*<\/f>(?:<v ?\/>|<v><\/v>)?<\/c>/;

serve(async ({ bytes, sheet, decimal }: WorkbookRequest): Promise<SheetText> => {
  const parts = unpack(bytes);
  let hasUnsavedFormulas = false;
  for (const [name, part] of Object.entries(parts)) {
    if (!name.includes("worksheets/")) continue;
    const xml = Buffer.from(part).toString();
    hasUnsavedFormulas ||= UNSAVED_FORMULA.test(xml);
    // The library would read #DIV/0! and other errors as empty cells.
    parts[name] = Buffer.from(xml.replaceAll(/(<(?:\w+:)?c [^<>]*?t=)"e"/g, '$1"str"'));
  }
  const all = await readExcelFile(Buffer.from(zipSync(parts, { level: 0 })), {
    trim: false,
    // Excel writes 1.1 as 1.1000000000000001.
    parseNumber: (text) =>
      (/^-?\d+$/.test(text) ? text : String(Number(text))).replace(".", decimal),
  });
  const filled = all.filter(({ data }) => data.length > 0);
  const found =
    sheet === undefined ? (filled[0] ?? all[0]) : all.find((one) => one.sheet === sheet);
  if (found === undefined) {
    const names = all.map((one) => JSON.stringify(one.sheet)).join(", ");
    throw new Refused("analysis_failed", `it has no sheet ${JSON.stringify(sheet)}, only ${names}`);
  }
  const rows = found.data.map((row) => row.map(cellText));
  const firstCell = (pattern: RegExp): string | undefined =>
    rows
      .values()
      .flatMap((row) => row)
      .find((cell) => pattern.test(cell));
  const ambiguousCell = firstCell(AMBIGUOUS_NUMBER);
  return {
    csv: Papa.unparse(rows, { newline: "\n" }),
    commaCell: firstCell(COMMA_NUMBER),
    ambiguousCell:
      ambiguousCell !== undefined && firstCell(GROUPED_NUMBER) === undefined
        ? ambiguousCell
        : undefined,
    name: found.sheet,
    others: filled.filter((one) => one !== found).map((one) => one.sheet),
    hasUnsavedFormulas,
  };
});

/** A part is never inflated beyond the size that the archive states. */
function unpack(bytes: Uint8Array): Record<string, Uint8Array> {
  if (bytes[0] !== 0x50 || bytes[1] !== 0x4b) {
    const reason = "it is no .xlsx file, or has a password. Save it as .xlsx or CSV, without one";
    throw new Refused("analysis_failed", reason);
  }
  let total = 0;
  return unzipSync(bytes, {
    filter: ({ name, originalSize }) => {
      if (!/\.(?:xml|rels)$/.test(name)) return false;
      total += originalSize;
      if (total <= XML_BYTES_MAX) return true;
      throw new Refused(
        "file_too_large",
        `it unpacks to more than ${XML_BYTES_MAX} bytes. Save it as CSV`,
      );
    },
  });
}

function cellText(cell: unknown): string {
  if (typeof cell === "string" || typeof cell === "boolean") return String(cell);
  if (!(cell instanceof Date)) return "";
  // Times are fractions of days, which miss a whole second by a millisecond.
  const ms = cell.getTime();
  const second = Math.round(ms / 1_000) * 1_000;
  const text = new Date(Math.abs(ms - second) <= 1 ? second : ms).toISOString();
  // A time without a date is on day 0.
  if (text < "1900") return text.slice(11, 19);
  return text.replace(/(?:(?:T00:00:00)?\.000)?Z$/, "");
}
