/** An in-memory DuckDB that reaches no network, loads no extension, cannot lift its limits, and stays within a bound of memory. Nothing spills to disk. */
import { availableParallelism } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

import type * as DuckDb from "@duckdb/node-api";
import type { DuckDBConnection, DuckDBPreparedStatement, DuckDBValue } from "@duckdb/node-api";

import { fatal } from "../faults.ts";
import type { Detected } from "../table/table.ts";
import type { SourceFile } from "./source-file.ts";

/** How DuckDB reads a source. */
export interface Reader {
  /** What follows `from`. */
  readonly sql: string;
  readonly detected?: Detected;
  readonly warnings?: readonly string[];
}

export type SqlParameters = Readonly<Record<string, string | number | boolean | null>>;

const THREADS_MAX = 2;
/** How often an interrupt is repeated: one that comes between two statements is lost. */
const INTERRUPT_MS = 20;

export class AnalysisSession implements Disposable {
  readonly duckdb: typeof DuckDb;
  readonly connection: DuckDBConnection;
  readonly #close: () => void;

  private constructor(duckdb: typeof DuckDb, connection: DuckDBConnection, close: () => void) {
    this.duckdb = duckdb;
    this.connection = connection;
    this.#close = close;
  }

  /**
   * Opens a session for Baton's own SQL. It can use the source and its temporary folder. DuckDB may write every file that it may read,
   * so a job's SQL must never run here.
   */
  static openSource(file: SourceFile, memoryMegabytesMax: number): Promise<AnalysisSession> {
    return AnalysisSession.#open(memoryMegabytesMax, [
      `set allowed_paths = [${quoted(file.path)}]`,
      `set allowed_directories = [${quoted(file.directory)}]`,
      "set allowed_configs = ['threads']",
      "set enable_external_access = false",
    ]);
  }

  /**
   * Opens a session for a job's SQL. It has no file system, so no statement or function can open a file, whatever its syntax. The view
   * `data` is read through a read-only handle that is opened first.
   *
   * @param path of a database that `storeTable` has written
   */
  static openSealed(path: string, memoryMegabytesMax: number): Promise<AnalysisSession> {
    return AnalysisSession.#open(memoryMegabytesMax, [
      `attach ${quoted(path)} as stored (read_only)`,
      "create view data as from stored.data",
      "set enable_external_access = false",
      "set disabled_filesystems = 'LocalFileSystem'",
    ]);
  }

  static async #open(
    memoryMegabytesMax: number,
    setup: readonly string[],
  ): Promise<AnalysisSession> {
    const duckdb = await import("@duckdb/node-api");
    const instance = await duckdb.DuckDBInstance.create(":memory:", {
      threads: String(Math.min(THREADS_MAX, availableParallelism())),
      memory_limit: `${memoryMegabytesMax}MB`,
      temp_directory: "",
      autoinstall_known_extensions: "false",
      autoload_known_extensions: "false",
      allow_community_extensions: "false",
      allow_persistent_secrets: "false",
    });
    const connection = await instance.connect();
    const close = () => {
      connection.closeSync();
      instance.closeSync();
    };
    try {
      for (const statement of setup) await connection.run(statement);
      await connection.run("set lock_configuration = true");
    } catch (error) {
      close();
      throw error;
    }
    return new AnalysisSession(duckdb, connection, close);
  }

  /**
   * Prepares the job's one SELECT.
   *
   * @throws Fatal for anything but one SELECT
   */
  async prepare(sql: string, parameters: SqlParameters): Promise<DuckDBPreparedStatement> {
    const statements = await this.connection.extractStatements(sql);
    if (statements.count !== 1) {
      throw fatal("sql_refused", `Expected one SQL statement, got ${statements.count}.`);
    }
    const statement = await statements.prepare(0);
    if (statement.statementType !== this.duckdb.StatementType.SELECT) {
      throw fatal(
        "sql_refused",
        "Expected a SELECT (or FROM, WITH, VALUES, DESCRIBE, SUMMARIZE) statement, got a statement of another kind.",
      );
    }
    const values: Record<string, DuckDBValue> = { ...parameters };
    if (Object.keys(values).length > 0) statement.bind(values);
    return statement;
  }

  [Symbol.dispose](): void {
    this.#close();
  }
}

/** Interrupts whatever the connection runs, from when the signal aborts until `work` has ended. */
export async function interruptedBy<Result>(
  connection: DuckDBConnection,
  signal: AbortSignal,
  work: Promise<Result>,
): Promise<Result> {
  const ended = new AbortController();
  const interrupt = async () => {
    while (!ended.signal.aborted) {
      connection.interrupt();
      await sleep(INTERRUPT_MS);
    }
  };
  const start = () => void interrupt();
  if (signal.aborted) start();
  signal.addEventListener("abort", start, { once: true });
  try {
    return await work;
  } finally {
    ended.abort();
    signal.removeEventListener("abort", start);
  }
}

/** Text as a literal of SQL. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

export function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
