/** Saves definitions as versions of workflows. */
import { checkWorkName } from "../../../base/names.ts";
import { requirePrecondition, type Precondition } from "../../../base/precondition.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database, Db } from "../../../db/db.ts";
import type { WorkflowDefinition } from "../../definitions/domain/definition.ts";
import { readDefinition } from "../../definitions/domain/read-definition.ts";
import { rulesBeyond, rulesOf, withRules } from "../../definitions/domain/event-rules.ts";
import { rulePut } from "../../subscriptions/store/run-subscription.ts";
import {
  workflowFind,
  workflowHad,
  workflowInsert,
  type WorkflowRow,
} from "../../definitions/store/workflow.ts";
import { changeVersions } from "./change-versions.ts";
import {
  isOutlineOf,
  keepNewProgram,
  mustWait,
} from "../../definitions/transactions/keep-program.ts";

export interface PutWorkflowOptions extends Precondition {
  readonly isNewOnly?: boolean | undefined;
  /** Keeps the `cancelOn` and `signalOn` that the definition lacks. @default isNewOnly */
  readonly keepsRules?: boolean | undefined;
  readonly version?: number | undefined;
}

/**
 * Keeps a definition as the next version, unless it is the latest one already.
 *
 * @param options `isNewOnly`: changes nothing either when an earlier version says the same; `version`: in place of the next one,
 *   where another definition is replaced
 * @throws AppError invalid_workflow, permission_denied
 */
export function putWorkflow(
  database: Database,
  scope: Scope,
  definition: WorkflowDefinition,
  {
    isNewOnly = false,
    keepsRules = isNewOnly,
    version: given,
    ...precondition
  }: PutWorkflowOptions = {},
): Promise<{ readonly workflow: WorkflowRow; readonly isNew: boolean }> {
  const { name } = definition;
  const { namespaceId } = scope;
  return changeVersions(database, scope, name, async (tx) => {
    const latest = await workflowFind(tx, namespaceId, name, given);
    requirePrecondition(
      precondition,
      `Workflow ${JSON.stringify(name)}`,
      latest?.version.toString(),
    );
    const declared = rulesOf(definition);
    // The code of an older worker lacks the rules of a newer one.
    const kept = keepsRules && latest ? rulesBeyond(rulesOf(latest.definition), declared) : [];
    const isOld =
      isNewOnly && kept.length > 0 && (await isOutdated(tx, namespaceId, definition, latest));
    const whole =
      kept.length === 0 || isOld ? definition : withRules(definition, [...declared, ...kept]);
    const put = await putVersion(tx, namespaceId, whole, { latest, isNewOnly, version: given });
    await rulePut(tx, namespaceId, put.workflow, declared);
    return put;
  });
}

async function putVersion(
  tx: Db,
  namespaceId: number,
  definition: WorkflowDefinition,
  {
    latest,
    isNewOnly,
    version: given,
  }: PutWorkflowOptions & { readonly latest: WorkflowRow | undefined },
): ReturnType<typeof putWorkflow> {
  const { name } = definition;
  if (latest !== undefined && isOutlineOf(latest.definition, definition))
    return { workflow: latest, isNew: false };
  const isSameOrigin =
    definition.function === undefined &&
    JSON.stringify(latest?.definition.origin) === JSON.stringify(definition.origin);
  // Clients register their definitions whenever they start.
  if (latest !== undefined && isSameOrigin && (await mustWait(tx, definition))) {
    return { workflow: latest, isNew: false };
  }
  const text = JSON.stringify(definition);
  // It keeps its program, and so the rules that it was stored under.
  if (latest !== undefined && JSON.stringify(latest.definition) === text) {
    return { workflow: latest, isNew: false };
  }
  if (latest !== undefined && isNewOnly && (await isOutdated(tx, namespaceId, definition, latest)))
    return { workflow: latest, isNew: false };
  const programId = await keepNewProgram(tx, definition);
  const version = given ?? (latest?.version ?? 0) + 1;
  await workflowInsert(tx, namespaceId, { name, version, program_id: programId, definition });
  const workflow = await workflowFind(tx, namespaceId, name, version);
  if (workflow === undefined) throw new Error(`version ${version} of ${name} is not there`);
  return { workflow, isNew: true };
}

/** Whether an earlier version has this definition. A pin or an event rule that was removed once can still come back. */
async function isOutdated(
  tx: Db,
  namespaceId: number,
  definition: WorkflowDefinition,
  latest: WorkflowRow | undefined,
): Promise<boolean> {
  if (latest === undefined || definition.pin === (latest.definition.pin !== true)) return false;
  if (rulesBeyond(rulesOf(definition), rulesOf(latest.definition)).length > 0) return false;
  return workflowHad(tx, namespaceId, definition.name, JSON.stringify(definition));
}

/** The latest version of a workflow, if any version has this definition. */
export async function storedBefore(
  db: Db,
  namespaceId: number,
  given: unknown,
): Promise<WorkflowRow | undefined> {
  const { definition, problems } = readDefinition(given);
  const { name } = definition;
  // Earlier releases took any text as the end of a wait.
  const isReadable = problems.every(({ field }) => field.endsWith(".wait.until"));
  if (!isReadable || checkWorkName("name", name) !== undefined) return undefined;
  const isKnown = await workflowHad(db, namespaceId, name, JSON.stringify(definition));
  return isKnown ? workflowFind(db, namespaceId, name) : undefined;
}
