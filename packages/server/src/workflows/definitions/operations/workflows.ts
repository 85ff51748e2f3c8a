/**
 * Operations that save, check, show and delete the versions of workflows. The transactions that change versions are in the feature
 * `deployments`.
 */
import { isJsonObject } from "../../../base/json/exact-json.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../../base/limits.ts";
import { checkWorkName } from "../../../base/names.ts";
import { DEFINES, IN_NAMESPACE, itself, itsName, operation } from "../../../base/operation.ts";
import { checkLimit, page, positionOf, type PageOptions } from "../../../base/pages.ts";
import type { Precondition } from "../../../base/precondition.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import { checkWorkflow } from "../domain/check-workflow.ts";
import { compileWorkflow } from "../domain/compile-workflow.ts";
import type { WorkflowDefinition } from "../domain/definition.ts";
import { initialState } from "../../runs/domain/run-state.ts";
import type { WorkflowDetails, WorkflowView } from "../../runs/domain/run-view.ts";
import { NO_HISTORY, viewSteps } from "../../graphs/domain/view-steps.ts";
import {
  workflowDelete,
  workflowFind,
  workflowList,
  workflowVersionList,
  workflowVersionNumbers,
  type WorkflowRow,
} from "../store/workflow.ts";
import { changeVersions } from "../../deployments/transactions/change-versions.ts";
import { putWorkflow, storedBefore } from "../../deployments/transactions/put-workflow.ts";
import { wakeForNewCode } from "../../deployments/transactions/wake-for-code.ts";
import type { WorkflowContext } from "../../context.ts";
import { refuseWorkflow } from "../../starts/dispatch/keyed-run.ts";
import { readDefinition } from "../../starts/operations/run-starts.ts";
import type { Permission } from "../../../base/scope.ts";

export interface PutOptions extends Precondition {
  /**
   * For clients that send their definition at each start. If any version had this definition, nothing changes, so a restarted old client
   * does not bring it back.
   */
  readonly isNewOnly?: boolean | undefined;
  /**
   * Saves the definition under this version number instead of the next one, and replaces a definition that has that number. Only
   * a compatibility API sets it.
   */
  readonly version?: number | undefined;
  /** Of a function: the steps that its code has dropped. */
  readonly removedSteps?: readonly string[] | undefined;
}

/** More than a person chooses from. Older versions can still be read by their numbers. */
const VERSIONS_LISTED_MAX = 1_000;

const READS = {
  ...IN_NAMESPACE,
  permission: "workflows:read",
  object: "none",
  payloads: "none",
} as const;

export const WORKFLOWS = {
  /**
   * Keeps a definition as a new version; one that did not change keeps its version.
   *
   * @throws AppError invalid_workflow with `details.problems`, resource_exhausted
   */
  workflowPut: operation({
    ...DEFINES,
    permission: "workflows:change",
    alsoNeeds: (_context, given) => ruleNeedsOf(given),
    object: itsName,
    payloads: "none",
    run: async (
      context: WorkflowContext,
      given: unknown,
      options: PutOptions = {},
    ): Promise<WorkflowView & { readonly isNew: boolean }> => {
      const { db, namespaceId } = context;
      const { definition, stored } = await readUsable(context, given);
      if (definition === undefined) return { ...workflowView(stored), isNew: false };
      const { workflow, isNew } = await withRetry(db, () =>
        putWorkflow(db, context, definition, options),
      );
      if (isNew)
        await context.manifests.noteChange(
          context,
          { kind: "workflow", name: definition.name },
          given,
        );
      // A function's code can change while its definition stays the same, so this does not depend on `isNew`.
      if (definition.function !== undefined)
        context.announce(
          await withRetry(db, () =>
            wakeForNewCode(db, {
              namespaceId,
              workflow: definition.name,
              removedSteps: options.removedSteps ?? [],
            }),
          ),
        );
      return { ...workflowView(workflow), isNew };
    },
  }),
  /** Compiles a definition without storing it. @returns its steps as in a run that has not begun, or all that is wrong with it */
  workflowCheck: operation({
    ...READS,
    namespace: "none",
    run: async (_context: WorkflowContext, given: unknown) => {
      const checked = checkWorkflow(given);
      if (checked.kind === "problems") return { problems: checked.problems, steps: [] };
      const compiled = compileWorkflow(checked.definition);
      if (compiled.kind === "problems") return { problems: compiled.problems, steps: [] };
      return {
        problems: [],
        steps: viewSteps(compiled.program, initialState(compiled.program), NO_HISTORY),
      };
    },
  }),

  /** @throws AppError workflow_not_found */
  workflowGet: operation({
    ...READS,
    object: itself,
    run: async (
      context: WorkflowContext,
      name: string,
      version?: number,
    ): Promise<WorkflowDetails> => {
      const { db, namespaceId } = context;
      const found =
        checkWorkName("workflow", name) === undefined
          ? await withRetry(db, () => workflowFind(db, namespaceId, name, version))
          : undefined;
      const row = found ?? refuseWorkflow(name, version);
      const program = await withRetry(db, () => context.runs.programs.get(db, row.program_id));
      return {
        ...workflowView(row),
        steps: viewSteps(program, initialState(program), NO_HISTORY),
      };
    },
  }),
  /** By name, the latest versions. */
  workflowList: operation({
    ...READS,
    run: async (
      { reads, namespaceId }: WorkflowContext,
      { limit = LIST_LIMIT_DEFAULT, cursor }: PageOptions,
    ) => {
      checkLimit(limit, LIST_LIMIT_MAX);
      const afterName = positionOf("workflows", cursor) ?? "";
      const rows = await read(reads, () =>
        workflowList(reads, namespaceId, { afterName, limit: limit + 1 }),
      );
      return page("workflows", rows.map(workflowView), limit, ({ name }) => name);
    },
  }),
  /** All versions, by name and version; with `name`, of one workflow. */
  workflowVersionList: operation({
    ...READS,
    run: async (
      { reads, namespaceId }: WorkflowContext,
      options: PageOptions & { readonly name?: string | undefined },
    ) => {
      const { name, limit = LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      const list = ["workflow versions", name];
      const [afterVersion = "0", ...afterName] = (positionOf(list, cursor) ?? "0 ").split(" ");
      const after = [afterName.join(" "), Number(afterVersion)] as const;
      const rows = await read(reads, () =>
        workflowVersionList(reads, namespaceId, name, { after, limit: limit + 1 }),
      );
      return page(list, rows.map(workflowView), limit, (row) => `${row.version} ${row.name}`);
    },
  }),
  /** The newest 1,000 versions that a workflow still has; deleted ones leave gaps. Empty if it has none. */
  workflowVersionNumbers: operation({
    ...READS,
    object: itself,
    run: async ({ db, namespaceId }: WorkflowContext, name: string) =>
      checkWorkName("workflow", name) === undefined
        ? withRetry(db, () => workflowVersionNumbers(db, namespaceId, name, VERSIONS_LISTED_MAX))
        : [],
  }),
  /** Runs of this version go on. @throws AppError workflow_not_found */
  workflowDelete: operation({
    ...IN_NAMESPACE,
    permission: "workflows:change",
    object: (name, version) => `${name} (version ${version})`,
    payloads: "none",
    run: async (context: WorkflowContext, name: string, version: number) => {
      const { db, namespaceId } = context;
      const isGone = await withRetry(db, () =>
        changeVersions(db, context, name, (tx) => workflowDelete(tx, namespaceId, name, version)),
      );
      if (!isGone) refuseWorkflow(name, version);
      const latest = await withRetry(db, () => workflowFind(db, namespaceId, name));
      // Deleting the latest version puts the previous definition in force, which the manifests record like a saved change.
      if (latest !== undefined && latest.version < version)
        await context.manifests.noteChange(context, { kind: "workflow", name }, latest.definition);
    },
  }),
};

/** A workflow in a manifest. */
export interface DeclaredWorkflow extends Pick<PutOptions, "removedSteps"> {
  readonly definition: unknown;
}

/** Event rules let app events cancel and signal runs, so saving a definition that has them needs the permission for app events too. */
export function ruleNeedsOf(given: unknown): readonly Permission[] {
  return isJsonObject(given) && (given["cancelOn"] ?? given["signalOn"])
    ? ["app_events:change"]
    : [];
}

/**
 * Reads and checks a definition that a caller wants to save.
 *
 * Workers send their definitions whenever they connect, including those that an earlier release accepted and this one refuses. Such a
 * definition is no error if some version already has it. Otherwise a server upgrade would make deployed workers fail.
 *
 * @returns the definition; or, for an invalid one that was saved before, the workflow's latest version as `stored`
 * @throws AppError invalid_workflow
 */
export async function readUsable(
  context: WorkflowContext,
  given: unknown,
): Promise<
  { definition: WorkflowDefinition; stored?: never } | { definition?: never; stored: WorkflowRow }
> {
  const { db, namespaceId } = context;
  try {
    const definition = readDefinition(given);
    await context.runInputs.requireUsable(namespaceId, definition.inputSchema);
    return { definition };
  } catch (error) {
    const stored = await withRetry(db, () => storedBefore(db, namespaceId, given));
    if (stored === undefined) throw error;
    return { stored };
  }
}

function workflowView(row: WorkflowRow): WorkflowView {
  return {
    name: row.name,
    version: row.version,
    createdAt: row.created_at,
    definition: row.definition,
  };
}
