/**
 * Saves a definition as a version of a workflow, for elections, for direct calls (`workflowPut`), and for an operator who deletes a
 * `cancelOn` or `signalOn` rule, which saves the definition without it.
 *
 * Programs send their definitions at every start. So most of this file decides when not to add a version: new runs start with the latest
 * version, and the restart of an old program must not make its definition the latest again.
 */
import { AppError } from "../../../base/errors.ts";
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
  workflowVersionMax,
  type WorkflowRow,
} from "../../definitions/store/workflow.ts";
import { changeVersions } from "./change-versions.ts";
import { isOutlineOf, storeProgram } from "../../definitions/transactions/keep-program.ts";

export interface PutWorkflowOptions extends Precondition {
  /** Saves nothing if any earlier version has the same definition. */
  readonly isNewOnly?: boolean | undefined;
  /** Keeps the `cancelOn` and `signalOn` that the definition lacks. @default isNewOnly */
  readonly keepsRules?: boolean | undefined;
  /** The version to write, instead of the next one. An existing definition with that number is replaced. Only a compatibility API sets it. */
  readonly version?: number | undefined;
}

/**
 * Saves a definition as the next version, unless it is the latest one already. Locks the workflow's name.
 *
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
    // The code of an older worker lacks the rules of a newer one. Saving it as it is would stop those events from cancelling or signalling
    // new runs.
    const kept = keepsRules && latest ? rulesBeyond(rulesOf(latest.definition), declared) : [];
    // An outdated definition does not get the kept rules. With them it could differ from every stored version, and be saved as new.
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
  // The same definition is stored as a translation into steps, which the children of its running executions still need.
  if (latest !== undefined && isOutlineOf(latest.definition, definition))
    return { workflow: latest, isNew: false };
  const text = JSON.stringify(definition);
  // An unchanged definition is not compiled again. It keeps its program, and so behaves as it did under the release that stored it.
  if (latest !== undefined && JSON.stringify(latest.definition) === text) {
    return { workflow: latest, isNew: false };
  }
  if (latest !== undefined && isNewOnly && (await isOutdated(tx, namespaceId, definition, latest)))
    return { workflow: latest, isNew: false };
  const programId = await storeProgram(tx, definition);
  const version = given ?? (await nextVersion(tx, namespaceId, name));
  await workflowInsert(tx, namespaceId, { name, version, program_id: programId, definition });
  const workflow = await workflowFind(tx, namespaceId, name, version);
  if (workflow === undefined) throw new Error(`version ${version} of ${name} is not there`);
  return { workflow, isNew: true };
}

/** The column is an `integer`. Only a compatibility API, whose caller states the version, gets this far. */
const VERSION_MAX = 2 ** 31 - 1;

/** A number that no version has had. With that of a deleted version, its runs would seem to execute the new definition. */
async function nextVersion(tx: Db, namespaceId: number, name: string): Promise<number> {
  const highest = await workflowVersionMax(tx, namespaceId, name);
  if (highest < VERSION_MAX) return highest + 1;
  throw new AppError(
    "invalid_argument",
    `Cannot number a new version of the workflow ${JSON.stringify(name)}: it has had version ${VERSION_MAX}, the highest. Use another name.`,
    { field: "name" },
  );
}

/**
 * Whether a definition is that of an earlier version, and so comes from old code. There are two exceptions: it states a `pin` that differs
 * from the latest version's, or it has an event rule that the latest version lacks. Otherwise a pin or a rule that was removed once could
 * never come back.
 */
async function isOutdated(
  tx: Db,
  namespaceId: number,
  definition: WorkflowDefinition,
  latest: WorkflowRow | undefined,
): Promise<boolean> {
  // The comparison is true for `pin: true` if the latest version is not pinned, and for `pin: false` if it is. A definition without `pin`
  // states nothing, so the restart of a program from before the pin does not remove it.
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
  // `definition` lacks the fields that could not be read. Without this test, a stored definition with an added, misspelled field would
  // equal its stored version, and saving it would report success instead of the mistake. Problems of `wait.until` are exempt: earlier
  // releases accepted any text there, and that text stays in `definition`.
  const isReadable = problems.every(({ field }) => field.endsWith(".wait.until"));
  if (!isReadable || checkWorkName("name", name) !== undefined) return undefined;
  const isKnown = await workflowHad(db, namespaceId, name, JSON.stringify(definition));
  return isKnown ? workflowFind(db, namespaceId, name) : undefined;
}
