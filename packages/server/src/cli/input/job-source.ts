/** Where `baton submit --file` takes its jobs from: JSON Lines, or the rows of a table. */
import { reasonOf } from "../../base/error-reason.ts";
import { warn } from "../output/warnings.ts";
import { readChunks, requireFile, STDIN } from "./input.ts";
import { checkJobLines, readJobLines, type JobSource, type LineDefaults } from "./job-lines.ts";
import { isTableOptionGiven, type TableFlags } from "./table-options.ts";
import { usageError, CliError } from "../../base/shell/cli-error.ts";

/** Checks all jobs, where the file can be read twice. @throws CliError that names the wrong lines */
export async function openJobSource(
  path: string,
  flags: TableFlags,
  defaults: LineDefaults,
): Promise<JobSource> {
  const format = flags.format ?? formatOf(path);
  const isRegular = path !== STDIN && (await requireFile(path)).isRegular;
  if (format !== "jsonl") {
    const { openJobTable } = await import("./job-table.ts");
    return openJobTable({ path, isRegular, format }, flags, defaults);
  }
  const { encoding, ...tableFlags } = flags;
  if (isTableOptionGiven(tableFlags))
    throw usageError("Options for tables need a .csv, .tsv or .xlsx file, or --format.");
  const chunks = (): AsyncIterable<Buffer> =>
    asJsonLines(path, encoding === undefined ? readChunks(path) : readAsUtf8(path, encoding));
  const count = isRegular ? await checkJobLines(chunks(), defaults) : undefined;
  if (count === 0) warn(`${path} has no jobs.`);
  return { count, jobs: () => readJobLines(chunks(), defaults) };
}

function formatOf(path: string): NonNullable<TableFlags["format"]> {
  if (/\.[ct]sv$/i.test(path)) return "csv";
  return /\.xls[xm]?$/i.test(path) ? "xlsx" : "jsonl";
}

async function* readAsUtf8(path: string, encoding: string): AsyncGenerator<Buffer> {
  try {
    const decoder = new TextDecoder(encoding, { fatal: true });
    for await (const chunk of readChunks(path))
      yield Buffer.from(decoder.decode(chunk, { stream: true }));
    // Throws if the file ends inside a character.
    decoder.decode();
  } catch (cause) {
    if (cause instanceof CliError) throw cause;
    const message = `Cannot read ${path} with --encoding ${encoding}: ${reasonOf(cause)}`;
    throw new CliError("invalid_file", message, { path }, { cause });
  }
}

/**
 * Turns carriage returns into line feeds if the first chunk ends its lines with those alone. A file that is not JSON Lines gets one error,
 * instead of one for each line.
 */
async function* asJsonLines(path: string, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let hasOnlyReturns: boolean | undefined;
  for await (const chunk of chunks) {
    if (hasOnlyReturns === undefined) requireJsonLines(path, chunk.toString());
    hasOnlyReturns ??= !chunk.includes("\n") && /\}\r\{/.test(chunk.toString());
    yield hasOnlyReturns ? Buffer.from(chunk.map((byte) => (byte === 0x0d ? 0x0a : byte))) : chunk;
  }
}

function requireJsonLines(path: string, start: string): void {
  const advice = /^\s*\[\s*\{/.test(start)
    ? "it is one JSON array. Convert it with: jq -c '.[]'"
    : /^\s*\{[ \r]*\n/.test(start)
      ? "its objects span several lines. Convert it with: jq -c ."
      : /^[^\n{]*[,;\t][^\n{]*\n[^{]/.test(start)
        ? "it looks like a table. Add --format csv"
        : undefined;
  if (advice === undefined) return;
  const name = path === STDIN ? "standard input" : path;
  throw new CliError(
    "malformed_json",
    `Expected JSON Lines in ${name}, with one job on each line, but ${advice}`,
  );
}
