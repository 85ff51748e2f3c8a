/** Reads the manifests of a namespace, with the kinds that the caller may read. */
import { commandText } from "../../../base/shell/command-line.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { isPermitted, type Scope } from "../../../base/scope.ts";
import { readRollout } from "../../../engine/deployments/dispatch/reconcile.ts";
import { newestFirst, shownOverrides } from "../../../engine/deployments/domain/elect.ts";
import {
  workflowOfTarget,
  type ElectionInput,
} from "../../../engine/deployments/domain/manifest.ts";
import {
  choiceNote,
  notesOf,
  overrideNote,
  titleOf,
} from "../../../engine/deployments/domain/notes.ts";
import { manifestDefinitions } from "../../../engine/deployments/store/manifest.ts";
import type { ScheduleContext } from "../../../schedules/operations/schedule-views.ts";
import type {
  AbortedVersionView,
  DeploymentListView,
  ManifestView,
  OverrideView,
} from "../../domain/deployments/deployment-view.ts";
import { changeView, mayRead } from "../../domain/deployments/difference.ts";
import { electionsWon } from "../../../engine/deployments/domain/takeover.ts";
import { functionVersions, manifestWorkers } from "../../store/deployment.ts";
import { openComparison } from "./compare.ts";
import type { EngineContext } from "../../../engine/context.ts";
import { shareList, type ShareRow } from "../../../engine/deployments/store/choice.ts";
import { keptWork } from "../../store/version-share.ts";

const MANIFESTS_MAX = 100;
const DIFFERENCES_MAX = 20;
const OVERRIDES_MAX = 1_000;

export async function listDeployments(context: ScheduleContext): Promise<DeploymentListView> {
  const { reads, namespaceId, namespace, caller } = context;
  const rollout = await readRollout(
    { db: reads, handlers: context.manifests.handlers },
    namespaceId,
  );
  const compare = await openComparison(context, rollout);
  const linked = await manifestWorkers(reads, namespaceId);
  const inForce = Map.groupBy(
    rollout.inForce.filter(({ hashes }) => Object.keys(hashes).length > 0),
    ({ manifestId }) => manifestId,
  );
  const shown = rollout.manifests
    // Stored manifests of the origin `call` are fragments of one worker, and matter only while they are in force.
    .filter(
      ({ id, origin, presence }) => inForce.has(id) || (origin !== "call" && presence !== "gone"),
    )
    .sort(
      (one, other) =>
        Number(one.presence === "gone") - Number(other.presence === "gone") ||
        one.source.localeCompare(other.source, "en") ||
        newestFirst(one, other),
    );
  const manifests: ManifestView[] = [];
  for (const manifest of shown.slice(0, MANIFESTS_MAX)) {
    const { id, source, version, codeVersion, createdAt, presence } = manifest;
    const { workers = [], workerCount = 0 } = linked.find((one) => one.id === id) ?? {};
    const targets = [...new Set(inForce.get(id)?.map(({ target }) => target))].sort();
    const elections =
      presence === "gone" ? [] : electionsWon({ ...rollout, overrides: [] }, manifest);
    const all = await compare(manifest, elections, async () =>
      (await manifestDefinitions(reads, id)).map(readJson),
    );
    const differences = all.filter(({ kind }) => mayRead(caller, kind));
    manifests.push({
      ...{ id: String(id), source, version, codeVersion, createdAt, workers, workerCount },
      tasks: mayRead(caller, "task")
        ? targets.filter((one) => workflowOfTarget(one) === undefined)
        : [],
      workflows: mayRead(caller, "workflow")
        ? targets.flatMap((one) => workflowOfTarget(one) ?? [])
        : [],
      differences: differences.slice(0, DIFFERENCES_MAX).map(changeView),
      differenceCount: differences.length,
    });
  }
  const inactive = await Array.fromAsync(
    Object.values(context.manifests.handlers),
    (handler) => handler.inactive?.(namespaceId) ?? [],
  );
  const functions = await functionVersions(reads, namespaceId);
  const shares = await shareList(reads, namespaceId);
  const currentVersions = await Array.fromAsync(rollout.choices, async (choice) => {
    const row = shares.find(({ source }) => source === choice.source);
    return {
      ...choice,
      command: commandText(choiceNote(choice).repair, namespace),
      routesWork: row?.routesWork === true,
      shareVersion: row?.version,
      sharePercent: row?.percent,
      aborted: row
        ? await Array.fromAsync(row.aborted, (one) => abortedView(context, row, one))
        : [],
    };
  });
  return {
    manifests,
    functions: isPermitted(caller, "runs:read")
      ? functions
      : functions
          .filter(({ workerCount }) => workerCount > 0)
          .map((one) => ({ ...one, pinnedCount: undefined, unpinnedCount: undefined })),
    notes: notesOf(rollout, namespace).flatMap(({ kind, risk, message, command }) =>
      risk !== undefined && mayRead(caller, kind) ? { risk, message, command } : [],
    ),
    overrides: overrideViews(context, rollout),
    currentVersions,
    inactive: inactive
      .flat()
      .filter(({ kind }) => mayRead(caller, kind))
      .map((one) => ({ kind: one.kind, name: one.name, title: titleOf(one), since: one.since })),
  };
}

export async function abortedView(
  { reads, namespaceId, caller }: EngineContext,
  row: ShareRow,
  version: string,
): Promise<AbortedVersionView> {
  const kept = await keptWork(reads, namespaceId, row, version);
  return { version, ...kept, runIds: isPermitted(caller, "runs:read") ? kept.runIds : [] };
}

export function overrideViews(
  { caller, namespace }: Scope,
  { overrides, manifests }: Pick<ElectionInput, "overrides" | "manifests">,
): readonly OverrideView[] {
  return shownOverrides({ overrides, manifests })
    .filter(({ kind }) => mayRead(caller, kind))
    .slice(0, OVERRIDES_MAX)
    .map((override) => {
      const { kind, name, isReset, by, at } = override;
      const { message, repair } = overrideNote(override, manifests);
      return { kind, name, message, command: commandText(repair, namespace), isReset, by, at };
    });
}
