/** How to read a table. Each option overrides what would be detected. */
import { z } from "zod";

export const COLUMN_KINDS = ["text", "number", "date", "time", "boolean"] as const;
export type ColumnKind = (typeof COLUMN_KINDS)[number];

export const DATE_ORDERS = ["DMY", "MDY", "YMD"] as const;
export type DateOrder = (typeof DATE_ORDERS)[number];

const SKIPPED_ROWS_MAX = 1_000;

const mark = z.string().regex(/^[^\r\n]?$/, "expected one character");

export const tableOptions = z.strictObject({
  delimiter: mark.min(1).optional(),
  quote: mark.optional(),
  escape: mark.min(1).optional(),
  encoding: z
    .string()
    .refine(isEncoding, "expected an encoding such as utf-8, windows-1252 or shift_jis")
    .optional(),
  hasHeader: z.boolean().optional(),
  skipRows: z.int().min(0).max(SKIPPED_ROWS_MAX).optional(),
  skipFirstRows: z.int().min(0).max(SKIPPED_ROWS_MAX).optional(),
  skipLastRows: z.int().min(0).max(SKIPPED_ROWS_MAX).optional(),
  padRows: z.boolean().optional(),
  decimal: z.enum([".", ","]).optional(),
  dateFormat: z
    .string()
    .refine(
      (format) => dateOrderOf(format) !== undefined,
      "expected a format such as DD/MM/YYYY, MM/DD/YYYY or YY-MM-DD",
    )
    .optional(),
  nullValues: z.array(z.string()).max(100).optional(),
  types: z.record(z.string(), z.enum(COLUMN_KINDS)).optional(),
  trim: z.boolean().optional(),
  sheet: z.string().optional(),
});
export type TableOptions = z.output<typeof tableOptions>;

/** What the caller's users type for an option, such as `csv.skipRows` or `--skip-rows`. */
export type OptionNames = (option: keyof TableOptions) => string;

/** The order of day, month and year in `MM/DD/YYYY`, `%m/%d/%Y` or `MDY`. Separators are detected anyway. */
export function dateOrderOf(format: string): DateOrder | undefined {
  const order = [...new Set(format.toUpperCase().match(/[DMY]/g))].join("");
  return DATE_ORDERS.find((known) => known === order);
}

function isEncoding(name: string): boolean {
  try {
    return new TextDecoder(name).encoding !== "";
  } catch {
    return false;
  }
}
