/** A job for each row of a table. Nothing is submitted while a row is wrong or a value is ambiguous. */
import { readTable, TableError, type ReadTable, type TableOptions } from "@baton/tasks/table";

import { show } from "../../base/names.ts";
import { readNumber } from "../../base/json/exact-json.ts";
import { CliError, usageError } from "../failure.ts";
import { parseJsonText } from "../output/json-text.ts";
import { warn } from "../output/warnings.ts";
import { readChunks, readInput } from "./input.ts";
import { JOB_SCHEMA, jobOf, type JobLine, type JobSource, type LineDefaults } from "./job-lines.ts";
import type { TableFlags } from "./table-options.ts";
import { WrongLines } from "./wrong-lines.ts";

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
    .filter(({ isAmbiguity }) => isAmbiguity)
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
    hasJobColumns(names, defaults) ? names.filter((name) => !name.startsWith(INPUT_PREFIX)) : [];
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
    hasHeader: flags.header,
    nullValues: flags.nullValue,
    types: flags.type,
  };
}

const INPUT_PREFIX = "input.";

/** Otherwise every column is a member of the input. */
function hasJobColumns(names: readonly string[], { task }: LineDefaults): boolean {
  return (
    task === undefined || names.some((name) => name === "input" || name.startsWith(INPUT_PREFIX))
  );
}

type Values = readonly (string | null)[];

/** Makes a row into what a line of JSON Lines would be. */
function objectMaker(
  { columns }: ReadTable,
  { keyColumn }: TableFlags,
  defaults: LineDefaults,
): (line: number, values: Values) => object {
  const names = columns.map(({ name }) => name);
  const isOfJobs = hasJobColumns(names, defaults);
  const keyAt = keyColumn === undefined ? undefined : names.indexOf(keyColumn);
  const known = `The columns are ${names.slice(0, 50).map(show).join(", ")}.`;
  if (keyAt === -1) throw usageError(`--key-column names ${show(keyColumn ?? "")}. ${known}`);
  if (defaults.task === undefined && !names.includes("task"))
    throw usageError(`Expected the name of a task before --file, or a column "task". ${known}`);
  if (names.includes("input") && names.some((name) => name.startsWith(INPUT_PREFIX)))
    throw usageError(`Expected a column "input" or columns such as "input.name", got both.`);
  return (line, values) => {
    const input: [string, unknown][] = [];
    const job: [string, unknown][] = [];
    for (const [index, { name, type }] of columns.entries()) {
      const text = values[index] ?? null;
      if (!isOfJobs) input.push([name, jsonOf(text, type)]);
      else if (name.startsWith(INPUT_PREFIX))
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
