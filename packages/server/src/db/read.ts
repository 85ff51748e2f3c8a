import { AppError } from "../base/errors.ts";
import { READ_MS_MAX } from "../base/limits.ts";
import type { Database } from "./db.ts";
import { isStatementTimeout } from "./errors.ts";
import { withRetry } from "./retry.ts";

/** Runs a caller's query on the pool whose statements have a time limit. @throws AppError query_timed_out, unavailable */
export function read<Result>(reads: Database, query: () => Promise<Result>): Promise<Result> {
  return inTime(withRetry(reads, query));
}

/** @throws AppError query_timed_out in place of PostgreSQL's error */
export async function inTime<Result>(query: Promise<Result>): Promise<Result> {
  try {
    return await query;
  } catch (error) {
    if (!isStatementTimeout(error)) throw error;
    throw new AppError(
      "query_timed_out",
      `The query took longer than ${READ_MS_MAX} ms. Use a narrower filter (state, queue, task or time), or try again later.`,
    );
  }
}
