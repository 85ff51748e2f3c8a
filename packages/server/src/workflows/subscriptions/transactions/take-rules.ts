/**
 * Gives the live runs of a function the `cancelOn` and `signalOn` of the code that continues them, in batches and without waking them.
 * An event leaves a delivery with its key for each rule in use, so a run finds those that came before its batch.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import type { Database, Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { targetOf } from "../../../engine/deployments/domain/manifest.ts";
import type { Labels } from "../../../engine/jobs/domain/worker-selector.ts";
import { withCodeVersions } from "../../../engine/jobs/domain/code-versions.ts";
import { declaredByWorkers } from "../../../engine/deployments/store/declared.ts";
import {
  ruleId,
  rulesOf,
  rulesOfRun,
  keysOfRun,
  usableRule,
} from "../../definitions/domain/event-rules.ts";
import type { EventRule } from "../../definitions/domain/program.ts";
import { readDefinition } from "../../definitions/domain/read-definition.ts";
import { missedEventsQueue, nameLock } from "../store/missed-event.ts";
import * as store from "../store/rule-change.ts";
import { runSubscriptionReplace } from "../store/run-subscription.ts";
import { runInput, runLock, type RunRow } from "../../runs/store/run.ts";
import type { WorkflowRow } from "../../definitions/store/workflow.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import {
  currentMapping,
  fitOf,
  storedTemplates,
  TRIGGER_KINDS,
  type Templates,
} from "../../../engine/deployments/domain/templates.ts";
import { ignoring } from "../../../base/errors.ts";

/** The emits of their events wait for a batch. */
const BATCH_RUNS_MAX = 200;

/** Safe to repeat. @param afterNumber the last event before this version was saved @returns whether runs have to take them */
export async function publishRules(
  db: Db,
  name: store.FunctionName,
  { version, definition }: WorkflowRow,
  { afterNumber, templates }: { readonly afterNumber: number; readonly templates: Templates },
): Promise<boolean> {
  if ((await store.ruleEvents(db, name)).length === 0) return false;
  const before = await store.codeRulesFind(db, name);
  const displaced = await store.displacedRules(db, name);
  const rules = rulesOf(definition).map(
    (rule) =>
      before?.rules.find((one) => idOf(name, one.rule) === idOf(name, rule)) ?? {
        rule,
        afterNumber: displaced.get(idOf(name, rule)) ?? afterNumber,
      },
  );
  // A version between the two can have had any rules.
  const isChange =
    before === undefined ||
    version > before.version + 1 ||
    JSON.stringify(rules) !== JSON.stringify(before.rules);
  await store.codeRulesPut(db, name, { version, rules, templates }, isChange);
  await store.rulesRestore(
    db,
    rules.map(({ rule }) => idOf(name, rule)).filter((id) => displaced.has(id)),
  );
  return isChange;
}

/** One list for each definition that workers with these labels have. */
export async function rulesOfWorkers(
  db: Db,
  { namespaceId, workflow }: store.FunctionName,
  labels?: Labels,
): Promise<readonly (readonly EventRule[])[]> {
  const texts = await declaredByWorkers(
    db,
    { namespaceId, kind: "workflow", target: targetOf({ workflow }) },
    labels,
  );
  return texts.flatMap((text) => {
    const given: unknown = Reflect.get(Object(readJson(text)), "definition");
    return given === undefined ? [] : [rulesOf(readDefinition(given).definition)];
  });
}

/** One batch. @returns false if nothing was left */
export function spreadRules(
  db: Database,
  dependencies: RunDependencies,
  name: store.FunctionName,
): Promise<boolean> {
  return db.transaction(async (tx) => {
    // An emit shares this lock, so it either commits before the search, or finds the new keys. It too locks runs afterwards.
    await nameLock(tx, name.namespaceId, await store.ruleEvents(tx, name));
    const changes = await store.ruleChangeTake(tx, name, BATCH_RUNS_MAX);
    if (changes === undefined) return false;
    for (const [runId, ruleIds] of (await takeRules(tx, dependencies, name, changes)).missed)
      if (await missedEventsQueue(tx, runId, ruleIds)) tx.onCommit(dependencies.wakeDeliveries);
    return true;
  });
}

interface Taken {
  /** The runs whose rules have changed. */
  readonly changed: readonly Pick<RunRow, "id" | "state">[];
  /** By run, the new rules under which it may have missed events. */
  readonly missed: ReadonlyMap<string, readonly string[]>;
}

export async function takeRules(
  tx: Transaction,
  dependencies: RunDependencies,
  name: store.FunctionName,
  changes: readonly store.RuleChange[],
): Promise<Taken> {
  const movedAfter = new Map(changes.map(({ runId, afterNumber }) => [runId, afterNumber]));
  const rows = await runLock(tx, [...movedAfter.keys()]);
  const changed: Pick<RunRow, "id" | "state">[] = [];
  const keys = [];
  for (const [pin, some] of Map.groupBy(rows, ({ state }) => state.function?.pin?.version)) {
    const code = await (pin === undefined
      ? store.codeRulesFind(tx, name)
      : pinnedRules(tx, name, pin));
    for (const row of some) {
      const { id: runId, state } = row;
      const next = code && (await rulesFor(tx, dependencies, row, code));
      if (next === undefined) continue;
      changed.push({ id: runId, state: { ...state, taken: next.taken } });
      for (const one of next.keys)
        keys.push({
          ...one,
          runId,
          afterNumber: Math.max(one.afterNumber, movedAfter.get(runId) ?? 0),
        });
    }
  }
  if (changed.length === 0) return { changed, missed: new Map() };
  await store.runStatesSet(tx, changed);
  await runSubscriptionReplace(
    tx,
    changed.map(({ id }) => id),
    keys,
  );
  const added = keys.filter(({ isNew }) => isNew);
  const missed = (await store.runSubscriptionBackdate(tx, added)).map(
    (id) => [id, added.filter(({ runId }) => runId === id).map((one) => one.ruleId)] as const,
  );
  return { changed, missed: new Map(missed) };
}

/** @returns undefined if the run keeps what it has */
async function rulesFor(tx: Db, dependencies: RunDependencies, row: RunRow, code: store.CodeRules) {
  const name = { namespaceId: row.namespace_id, workflow: row.workflow };
  const program = await dependencies.programs.get(tx, row.program_id);
  // A later version is an operator's.
  if (program.isFunction !== true || (row.workflow_version ?? Infinity) > code.version)
    return undefined;
  const hadIds = rulesOfRun(row.state, program).map((rule) => idOf(name, rule));
  if (
    hadIds.length === code.rules.length &&
    code.rules.every(({ rule }) => hadIds.includes(idOf(name, rule)))
  )
    return undefined;
  const stored = await runInput(tx, row);
  const had = keysOfRun(row.state, program, stored);
  const mapping = currentMapping(row.state.mapping, stored);
  const fit = mapping && fitOf(mapping, code.templates[mapping.kind] ?? []);
  const text =
    mapping && typeof fit === "object"
      ? await dependencies
          .mapInput(tx, mapping, fit.text)
          .catch(ignoring("invalid_argument"))
          .catch(ignoring("payload_too_large"))
      : stored;
  // In the input of another template, the same field can name another order.
  const input = fit === "lacking" ? null : readJson(text ?? "null");
  const keys = code.rules.map(({ rule: wanted, afterNumber }) => {
    const { rule, key } = had[hadIds.indexOf(idOf(name, wanted))] ?? usableRule(wanted, had, input);
    const id = idOf(name, rule);
    return { rule, ruleId: id, key, afterNumber, isNew: !hadIds.includes(id) };
  });
  const mapped = mapping && { from: mapping.from, keys: keys.map(({ key }) => key ?? null) };
  return { keys, taken: { rules: keys.map(({ rule }) => rule), mapped } };
}

/** @returns undefined unless the workers of that code version agree */
async function pinnedRules(
  tx: Db,
  name: store.FunctionName,
  codeVersion: string,
): Promise<store.CodeRules | undefined> {
  const labels = withCodeVersions({}, { [name.workflow]: codeVersion });
  const lists = await rulesOfWorkers(tx, name, labels);
  const [rules] = lists;
  if (rules === undefined || new Set(lists.map((one) => JSON.stringify(one))).size > 1)
    return undefined;
  for (const rule of rules) await store.ruleEnsure(tx, name, rule);
  const { version = 0 } = (await store.codeRulesFind(tx, name)) ?? {};
  const templates: Templates = {};
  for (const kind of TRIGGER_KINDS)
    templates[kind] = storedTemplates(
      await declaredByWorkers(tx, { ...name, kind, target: targetOf(name) }, labels),
    );
  return { version, templates, rules: rules.map((rule) => ({ rule, afterNumber: 0 })) };
}

function idOf({ namespaceId, workflow }: store.FunctionName, rule: EventRule): string {
  return ruleId(namespaceId, workflow, rule);
}
