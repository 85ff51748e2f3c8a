/** Operations by which an operator states which version of an application is current, and which one gets a share of its new work. */
import { compareVersions } from "../../../base/compare-versions.ts";
import { AppError } from "../../../base/errors.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkText, problemAt, show } from "../../../base/names.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import { isNamed, NEEDS, UNNAMED } from "../../../engine/deployments/domain/manifest.ts";
import { isChosen } from "../../../engine/deployments/domain/standing.ts";
import type { EngineContext } from "../../../engine/context.ts";
import {
  choiceDelete,
  choicePut,
  choiceRollBack,
  shareAbort,
  shareList,
  sharePut,
  versionAge,
  versionList,
  type ShareRow,
} from "../../../engine/deployments/store/choice.ts";
import { manifestList } from "../../../engine/deployments/store/manifest.ts";
import type { WorkflowContext } from "../../../workflows/context.ts";
import { sweepRules } from "../../../workflows/deployments/operations/workflow-section.ts";
import type {
  AbortedVersionView,
  ComparisonView,
} from "../../domain/deployments/deployment-view.ts";
import { COMPARED_JOBS_MAX, versionFigures } from "../../store/version-share.ts";
import { abortedView } from "./list-deployments.ts";

const VERSIONS_SHOWN = 10;

/** The choice decides about declarations of every kind. */
const CHANGES_ALL = {
  ...IN_NAMESPACE,
  permission: "tasks:change",
  alsoNeeds: () => Object.values(NEEDS).map(({ change }) => change),
  payloads: "none",
} as const;
const OF_VERSION = {
  ...CHANGES_ALL,
  object: (source: string, version: string) => `${source} ${version}`,
} as const;

export const VERSION_CHOICES = {
  /**
   * Returns when that version is in force. If work is routed by version, an older version gets only the new work. Safe to repeat.
   *
   * @throws AppError invalid_argument, change_refused
   */
  currentVersionSet: operation({
    ...OF_VERSION,
    run: setCurrent,
  }),
  /** The newest running version is then in force again. Safe to repeat. @throws AppError change_refused */
  currentVersionUnset: operation({ ...CHANGES_ALL, object: itself, run: unchoose }),
  /** The version need not have connected yet. Safe to repeat. @throws AppError invalid_argument, change_refused */
  shareSet: operation({
    ...CHANGES_ALL,
    object: (source: string, version: string, percent: number) =>
      `${source} ${version} ${percent}%`,
    run: share,
  }),
  /** Makes the version with the share current, and gives it all work. Safe to repeat. @throws AppError invalid_argument, change_refused */
  sharePromote: operation({
    ...OF_VERSION,
    run: (context: WorkflowContext, source: string, version: string) =>
      choose(context, { source, version }, true),
  }),
  /** The version keeps its runs, and gets no other work. Safe to repeat. @throws AppError invalid_argument, change_refused */
  shareAbort: operation({ ...OF_VERSION, run: abort }),
  /** The attempts of an application's versions since its latest share began. @throws AppError invalid_argument */
  versionCompare: operation({
    ...IN_NAMESPACE,
    permission: "workers:read",
    alsoNeeds: () => ["jobs:read"],
    object: itself,
    payloads: "none",
    run: compare,
  }),
};

interface Release {
  readonly source: string;
  readonly version: string;
}

async function setCurrent(
  context: WorkflowContext,
  source: string,
  version: string,
): Promise<{ readonly hasWorkers: boolean; readonly kept?: AbortedVersionView }> {
  const { db, reads, namespaceId, caller } = context;
  const release = checked({ source, version });
  const before = await shareOf(context, source);
  if (before?.routesWork === true && (await isOlder(context, release, before.current))) {
    const choice = { ...release, by: caller.name };
    await withRetry(db, () => choiceRollBack(db, namespaceId, choice, before.current));
  }
  const chosen = await choose(context, release, false);
  const row = await shareOf(context, source);
  const from = row?.rollbacks.at(-1)?.from;
  if (row === undefined || from === undefined) return chosen;
  return { ...chosen, kept: await read(reads, () => abortedView(context, row, from)) };
}

async function isOlder(
  { db, namespaceId }: EngineContext,
  { source, version }: Release,
  current: string,
): Promise<boolean> {
  const [own, other] = await Array.fromAsync([version, current], (named) =>
    withRetry(db, () => versionAge(db, namespaceId, source, named)),
  );
  if (own === undefined || other === undefined) return false;
  return (compareVersions(own.version, other.version) || own.codeRank - other.codeRank) < 0;
}

async function choose(
  context: WorkflowContext,
  release: Release,
  isPromotion: boolean,
): Promise<{ readonly hasWorkers: boolean }> {
  const { db, namespaceId, caller, manifests, workerEndpoint } = context;
  const { source, version } = checked(release);
  const action = `make ${show(version)} the current version of ${show(source)}`;
  const before = await shareOf(context, source);
  if (isPromotion && version !== (before?.version ?? before?.current))
    throw refusal(`promote ${show(version)} of ${show(source)}`, "it has no share.");
  const choice = { source, version, by: caller.name };
  if (!(await withRetry(db, () => choicePut(db, namespaceId, choice, isPromotion)))) {
    if (!isPromotion) await requireNoShare(context, source, action);
    const known = await withRetry(db, () => versionList(db, namespaceId, source, VERSIONS_SHOWN));
    const advice =
      known.length === 0
        ? "No worker has connected with this source and a version."
        : `Its latest versions are ${known.map((one) => show(one)).join(", ")}.`;
    throw refusal(action, `no worker has connected with that version. ${advice}`);
  }
  await manifests.settle(namespaceId);
  if (isPromotion || before?.routesWork === true) await workerEndpoint.rerouter.reroute();
  await sweepRules(context);
  return { hasWorkers: await hasWorkers(context, release) };
}

async function unchoose(
  context: WorkflowContext,
  source: string,
): Promise<{ readonly wasSet: boolean }> {
  const { db, namespaceId, manifests, workerEndpoint } = context;
  refuse(checkText("source", source, 2 * KEY_CHARACTERS_MAX));
  const wasSet = await withRetry(db, () => choiceDelete(db, namespaceId, source));
  if (!wasSet)
    await requireNoShare(context, source, `unset the current version of ${show(source)}`);
  await manifests.settle(namespaceId);
  await workerEndpoint.rerouter.reroute();
  await sweepRules(context);
  return { wasSet };
}

async function share(
  context: WorkflowContext,
  source: string,
  version: string,
  percent: number,
): Promise<{ readonly current: string; readonly hasWorkers: boolean }> {
  const { db, namespaceId, workerEndpoint } = context;
  const release = checked({ source, version });
  if (!(percent >= 0 && percent <= 100))
    refuse(problemAt("percent", `must be from 0 to 100, got ${percent}`));
  const action = `give ${show(version)} of ${show(source)} a share`;
  const current =
    (await shareOf(context, source))?.current ?? (await chooseRunning(context, release, action));
  if (!(await withRetry(db, () => sharePut(db, namespaceId, { ...release, percent })))) {
    await requireNoShare(context, source, action);
    throw refusal(action, "it is the current version.");
  }
  await workerEndpoint.rerouter.reroute();
  return { current, hasWorkers: await hasWorkers(context, release) };
}

/** Makes the only other running version current. With none or several, only the operator knows which one must get the other work. */
async function chooseRunning(
  context: WorkflowContext,
  release: Release,
  action: string,
): Promise<string> {
  const { db, namespaceId } = context;
  const { source } = release;
  const others = (await withRetry(db, () => manifestList(db, namespaceId)))
    .filter((one) => one.source === source && one.workers !== "none" && !isChosen(one, release))
    .map((one) => one.version || one.codeVersion);
  const [version, ...more] = new Set(others);
  if (!version || more.length > 0)
    throw refusal(
      action,
      `${more.length > 0 ? "several other versions run" : "no other version runs"}, and none is set as current. Run "baton deployments set-current" first.`,
    );
  await choose(context, { source, version }, false);
  return version;
}

async function abort(
  context: EngineContext,
  source: string,
  version: string,
): Promise<AbortedVersionView> {
  const { db, reads, namespaceId, workerEndpoint } = context;
  checked({ source, version });
  await withRetry(db, () => shareAbort(db, namespaceId, source, version));
  const row = await shareOf(context, source);
  if (row?.aborted.includes(version) !== true)
    throw refusal(`abort ${show(version)} of ${show(source)}`, "it has no share.");
  await workerEndpoint.rerouter.reroute();
  return read(reads, () => abortedView(context, row, version));
}

async function compare(context: EngineContext, source: string): Promise<ComparisonView> {
  const { reads, namespaceId } = context;
  refuse(checkText("source", source, 2 * KEY_CHARACTERS_MAX));
  const { since } = (await shareOf(context, source)) ?? {};
  const { rows, jobCount } = await read(reads, () =>
    versionFigures(reads, namespaceId, source, since),
  );
  return { since, isPartial: jobCount >= COMPARED_JOBS_MAX, rows };
}

function checked(release: Release): Release {
  const { source, version } = release;
  refuse(
    checkText("source", source, 2 * KEY_CHARACTERS_MAX) ??
      checkText("version", version, 2 * KEY_CHARACTERS_MAX),
  );
  if (version === "") refuse(problemAt("version", "must not be empty"));
  if (!isNamed({ source }))
    refuse(
      problemAt(
        "source",
        `must name an application. Unrelated programs share the default ${show(UNNAMED)}, so give your workers a source`,
      ),
    );
  return release;
}

async function shareOf(
  { db, namespaceId }: EngineContext,
  source: string,
): Promise<ShareRow | undefined> {
  const rows = await withRetry(db, () => shareList(db, namespaceId));
  return rows.find((one) => one.source === source);
}

/** If another command ended a share in passing, that version's workers would take as much work as they have slots for. */
async function requireNoShare(
  context: EngineContext,
  source: string,
  action: string,
): Promise<void> {
  const { version } = (await shareOf(context, source)) ?? {};
  if (version !== undefined)
    throw refusal(action, `version ${show(version)} has a share. Promote or abort it first.`);
}

async function hasWorkers({ db, namespaceId }: EngineContext, release: Release): Promise<boolean> {
  const listed = await withRetry(db, () => manifestList(db, namespaceId));
  return listed.some((one) => isChosen(one, release) && one.workers === "taking_jobs");
}

function refusal(action: string, reason: string): AppError {
  return new AppError("change_refused", `Cannot ${action}: ${reason}`);
}
