/**
 * The handler of the section `workflow` of manifests: saves each elected definition as the workflow's latest version.
 *
 * It also keeps app events correct across the change. Triggers must not start a version that does not understand their inputs, and live
 * runs must not miss an event while their rules (`cancelOn` and `signalOn`) change. See ../README.md.
 */
import { isPermitted } from "../../../base/scope.ts";
import { withRetry } from "../../../db/retry.ts";
import type { ManifestSection } from "../../../engine/deployments/dispatch/section.ts";
import {
  targetOf,
  type Named,
  type Manifest,
} from "../../../engine/deployments/domain/manifest.ts";
import type { EngineDependencies } from "../../../engine/context.ts";
import type { EventRule } from "../../definitions/domain/program.ts";
import { readDefinition as readShape } from "../../definitions/domain/read-definition.ts";
import { putWorkflow, storedBefore } from "../transactions/put-workflow.ts";
import { wakeForNewCode } from "../transactions/wake-for-code.ts";
import type { WorkflowContext, WorkflowDependencies } from "../../context.ts";
import {
  readUsable,
  ruleNeedsOf,
  type DeclaredWorkflow,
} from "../../definitions/operations/workflows.ts";
import { targetForget } from "../../../engine/deployments/store/override.ts";
import { workflowFind } from "../../definitions/store/workflow.ts";
import {
  lingeringRules,
  ruleId,
  rulesOf,
  withRules,
} from "../../definitions/domain/event-rules.ts";
import {
  publishRules,
  rulesOfWorkers,
  spreadRules,
} from "../../subscriptions/transactions/take-rules.ts";
import {
  lastEventNumber,
  ruledFunctions,
  ruleEnsure,
  rulesDisplace,
  ruleSweepQueue,
  type FunctionName,
} from "../../subscriptions/store/rule-change.ts";
import {
  storedTemplates,
  type Templates,
  TRIGGER_KINDS,
} from "../../../engine/deployments/domain/templates.ts";
import { shareList } from "../../../engine/deployments/store/choice.ts";
import { declaredIn } from "../../../engine/deployments/store/declared.ts";

/** How many batches of live runs get their new rules while the worker waits for its welcome. A loop updates the other runs. */
const INLINE_BATCHES_MAX = 3;

export function workflowSection(
  dependencies: EngineDependencies & WorkflowDependencies,
): ManifestSection<DeclaredWorkflow> {
  const { db, announce } = dependencies;
  return {
    operation: "workflowPut",
    permission: "workflows:change",
    alsoNeeds: (_scope, { definition }) => Promise.resolve(ruleNeedsOf(definition)),
    isStored: async ({ namespaceId }, { definition }) =>
      (await withRetry(db, () => storedBefore(db, namespaceId, definition))) !== undefined,
    check: async (scope, { definition }) =>
      void (await readUsable({ ...dependencies, ...scope }, definition)),
    write: async (scope, manifest, changes) => {
      const edited: Named[] = [];
      const unfinished: string[] = [];
      for (const { wanted, before, isRollback } of changes)
        for (const one of wanted) {
          const result = await withRetry(db, () =>
            save({ ...dependencies, ...scope }, manifest, one.definition, {
              isFirst: before === undefined,
              isRollback,
            }),
          );
          if (result === "edited") edited.push(one);
          // The target stays unfinished, so that it is saved again, without the lingering rules, when the old workers have left.
          if (result === "lingering") unfinished.push(one.target);
        }
      return { edited, unfinished };
    },
    connected: async (scope, declared) => {
      const { namespaceId } = scope;
      const { definition } = readShape(declared.definition);
      const { name, function: code } = definition;
      // An operator has deleted all versions. That does not last like an override, because this worker would have no workflow to run. So
      // what was in force is forgotten, and the election saves the definition again.
      if ((await withRetry(db, () => workflowFind(db, namespaceId, name))) === undefined) {
        await withRetry(db, () =>
          targetForget(db, scope, "workflow", targetOf({ workflow: name })),
        );
        await dependencies.manifests.settle(namespaceId);
      }
      if (code === undefined) return;
      await addUnsavedRules({ ...dependencies, ...scope }, name, rulesOf(definition));
      const rollout = { namespaceId, workflow: name, removedSteps: declared.removedSteps ?? [] };
      announce(await withRetry(db, () => wakeForNewCode(db, rollout)));
    },
  };
}

/**
 * Saves one elected definition. Safe to repeat.
 *
 * @returns `edited` if this is the workflow's first election, the definition is an earlier version, and a later version was left in place;
 *   `lingering` if the saved version still has rules that only older workers declare
 */
async function save(
  context: WorkflowContext,
  manifest: Manifest,
  { definition: given }: DeclaredWorkflow,
  { isFirst, isRollback }: { readonly isFirst: boolean; readonly isRollback: boolean },
): Promise<"saved" | "edited" | "lingering"> {
  const { db, namespaceId, caller } = context;
  const { definition } = await readUsable(context, given);
  // The present checks refuse the definition, but it is stored already, as from an earlier release. The stored versions stay.
  if (definition === undefined) return "saved";
  const name = { namespaceId, workflow: definition.name };
  const isFunction = definition.function !== undefined;
  // No manifest has been in force for this workflow, so no override protects an operator's edit. If the code's definition is an earlier
  // version, the latest one may be such an edit, and must not be replaced.
  const isNewOnly = isFirst && (await storedBefore(db, namespaceId, given)) !== undefined;
  const latest = await workflowFind(db, namespaceId, definition.name);
  const [inForce, declared] = [rulesOf(latest?.definition ?? definition), rulesOf(definition)];
  // A removed rule stays while old workers run the function, because their code may still wait for its signal. A graph needs no such delay:
  // the server runs it, and its runs keep their rules. In a rollback, a rule is displaced at once instead. If it lingered while the newer
  // worker drains, its later removal would count as deliberate, and the events during that worker's restart would be lost.
  const lingering =
    isFunction && !isRollback && inForce.length > 0
      ? lingeringRules(inForce, declared, await rulesOfWorkers(db, name))
      : [];
  const whole =
    lingering.length === 0 ? definition : withRules(definition, [...declared, ...lingering]);
  // This is read before the save. A live run gets a new rule some time after the save, and then catches up on the events after this number.
  const afterNumber = declared.length + inForce.length === 0 ? 0 : await lastEventNumber(db);
  // A worker that may not change app events can still deploy the workflow. The stored rules that its code lacks then stay.
  const keepsRules = !isPermitted(caller, "app_events:change");
  if (isFunction && isRollback && !keepsRules) {
    const idsOf = (rules: readonly EventRule[]): Set<string> =>
      new Set(rules.map((rule) => ruleId(namespaceId, definition.name, rule)));
    // The older code may be in force only while a newer worker restarts. Events keep recording their keys for a displaced rule, so its runs
    // get them when the rule returns. This comes before the save, or an event in between would be lost to those runs.
    await rulesDisplace(db, [...idsOf(inForce).difference(idsOf(rulesOf(whole)))], afterNumber);
  }
  const templates = await templatesOf(context, manifest, definition.name);
  const bind = async (version?: number): Promise<void> => {
    for (const kind of TRIGGER_KINDS)
      if (templates[kind])
        await context.manifests.handlers[kind]?.bindVersion?.(context, manifest, templates[kind], {
          ...name,
          version,
        });
  };
  // Triggers are written after the workflow. Until then, those with old templates must keep starting the old version. After the save, the
  // triggers that fit the new version are unbound. See `bindVersion` in engine/deployments/dispatch/section.ts.
  if (latest) await bind(latest.version);
  const { workflow, isNew } = await putWorkflow(db, context, whole, { isNewOnly, keepsRules });
  await bind();
  // The later version was left in place. `edited` makes the caller record it as an operator's override. Otherwise the workflow would count
  // as following the code, and nothing would protect or report the edit.
  if (isNewOnly && !isNew && JSON.stringify(workflow.definition) !== JSON.stringify(whole))
    return "edited";
  if (
    isFunction &&
    !keepsRules &&
    (await publishRules(db, name, workflow, { afterNumber, templates }))
  )
    await spreadFirst(context, name);
  return lingering.length > 0 ? "lingering" : "saved";
}

/**
 * The manifest's templates for a workflow. A kind is absent if the manifest has no say in that section, so those triggers are left alone.
 */
async function templatesOf(
  { db, namespaceId }: WorkflowContext,
  { id, parts: sections }: Manifest,
  workflow: string,
): Promise<Templates> {
  const templates: Templates = {};
  for (const kind of TRIGGER_KINDS.filter((one) => sections.includes(one)))
    templates[kind] = storedTemplates(
      await declaredIn(db, { namespaceId, kind, target: targetOf({ workflow }) }, id),
    );
  return templates;
}

/**
 * Gives live runs the rules of their code after an operator has chosen a version. That can move runs to the current version although no
 * definition changes, and they would keep the rules of the version that they have left.
 */
export async function sweepRules(context: WorkflowContext): Promise<void> {
  const { db, namespaceId } = context;
  for (const name of await withRetry(db, () => ruledFunctions(db, namespaceId))) {
    await withRetry(db, () => ruleSweepQueue(db, name));
    await spreadFirst(context, name);
  }
}

/** No election saves a canary's definition, so nothing else would give the rules that its new code adds to the runs that it already has. */
async function addUnsavedRules(
  context: WorkflowContext,
  workflow: string,
  rules: readonly EventRule[],
): Promise<void> {
  const { db, namespaceId } = context;
  const name = { namespaceId, workflow };
  // Only an optimisation: without a chosen version, the election saves the newest code.
  if (rules.length === 0 || (await withRetry(db, () => shareList(db, namespaceId))).length === 0)
    return;
  const isNew = await withRetry(db, () =>
    db.transaction(async (tx) => {
      const added = await Array.fromAsync(rules, (rule) => ruleEnsure(tx, name, rule));
      if (added.includes(true)) await ruleSweepQueue(tx, name);
      return added.includes(true);
    }),
  );
  if (isNew) await spreadFirst(context, name);
}

/** Gives the first batches of live runs their new rules, and wakes the loop for the rest. */
async function spreadFirst({ db, runs }: WorkflowContext, name: FunctionName): Promise<void> {
  // A bad run must not fail the deployment. The loop meets it again, and reports it.
  for (let count = 0; count < INLINE_BATCHES_MAX; count += 1)
    if (!(await spreadRules(db, runs, name).catch(() => false))) break;
  runs.wakeDeliveries();
}
