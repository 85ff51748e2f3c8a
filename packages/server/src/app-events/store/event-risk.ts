/** Statements that find the app events and subscriptions which need a person. */
import { sql, type Db } from "../../db/sql.ts";
import { FOUND_MAX, type RiskQuery } from "../../engine/risks/domain/risk-list.ts";
import {
  isAsked,
  isAskedWork,
  namespaceName,
  type RiskRow,
} from "../../engine/risks/store/risk.ts";
import { isLatestRule } from "./subscription.ts";

export function eventsQuarantined(
  db: Db,
  query: RiskQuery,
): Promise<readonly RiskRow<"event" | "eventId" | "detail">[]> {
  return db.query(sql`
    select ${namespaceName}, name as event, id as "eventId", at as since,
           (select coalesce(min(error), '') from baton.app_delivery
             where event_number = open.event_number and state = 'quarantined') as detail
      from (select distinct event_number from baton.app_delivery where state = 'quarantined' order by 1 desc) as open
     cross join lateral (select namespace_id, name, id, at from baton.app_event where number = open.event_number offset 0) as event
     where ${isAsked(query)}
     limit ${FOUND_MAX}`);
}

export function subscriptionsUndeclared(
  db: Db,
  query: RiskQuery,
): Promise<readonly RiskRow<"id" | "name" | "event">[]> {
  return db.query(sql`
    select ${namespaceName}, id, event, target || ' on ' || event as name, null as since
      from (select namespace_id, id, event, coalesce(definition ->> 'task', definition ->> 'workflow') as target
              from baton.app_subscription where is_undeclared
             union all
            select namespace_id, id, event, workflow from baton.run_rule where is_undeclared and ${isLatestRule}) as subscription
     where ${isAsked(query)}
     limit ${FOUND_MAX}`);
}

export function runsUnsubscribed(
  db: Db,
  query: RiskQuery,
): Promise<readonly RiskRow<"runId" | "workflow">[]> {
  return db.query(sql`
    select distinct ${namespaceName}, run_id as "runId", workflow, (select created_at from baton.run where run.id = run_id) as since
      from baton.run_rule
     cross join lateral (select run_id from baton.run_subscription
                          where rule_id = id and key is null and not is_ended and ${isAskedWork(query, sql`run_id`)}
                          limit ${FOUND_MAX}) as keyless
     where ${isAsked(query)}
     limit ${FOUND_MAX}`);
}
