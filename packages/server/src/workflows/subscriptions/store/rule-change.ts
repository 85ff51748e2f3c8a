/**
 * Statements that bring the event rules of newly deployed code to the live runs of a function. `baton.function_rules` has the rules of
 * the current code. `baton.rule_change` is the queue of runs that must still take them: a row names one run, or is the cursor of a sweep
 * over all runs of the function. transactions/take-rules.ts works the queue off.
 */
import { isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { bigintArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { ruleId } from "../../definitions/domain/event-rules.ts";
import type { EventRule } from "../../definitions/domain/program.ts";
import { RESTART_MS_MAX } from "../../../engine/deployments/domain/manifest.ts";
import type { Templates } from "../../../engine/deployments/domain/templates.ts";

/** A sweep reads the runs of all workflows of a namespace in the order of their ids. This bounds how many one statement reads. */
const SCANNED_MAX = 10_000;
const BEFORE_ALL = "00000000-0000-0000-0000-000000000000";

export interface FunctionName {
  readonly namespaceId: number;
  readonly workflow: string;
}

export interface DatedRule {
  readonly rule: EventRule;
  /** The number of the last event before the code had this rule. Only later events reach a run under it. */
  readonly afterNumber: number;
}

export interface CodeRules {
  readonly version: number;
  readonly rules: readonly DatedRule[];
  readonly templates: Templates;
}

function isOf({ namespaceId, workflow }: FunctionName): Statement {
  return sql`namespace_id = ${namespaceId} and workflow = ${workflow}`;
}

export async function lastEventNumber(db: Db): Promise<number> {
  const [row] = await db.query<{ number: number | null }>(
    sql`select max(number) as number from baton.app_event`,
  );
  return row?.number ?? 0;
}

/** The names of the events for which any version of a function has had a rule. */
export async function ruleEvents(db: Db, name: FunctionName): Promise<readonly string[]> {
  const rows = await db.query<{ event: string }>(
    sql`select distinct event from baton.run_rule where ${isOf(name)}`,
  );
  return rows.map(({ event }) => event);
}

/**
 * Stores a rule unless it exists. The definition of a canary or of a pinned run's code may never have been saved, and an emit finds only
 * stored rules. @returns whether the rule is new
 */
export async function ruleEnsure(
  tx: Db,
  { namespaceId, workflow }: FunctionName,
  rule: EventRule,
): Promise<boolean> {
  const rows = await tx.query(sql`
    insert into baton.run_rule (id, namespace_id, event, workflow, definition, program_ids)
    values (${ruleId(namespaceId, workflow, rule)}, ${namespaceId}, ${rule.event}, ${workflow}, ${JSON.stringify(rule)}, '{}')
        on conflict do nothing
    returning id`);
  return rows.length > 0;
}

/**
 * The condition that a row of `baton.run_rule` may be a canary's. Events store their keys for it although no run has it yet. Otherwise the
 * canary's first run would miss a cancel that has overtaken its start in an outbox.
 */
export const mayBeOfCanary: Statement = sql`(program_ids = '{}' and exists (
  select from baton.manifest_choice as choice where choice.namespace_id = run_rule.namespace_id and share_version is not null))`;

/**
 * The condition that a row of `baton.run_rule` is displaced: older code without the rule has recently come into force. The newer worker
 * may only be restarting, so events keep storing their keys for the rule. Otherwise a cancel during that restart would be lost.
 */
export const isDisplaced: Statement = sql`(displaced_at > baton.clock() - ${RESTART_MS_MAX}::integer * interval '1 ms') is true`;

/** Marks rules as displaced, because older code that lacks them comes into force. @param afterNumber the last event before that */
export async function rulesDisplace(
  db: Db,
  ids: readonly string[],
  afterNumber: number,
): Promise<void> {
  if (ids.length === 0) return;
  await db.query(sql`
    update baton.run_rule set displaced_at = baton.clock(), displaced_after = ${afterNumber} where id = any(${uuidArray(ids)}::uuid[])`);
}

/** By the id of each displaced rule, the last event before its gap. */
export async function displacedRules(
  db: Db,
  name: FunctionName,
): Promise<ReadonlyMap<string, number>> {
  const rows = await db.query<{ id: string; number: number }>(
    sql`select id, displaced_after as number from baton.run_rule where ${isOf(name)} and ${isDisplaced}`,
  );
  return new Map(rows.map(({ id, number }) => [id, number]));
}

/** Removes the mark of {@link rulesDisplace} from rules that are in force again. */
export async function rulesRestore(db: Db, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;
  await db.query(
    sql`update baton.run_rule set displaced_at = null where id = any(${uuidArray(ids)}::uuid[])`,
  );
}

export async function codeRulesFind(db: Db, name: FunctionName): Promise<CodeRules | undefined> {
  const [row] = await db.query<CodeRules>(
    sql`select version, rules, templates from baton.function_rules where ${isOf(name)}`,
  );
  return row;
}

/**
 * Stores the rules of a function's current code, and for a change queues a sweep over its live runs.
 *
 * The trigger `note_rules` takes the same advisory lock in shared mode whenever a run is inserted or revived. So either the sweep finds
 * such a run, or the trigger sees the new rules and queues the run itself. Without the lock, a run could keep its old rules.
 *
 * @param isChange whether live runs can have other rules than these
 */
export async function codeRulesPut(
  db: Db,
  { namespaceId, workflow }: FunctionName,
  { version, rules, templates }: CodeRules,
  isChange: boolean,
): Promise<void> {
  await db.query(sql`
    with put as (
      insert into baton.function_rules (namespace_id, workflow, version, rules, templates)
      values (${namespaceId}, ${workflow}, ${version}, ${JSON.stringify(rules)}, ${JSON.stringify(templates)})
          on conflict (namespace_id, workflow) do update set version = excluded.version, rules = excluded.rules, templates = excluded.templates
    ), noted as (
      insert into baton.rule_change (namespace_id, workflow, after_id)
      select ${namespaceId}, ${workflow}, ${BEFORE_ALL} where ${isChange}
    )
    select pg_advisory_xact_lock(hashtextextended('*rules ' || ${workflow}, ${namespaceId})) where ${isChange}`);
}

/** The functions whose runs can have rules: those with published rules, and those with a rule from {@link ruleEnsure}. */
export function ruledFunctions(db: Db, namespaceId: number): Promise<readonly FunctionName[]> {
  return db.query(sql`
    select namespace_id as "namespaceId", workflow from baton.function_rules where namespace_id = ${namespaceId}
     union
    select namespace_id, workflow from baton.run_rule where namespace_id = ${namespaceId} and program_ids = '{}'`);
}

/** Queues a sweep over the live runs of a function. It takes the lock of {@link codeRulesPut}, so the sweep finds a run that is just starting. */
export async function ruleSweepQueue(
  db: Db,
  { namespaceId, workflow }: FunctionName,
): Promise<void> {
  await db.query(sql`
    with noted as (insert into baton.rule_change (namespace_id, workflow, after_id) values (${namespaceId}, ${workflow}, ${BEFORE_ALL}))
    select pg_advisory_xact_lock(hashtextextended('*rules ' || ${workflow}, ${namespaceId}))`);
}

export function ruleChangeNext(
  db: Db,
  most: number,
  among: Among,
): Promise<readonly (DueItem & FunctionName)[]> {
  const id = sql`(namespace_id || '/' || workflow)`;
  return db.query(
    sql`
    select ${id} as id, namespace_id, namespace_id as "namespaceId", workflow, 0 as due_in_ms
      from baton.rule_change
     where ${isAmong(id, among)}
     order by number
     limit ${most}`,
    "rule_change_next",
  );
}

export interface RuleChange {
  readonly runId: string;
  readonly afterNumber: number;
}

/**
 * Removes up to `most` rows of a function from the queue, and returns the runs that must take its rules: those that the rows name, and up
 * to `most` more if a row is a sweep. An unfinished sweep is queued again at the end, with its cursor. Sweeps leave out pinned runs,
 * which follow the code version of their pin.
 *
 * @returns undefined if the queue had no row of the function
 */
export async function ruleChangeTake(
  tx: Db,
  name: FunctionName,
  most: number,
): Promise<readonly RuleChange[] | undefined> {
  const rows = await tx.query<{
    runId: string | null;
    afterId: string | null;
    afterNumber: number;
  }>(sql`
    delete from baton.rule_change
     where number = any(array(select number from baton.rule_change where ${isOf(name)} order by number limit ${most}))
    returning run_id as "runId", after_id as "afterId", after_number as "afterNumber"`);
  if (rows.length === 0) return undefined;
  const single = rows.flatMap(({ runId, afterNumber }) =>
    runId === null ? [] : { runId, afterNumber },
  );
  // Several sweeps merge into one that goes on from the lowest cursor, so that it misses no run.
  const [afterId] = rows.flatMap((row) => row.afterId ?? []).sort();
  if (afterId === undefined) return single;
  // The sweep goes on after the last run of a full batch. If the batch is not full but the scan was, it goes on after the last scanned run.
  // Without that second cursor, 10,000 runs of other workflows would end the sweep, and the later runs of this function would keep their
  // old rules.
  const swept = await tx.query<RuleChange>(sql`
    with scanned as materialized (
      select id, workflow, pinned_version from baton.run
       where namespace_id = ${name.namespaceId} and id > ${afterId}
       order by id
       limit ${SCANNED_MAX}
    ), own as materialized (
      select id from scanned where workflow = ${name.workflow} and pinned_version is null limit ${most}
    ), rest as (
      insert into baton.rule_change (namespace_id, workflow, after_id)
      select ${name.namespaceId}, ${name.workflow}, id
        from coalesce((select id from own offset ${most - 1}), (select id from scanned offset ${SCANNED_MAX - 1})) as id
       where id is not null
    )
    select id as "runId", 0 as "afterNumber" from own`);
  return [...swept, ...single];
}

/** Writes the states of locked runs. Their histories have nothing new, so they keep their revisions. */
export async function runStatesSet(
  tx: Db,
  runs: readonly { readonly id: string; readonly state: object }[],
): Promise<void> {
  const ids = uuidArray(runs.map(({ id }) => id));
  await tx.query(sql`
    update baton.run set state = given.state::json
      from unnest(${ids}::uuid[], ${textArray(runs.map(({ state }) => JSON.stringify(state)))}::text[]) as given(id, state)
     where run.id = any(${ids}::uuid[]) and run.id = given.id`);
}

/**
 * Lets new subscriptions count from the moment when the code got their rule, not from the batch that stored them. Otherwise an event
 * between a deployment and a run's batch would be lost. Events from before the run's start never count.
 *
 * @returns the runs that may have missed events
 */
export async function runSubscriptionBackdate(
  tx: Db,
  keys: readonly (RuleChange & { readonly ruleId: string })[],
): Promise<readonly string[]> {
  const ids = uuidArray(keys.map(({ runId }) => runId));
  const rows = await tx.query<{ run_id: string }>(sql`
    with dated as (
      update baton.run_subscription as own
         set after_number = greatest(given.number, (
               select number from baton.app_event
                where at <= (select created_at from baton.run where id = own.run_id)
                order by at desc, number desc
                limit 1))
        from unnest(${ids}::uuid[], ${uuidArray(keys.map((one) => one.ruleId))}::uuid[],
                    ${bigintArray(keys.map((one) => one.afterNumber))}::bigint[]) as given(run_id, rule_id, number)
       where own.run_id = any(${ids}::uuid[]) and (own.run_id, own.rule_id) = (given.run_id, given.rule_id)
      returning own.run_id, own.rule_id, key, after_number
    )
    select distinct run_id from dated
     where exists (select from baton.app_delivery as sent
                    where subscription_id = rule_id and sent.key = dated.key and event_number > after_number offset 0)`);
  return rows.map((row) => row.run_id);
}
