import type { Db } from "../../../db/db.ts";
import type { Found, RiskQuery } from "../domain/risk-list.ts";
import type { RiskKind } from "../domain/risks.ts";
import type { RiskSource } from "./risk-reader.ts";

/** A source for one kind, whose statement returns a row for each subject. */
export function rowSource<Row>(
  kind: RiskKind,
  read: (db: Db, query: RiskQuery) => Promise<readonly Row[]>,
  subjectOf: (row: Row) => Omit<Found, "kind">,
): RiskSource {
  return {
    kinds: [kind],
    find: async (db, query) => (await read(db, query)).map((row) => ({ ...subjectOf(row), kind })),
  };
}
