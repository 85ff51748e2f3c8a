/** Every change of a workflow's versions. The latest version decides which app events cancel and signal new runs. */
import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { isPermitted, type Scope } from "../../../base/scope.ts";
import type { Database, Db } from "../../../db/db.ts";
import { ruleId, rulesOf } from "../../definitions/domain/event-rules.ts";
import { workflowFind, workflowLock } from "../../definitions/store/workflow.ts";

const PERMISSION = "app_events:change";

/**
 * Runs `change` in a transaction that has locked the workflow. It compares the rules before and after, because an omission or a
 * deleted version changes them without naming them.
 *
 * @throws AppError permission_denied
 */
export function changeVersions<Result>(
  db: Database,
  { namespaceId, caller }: Scope,
  name: string,
  change: (tx: Db) => Promise<Result>,
): Promise<Result> {
  return db.transaction(async (tx) => {
    await workflowLock(tx, namespaceId, name);
    if (isPermitted(caller, PERMISSION)) return change(tx);
    const before = await rulesInForce(tx, namespaceId, name);
    const result = await change(tx);
    if ((await rulesInForce(tx, namespaceId, name)) === before) return result;
    throw new AppError(
      "permission_denied",
      `${JSON.stringify(caller.name)} needs the permission ${PERMISSION}, because this call changes cancelOn or signalOn of the workflow ${show(name)}.`,
      { permission: PERMISSION },
    );
  });
}

async function rulesInForce(tx: Db, namespaceId: number, name: string): Promise<string> {
  const latest = await workflowFind(tx, namespaceId, name);
  const rules = latest === undefined ? [] : rulesOf(latest.definition);
  return rules
    .map((rule) => ruleId(namespaceId, name, rule))
    .sort()
    .join();
}
