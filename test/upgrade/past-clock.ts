/**
 * Sets the clocks of a test back. A dump ages: its delays end, its keys expire and retention drops its partitions. So a test opens a dump
 * at the time when it was made, and the dump's rows stay exactly as the release has written them.
 */
import pg from "pg";

/** PostgreSQL's functions that read the clock. */
const CLOCKS = {
  now: "stable",
  transaction_timestamp: "stable",
  statement_timestamp: "stable",
  clock_timestamp: "volatile",
};

export interface PastClock {
  /** Gives a Node process this clock. */
  readonly environment: Readonly<Record<string, string>>;
  /** Gives an empty database this clock. It changes the database's catalog, and so needs a superuser. */
  setIn(database: pg.ClientConfig): Promise<void>;
}

/** Lets the clock of this process go on from `atMs`. Call it only once in a process. */
export async function setClockBack(atMs: number): Promise<PastClock> {
  const shiftMs = atMs - Date.now();
  const url = new URL(`shift-date.ts?ms=${shiftMs}`, import.meta.url).href;
  await import(url);
  const statements = Object.entries(CLOCKS).map(
    ([name, volatility]) => `
      alter function pg_catalog.${name}() rename to real_${name};
      create function pg_catalog.${name}() returns timestamptz language sql ${volatility} parallel safe
        return pg_catalog.real_${name}() + interval '${shiftMs / 1_000} seconds';`,
  );
  return {
    environment: { NODE_OPTIONS: `--import=${url}` },
    setIn: (database) => execute(database, statements.join("")),
  };
}

/** Runs statements on a connection of their own. */
export async function execute(database: pg.ClientConfig, text: string): Promise<void> {
  const client = new pg.Client(database);
  await client.connect();
  try {
    await client.query(text);
  } finally {
    await client.end();
  }
}
