/** What the order of outbox entries depends on. */
import assert from "node:assert/strict";

import { textArray, uuidArray } from "../../db/array-parameter.ts";
import { readableJson, sql, type Db } from "../../db/sql.ts";
import type { OrderFacts, ReachedRun } from "../domain/order-keys.ts";

export interface EventFacts extends Pick<OrderFacts, "subscriptions" | "rules" | "runLimits"> {
  /** Of all subscriptions and rules of the namespace. */
  readonly version: string;
}

/** The subscriptions of some events, and the rules and limits of the workflows that are named or that the events concern. */
export async function eventFactsRead(
  db: Db,
  namespaceId: number,
  events: readonly string[],
  workflows: readonly string[],
): Promise<EventFacts> {
  const isNamed = sql`event = any(${textArray(events)}::text[])`;
  const started = sql`${textArray(workflows)}::text[] || array(select definition ->> 'workflow' from subscription where ${isNamed})`;
  const [facts] = await db.query<EventFacts>(
    sql`
    with subscription as (select event, definition from baton.app_subscription where namespace_id = ${namespaceId}),
         rule as (select id, event, workflow, definition from baton.run_rule where namespace_id = ${namespaceId})
    select concat((select sum(hashtextextended(definition::text, 0)) from subscription), ' ',
                  (select sum(uuid_hash_extended(id, 0)) from rule)) as version,
           to_json(array(select definition from subscription where ${isNamed})) as subscriptions,
           to_json(array(
             select json_build_object('id', id, 'workflow', workflow, 'definition', definition)
               from rule
              where workflow = any(${started} || array(select workflow from rule where ${isNamed})))) as rules,
           to_json(array(
             select json_build_object('workflow', started.name, 'limit', latest.own)
               from unnest(${started}) as started(name)
              cross join lateral (select ${readableJson(sql`definition`)} -> 'limit' as own from baton.workflow
                                   where namespace_id = ${namespaceId} and workflow.name = started.name
                                   order by version desc limit 1) as latest
              where json_typeof(latest.own) = 'object')) as "runLimits"`,
    "event_facts_read",
  );
  assert(facts !== undefined, "a select without a table gives a row");
  return facts;
}

/** Those that an unfinished run has. */
export async function ruleKeysInUse<Key extends { readonly ruleId: string; readonly key: string }>(
  db: Db,
  keys: readonly Key[],
): Promise<readonly Key[]> {
  const rows = await db.query<{ place: number }>(
    sql`
    select place::integer
      from unnest(${uuidArray(keys.map(({ ruleId }) => ruleId))}::uuid[], ${textArray(keys.map(({ key }) => key))}::text[])
           with ordinality as given(rule_id, key, place)
     where exists (select from baton.run_subscription where rule_id = given.rule_id and key = given.key and not is_ended offset 0)`,
    "rule_keys_in_use",
  );
  const places = new Set(rows.map(({ place }) => place));
  return keys.filter((_, index) => places.has(index + 1));
}

/** @param addresses ids of runs or of their entries, and hashes of unique keys, which are longer */
export function reachedRunList(
  db: Db,
  namespaceId: number,
  addresses: readonly string[],
): Promise<readonly (ReachedRun & { readonly address: string })[]> {
  return db.query(
    sql`
    select address, run.id, run.workflow, ${readableJson(sql`run.state`)} ->> 'uniqueKey' as "uniqueKey",
           to_json(array(
             select json_build_array((select definition ->> 'runKey' from baton.run_rule where id = rule_id), key)
               from baton.run_subscription
              where run_id = run.id and key is not null)) as keys
      from unnest(${textArray(addresses)}::text[]) as address
     cross join lateral (
             select id, namespace_id, workflow, state
               from baton.run
              where id = case when length(address) > 36 then (select run_id from baton.run_key where key_hash = address)
                              else coalesce((select id from baton.outbox_alias where entry_id = address::uuid), address::uuid) end
             offset 0) as run
     where run.namespace_id = ${namespaceId}`,
    "reached_run_list",
  );
}
