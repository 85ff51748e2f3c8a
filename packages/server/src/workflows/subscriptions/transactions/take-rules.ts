/**
 * Gives the live runs of a function the event rules of newly deployed code. That code continues the runs, so it may wait for a signal that
 * only its own `signalOn` sends. With their old rules, the runs would wait for ever. A run also takes rules here when it was moved to
 * another pinned version, goes on after its end, or starts on a version that is not current. The runs of graphs keep the rules of their programs.
 *
 * `publishRules` records the rules and queues a sweep. `spreadRules` then changes the runs in batches, without waking them. An event
 * between the two is not lost: it stores a delivery with its key for each rule in use, and the run's batch finds that.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import type { Database, Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { targetOf } from "../../../engine/deployments/domain/manifest.ts";
import type { Labels } from "../../../engine/jobs/domain/worker-selector.ts";
import { withCodeVersions } from "../../../engine/jobs/domain/code-versions.ts";
import { shareList, type ShareRow } from "../../../engine/deployments/store/choice.ts";
import {
  declaredByVersion,
  declaredByWorkers,
} from "../../../engine/deployments/store/declared.ts";
import { markOf, versionOfRun } from "../../../engine/queues/domain/version-routing.ts";
import {
  lingeringRules,
  ruleId,
  rulesOf,
  rulesOfRun,
  keysOfRun,
  usableRule,
} from "../../definitions/domain/event-rules.ts";
import type { EventRule } from "../../definitions/domain/program.ts";
import { readDefinition } from "../../definitions/domain/read-definition.ts";
import { missedEventsQueue, eventNameLock } from "../store/missed-event.ts";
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

/** Keeps a batch short, because emits of the function's events wait until it commits. */
const BATCH_RUNS_MAX = 200;

/**
 * Records the rules and input templates of a function's current code, and queues a sweep if the rules have changed. Safe to repeat.
 *
 * @param afterNumber the last event before this version was saved
 * @returns whether live runs have to take the rules
 */
export async function publishRules(
  db: Db,
  name: store.FunctionName,
  { version, definition }: WorkflowRow,
  { afterNumber, templates }: { readonly afterNumber: number; readonly templates: Templates },
): Promise<boolean> {
  // No version of the function has ever had a rule, so no run has any to gain or lose.
  if ((await store.ruleEvents(db, name)).length === 0) return false;
  const before = await store.codeRulesFind(db, name);
  const displaced = await store.displacedRules(db, name);
  // An unchanged rule keeps the event from which it counts. A displaced rule that comes back counts from its displacement, so that runs
  // still get the events of that gap.
  const rules = rulesOf(definition).map(
    (rule) =>
      before?.rules.find((one) => idOf(name, one.rule) === idOf(name, rule)) ?? {
        rule,
        afterNumber: displaced.get(idOf(name, rule)) ?? afterNumber,
      },
  );
  // If versions were saved between the last published one and this one, runs may have started with their rules. Equal rules before and
  // after do not show that, and without a sweep those runs could wait for a signal that their own rules never send.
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

/** The rules that workers with these labels declare for a function: one list for each definition that they have. */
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
  return rulesIn(texts);
}

function rulesIn(declarations: readonly string[]): readonly (readonly EventRule[])[] {
  return declarations.flatMap((text) => {
    const given: unknown = Reflect.get(Object(readJson(text)), "definition");
    return given === undefined ? [] : [rulesOf(readDefinition(given).definition)];
  });
}

/** Gives one batch of queued runs the current rules, and queues the events that they have missed. @returns false if no run was queued */
export function spreadRules(
  db: Database,
  dependencies: RunDependencies,
  name: store.FunctionName,
): Promise<boolean> {
  return db.transaction(async (tx) => {
    // An emit takes this lock in shared mode, so it either commits before the search for missed events, or finds the new keys. The names
    // are locked before the runs, as in an emit, so that the two cannot deadlock.
    await eventNameLock(tx, name.namespaceId, await store.ruleEvents(tx, name));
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

/** Without `version`, no rules were ever published for the function. */
type Code = Omit<store.CodeRules, "version"> & { readonly version?: number };

/**
 * Locks runs, and gives each the rules of the code that continues it: the code version of its pin, or else the version to which it is
 * routed, or else the current code.
 *
 * @param options `isStart`: the runs are new, so those of the current code keep the rules of their programs
 */
export async function takeRules(
  tx: Transaction,
  dependencies: RunDependencies,
  name: store.FunctionName,
  changes: readonly store.RuleChange[],
  { isStart = false } = {},
): Promise<Taken> {
  const movedAfter = new Map(changes.map(({ runId, afterNumber }) => [runId, afterNumber]));
  const rows = await runLock(tx, [...movedAfter.keys()]);
  const changed: Pick<RunRow, "id" | "state">[] = [];
  const keys = [];
  // The choices come from the database. With a stale cache, the sweep of a rollback would take the rules away from the runs that are kept.
  const choices = await shareList(tx, name.namespaceId);
  const current = (await store.codeRulesFind(tx, name)) ?? { rules: [], templates: {} };
  const codeOf = async ({ state }: RunRow): Promise<Code | undefined> => {
    const pin = state.function?.pin?.version;
    if (pin !== undefined) return pinnedRules(tx, name, pin, current);
    for (const choice of choices) {
      const code = await routedRules(tx, name, { choice, shares: state.shares }, current);
      if (code !== undefined) return code;
    }
    return isStart ? undefined : current;
  };
  const alike = Map.groupBy(rows, ({ state }) =>
    JSON.stringify([state.function?.pin?.version, state.shares]),
  );
  for (const some of alike.values()) {
    const code = some[0] && (await codeOf(some[0]));
    for (const row of some) {
      const { id: runId, state } = row;
      const next = code && (await rulesFor(tx, dependencies, row, code));
      if (next === undefined) continue;
      changed.push({ id: runId, state: { ...state, taken: next.taken } });
      for (const one of next.keys)
        keys.push({
          ...one,
          runId,
          // For a run that was moved to another pin, the new rules count only from the move.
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

/** The rules and keys that one run gets from this code. @returns undefined if the run keeps what it has */
async function rulesFor(tx: Db, dependencies: RunDependencies, row: RunRow, code: Code) {
  const name = { namespaceId: row.namespace_id, workflow: row.workflow };
  const program = await dependencies.programs.get(tx, row.program_id);
  // A run on a later version than the code's has a definition that an operator has saved. Without this test, the code's rules would replace
  // that one's, and a `cancelOn` that the operator has added would not cancel the run.
  const isEdited =
    code.version === undefined
      ? rulesOfRun({}, program).length > 0
      : (row.workflow_version ?? Infinity) > code.version;
  if (program.isFunction !== true || isEdited) return undefined;
  const hadIds = rulesOfRun(row.state, program).map((rule) => idOf(name, rule));
  if (
    hadIds.length === code.rules.length &&
    code.rules.every(({ rule }) => hadIds.includes(idOf(name, rule)))
  )
    return undefined;
  const stored = await runInput(tx, row);
  const had = keysOfRun(row.state, program, stored);
  // If a template made the run's input from an event or a tick, the new code may have another template, and its `runKey` refers to the
  // fields of that one. So the input is made again with the new template, only to compute the keys.
  const mapping = currentMapping(row.state.mapping, stored);
  const fit = mapping && fitOf(mapping, code.templates[mapping.kind] ?? []);
  const text =
    mapping && typeof fit === "object"
      ? await dependencies
          .mapInput(tx, mapping, fit.text)
          .catch(ignoring("invalid_argument"))
          .catch(ignoring("payload_too_large"))
      : stored;
  // If the new code has no matching template, or it cannot be filled in, no key is computed from the stored input. There the same field
  // could name another order, and an event would cancel the wrong run. `usableRule` then keeps the run's earlier rule.
  const input = fit === "lacking" ? null : readJson(text ?? "null");
  const keys = code.rules.map(({ rule: wanted, afterNumber }) => {
    const { rule, key } = had[hadIds.indexOf(idOf(name, wanted))] ?? usableRule(wanted, had, input);
    const id = idOf(name, rule);
    return { rule, ruleId: id, key, afterNumber, isNew: !hadIds.includes(id) };
  });
  const mapped = mapping && { from: mapping.from, keys: keys.map(({ key }) => key ?? null) };
  return { keys, taken: { rules: keys.map(({ rule }) => rule), mapped } };
}

/**
 * The rules of the code version to which runs are pinned, as its workers declare them. @returns undefined if there are no such workers,
 * or they disagree
 */
async function pinnedRules(
  tx: Db,
  name: store.FunctionName,
  codeVersion: string,
  current: Code,
): Promise<Code | undefined> {
  const labels = withCodeVersions({}, { [name.workflow]: codeVersion });
  const lists = await rulesOfWorkers(tx, name, labels);
  const [rules] = lists;
  if (rules === undefined || new Set(lists.map((one) => JSON.stringify(one))).size > 1)
    return undefined;
  for (const rule of rules) await store.ruleEnsure(tx, name, rule);
  const templates: Templates = {};
  for (const kind of TRIGGER_KINDS)
    templates[kind] = storedTemplates(
      await declaredByWorkers(tx, { ...name, kind, target: targetOf(name) }, labels),
    );
  return { ...current, templates, rules: rules.map((rule) => ({ rule, afterNumber: 0 })) };
}

/**
 * The rules of a run that belongs to a canary, or to a version that was aborted or rolled back. They come from the stored manifest, so a
 * restart of that version's workers does not change them.
 *
 * @returns undefined if the run belongs to the application's current version, or if its version lacks the function
 */
async function routedRules(
  tx: Db,
  name: store.FunctionName,
  { choice, shares = {} }: { readonly choice: ShareRow; readonly shares: Labels | undefined },
  current: Code,
): Promise<Code | undefined> {
  const { source } = choice;
  const version = versionOfRun({ ...choice, share: choice }, markOf(shares, source));
  if (version === choice.current) return undefined;
  const declared = (kind: "workflow" | (typeof TRIGGER_KINDS)[number]) =>
    declaredByVersion(tx, { ...name, kind, target: targetOf(name) }, { source, version });
  const [own] = rulesIn(await declared("workflow"));
  if (own === undefined) return undefined;
  for (const rule of own) await store.ruleEnsure(tx, name, rule);
  const templates: Templates = {};
  for (const kind of TRIGGER_KINDS) templates[kind] = storedTemplates(await declared(kind));
  // A rule that this version only omits applies too, as in any rollout. Otherwise the run would get it as a lingering rule at the
  // promotion, and be cancelled by an event from days before.
  const inForce = current.rules.map(({ rule }) => rule);
  const rules = [...own, ...lingeringRules(inForce, own, [inForce])].map(
    (rule) =>
      current.rules.find((one) => idOf(name, one.rule) === idOf(name, rule)) ?? {
        rule,
        afterNumber: 0,
      },
  );
  return { ...current, templates, rules };
}

function idOf({ namespaceId, workflow }: store.FunctionName, rule: EventRule): string {
  return ruleId(namespaceId, workflow, rule);
}
