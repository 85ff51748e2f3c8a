/**
 * Registers the manifest of an arriving worker: validates it, stores it, waits for the election, and collects the refusals and warnings for
 * the worker's welcome. The declarations are applied before the worker gets jobs, so its first job already runs under its limits.
 */
import { AppError, isErrorCode } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { isPermittedForAll, type Scope } from "../../../base/scope.ts";
import type { Db } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import {
  isNamed,
  keyOf,
  sectionOf,
  targetText,
  type Manifest,
  type Outline,
  type Problem,
  type SentManifest,
} from "../domain/manifest.ts";
import { noteText, titleOf, type Note } from "../domain/notes.ts";
import { comingRenames, renameText } from "../domain/renames.ts";
import { DECLARATION_REFUSED, refusalClear, refusalNote } from "../../cluster/store/refusal.ts";
import { DEFAULT_QUEUE } from "../../jobs/domain/new-job.ts";
import type { WorkerHello } from "../../workers/domain/worker-hello.ts";
import {
  manifestIsKnown,
  manifestList,
  manifestRanks,
  manifestsOnQueues,
} from "../store/manifest.ts";
import { checkManifest, type CheckedManifest } from "./check-manifest.ts";
import type { Manifests, Settled } from "./manifests.ts";
import { readRollout } from "./reconcile.ts";
import {
  createMissingTasks,
  requireTaskRoom,
  taskDeclarations,
  type TaskSectionDependencies,
} from "./task-section.ts";

const WARNINGS_MAX = 50;
/** How many refusals of one worker `baton doctor` lists. A missing permission refuses all declarations of a kind, for one reason. */
const NOTED_MAX = 10;

/** What a worker learns about its manifest. */
export interface Registration {
  readonly refusals: readonly Problem[];
  readonly warnings: readonly string[];
}

export interface ArrivingWorker {
  /** Absent for a worker without a manifest. */
  readonly registration: Registration | undefined;
  /** Links the manifest to its workers. Must be called once. @param workerIds the workers with this hello's code that have got a row */
  readonly end: (workerIds: readonly number[]) => Promise<void>;
}

export interface RegisterDependencies extends TaskSectionDependencies {
  readonly manifests: Manifests;
  readonly onError: (error: unknown) => void;
}

/**
 * @param disputed tasks that running workers define in other code. This worker may give up when it learns that, so it must not displace
 *   their declarations
 * @throws AppError invalid_argument, permission_denied, resource_exhausted, unavailable
 */
export async function registerWorker(
  dependencies: RegisterDependencies,
  scope: Scope,
  hello: WorkerHello,
  disputed: ReadonlySet<string>,
): Promise<ArrivingWorker> {
  const { db, manifests } = dependencies;
  const { namespaceId } = scope;
  // For a worker that takes no part in elections. Tasks that do not exist are still created, and existing ones stay as they are.
  const standAside = async (registration?: Registration): Promise<ArrivingWorker> => {
    await createMissingTasks(dependencies, scope, hello.tasks);
    return { registration, end: () => Promise.resolve() };
  };
  await requireTaskRoom(dependencies, namespaceId, hello.tasks);
  // These workers run tasks whose definitions belong to someone else. If their hello became a manifest and won an election, it would
  // replace the stored options of those tasks with its own, which may be no more than a name.
  // `keepsDefinitions` is set for the server's own worker and for those of compat/master, and any hello may ask for it.
  if (hello.isPolling === true || (hello.keepsDefinitions === true && hello.manifest === undefined))
    return standAside();
  const sent = manifestOf(hello, disputed);
  const checked = await checkManifest(manifests.handlers, scope, sent, {
    isKnown: (outline) => withRetry(db, () => manifestIsKnown(db, namespaceId, outline)),
  });
  for (const { kind, name, code = "" } of checked.refusals)
    manifests.audit(scope, {
      operation: manifests.handlers[sectionOf(kind)]?.operation ?? "",
      object: name,
      result: code,
    });
  // The worker gives up after a refusal. Its other declarations must not apply, however briefly: they would displace those of the workers
  // that keep running. A worker without a manifest is told of no refusal, and runs.
  if (hello.manifest !== undefined && checked.refusals.length > 0) {
    await noteRefusals(dependencies, namespaceId, checked);
    return standAside({ refusals: checked.refusals, warnings: [] });
  }
  const hasRunningJobs = hello.held.length > 0;
  if (!hasRunningJobs && hello.connection <= 1)
    await refuseRename(dependencies, namespaceId, checked.outline);
  const accepted = checked.outline.declarations.map(keyOf);
  // An old worker that reconnects during a deployment does not show that the new code has been corrected.
  if (hello.manifest !== undefined && hello.connection <= 1)
    await withRetry(db, () => refusalClear(db, namespaceId, accepted));
  // A worker that reconnects with running jobs is not refused, because it would lose them.
  if (!hasRunningJobs)
    await refuseOtherEnvironment(dependencies, namespaceId, checked.outline, hello.queues);

  const id = await manifests.arrive(namespaceId, checked, {
    // `connection` numbers a worker's connections from 1, and is 0 for an SDK that does not count. A reconnection is not a start. Otherwise
    // an old worker that reconnects just before or during the restart of the only new worker would look like a rollback, and end the new
    // code's grace period: see `replaces` in standing.ts.
    isStart: hello.connection <= 1,
    restartGraceMs: sent.restartGraceMs,
  });
  const notifyHandlers = async (): Promise<void> => {
    for (const [index, { kind, isRefused }] of checked.outline.declarations.entries())
      if (!isRefused)
        await manifests.handlers[sectionOf(kind)]?.connected?.(scope, checked.definitions[index]);
  };
  const end: ArrivingWorker["end"] = async (workerIds) => {
    await manifests.link(id, workerIds);
    if (workerIds.length === 0) return;
    // A worker with running jobs does not wait for the handlers, because its lease could expire meanwhile.
    if (hasRunningJobs) notifyHandlers().catch(dependencies.onError);
    else await notifyHandlers();
  };
  try {
    // For the same reason, it does not wait for the election. The loop `apply_manifests` runs it: see also await-manifest.ts.
    const settled: Settled = hasRunningJobs ? { notes: [] } : await manifests.settle(namespaceId);
    const failures = (settled.rollout?.inForce ?? [])
      .flatMap((one) => (one.manifestId === id ? one.problems : []))
      .filter(({ code }) => code !== undefined);
    // If a task of the manifest could not be written, the hello fails. Otherwise the worker would run jobs without the limits and options
    // that its code declares. Failures in other sections are reported in the welcome.
    const { code, message } = failures.find(({ kind }) => kind === "task") ?? {};
    if (isErrorCode(code)) throw new AppError(code, message ?? code);
    await createMissingTasks(dependencies, scope, hello.tasks);
    const notes = settled.notes.filter(
      (note) =>
        concerns(note, checked.outline, scope) &&
        !failures.some((one) => one.message === note.message) &&
        !checked.refusals.some((one) => keyOf(one) === note.subject),
    );
    const sectionWarnings = await Array.fromAsync(
      hasRunningJobs ? [] : Object.values(manifests.handlers),
      (handler) => handler.warnings?.(namespaceId, checked.outline.targets) ?? [],
    );
    const warnings = [
      ...(settled.warnings?.get(id) ?? []),
      ...sectionWarnings.flat(),
      ...notes.map(noteText),
    ].slice(0, WARNINGS_MAX);
    return {
      registration: hello.manifest && { refusals: failures, warnings },
      end,
    };
  } catch (error) {
    // Ends the arrival without workers. Otherwise the manifest of a refused worker would count as running until its arrival expires.
    await end([]);
    throw error;
  }
}

/**
 * The manifest of a hello, with the declarations of its tasks added. A hello without a manifest gets one that has only its tasks.
 */
export function manifestOf(
  { manifest, tasks, labels }: Pick<WorkerHello, "manifest" | "tasks" | "labels">,
  disputed: ReadonlySet<string> = new Set(),
): SentManifest {
  const sent = manifest ?? {
    source: "",
    version: labels["version"] ?? "",
    codeVersion: "",
    origin: "hello",
    prunes: [],
    declarations: [],
  };
  return {
    ...sent,
    // The disputed tasks are left out below. A manifest that pruned would then remove them.
    prunes: disputed.size === 0 ? sent.prunes : [],
    declarations: [...tasks.flatMap(taskDeclarations), ...sent.declarations].filter(
      ({ target }) => !disputed.has(target),
    ),
  };
}

/** The manifest that an outline would become if its worker connected now. */
export async function unstoredManifest(
  db: Db,
  namespaceId: number,
  outline: Outline,
): Promise<Manifest> {
  const ranks = await manifestRanks(db, namespaceId, outline);
  return { ...outline, ...ranks, createdAt: new Date(), presence: "open" };
}

/**
 * Refuses new code that has probably renamed a subscriber or a schedule, so that its rollout stops while the old workers still run. Code
 * that has run before is never refused, because a restart or a rollback must not fail. Its trigger waits instead: see `holdRenames`.
 */
async function refuseRename(
  { db, manifests: { handlers } }: RegisterDependencies,
  namespaceId: number,
  outline: Outline,
): Promise<void> {
  // Only an optimisation: code without triggers renames none.
  if (outline.declarations.every(({ kind }) => kind !== "subscription" && kind !== "schedule"))
    return;
  const rename = await withRetry(db, async () => {
    const own = await unstoredManifest(db, namespaceId, outline);
    // A stored manifest with the same content, under any API key, would have lent its rank.
    if (own.contentRank !== own.id) return undefined;
    const rollout = await readRollout({ db, handlers }, namespaceId);
    return comingRenames(rollout, own).find(({ isProbable }) => isProbable);
  });
  if (rename === undefined) return;
  const message = `The worker cannot start. ${renameText(rename)}`;
  const refusal = { name: keyOf(rename.heir), code: DECLARATION_REFUSED, message };
  await withRetry(db, () => refusalNote(db, namespaceId, refusal));
  throw new AppError("invalid_argument", message, { field: "prune" });
}

/** Tells `baton doctor` why a worker does not start. No manifest shows that, and the older workers hide that the deployment is stuck. */
async function noteRefusals(
  { db }: TaskSectionDependencies,
  namespaceId: number,
  { outline }: CheckedManifest,
): Promise<void> {
  for (const one of outline.declarations.filter(({ isRefused }) => isRefused).slice(0, NOTED_MAX)) {
    const message = `${titleOf(one)} was refused, so its worker cannot start. ${one.reason}`;
    const refusal = { name: keyOf(one), code: DECLARATION_REFUSED, message };
    await withRetry(db, () => refusalNote(db, namespaceId, refusal));
  }
}

/** Whether a note belongs in this worker's log. A worker that is restricted to some tasks learns only about its own targets. */
function concerns({ target, source }: Note, outline: Outline, { caller }: Scope): boolean {
  return (
    outline.targets.includes(target) ||
    (source === outline.source && isPermittedForAll(caller, "workers:connect"))
  );
}

/**
 * Refuses an embedding application if another one with the same task, on a common queue, uses another database schema. Each would run the
 * other's jobs against its own tables, and those jobs would succeed on the wrong rows.
 */
async function refuseOtherEnvironment(
  { db }: TaskSectionDependencies,
  namespaceId: number,
  own: Outline,
  queues: readonly string[],
): Promise<void> {
  if (own.databaseSchema === undefined || !isNamed(own)) return;
  const sharedWith = ({ declarations }: Outline): string | undefined =>
    declarations.find(({ kind, target }) => kind === "task" && own.targets.includes(target))
      ?.target;
  const others = (await withRetry(db, () => manifestList(db, namespaceId))).filter(
    (one) =>
      isNamed(one) &&
      one.source !== own.source &&
      (one.databaseSchema ?? own.databaseSchema) !== own.databaseSchema &&
      sharedWith(one) !== undefined,
  );
  if (others.length === 0) return;
  const ids = await withRetry(db, () =>
    manifestsOnQueues(
      db,
      others.map(({ id }) => id),
      queues.length > 0 ? queues : [DEFAULT_QUEUE],
    ),
  );
  const other = others.find(({ id }) => ids.includes(id));
  if (other === undefined) return;
  throw new AppError(
    "invalid_argument",
    `The application ${show(own.source)} would run the jobs of ${show(other.source)}, which has the ${targetText(sharedWith(other) ?? "")} too but uses another schema of the database. Give each application a namespace of its own.`,
    { field: "databaseSchema" },
  );
}
