/** The workflows of manifests. */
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
  rulesDisplace,
  type FunctionName,
} from "../../subscriptions/store/rule-change.ts";
import {
  storedTemplates,
  type Templates,
  TRIGGER_KINDS,
} from "../../../engine/deployments/domain/templates.ts";
import { declaredIn } from "../../../engine/deployments/store/declared.ts";

/** Of runs that take new rules while the worker waits for its welcome. A loop does the others. */
const INLINE_BATCHES_MAX = 3;

export function workflowSection(
  dependencies: EngineDependencies & WorkflowDependencies,
): ManifestSection<DeclaredWorkflow> {
  const { db, announce } = dependencies;
  return {
    operation: "workflowPut",
    permission: "workflows:change",
    alsoNeeds: (_scope, { definition }) => Promise.resolve(ruleNeedsOf(definition)),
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
          if (result === "lingering") unfinished.push(one.target);
        }
      return { edited, unfinished };
    },
    connected: async (scope, declared) => {
      const { namespaceId } = scope;
      const { name, function: code } = readShape(declared.definition).definition;
      // Deleting all versions is no override: the worker's code would have nothing to run.
      if ((await withRetry(db, () => workflowFind(db, namespaceId, name))) === undefined) {
        await withRetry(db, () =>
          targetForget(db, scope, "workflow", targetOf({ workflow: name })),
        );
        await dependencies.manifests.settle(namespaceId);
      }
      if (code === undefined) return;
      const rollout = { namespaceId, workflow: name, removedSteps: declared.removedSteps ?? [] };
      announce(await withRetry(db, () => wakeForNewCode(db, rollout)));
    },
  };
}

/** @returns `edited` if it leaves a version that was saved after this definition, before any manifest had the workflow */
async function save(
  context: WorkflowContext,
  manifest: Manifest,
  { definition: given }: DeclaredWorkflow,
  { isFirst, isRollback }: { readonly isFirst: boolean; readonly isRollback: boolean },
): Promise<"saved" | "edited" | "lingering"> {
  const { db, namespaceId, caller } = context;
  const { definition } = await readUsable(context, given);
  if (definition === undefined) return "saved";
  const name = { namespaceId, workflow: definition.name };
  const isFunction = definition.function !== undefined;
  const isNewOnly = isFirst && (await storedBefore(db, namespaceId, given)) !== undefined;
  const latest = await workflowFind(db, namespaceId, definition.name);
  const [inForce, declared] = [rulesOf(latest?.definition ?? definition), rulesOf(definition)];
  // Old workers still run the function, and may wait for a signal. No worker runs a graph.
  const lingering =
    isFunction && inForce.length > 0
      ? lingeringRules(inForce, declared, await rulesOfWorkers(db, name))
      : [];
  const whole =
    lingering.length === 0 ? definition : withRules(definition, [...declared, ...lingering]);
  const afterNumber = declared.length + inForce.length === 0 ? 0 : await lastEventNumber(db);
  const keepsRules = !isPermitted(caller, "app_events:change");
  if (isFunction && isRollback && !keepsRules) {
    const idsOf = (rules: readonly EventRule[]): Set<string> =>
      new Set(rules.map((rule) => ruleId(namespaceId, definition.name, rule)));
    // Before the rules end, so that no event passes without leaving its key.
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
  if (latest) await bind(latest.version);
  const { workflow, isNew } = await putWorkflow(db, context, whole, { isNewOnly, keepsRules });
  await bind();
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

async function templatesOf(
  { db, namespaceId }: WorkflowContext,
  { id, parts }: Manifest,
  workflow: string,
): Promise<Templates> {
  const templates: Templates = {};
  for (const kind of TRIGGER_KINDS.filter((one) => parts.includes(one)))
    templates[kind] = storedTemplates(
      await declaredIn(db, { namespaceId, kind, target: targetOf({ workflow }) }, id),
    );
  return templates;
}

async function spreadFirst({ db, runs }: WorkflowContext, name: FunctionName): Promise<void> {
  // A bad run must not fail the deployment. The loop meets it again, and reports it.
  for (let count = 0; count < INLINE_BATCHES_MAX; count += 1)
    if (!(await spreadRules(db, runs, name).catch(() => false))) break;
  runs.wakeDeliveries();
}
