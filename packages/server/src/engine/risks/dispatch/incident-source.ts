import type { Found } from "../domain/risk-list.ts";
import { RISK_KINDS, type RiskKind } from "../domain/risks.ts";
import { incidentList } from "../store/risk.ts";
import type { RiskSource } from "./risk-reader.ts";

/**
 * A source for risks that are recorded with `incidentNote`.
 *
 * @param fields by kind: turns an incident's stored subject into fields, such as `task`
 */
export function incidentSource(
  fields: Partial<Record<RiskKind, (subject: string) => Partial<Found>>>,
): RiskSource {
  const kinds = RISK_KINDS.filter((kind) => kind in fields);
  return {
    kinds,
    find: async (db, query) =>
      (await incidentList(db, kinds, query)).map((row) => ({
        ...row,
        ...fields[row.kind]?.(row.name),
      })),
  };
}
