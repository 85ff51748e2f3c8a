import { stat } from "node:fs/promises";
import { join } from "node:path";
import { setInterval } from "node:timers/promises";

import { fatal } from "../faults.ts";
import { interruptedBy, quoted, type AnalysisSession } from "./session.ts";
import type { SourceFile } from "./source-file.ts";

/** DuckDB keeps a group in memory until it is full. With its default of 122,880 rows, a table with long texts would not fit. */
const GROUP_ROWS = 8_192;
const SIZE_CHECK_MS = 100;

/**
 * Copies the view `data` into a database file, which a session can read without a file system.
 *
 * @returns the file's path
 * @throws Fatal file_too_large
 */
export async function storeTable(
  { connection }: AnalysisSession,
  { directory, diskBytesMax }: SourceFile,
): Promise<string> {
  const path = join(directory, "table.duckdb");
  // To keep the order of the rows, several threads would hold their parts of the table in memory.
  await connection.run("set threads = 1");
  await connection.run(
    `attach ${quoted(path)} as stored (row_group_size ${GROUP_ROWS}, storage_version 'latest')`,
  );
  const ended = new AbortController();
  const copying = connection.run("create table stored.data as from data");
  const copied = interruptedBy(connection, ended.signal, copying);
  try {
    await Promise.race([copied, refuseGrowth(path, diskBytesMax, ended.signal)]);
  } finally {
    ended.abort();
    await Promise.allSettled([copied]);
  }
  await connection.run("detach stored");
  return path;
}

/** DuckDB has no limit for the size of a database. */
async function refuseGrowth(path: string, bytesMax: number, signal: AbortSignal): Promise<void> {
  for await (const _ of setInterval(SIZE_CHECK_MS, undefined, { signal })) {
    if ((await stat(path)).size > bytesMax) {
      const message = `The data needs a temporary copy of more than ${bytesMax} bytes. Split the file.`;
      throw fatal("file_too_large", message);
    }
  }
}
