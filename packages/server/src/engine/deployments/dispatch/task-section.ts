/**
 * The handler of the section `task`: writes the elected tasks with their limits, and deletes pruned tasks. It also creates the missing
 * tasks of workers whose manifests are not in force. An operator's deletion of a task uses {@link deleteTask} too.
 */
import { AppError } from "../../../base/errors.ts";
import { LIMITS_PER_JOB_MAX, TASKS_MAX } from "../../../base/limits.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { workflowOfTarget, type SentDeclaration } from "../domain/manifest.ts";
import type { JobLimit } from "../../limits/domain/limit-view.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import { nameCounts, taskDeleteUnused, taskPut } from "../../queues/store/lane.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";
import { defineLimits } from "../../limits/dispatch/apply-limits.ts";
import { limitsOfTask, type Defined, type Defining } from "../../limits/dispatch/job-limits.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { ManifestSection, Wanted } from "./section.ts";
import { show } from "../../../base/names.ts";
import { inactiveDelete } from "../../limits/store/inactive-limit.ts";
import {
  inactiveDeclarationList,
  inactiveDeclarationPut,
} from "../../limits/store/inactive-declaration.ts";

export interface TaskSectionDependencies {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly announce: (effects: Effects) => void;
}

/** @throws AppError invalid_argument */
export function taskDeclarations(task: TaskDefinition): readonly SentDeclaration[] {
  const { name: target } = task;
  const limits = limitsOfTask(task).map((limit): SentDeclaration => ({
    kind: "limit",
    name: limit.name,
    target,
    read: () => limit,
  }));
  return [{ kind: "task", name: target, target, read: () => task }, ...limits];
}

export function taskSection(
  dependencies: TaskSectionDependencies,
): ManifestSection<TaskDefinition> {
  return {
    // There is nothing to check here: a hello with an invalid task is refused before its manifest is read.
    check: () => Promise.resolve(),
    inactive: (namespaceId) => inactiveDeclarationList(dependencies.db, namespaceId),
    write: async (scope, { origin, targets }, changes) => {
      const tasks = changes.flatMap(({ wanted, fields }) =>
        wanted
          .filter(({ kind }) => kind === "task")
          .map(({ definition }) => ({ ...withBorrowedLimits(definition, wanted), ...fields })),
      );
      const kept = new Set(
        changes.flatMap((change) =>
          change.kept.filter(({ kind }) => kind === "limit").map(({ name }) => name),
        ),
      );
      // Only a whole manifest is complete. A hello without a manifest does not end an ordered limit by omitting it.
      const isComplete = origin === "whole";
      const stayed = await defineTasks(dependencies, scope, tasks, { kept, isComplete });
      const problems = stayed.map(({ name, task: target }) => ({
        kind: "limit" as const,
        name,
        target,
        message: `The limit ${show(name)} stays as it is, because it has a paused key. Resume that key, and restart a worker.`,
      }));
      const unfinished = problems.map(({ target }) => target);
      for (const { target, before } of changes) {
        // Only a pruned task is deleted: the manifest lacks it, and its declarations were in force until this election. The task of a function
        // is never deleted, because sleeping runs have no job, but will need the task when they wake.
        // Empty hashes mean that an earlier election has deleted the task already. If the task exists again, as when an operator has created
        // it by hand, only that test keeps a later deployment from deleting it.
        if (
          targets.includes(target) ||
          workflowOfTarget(target) !== undefined ||
          Object.keys(before?.hashes ?? {}).length === 0
        )
          continue;
        // A task that still has a worker or an unfinished job stays, and a later reconciliation tries again.
        if (!(await deleteTask(dependencies, scope, target, true))) unfinished.push(target);
      }
      return { problems, unfinished };
    },
  };
}

/** Adds the wanted limits that only other workers of the task declare, as far as the task has room for them. */
function withBorrowedLimits(
  task: TaskDefinition,
  wanted: readonly Wanted<TaskDefinition | JobLimit>[],
): TaskDefinition {
  const own = new Set(limitsOfTask(task).map(({ name }) => name));
  const borrowed = wanted
    .filter(({ kind, name }) => kind === "limit" && !own.has(name))
    .map(({ name, definition }) => ({
      ...definition,
      task: undefined,
      name: name.slice(task.name.length + 1),
    }));
  if (borrowed.length === 0) return task;
  return { ...task, limits: [...(task.limits ?? []), ...borrowed].slice(0, LIMITS_PER_JOB_MAX) };
}

/** @throws AppError resource_exhausted */
export async function requireTaskRoom(
  { db, lanes }: TaskSectionDependencies,
  namespaceId: number,
  tasks: readonly TaskDefinition[],
): Promise<void> {
  const news = tasks.filter(({ name }) => lanes.task(namespaceId, name) === undefined);
  if (news.length === 0) return;
  const { tasks: count } = await withRetry(db, () => nameCounts(db, namespaceId));
  if (count + news.length <= TASKS_MAX) return;
  throw new AppError(
    "resource_exhausted",
    `Cannot create ${news.length} tasks beside the existing ${count}: the limit is ${TASKS_MAX} tasks.`,
  );
}

/**
 * Creates those of a worker's tasks that do not exist. It first reloads the tasks and limits into this server's cache. Another server may
 * have just written them, and with a stale cache this server would take them for missing and overwrite them.
 */
export async function createMissingTasks(
  dependencies: TaskSectionDependencies,
  scope: Scope,
  tasks: readonly TaskDefinition[],
): Promise<void> {
  const { db, lanes } = dependencies;
  await withRetry(db, () =>
    lanes.refreshTasks(
      scope.namespaceId,
      tasks.map(({ name }) => name),
    ),
  );
  if (tasks.some(({ limits = [] }) => limits.length > 0))
    await withRetry(db, () => lanes.limits.load());
  await defineTasks(
    dependencies,
    scope,
    tasks.filter(({ name }) => lanes.task(scope.namespaceId, name) === undefined),
  );
}

/**
 * Deletes a task with its limits.
 *
 * @param isElected an election has pruned the task, so it is listed as inactive, and its limits keep their state in case it returns
 * @returns false if the task has a worker or an unfinished job, or the caller is restricted to other tasks
 */
export async function deleteTask(
  dependencies: TaskSectionDependencies,
  scope: Scope,
  name: string,
  isElected = false,
): Promise<boolean> {
  const { db, lanes, announce } = dependencies;
  const { namespaceId, caller } = scope;
  if (
    caller.tasks?.has(name) === false ||
    !(await withRetry(db, () => taskDeleteUnused(db, namespaceId, name)))
  )
    return false;
  await defineLimits(dependencies, scope, [{ name }], { isComplete: true, isElected });
  await withRetry(db, () =>
    isElected
      ? inactiveDeclarationPut(db, namespaceId, { kind: "task", name, target: name })
      : inactiveDelete(db, namespaceId, { task: name }),
  );
  await withRetry(db, () => lanes.refreshTasks(namespaceId, [name]));
  announce({ changedTasks: [{ namespaceId, names: [name] }] });
  return true;
}

/** @returns the limits that stayed because of a paused key */
async function defineTasks(
  dependencies: TaskSectionDependencies,
  scope: Scope,
  tasks: readonly TaskDefinition[],
  defining?: Defining,
): Promise<Defined["stayed"]> {
  const { db, lanes, announce } = dependencies;
  if (tasks.length === 0) return [];
  const { namespaceId } = scope;
  const names = tasks.map(({ name }) => name);
  const stayed = await defineLimits(dependencies, scope, tasks, { ...defining, isElected: true });
  await withRetry(db, () => taskPut(db, namespaceId, tasks));
  await withRetry(db, () => lanes.refreshTasks(namespaceId, names));
  announce({ changedTasks: [{ namespaceId, names }] });
  return stayed;
}
