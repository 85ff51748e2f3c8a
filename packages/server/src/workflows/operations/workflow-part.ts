/** The workflows of manifests. */
import { isPermitted, type Scope } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import type { ManifestPart } from "../../engine/dispatch/manifests/part.ts";
import { targetOf, type Named } from "../../engine/domain/manifests/manifest.ts";
import type { EngineParts } from "../../engine/operations/context.ts";
import { readDefinition as readShape } from "../domain/read-definition.ts";
import { putWorkflow, storedBefore } from "../transactions/put-workflow.ts";
import { wakeForNewCode } from "../transactions/wake-for-code.ts";
import type { WorkflowParts } from "./context.ts";
import { readUsable, ruleNeedsOf, type DeclaredWorkflow } from "./workflows.ts";
import { targetForget } from "../../engine/store/manifests/override.ts";
import { workflowFind } from "../store/workflow.ts";

export function workflowPart(parts: EngineParts & WorkflowParts): ManifestPart<DeclaredWorkflow> {
  const { db, announce } = parts;
  /** @returns false if it leaves a version that was saved after this definition, before any manifest had the workflow */
  const save = async (
    scope: Scope,
    { definition: given }: DeclaredWorkflow,
    isFirst: boolean,
  ): Promise<boolean> => {
    const { definition } = await readUsable({ ...parts, ...scope }, given);
    if (definition === undefined) return true;
    const isNewOnly =
      isFirst &&
      (await withRetry(db, () => storedBefore(db, scope.namespaceId, given))) !== undefined;
    const { workflow, isNew } = await withRetry(db, () =>
      putWorkflow(db, scope, definition, {
        isNewOnly,
        keepsRules: !isPermitted(scope.caller, "app_events:change"),
      }),
    );
    return (
      !isNewOnly || isNew || JSON.stringify(workflow.definition) === JSON.stringify(definition)
    );
  };
  return {
    operation: "workflowPut",
    permission: "workflows:change",
    alsoNeeds: (_scope, { definition }) => Promise.resolve(ruleNeedsOf(definition)),
    check: async (scope, { definition }) =>
      void (await readUsable({ ...parts, ...scope }, definition)),
    write: async (scope, _manifest, changes) => {
      const edited: Named[] = [];
      for (const { wanted, before } of changes)
        for (const one of wanted)
          if (!(await save(scope, one.definition, before === undefined))) edited.push(one);
      return { edited };
    },
    connected: async (scope, declared) => {
      const { namespaceId } = scope;
      const { name, function: code } = readShape(declared.definition).definition;
      // Deleting all versions is no override: the worker's code would have nothing to run.
      if ((await withRetry(db, () => workflowFind(db, namespaceId, name))) === undefined) {
        await withRetry(db, () =>
          targetForget(db, scope, "workflow", targetOf({ workflow: name })),
        );
        await parts.manifests.settle(namespaceId);
      }
      if (code === undefined) return;
      const rollout = { namespaceId, workflow: name, removedSteps: declared.removedSteps ?? [] };
      announce(await withRetry(db, () => wakeForNewCode(db, rollout)));
    },
  };
}
