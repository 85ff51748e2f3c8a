import { sql, type Db } from "../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../engine/risks/domain/risk-list.ts";
import { isAsked, namespaceName, type RiskRow } from "../../engine/risks/store/risk.ts";

/** Schedules whose latest job or run has failed, since their last success. A paused one has no tick that could end this. */
export function schedulesFailing(
  db: Db,
  query: RiskQuery,
): Promise<readonly (RiskRow<"schedule"> & { readonly failureCount: number })[]> {
  return db.query(sql`
    select ${namespaceName}, name as schedule, failure_count as "failureCount", coalesce(succeeded_at, created_at) as since
      from baton.schedule
      join baton.schedule_due on schedule_id = id
     where failure_count > 0 and paused_at is null and ${isAsked(query)}
     limit ${FOUND_MAX}`);
}
