import { Fatal, task } from "@baton/sdk";
import type { Json } from "@duckdb/node-api";
import { z } from "zod";

import { fatal } from "./faults.ts";
import { jsonReader } from "./analysis/json-reader.ts";
import { jsonConverter } from "./analysis/json-values.ts";
import { AnalysisSession, interruptedBy, quoted, type Reader } from "./analysis/session.ts";
import { placeSource, type SourceFile } from "./analysis/source-file.ts";
import { storeTable } from "./analysis/stored-table.ts";
import { summarize } from "./analysis/summarize.ts";
import { PATH_CHARACTERS_MAX, type AllowedFolder } from "./files/allowed-folder.ts";
import { Places } from "./places.ts";
import { tableOptions } from "./table/options.ts";
import { NO_ROWS, TableError } from "./table/table-error.ts";
import { requireLibrary } from "./require-library.ts";
import { orTestData, TEST_RESULT, TEST_RUN } from "./test-data.ts";
import { untilAborted } from "./until-aborted.ts";

const DATA_FORMATS = ["csv", "xlsx", "json", "parquet"] as const;
type DataFormat = (typeof DATA_FORMATS)[number];

const SQL_CHARACTERS_MAX = 64 * 1024;
const PARAMETERS_MAX = 100;
const WARNINGS_MAX = 100;
const ROWS_MAX_DEFAULT = 1_000;
const ROWS_MAX = 100_000;
/** Fits into a result of the default size, 1 MiB, with room for what surrounds the rows. */
const ROWS_CHARACTERS_MAX = 700 * 1024;
const TIMEOUT_MS_DEFAULT = 60_000;
const TIMEOUT_MS_MAX = 60 * 60_000;
/** The attempt's timeout is this much longer than the job's own, whose error says more and so must come first. */
const OVERHEAD_MS = 60_000;
export const ANALYSIS_MEGABYTES_MAX_DEFAULT = 512;
/** Analyses that run at the same time. Each may use the whole of `memoryMegabytesMax`. */
const ANALYSES_MAX = 2;

const source = z
  .strictObject({
    file: z.string().min(1).max(PATH_CHARACTERS_MAX).optional(),
    text: z.string().optional(),
    base64: z.base64().optional(),
  })
  .refine(
    (given) => Object.values(given).filter((each) => each !== undefined).length === 1,
    "expected exactly one of file, text, base64",
  );
const input = z
  .strictObject({
    source: source.describe(
      "Exactly one of file (below the worker's files folder; may be compressed, .gz or .zst), text, base64.",
    ),
    format: z
      .enum(DATA_FORMATS)
      .optional()
      .describe(
        "Absent: by the file's extension (.csv, .tsv, .xlsx, .json, .jsonl, .ndjson, .parquet).",
      ),
    csv: tableOptions
      .default({})
      .describe(
        "For csv and xlsx: options such as delimiter, decimal, dateFormat and sheet. Omitted ones are detected.",
      ),
    sql: z
      .string()
      .min(1)
      .max(SQL_CHARACTERS_MAX)
      .optional()
      .describe(
        "One SELECT in DuckDB's SQL over the table data. Absent: a summary of each column.",
      ),
    parameters: z
      .record(
        z
          .string()
          .regex(/^[A-Za-z_][A-Za-z0-9_]{0,63}$/, "expected a name of letters, digits and _"),
        z.union([z.string(), z.number(), z.boolean(), z.null()]),
      )
      .refine((given) => Object.keys(given).length <= PARAMETERS_MAX, `at most ${PARAMETERS_MAX}`)
      .default({})
      .describe(
        "Values of $name in the SQL, at most 100. Pass untrusted values here, never in the SQL.",
      ),
    rowsMax: z
      .int()
      .min(1)
      .max(ROWS_MAX)
      .default(ROWS_MAX_DEFAULT)
      .describe(
        "Rows returned, at most 100,000 and 700 KiB of JSON; isTruncated says that there are more.",
      ),
    timeoutMs: z
      .int()
      .min(1)
      .max(TIMEOUT_MS_MAX)
      .default(TIMEOUT_MS_DEFAULT)
      .describe("Timeout, without the wait for other analyses; at most one hour."),
  })
  .refine(
    ({ source: { file }, format }) =>
      format !== undefined || formatOfName(file ?? "") !== undefined,
    "format is required unless the source is a file with a known extension",
  );
type Input = z.output<typeof input>;

export interface DataAnalysisOptions {
  readonly files: AllowedFolder;
  /** Memory of one run, in megabytes; two run at a time. @default 512 */
  readonly memoryMegabytesMax?: number | undefined;
}

/** Runs SQL over CSV, xlsx, JSON or Parquet data, or summarises it, by DuckDB. */
export function dataAnalysisTask(options: DataAnalysisOptions) {
  const places = new Places(ANALYSES_MAX);
  return task({
    name: "data_analysis",
    // An analysis that has run out of time or memory is likely to do so again, at the same cost.
    maxAttempts: 3,
    description: "Runs SQL over CSV, xlsx, JSON or Parquet data, or summarises its columns.",
    attemptTimeoutMs: TIMEOUT_MS_MAX + OVERHEAD_MS,
    input: orTestData(input),
    async run(request, ctx) {
      if (request === TEST_RUN) return TEST_RESULT;
      requireLibrary("@duckdb/node-api");
      const deadline = new AbortController();
      const signal = AbortSignal.any([ctx.signal, deadline.signal]);
      try {
        const onStart = () => ctx.progress({ step: "running" });
        const work = places.use(signal, () => {
          // If the wait for a place counted, a burst of jobs would use up their attempts without having started.
          const timer = setTimeout(() => deadline.abort(), request.timeoutMs);
          return analyse(options, request, signal, onStart).finally(() => clearTimeout(timer));
        });
        // The signal also interrupts DuckDB. That may take a moment, which the job does not wait for.
        const result = await untilAborted(work, signal);
        for (const warning of result.warnings) ctx.log.warn(warning);
        return result;
      } catch (error) {
        ctx.signal.throwIfAborted();
        if (deadline.signal.aborted) {
          throw new Error(`The analysis took longer than ${request.timeoutMs} ms.`, {
            cause: error,
          });
        }
        throw classified(error, request, options);
      }
    },
  });
}

async function analyse(
  options: DataAnalysisOptions,
  request: Input,
  signal: AbortSignal,
  onStart: () => void,
) {
  const startedAtMs = performance.now();
  await using file = await placeSource(options.files, request.source);
  signal.throwIfAborted();
  const megabytesMax = options.memoryMegabytesMax ?? ANALYSIS_MEGABYTES_MAX_DEFAULT;
  const { sql } = request;
  const analysis = { file, request, megabytesMax, signal };
  let result;
  if (sql === undefined) {
    const [summary, remarks] = await withSource(analysis, (session) => {
      onStart();
      return summarize(session);
    });
    result = { kind: "summary" as const, ...summary, ...remarks };
  } else {
    const [path, remarks] = await withSource(analysis, (session) => storeTable(session, file));
    using session = await AnalysisSession.openSealed(path, megabytesMax);
    onStart();
    const reading = readRows(session, { ...request, sql }, signal);
    const rows = await interruptedBy(session.connection, signal, reading);
    result = { kind: "rows" as const, ...rows, ...remarks };
  }
  return { ...result, durationMs: Math.round(performance.now() - startedAtMs) };
}

interface Analysis {
  readonly file: SourceFile;
  readonly request: Input;
  readonly megabytesMax: number;
  readonly signal: AbortSignal;
}

/** Calls `use` in a session that has the source as the view `data`. @returns its result, and what was noticed about the source */
async function withSource<Result>(
  { file, request, megabytesMax, signal }: Analysis,
  use: (session: AnalysisSession) => Promise<Result>,
) {
  using session = await AnalysisSession.openSource(file, megabytesMax);
  const work = async () => {
    const { sql, detected, ...reader } = await readerOf(session, file, request, signal);
    await session.connection.run(`create view data as from ${sql}`);
    const warnings = reader.warnings ?? ((await hasRows(session)) ? [] : [NO_ROWS]);
    const remarks = { ...(detected && { detected }), warnings: warnings.slice(0, WARNINGS_MAX) };
    return [await use(session), remarks] as const;
  };
  return await interruptedBy(session.connection, signal, work());
}

async function hasRows({ connection }: AnalysisSession): Promise<boolean> {
  return (await connection.runAndReadAll("select 1 from data limit 1")).currentRowCount > 0;
}

async function readerOf(
  session: AnalysisSession,
  file: SourceFile,
  request: Input,
  signal: AbortSignal,
): Promise<Reader> {
  const format = request.format ?? formatOfName(request.source.file ?? "") ?? "csv";
  if (format === "parquet") return { sql: `read_parquet(${quoted(file.path)})` };
  if (format === "json") return jsonReader(session, file, request.csv?.encoding);
  const { tableReader } = await import("./analysis/table-reader.ts");
  const nameOf = (option: string): string => `csv.${option}`;
  return tableReader(session, file, { format, options: request.csv, nameOf, signal });
}

async function readRows(
  session: AnalysisSession,
  { sql, parameters, rowsMax }: Input & { readonly sql: string },
  signal: AbortSignal,
) {
  const statement = await session.prepare(sql, parameters);
  signal.throwIfAborted();
  const result = await statement.stream();
  const columns = result.deduplicatedColumnNames().map((name, index) => ({
    name,
    type: result.columnType(index).toString(),
  }));
  const rows: Readonly<Record<string, Json>>[] = [];
  let characters = 0;
  for await (const chunk of result.yieldConvertedRowObjects(jsonConverter(session.duckdb))) {
    for (const row of chunk) {
      characters += JSON.stringify(row).length;
      if (rows.length >= rowsMax || characters > ROWS_CHARACTERS_MAX) {
        return { columns, rows, rowCount: rows.length, isTruncated: true };
      }
      rows.push(row);
    }
    signal.throwIfAborted();
  }
  return { columns, rows, rowCount: rows.length, isTruncated: false };
}

const EXTENSIONS: Readonly<Record<string, DataFormat>> = {
  csv: "csv",
  tsv: "csv",
  xlsx: "xlsx",
  xlsm: "xlsx",
  json: "json",
  jsonl: "json",
  ndjson: "json",
  parquet: "parquet",
};

function formatOfName(file: string): DataFormat | undefined {
  return EXTENSIONS[/\.([a-z]+)(\.gz|\.zst)?$/.exec(file.toLowerCase())?.[1] ?? ""];
}

/** What DuckDB says of the data or the SQL will not change, so it is Fatal. Errors of the disk are retried. */
function classified(error: unknown, request: Input, options: DataAnalysisOptions): unknown {
  if (error instanceof Fatal || !(error instanceof Error)) return error;
  if (error instanceof TableError) return fatal("analysis_failed", error.message, { cause: error });
  const [kind = ""] = error.message.split(":", 1);
  if (kind === "IO Error" || "code" in error) return error;
  if (kind === "Out of Memory Error") {
    const megabytes = options.memoryMegabytesMax ?? ANALYSIS_MEGABYTES_MAX_DEFAULT;
    return fatal(
      "memory_exceeded",
      `The analysis needs more than ${megabytes} MB of memory. Ask for less at a time; the operator of the worker can ` +
        "allow more by BATON_TASKS_ANALYSIS_MEMORY_MB.",
      { cause: error },
    );
  }
  const [message = ""] = error.message.split("\n", 1);
  const isOfSql = request.sql !== undefined && error.message.includes("LINE ");
  return fatal(
    "analysis_failed",
    `${isOfSql ? "The SQL" : "The data or the SQL"} cannot be used. ${message.replaceAll(/"[^"]*baton-analysis-[^"]*"/g, JSON.stringify(request.source.file ?? "source"))}`,
    { cause: error },
  );
}
