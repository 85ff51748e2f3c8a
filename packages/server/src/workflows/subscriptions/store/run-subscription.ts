/**
 * Statements about event rules (`baton.run_rule`) and subscriptions (`baton.run_subscription`). A subscription is the key that one run
 * has for one rule. An emit finds the runs to cancel or signal by rule and key.
 */
import { textArray, uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { ruleId, rulesOf } from "../../definitions/domain/event-rules.ts";
import type { EventRule } from "../../definitions/domain/program.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { WorkflowRow } from "../../definitions/store/workflow.ts";

/**
 * Stores the rules of a workflow's version.
 *
 * @param declared the rules that the caller has sent. The others were kept from an earlier version, and are marked as undeclared.
 */
export async function rulePut(
  tx: Db,
  namespaceId: number,
  { name, program_id: programId, definition }: WorkflowRow,
  declared: readonly EventRule[],
): Promise<void> {
  const declaredIds = declared.map((rule) => ruleId(namespaceId, name, rule));
  const rules = rulesOf(definition).map((rule) => ({ id: ruleId(namespaceId, name, rule), rule }));
  if (rules.length === 0) return;
  await tx.query(sql`
    insert into baton.run_rule as old (id, namespace_id, event, workflow, definition, program_ids, is_undeclared)
    select id, ${namespaceId}, rule ->> 'event', ${name}, rule, array[${programId}::integer], id <> all(${declaredIds}::uuid[])
      from json_to_recordset(${JSON.stringify(rules)}::json) as given(id uuid, rule json)
        on conflict (id) do update
       set is_undeclared = excluded.is_undeclared,
           program_ids = array_remove(old.program_ids, ${programId}::integer) || excluded.program_ids`);
}

type RunWithInput = Pick<RunRow, "id" | "namespace_id" | "program_id" | "workflow" | "state"> & {
  readonly input: string;
};

export function runInputList(tx: Db, ids: readonly string[]): Promise<readonly RunWithInput[]> {
  return tx.query(
    sql`select id, namespace_id, program_id, workflow, state, input from baton.run where id = any(${uuidArray(ids)}::uuid[])`,
    "run_input_list",
  );
}

export interface RunSubscription {
  readonly runId: string;
  readonly ruleId: string;
  readonly key: string | undefined;
}

/**
 * The condition that `key`, by which an event found a run under `rule`, is no longer the run's key. That happens when the run's input
 * changes. A buffered signal for order 7 must then not be read by a run that has moved on to order 8.
 *
 * A deployment may have replaced the rule, so all rules of the run with the same `runKey` template are compared. Rules with another
 * template are not: a run with one key for its order and another for its customer would otherwise never read its signals. For the same
 * reason, a compared rule without a key is ignored as long as `rule` itself still has this key.
 */
export function hasOtherKey(runId: Statement, rule: Statement, key: Statement): Statement {
  return sql`exists (select from baton.run_subscription as own
                      where own.run_id = ${runId} and own.key is distinct from ${key}
                        and (own.key is not null
                             or not exists (select from baton.run_subscription as same
                                             where same.run_id = own.run_id and same.rule_id = ${rule} and same.key = ${key}))
                        and (select count(distinct pair.definition ->> 'runKey') = 1 from baton.run_rule as pair where pair.id in (own.rule_id, ${rule}))
                     offset 0)`;
}

/**
 * Replaces all subscriptions of these runs. A new or changed key counts from the latest event on. An unchanged key keeps its
 * `after_number`, so the events that the run has missed under it can still be found.
 */
export async function runSubscriptionReplace(
  tx: Db,
  runIds: readonly string[],
  rows: readonly RunSubscription[],
): Promise<void> {
  await tx.query(
    sql`
    with given (run_id, rule_id, key) as (
      select unnest(${uuidArray(rows.map((row) => row.runId))}::uuid[]),
             unnest(${uuidArray(rows.map((row) => row.ruleId))}::uuid[]),
             unnest(${textArray(rows.map((row) => row.key))}::text[])
    ), dropped as (
      delete from baton.run_subscription
       where run_id = any(${uuidArray(runIds)}::uuid[]) and (run_id, rule_id) not in (select run_id, rule_id from given)
    )
    insert into baton.run_subscription as old (run_id, rule_id, key, after_number)
    select run_id, rule_id, key, (select coalesce(max(number), 0) from baton.app_event)
      from given
        on conflict (run_id, rule_id) do update
       set key = excluded.key, after_number = excluded.after_number
     where old.key is distinct from excluded.key`,
  );
}

export async function runSubscriptionSetEnded(
  tx: Db,
  runIds: readonly string[],
  isEnded: boolean,
): Promise<void> {
  await tx.query(
    sql`update baton.run_subscription set is_ended = ${isEnded} where run_id = any(${uuidArray(runIds)}::uuid[])`,
  );
}

export async function runSubscriptionDelete(tx: Db, runIds: readonly string[]): Promise<void> {
  await tx.query(
    sql`delete from baton.run_subscription where run_id = any(${uuidArray(runIds)}::uuid[])`,
  );
}

export interface RuleRow {
  readonly id: string;
  readonly workflow: string;
  readonly definition: EventRule;
}

export function runSubscriptionList(
  db: Db,
  runId: string,
): Promise<readonly (RuleRow & { readonly key: string | null })[]> {
  return db.query(sql`
    select id, workflow, definition, key
      from baton.run_subscription
      join baton.run_rule on id = rule_id
     where run_id = ${runId} and not is_ended
     order by event, id`);
}
