/** Operations on what code declares, across its kinds. */
import { AppError } from "../../../base/errors.ts";
import { checkWorkName, show } from "../../../base/names.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { isPermittedForAll } from "../../../base/scope.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import { deleteTask } from "../../../engine/deployments/dispatch/task-section.ts";
import {
  keyOf,
  sectionOf,
  workflowOfTarget,
  type Named,
  NEEDS,
} from "../../../engine/deployments/domain/manifest.ts";
import { isForeign } from "../../../engine/deployments/domain/notes.ts";
import { standingOf } from "../../../engine/deployments/domain/standing.ts";
import type { WorkerHello } from "../../../engine/workers/domain/worker-hello.ts";
import type { EngineContext } from "../../../engine/context.ts";
import { taskList } from "../../../engine/queues/store/lane.ts";
import { manifestList } from "../../../engine/deployments/store/manifest.ts";
import {
  overrideList,
  overridePut,
  overrideReset,
  targetForget,
} from "../../../engine/deployments/store/override.ts";
import { inForceList } from "../../../engine/deployments/store/state.ts";
import type { ScheduleContext } from "../../../schedules/operations/schedule-views.ts";
import type { WorkflowContext } from "../../../workflows/context.ts";
import { workflowFind } from "../../../workflows/definitions/store/workflow.ts";
import { checkDeployment } from "./check-deployment.ts";
import { listDeployments, overrideViews } from "./list-deployments.ts";
import { CHANGE_PAYLOADS } from "../../domain/deployments/difference.ts";
import { openJobCount, openRunCount, taskFeeder } from "../../store/deployment.ts";

export const DEPLOYMENTS = {
  /** Without the kinds that the caller may not read. */
  deploymentList: operation({
    ...IN_NAMESPACE,
    permission: "workers:read",
    object: "none",
    payloads: { manifests: { differences: CHANGE_PAYLOADS } },
    run: (context: ScheduleContext) => read(context.reads, () => listDeployments(context)),
  }),
  /** What a worker with this hello would change. Stores nothing. */
  deploymentCheck: operation({
    ...IN_NAMESPACE,
    permission: "workers:read",
    // A check that left out the kinds which its caller may not read could pass in spite of a danger, so it needs all these permissions.
    alsoNeeds: () => [...Object.values(NEEDS).map((needs) => needs.read), "runs:read"],
    object: "none",
    payloads: { changes: CHANGE_PAYLOADS },
    run: (context: ScheduleContext & WorkflowContext, hello: WorkerHello) =>
      read(context.reads, () => checkDeployment(context, hello)),
  }),
  /** Of the kinds that the caller may read. */
  overrideList: operation({
    ...IN_NAMESPACE,
    permission: "none",
    object: "none",
    payloads: "none",
    run: async (context: EngineContext) => {
      const { reads, namespaceId } = context;
      const overrides = await read(reads, () => overrideList(reads, namespaceId));
      const needsManifests = overrides.some(
        ({ kind, successor }) => kind === "subscription" || successor !== undefined,
      );
      const manifests = needsManifests
        ? standingOf(await read(reads, () => manifestList(reads, namespaceId)), []).manifests
        : [];
      return overrideViews(context, { overrides, manifests });
    },
  }),
  /** Needs the permission to change that kind. Safe to repeat. @throws AppError invalid_argument, change_refused */
  overrideReset: operation({
    ...IN_NAMESPACE,
    permission: "none",
    isChange: true,
    alsoNeeds: (_context, { kind }) => [NEEDS[kind].change],
    object: keyOf,
    payloads: "none",
    run: reset,
  }),
  /** With its limits and overrides. Safe to repeat. @throws AppError change_refused */
  taskDelete: operation({
    ...IN_NAMESPACE,
    permission: "tasks:change",
    object: itself,
    payloads: "none",
    run: removeTask,
  }),
};

async function reset(
  context: EngineContext,
  named: Named,
): Promise<{ readonly isPending: boolean }> {
  const { db, namespaceId, caller, manifests } = context;
  const { kind, name } = named;
  const isIt = (one: Named): boolean => keyOf(one) === keyOf(named);
  const isOverridden = async (): Promise<boolean> =>
    (await withRetry(db, () => overrideList(db, namespaceId))).some(isIt);
  const declaring = async () =>
    (await withRetry(db, () => inForceList(db, namespaceId))).filter(
      ({ part, hashes }) => part === sectionOf(kind) && keyOf(named) in hashes,
    );
  if (!(await isOverridden())) {
    const rows = await declaring();
    if (rows.length === 0)
      refuse({
        field: "name",
        message: `No code declares the ${kind} ${show(name)}, and it has no override.`,
      });
    if (!rows.some(({ problems }) => problems.some((one) => isIt(one) && isForeign(one))))
      return { isPending: false };
    // The code declares something that another source owns. Code replaces such a thing only when an override of it ends, so one is created
    // here, and reset below.
    await withRetry(db, () => overridePut(db, context, { kind, name, hash: "", by: caller.name }));
  }
  await withRetry(db, () => overrideReset(db, context, named));
  await manifests.settle(namespaceId);
  if (!(await isOverridden())) return { isPending: false };
  const [problem] = (await declaring())
    .flatMap(({ problems }) => problems)
    .filter((one) => !isForeign(one));
  if (problem === undefined) return { isPending: true };
  throw new AppError(
    "change_refused",
    `The ${kind} ${show(name)} is reset, but its code cannot be applied yet: ${problem.message}`,
  );
}

async function removeTask(
  context: EngineContext,
  name: string,
): Promise<{ readonly wasPresent: boolean }> {
  const { db, namespaceId, manifests } = context;
  refuse(checkWorkName("task", name));
  const refusal = (reason: string): AppError =>
    new AppError("change_refused", `Cannot delete the task ${show(name)}: ${reason}`, {
      task: name,
    });
  const stored = await withRetry(db, () => taskList(db, namespaceId, 1, [name]));
  const use = await withRetry(db, () => useOf(context, name));
  if (use !== undefined) throw refusal(use);
  // This runs even if the task is gone: an earlier call may have deleted the task, and failed before it deleted the limits.
  if (!(await deleteTask(context, context, name))) {
    const jobCount = await withRetry(db, () => openJobCount(db, namespaceId, name));
    throw refusal(
      jobCount > 0
        ? "it has unfinished jobs. Let them finish, or cancel them."
        : "a worker has it. Remove it from the code, and stop that worker.",
    );
  }
  await withRetry(db, () => targetForget(db, context, "task", name));
  await manifests.settle(namespaceId);
  return { wasPresent: stored.length > 0 };
}

/** Why a task would get more jobs. */
async function useOf(
  { db, namespaceId, caller }: EngineContext,
  task: string,
): Promise<string | undefined> {
  const workflow = workflowOfTarget(task);
  if (workflow !== undefined) {
    if ((await openRunCount(db, namespaceId, workflow)) > 0)
      return "its workflow has unfinished runs.";
    if ((await workflowFind(db, namespaceId, workflow)) !== undefined)
      return "it runs a workflow. Delete that first.";
  }
  const feeder = await taskFeeder(db, namespaceId, task);
  if (feeder === undefined) return undefined;
  const { kind, name } = feeder;
  const isShown = isPermittedForAll(
    caller,
    kind === "webhook" ? "webhooks:read" : NEEDS[kind].read,
  );
  return `${isShown ? `the ${kind} ${show(name)}` : `a ${kind}`} starts its jobs. Delete that first.`;
}
