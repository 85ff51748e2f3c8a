/** Operations on the definitions of tasks. */
import { cutText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import { TASKS_MAX } from "../../../base/limits.ts";
import { checkWorkName } from "../../../base/names.ts";
import { itself, itsName, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import type { Database } from "../../../db/db.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import { defineLimits } from "../../limits/dispatch/apply-limits.ts";
import { checkDefinition } from "../../jobs/domain/check-spec.ts";
import type { TaskDefinition } from "../domain/task-view.ts";
import * as laneStore from "../store/lane.ts";
import type { EngineContext } from "../../context.ts";

export const TASKS = {
  taskList: operation({
    permission: "tasks:read",
    namespace: "existing",
    tasks: { listed: (all, tasks) => all.filter(({ name }) => tasks.has(name)) },
    object: "none",
    payloads: "none",
    run: ({ reads, namespaceId }: EngineContext, names?: readonly string[]) => {
      // Invalid names match no task, and PostgreSQL would fail the query for one with a NUL.
      const valid = names?.filter((name) => checkWorkName("name", name) === undefined);
      return read(reads, () => laneStore.taskList(reads, namespaceId, TASKS_MAX, valid));
    },
  }),
  taskGet: operation({
    permission: "tasks:read",
    namespace: "existing",
    tasks: { named: (name) => [name] },
    object: itself,
    payloads: "none",
    run: requireTask,
  }),
  /** Creates or replaces; with `isNewOnly`, it creates a task without limits or does nothing. @throws AppError invalid_argument, resource_exhausted */
  taskPut: operation({
    permission: "tasks:change",
    namespace: "created",
    tasks: { named: ({ name }) => [name] },
    object: itsName,
    payloads: "none",
    run: async (
      context: EngineContext,
      given: TaskDefinition,
      options?: { readonly keepsLimits?: boolean; readonly isNewOnly?: boolean },
    ): Promise<TaskDefinition> => {
      const { db, lanes, namespaceId, announce, manifests } = context;
      const { name } = given;
      const known = await withRetry(db, () => checkTask(db, namespaceId, given));
      // REST and gRPC set `keepsLimits` when the request does not mention limits. Without this, changing only a description would delete
      // the task's limits. The kept limits are not defined again either, because that would undo an operator's changes to them.
      const keepsLimits = options?.keepsLimits === true;
      const definition = {
        ...given,
        ...(keepsLimits && { limits: known?.limits }),
        // Only a worker's manifest declares a batch or a failure hook, so a caller cannot change or remove them.
        batch: known?.batch,
        hasFailureHook: known?.hasFailureHook,
      };
      // `isNewOnly` is for compatibility APIs whose clients define no tasks, and must not replace a definition (compat/submit-defining.ts).
      const isNewOnly = options?.isNewOnly === true;
      if (!isNewOnly && !keepsLimits) await defineLimits(context, context, [definition]);
      await withRetry(db, () => laneStore.taskPut(db, namespaceId, [definition], isNewOnly));
      await withRetry(db, () => lanes.refreshTasks(namespaceId, [name]));
      announce({ changedTasks: [{ namespaceId, names: [name] }] });
      // Code can declare this task too. The fields that the caller has stated are recorded as an override of that declaration. Without the
      // override, the next election among the workers' manifests would undo this change. An empty list counts as not stated, so that it
      // does not override the limits or notifications that the code declares.
      const stated = Object.entries(given).filter(
        ([field, value]) =>
          field !== "name" && value !== undefined && JSON.stringify(value) !== "[]",
      );
      if (!isNewOnly && stated.length > 0)
        await manifests.noteChange(
          context,
          { kind: "task", name, fields: Object.fromEntries(stated) },
          definition,
        );
      return lanes.task(namespaceId, name) ?? definition;
    },
  }),
};

/** @throws AppError task_not_found */
export async function requireTask(
  { reads, namespaceId }: EngineContext,
  name: string,
): Promise<TaskDefinition> {
  if (checkWorkName("task", name) !== undefined) throw taskNotFound(name);
  const [task] = await read(reads, () => laneStore.taskList(reads, namespaceId, 1, [name]));
  if (task === undefined) throw taskNotFound(name);
  return task;
}

/** @returns the stored definition */
async function checkTask(
  db: Database,
  namespaceId: number,
  definition: TaskDefinition,
): Promise<TaskDefinition | undefined> {
  refuse(checkWorkName("task", definition.name) ?? checkDefinition(definition));
  const [known] = await laneStore.taskList(db, namespaceId, 1, [definition.name]);
  const { tasks } = await laneStore.nameCounts(db, namespaceId);
  if (known === undefined && tasks >= TASKS_MAX) {
    throw new AppError(
      "resource_exhausted",
      `Cannot create task ${JSON.stringify(definition.name)}: the limit is ${TASKS_MAX} tasks.`,
    );
  }
  return known;
}

function taskNotFound(name: string): AppError {
  return new AppError("task_not_found", `Task ${JSON.stringify(cutText(name, 200))} not found.`);
}
