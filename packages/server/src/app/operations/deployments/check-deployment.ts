/**
 * Tells what would change once new workers have replaced those of their application. The input is the hello with which they would connect.
 * Nothing is stored.
 */
import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { refuse } from "../../../base/pages.ts";
import { limitsOfTask } from "../../../engine/limits/dispatch/job-limits.ts";
import {
  checkManifest,
  type CheckedManifest,
} from "../../../engine/deployments/dispatch/check-manifest.ts";
import { readRollout } from "../../../engine/deployments/dispatch/reconcile.ts";
import {
  manifestOf,
  unstoredManifest,
} from "../../../engine/deployments/dispatch/register-worker.ts";
import { requireTaskRoom } from "../../../engine/deployments/dispatch/task-section.ts";
import type { Election } from "../../../engine/deployments/domain/elect.ts";
import {
  keyOf,
  targetText,
  workflowOfTarget,
  type Manifest,
} from "../../../engine/deployments/domain/manifest.ts";
import {
  fitOf,
  isScheduleReplaced,
  storedTemplates,
  templatesIn,
} from "../../../engine/deployments/domain/templates.ts";
import { comingRenames, renameText } from "../../../engine/deployments/domain/renames.ts";
import { electionsWon, isOtherApplication } from "../../../engine/deployments/domain/takeover.ts";
import { renamedOrders } from "../../../engine/limits/domain/renamed-order.ts";
import { sharedOrderName } from "../../../engine/ordering/domain/shared-order.ts";
import { checkHello, type WorkerHello } from "../../../engine/workers/domain/worker-hello.ts";
import { limitList } from "../../../engine/limits/store/job-limit.ts";
import { declaredAround } from "../../../engine/deployments/store/declared.ts";
import type { ScheduleContext } from "../../../schedules/operations/schedule-views.ts";
import type { WorkflowContext } from "../../../workflows/context.ts";
import { counted } from "../../domain/deployments/counted.ts";
import type { Danger, DeploymentCheckView } from "../../domain/deployments/deployment-view.ts";
import { changeView, titleOf, type Difference } from "../../domain/deployments/difference.ts";
import { endingOverrides, olderNotices, overlaps } from "../../domain/deployments/forecast.ts";
import { openJobCount, openRunCount, templateUses, turnCounts } from "../../store/deployment.ts";
import { changedOrderKeys } from "./changed-order-keys.ts";
import { openComparison } from "./compare.ts";
import { refusedInputs } from "./refused-inputs.ts";
import { unservedQueues } from "./unserved-queues.ts";

const ITEMS_MAX = 1_000;

export async function checkDeployment(
  context: ScheduleContext & WorkflowContext,
  hello: WorkerHello,
): Promise<DeploymentCheckView> {
  const { reads, namespaceId, manifests } = context;
  const checked = await admit(context, hello).catch((error: unknown) => {
    if (error instanceof AppError) return error;
    throw error;
  });
  if (checked instanceof AppError) {
    const message = `The worker would be refused: ${checked.message}`;
    return { changes: [], changeCount: 0, dangers: [{ kind: "refused", message }], notices: [] };
  }
  const { outline, definitions, refusals } = checked;
  const rollout = await readRollout({ db: reads, handlers: manifests.handlers }, namespaceId);
  const own = await unstoredManifest(reads, namespaceId, outline);
  const elections = electionsWon(rollout, own, (other) => isOtherApplication(own, other));
  const compare = await openComparison(context, rollout);
  const forced = new Set(elections.flatMap(({ ended }) => ended.map(keyOf)));
  const { changes = [], foreign = [] } = Object.groupBy(
    await compare(own, elections, () => Promise.resolve(definitions)),
    (one) => (isForeign(own, one) && !forced.has(keyOf(one)) ? "foreign" : "changes"),
  );
  const renamed = comingRenames(rollout, own);
  const harms = [
    ...(await changedOrderKeys(context, hello, changes)),
    ...(await unservedQueues(context, hello)),
    ...(await refusedInputs(context, hello, checked)),
  ];
  const dangers: readonly Danger[] = [
    ...refusals.map((one): Danger => ({
      kind: "refused",
      message: `The ${titleOf(one)} would be refused: ${one.message}`,
    })),
    ...foreign.map((one): Danger => ({
      kind: "refused",
      message: `The ${titleOf(one)} differs from this code, and would stay as it is: it ${one.source === undefined ? "was made by hand" : `belongs to ${show(one.source)}`}.`,
    })),
    ...overlaps(rollout, own),
    ...(await endingOrders(context, hello, changes)),
    ...renamed
      .filter(({ isProbable }) => isProbable)
      .map((one): Danger => ({ kind: "probable_rename", message: renameText(one) })),
    ...harms,
    ...(await workLeft(context, elections, changes)),
    ...(await lackingTemplates(context, checked)),
    ...endingOverrides(elections, changes),
  ];
  const notices = [
    ...(changes.length > 0 ? olderNotices(rollout, own) : []),
    ...renamed.filter(({ isProbable }) => !isProbable).map(renameText),
  ];
  return {
    changes: changes.slice(0, ITEMS_MAX).map(changeView),
    changeCount: changes.length,
    dangers: dangers.slice(0, ITEMS_MAX),
    notices: notices.slice(0, ITEMS_MAX),
  };
}

/** @throws AppError what the worker would get */
async function admit(context: ScheduleContext, hello: WorkerHello): Promise<CheckedManifest> {
  const { namespaceId, namespace, caller, manifests } = context;
  refuse(checkHello(hello));
  await requireTaskRoom(context, namespaceId, hello.tasks);
  // The check's API key may only read, and the worker will connect with another one. So permissions are not checked here.
  const scope = {
    namespaceId,
    namespace,
    caller: { name: caller.name, permissions: "all" },
  } as const;
  return checkManifest(manifests.handlers, scope, manifestOf(hello));
}

function isForeign(own: Manifest, { kind, action, source }: Difference): boolean {
  return (
    action === "changed" &&
    (kind === "subscription" || kind === "schedule") &&
    (source === undefined || isOtherApplication(own, { source }))
  );
}

async function endingOrders(
  { reads, namespaceId }: ScheduleContext,
  { tasks }: WorkerHello,
  changes: readonly Difference[],
): Promise<readonly Danger[]> {
  const names = new Set(changes.filter(({ kind }) => kind === "limit").map(({ name }) => name));
  const stored = await limitList(reads, namespaceId);
  const before = stored.filter(({ name, ordered }) => ordered && names.has(name));
  const after = tasks
    .flatMap(limitsOfTask)
    .filter(({ name, ordered }) => ordered && names.has(name));
  const moved = new Map(renamedOrders(before, after).map(({ from, to }) => [from, to]));
  const dangers: Danger[] = [];
  for (const { id, name, sharedAs, whenDead } of before) {
    const heir = after.find((one) => one.name === (moved.get(name) ?? name));
    const change =
      (heir === undefined && "end") ||
      (heir?.whenDead === "skip" && whenDead !== "skip" && "skip dead jobs") ||
      (heir?.sharedAs === undefined && sharedAs !== undefined && "no longer be shared");
    if (change === false) continue;
    const shared =
      sharedAs === undefined
        ? undefined
        : stored.find((one) => one.name === sharedOrderName(sharedAs));
    const { open, dead } = await turnCounts(reads, shared?.id ?? id);
    if (open + dead === 0) continue;
    const message = `The order of the limit ${show(name)} would ${change}, while it has ${counted(open, "unfinished job")} and ${counted(dead, "dead job")}. Later jobs could pass them.`;
    dangers.push({ kind: "order_ends", message });
  }
  return dangers;
}

async function workLeft(
  { reads, namespaceId }: ScheduleContext,
  elections: readonly Election[],
  changes: readonly Difference[],
): Promise<readonly Danger[]> {
  const dangers: Danger[] = [];
  const add = (title: string, count: number, noun: string): void => {
    const message = `The code lacks the ${title}, which has ${counted(count, noun)}. Keep an old worker until that work is done.`;
    if (count > 0) dangers.push({ kind: "work_left", message });
  };
  for (const { action, kind, target } of changes)
    if (action === "removed" && kind === "task")
      add(targetText(target), await openJobCount(reads, namespaceId, target), "unfinished job");
  for (const { part, target, manifest, before } of elections) {
    const workflow = workflowOfTarget(target);
    const hadFunction = part === "task" && Object.keys(before?.hashes ?? {}).length > 0;
    if (workflow !== undefined && hadFunction && !manifest.targets.includes(target))
      add(targetText(target), await openRunCount(reads, namespaceId, workflow), "unfinished run");
  }
  return dangers;
}

async function lackingTemplates(
  { reads, namespaceId }: ScheduleContext,
  { outline, definitions }: CheckedManifest,
): Promise<readonly Danger[]> {
  const served = outline.declarations
    .filter(({ kind }) => kind === "task")
    .map(({ target }) => target);
  const dangers: Danger[] = [];
  for (const use of await templateUses(reads, namespaceId, served)) {
    const own = outline.declarations.flatMap(({ kind, target }, index) =>
      kind === use.kind && target === use.target ? templatesIn(definitions[index]) : [],
    );
    const isTick = use.kind === "schedule";
    const known = (
      isTick && own.every(({ name }) => name !== use.name)
        ? await declaredAround(reads, { ...use, namespaceId })
        : []
    ).map(storedTemplates);
    if (fitOf(use, own) !== "lacking" && !isScheduleReplaced(use, own, known)) continue;
    const work = counted(use.count, workflowOfTarget(use.target) === undefined ? "job" : "run");
    const remedy = isTick ? "an old worker" : 'its entry of `on` with filter "false"';
    const message = `The ${targetText(use.target)} has no template for ${show(use.name)}, so ${work} of that ${isTick ? "schedule" : "event"} would wait. Keep ${remedy} until that work is done.`;
    dangers.push({ kind: "work_left", message });
  }
  return dangers;
}
