import pg from "pg";

/**
 * A pool of the driver, ended after the test. `end()` resolves before the connections have closed, so dropping the database can still
 * terminate one. Without a listener, that error would be uncaught.
 */
export function aPool(
  t: { readonly after: (cleanup: () => Promise<void>) => void },
  config: pg.PoolConfig,
): pg.Pool {
  const pool = new pg.Pool(config).on("error", () => undefined);
  t.after(() => pool.end());
  return pool;
}
