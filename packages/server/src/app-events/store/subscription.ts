/** Statements about subscriptions, and about the rules that workflows have stored. */
import { queryViews, sql, type Db } from "../../db/sql.ts";
import { isLatestRule } from "../../engine/store/risk.ts";
import type { RuleRow } from "../../workflows/store/run-subscription.ts";
import type { Subscription } from "../domain/subscription.ts";

/** By target, so that concurrent emits take the locks of their targets in one order. @param event absent: of all */
export function subscriptionList(
  db: Db,
  namespaceId: number,
  event?: string,
): Promise<readonly Subscription[]> {
  return queryViews(
    db,
    sql`
    select id, definition, source, source_version as version, source_hashes as hashes, is_undeclared as "isUndeclared"
      from baton.app_subscription
     where namespace_id = ${namespaceId} ${event === undefined ? sql`` : sql`and event = ${event}`}
     order by definition ->> 'workflow', definition ->> 'task'`,
  );
}

export async function subscriptionPut(
  tx: Db,
  namespaceId: number,
  rows: readonly Subscription[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.app_subscription (id, namespace_id, event, definition, source, source_version, source_hashes, is_undeclared)
    select id, ${namespaceId}, definition ->> 'event', definition, source, version, hashes, "isUndeclared"
      from json_to_recordset(${JSON.stringify(rows)}::json)
           as given(id uuid, definition json, source text, version text, hashes text[], "isUndeclared" boolean)
        on conflict (id) do update
       set definition = excluded.definition, source_version = excluded.source_version, source_hashes = excluded.source_hashes,
           is_undeclared = excluded.is_undeclared`);
}

export async function subscriptionDelete(
  db: Db,
  namespaceId: number,
  id: string,
): Promise<boolean> {
  const rows = await db.query(
    sql`delete from baton.app_subscription where namespace_id = ${namespaceId} and id = ${id} returning id`,
  );
  return rows.length > 0;
}

/** Those that new runs get. */
export function ruleList(
  db: Db,
  namespaceId: number,
): Promise<readonly (RuleRow & { readonly isUndeclared: boolean })[]> {
  return db.query(sql`
    select id, workflow, definition, is_undeclared as "isUndeclared"
      from baton.run_rule
     where namespace_id = ${namespaceId} and ${isLatestRule}
     order by workflow, id`);
}

/** Those of an event that new runs get, or that a run still has. */
export function ruleListInUse(
  db: Db,
  namespaceId: number,
  event: string,
): Promise<readonly RuleRow[]> {
  return db.query(
    sql`
    select id, workflow, definition
      from baton.run_rule
     where namespace_id = ${namespaceId} and event = ${event}
       and (${isLatestRule} or (select true from baton.run_subscription where rule_id = id order by key limit 1))
     order by id`,
    "rule_list_in_use",
  );
}
