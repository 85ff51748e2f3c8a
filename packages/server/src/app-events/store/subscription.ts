/** Statements about subscriptions, and about the rules that workflows have stored. */
import assert from "node:assert/strict";

import { queryViews, sql, type Db } from "../../db/sql.ts";
import { isDisplaced, mayBeOfCanary } from "../../workflows/subscriptions/store/rule-change.ts";
import type { RuleRow } from "../../workflows/subscriptions/store/run-subscription.ts";
import { type Subscription, declaredTemplate } from "../domain/subscription.ts";
import { isInactive, isInReplay } from "./gap.ts";

/** Whether a row of `run_rule` belongs to the latest version of its workflow. */
export const isLatestRule = sql`(
  select program_id from baton.workflow
   where workflow.namespace_id = run_rule.namespace_id and name = run_rule.workflow
   order by version desc limit 1) = any(program_ids)`;

/** So that concurrent emits take the locks of their targets in one order. */
const byTarget = sql`order by definition ->> 'workflow', definition ->> 'task'`;
/** Of a row of `run_rule`: new runs get it, or a run still has it. */
const isInUse = sql`(${isLatestRule} or (select true from baton.run_subscription where rule_id = id order by key limit 1))`;
const getsEvents = sql`(${isInUse} or ${isDisplaced} or ${mayBeOfCanary})`;

export function subscriptionList(db: Db, namespaceId: number): Promise<readonly Subscription[]> {
  return queryViews(
    db,
    sql`
    select id, definition, source, source_version as version, source_hashes as hashes, is_undeclared as "isUndeclared",
           applies_when_full as "appliesWhenFull"
      from baton.app_subscription
     where namespace_id = ${namespaceId}
     ${byTarget}`,
  );
}

interface Subscriber extends Pick<
  Subscription,
  "id" | "definition" | "hashes" | "appliesWhenFull"
> {
  /** Of its workflow. It is read with the template, because a deployment can come between two reads. */
  readonly workflowVersion: number | null;
  /** See {@link declaredTemplate}. */
  readonly template?: string | undefined;
  /** Missed events are being delivered to its task or workflow, and its new events can queue behind them. */
  readonly isCatchingUp: boolean;
}

export interface Subscribers {
  readonly subscriptions: readonly Subscriber[];
  /** The ids of the subscriptions that get the event later, if at all. */
  readonly missedBy: readonly string[];
  /** Whether the event can cancel or signal runs. */
  readonly hasRules: boolean;
}

export async function subscribersOf(
  db: Db,
  namespaceId: number,
  event: string,
): Promise<Subscribers> {
  const isOwn = sql`namespace_id = ${namespaceId} and event = ${event}`;
  const version = sql`coalesce(bound_version, (
    select max(version) from baton.workflow
     where workflow.namespace_id = app_subscription.namespace_id and name = app_subscription.definition ->> 'workflow'))`;
  const catchesUp = sql`exists (select from baton.app_subscription_gap as gap where subscription_id = app_subscription.id and ${isInReplay})`;
  const [row] = await db.query<Subscribers>(
    sql`
    select coalesce(json_agg(json_build_object('id', id, 'definition', definition, 'hashes', source_hashes,
                                               'appliesWhenFull', applies_when_full, 'workflowVersion', ${version},
                                               'isCatchingUp', ${catchesUp}) ${byTarget}), '[]') as subscriptions,
           array(select subscription_id::text from baton.app_subscription_gap as gap where ${isOwn} and ${isInactive} order by 1) as "missedBy",
           exists (select from baton.run_rule where ${isOwn} and ${getsEvents}) as "hasRules"
      from baton.app_subscription
     where ${isOwn}`,
    "app_event_subscribers",
  );
  const { subscriptions, missedBy, hasRules } = row ?? assert.fail("an aggregate gives a row");
  return {
    hasRules,
    missedBy,
    subscriptions: subscriptions.map((one) => ({ ...one, template: declaredTemplate(one) })),
  };
}

export async function subscriptionPut(
  tx: Db,
  namespaceId: number,
  rows: readonly Subscription[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.app_subscription (id, namespace_id, event, definition, source, source_version, source_hashes, is_undeclared, applies_when_full)
    select id, ${namespaceId}, definition ->> 'event', definition, source, version, hashes, "isUndeclared", "appliesWhenFull" is true
      from json_to_recordset(${JSON.stringify(rows)}::json)
           as given(id uuid, definition json, source text, version text, hashes text[], "isUndeclared" boolean, "appliesWhenFull" boolean)
        on conflict (id) do update
       set definition = excluded.definition, source = excluded.source, source_version = excluded.source_version, source_hashes = excluded.source_hashes,
           is_undeclared = excluded.is_undeclared, bound_version = null`);
}

/** See `ManifestPart.bindVersion`. One that is bound keeps its version. */
export async function subscriptionBindVersion(
  db: Db,
  id: string,
  version: number | undefined,
): Promise<void> {
  await db.query(sql`
    update baton.app_subscription set bound_version = ${version ?? null}
     where id = ${id} and (bound_version is null) = ${version !== undefined}`);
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

export function ruleListInUse(
  db: Db,
  namespaceId: number,
  events: readonly string[],
): Promise<readonly (RuleRow & { readonly isInactive: boolean })[]> {
  return db.query(
    sql`
    select id, workflow, definition, ${isInUse} is not true as "isInactive"
      from baton.run_rule
     where namespace_id = ${namespaceId} and event = any(${events}::text[]) and ${getsEvents}
     order by id`,
    "rule_list_in_use",
  );
}
