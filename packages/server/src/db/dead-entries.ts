/**
 * While a backup or a report holds a snapshot, PostgreSQL keeps the index entries of all rows that have changed since. A statement that
 * reads an index from its start then reads all those dead entries, and a row for each. This file has what the readers that skip them share.
 * ADR 10 has the measurements.
 */
import { sql, type Statement } from "./sql.ts";

/** The longest time between two reads from the start of an index. It bounds the wait of a row that a reader has wrongly skipped. */
export const REST_MS_MAX = 30_000;
/** A statement seldom takes longer than this from computing a row's position or time to its commit. */
export const WRITE_MS_MAX = 2_000;
/** Reads from the start of an index are spaced so that they read this many entries a second, which takes about 2 ms. */
const ENTRIES_PER_SECOND = 4_000;

/** The floor of a search that skips nothing: the lowest `bigint`, which is below every queue position. */
export const NO_FLOOR = sql`'-9223372036854775808'::bigint`;

/** The pause until the next read from the start of an index, after one that has read this many entries. See head-reads.ts. */
export function restMsAfter(entryCount: number): number {
  return (entryCount / ENTRIES_PER_SECOND) * 1_000;
}

/**
 * An expression for the entries of an index that this session has read so far. Entries that PostgreSQL has marked as dead do not count, and
 * cost almost nothing. Behind a snapshot it cannot mark any. Unlike a duration, the count does not depend on the load. It stays 0 if
 * `track_counts` is off.
 */
export function entriesReadOf(index: string): Statement {
  return sql`pg_stat_get_xact_tuples_returned(${`baton.${index}`}::regclass)`;
}
