import type { Database, Db } from "../src/db/db.ts";
import { aroundQueries } from "./around-queries.ts";

/**
 * A database where something happens once, between two statements of the tested code: before the nth, which counts from 1.
 * Begin and commit do not count.
 */
export function beforeStatement(
  database: Database,
  nth: number,
  happen: () => Promise<unknown>,
): Database {
  let statements = 0;
  const queryOf =
    (on: Db): Db["query"] =>
    async (statement, name) => {
      statements += 1;
      if (statements === nth) await happen();
      return on.query(statement, name);
    };
  return {
    ...database,
    query: queryOf(database),
    transaction: (work) => database.transaction((tx) => work(aroundQueries(tx, queryOf))),
  };
}
