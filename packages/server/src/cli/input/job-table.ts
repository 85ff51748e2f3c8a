/** A job for each row of a table. Nothing is submitted while a row is wrong or a value is ambiguous. */
import { readTable, TableError, type ReadTable, type TableOptions } from "@baton/tasks/table";

import { show } from "../../base/names.ts";
import { readNumber } from "../../base/json/exact-json.ts";
import { memberNamed } from "../../base/json/typed-values.ts";
import { parseJsonText } from "../output/json-text.ts";
import { warn } from "../output/warnings.ts";
import { readChunks, readInput } from "./input.ts";
import { JOB_SCHEMA, jobOf, type JobLine, type JobSource, type LineDefaults } from "./job-lines.ts";
import type { TableFlags } from "./table-options.ts";
import { WrongLines } from "./wrong-lines.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

interface TableSource {
  readonly path: string;
  readonly isRegular: boolean;
  readonly format: "csv" | "xlsx";
}

/** @throws CliError invalid_file, invalid_argument, invalid_usage */
export async function openJobTable(
  source: TableSource,
  flags: TableFlags,
  defaults: LineDefaults,
): Promise<JobSource> {
  const table = await tableOf(source, flags, defaults).catch((error: unknown) => {
    throw asFileError(source.path, error);
  });
  const ambiguities = table.warnings
    .filter(({ isAmbiguity, lacksNames }) => isAmbiguity || lacksNames === true)
    .map(({ message }) => message);
  if (ambiguities.length > 0)
    throw new CliError("invalid_file", `${source.path} is ambiguous. ${ambiguities.join(" ")}`, {
      path: source.path,
    });
  for (const { message } of table.warnings) warn(`${source.path}: ${message}`);
  const objectOf = objectMaker(table, flags, defaults);
  async function* jobs(wrong?: WrongLines): AsyncGenerator<JobLine> {
    try {
      for await (const rows of table.rows()) {
        for (const { line, values } of rows) {
          try {
            yield { line, request: jobOf(line, objectOf(line, values), defaults) };
          } catch (error) {
            if (wrong === undefined || !(error instanceof CliError)) throw error;
            wrong.add(line, error);
          }
        }
      }
    } catch (error) {
      throw asFileError(source.path, error);
    }
  }
  // A first pass discards the jobs and only collects the wrong rows, so that nothing is submitted from a table that has one.
  const wrong = new WrongLines();
  const checked = jobs(wrong);
  while ((await checked.next()).done !== true);
  wrong.throwIfAny();
  return { count: table.rowCount, jobs: () => jobs() };
}

async function tableOf(
  { path, isRegular, format }: TableSource,
  flags: TableFlags,
  defaults: LineDefaults,
): Promise<ReadTable> {
  const piped = isRegular ? undefined : await readInput(path);
  const bytes = (): AsyncIterable<Buffer> | Buffer[] =>
    piped === undefined ? readChunks(path) : [piped];
  // Options of jobs are read by their own rules: a key such as 1.10 is no number.
  const textColumns = (names: readonly string[]): readonly string[] =>
    hasJobColumns(names, defaults)
      ? names.filter((name) => !fieldOf(name).startsWith(INPUT_PREFIX))
      : [];
  const { signal } = new AbortController();
  return readTable({ format, bytes, options: optionsOf(flags), nameOf, textColumns, signal });
}

const FLAGS: Partial<Record<keyof TableOptions, string>> = {
  hasHeader: "--header or --no-header",
  nullValues: "--null-value",
  types: "--type",
  trim: "--no-trim",
};

function nameOf(option: keyof TableOptions): string {
  return (
    FLAGS[option] ?? `--${option.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
  );
}

function optionsOf(flags: TableFlags): Partial<Record<keyof TableOptions, unknown>> {
  const { sheet, quote, escape, encoding, skipRows, skipLastRows, decimal, dateFormat, trim } =
    flags;
  const delimiter = /^(?:tab|\\t)$/i.test(flags.delimiter ?? "") ? "\t" : flags.delimiter;
  return {
    sheet,
    delimiter,
    quote,
    escape,
    encoding,
    skipRows,
    skipLastRows,
    decimal,
    dateFormat,
    trim,
    skipFirstRows: flags.skipFirstRows,
    padRows: flags.padRows,
    hasHeader: flags.header,
    nullValues: flags.nullValue,
    types: flags.type,
  };
}

const INPUT_PREFIX = "input.";

/** A duration has a name with `Ms`, and one without. */
const FIELDS = Object.keys(JOB_SCHEMA.properties ?? {}).flatMap((name) => [
  name,
  name.replace(/Ms$/, ""),
]);

/** The field that a header names in any spelling, such as `Max Attempts` or `Input.zip`; otherwise the header. */
function fieldOf(header: string): string {
  return (
    memberNamed(FIELDS, header.replaceAll(/[\s_-]/g, "")) ??
    header.replace(/^input\./i, INPUT_PREFIX)
  );
}

function isInput(field: string): boolean {
  return field === "input" || field.startsWith(INPUT_PREFIX);
}

/**
 * Whether the columns name fields of a job, such as `task` or `input.zip`. Otherwise every column is a member of the input. Plain data
 * can have a column `Input` too, so a spelling with capitals counts only if all other columns are job options.
 */
function hasJobColumns(names: readonly string[], { task }: LineDefaults): boolean {
  const others = names.map(fieldOf).filter((field) => !isInput(field));
  const isBesideOptions =
    others.length > 0 &&
    others.length < names.length &&
    others.every((one) => FIELDS.includes(one));
  return task === undefined || names.some(isInput) || isBesideOptions;
}

/** The job's field for each column. @throws CliError invalid_usage */
function fieldsOf(
  names: readonly string[],
  defaults: LineDefaults,
  known: string,
): readonly string[] {
  if (!hasJobColumns(names, defaults)) {
    const like = names.find((name) => isInput(fieldOf(name)));
    if (like !== undefined)
      warn(
        `The column ${show(like)} is read as a member of the input, like all others. To give options in columns, name it ${show(fieldOf(like))}.`,
      );
    return names.map((name) => INPUT_PREFIX + name);
  }
  const fields = names.map(fieldOf);
  const twice = fields.find((field, index) => fields.indexOf(field) < index);
  if (twice !== undefined) throw usageError(`Expected one column for ${show(twice)}. ${known}`);
  if (defaults.task === undefined && !fields.includes("task"))
    throw usageError(`Expected the name of a task before --file, or a column "task". ${known}`);
  if (fields.includes("input") && fields.some((field) => field.startsWith(INPUT_PREFIX)))
    throw usageError(`Expected a column "input" or columns such as "input.name", got both.`);
  return fields;
}

type Values = readonly (string | null)[];

/** Makes a row into what a line of JSON Lines would be. */
function objectMaker(
  { columns }: ReadTable,
  { keyColumn }: TableFlags,
  defaults: LineDefaults,
): (line: number, values: Values) => object {
  const names = columns.map(({ name }) => name);
  const keyAt =
    keyColumn === undefined ? undefined : names.indexOf(memberNamed(names, keyColumn) ?? keyColumn);
  const known = `The columns are ${names.slice(0, 50).map(show).join(", ")}.`;
  if (keyAt === -1) throw usageError(`--key-column names ${show(keyColumn ?? "")}. ${known}`);
  const fields = fieldsOf(names, defaults, known);
  return (line, values) => {
    const input: [string, unknown][] = [];
    const job: [string, unknown][] = [];
    for (const [index, { type }] of columns.entries()) {
      const [name = "", text = null] = [fields[index], values[index]];
      if (name.startsWith(INPUT_PREFIX))
        input.push([name.slice(INPUT_PREFIX.length), jsonOf(text, type)]);
      else if (text !== null) job.push([name, memberOf(name, text, line)]);
    }
    if (input.length > 0) job.push(["input", Object.fromEntries(input)]);
    if (keyAt !== undefined) job.push(["idempotencyKey", keyOf(values[keyAt] ?? null, line)]);
    return Object.fromEntries(job);
  };
}

function keyOf(text: string | null, line: number): string {
  if (text !== null) return text;
  throw new CliError("invalid_argument", `Line ${line} has no value in the key column.`, { line });
}

function jsonOf(text: string | null, type: string): unknown {
  if (text === null || type === "VARCHAR") return text;
  if (type === "BOOLEAN") return text === "true";
  if (/^(?:DATE|TIME)/.test(type)) return text.replace(" ", "T");
  // JSON has no infinity.
  return /\d/.test(text) ? readNumber(text) : text;
}

/** A cell of the column `input`, or of an option. */
function memberOf(name: string, text: string, line: number): unknown {
  const schema = JOB_SCHEMA.properties?.[name];
  if (typeof schema !== "object" || schema.type === "string") return text;
  // Spreadsheets write TRUE and FALSE.
  if (schema.type === "boolean" && /^\s*(?:true|false)\s*$/i.test(text)) return /true/i.test(text);
  if (schema.type === "array" && !text.startsWith("["))
    return text.split(",").map((item) => item.trim());
  try {
    return parseJsonText(text, `${name} on line ${line}`);
  } catch (error) {
    // Anything else is text.
    if (/^[[{]/.test(text)) throw error;
    return text;
  }
}

function asFileError(path: string, error: unknown): unknown {
  if (!(error instanceof TableError)) return error;
  const { message, line } = error;
  return new CliError(
    "invalid_file",
    `${path}: ${message}`,
    { path, ...(line !== undefined && { line }) },
    { cause: error },
  );
}
