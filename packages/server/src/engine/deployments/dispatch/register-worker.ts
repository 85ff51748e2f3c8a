/** Puts the declarations of an arriving worker in force, as far as they win. */
import { AppError, isErrorCode } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { isPermittedForAll, type Scope } from "../../../base/scope.ts";
import { withRetry } from "../../../db/retry.ts";
import {
  isNamed,
  sectionOf,
  targetText,
  type Outline,
  type Problem,
  type SentManifest,
} from "../domain/manifest.ts";
import { noteText, type Note } from "../domain/notes.ts";
import { DEFAULT_QUEUE } from "../../jobs/domain/new-job.ts";
import type { WorkerHello } from "../../workers/domain/worker-hello.ts";
import { manifestIsKnown, manifestList, manifestsOnQueues } from "../store/manifest.ts";
import { checkManifest, type CheckedManifest } from "./check-manifest.ts";
import type { Manifests, Settled } from "./manifests.ts";
import {
  createMissingTasks,
  requireTaskRoom,
  taskDeclarations,
  type TaskSectionDependencies,
} from "./task-section.ts";

const WARNINGS_MAX = 50;
const SDK_OF_04 = /^(?:baton-sdk-js|batonq)\/0\.4\./;

/** What a worker learns about its manifest. */
export interface Registration {
  readonly refusals: readonly Problem[];
  readonly warnings: readonly string[];
}

export interface ArrivingWorker {
  /** Absent for a worker without a manifest. */
  readonly registration: Registration | undefined;
  /** Must be called once. @param workerIds the workers with this hello's code that have got a row */
  readonly end: (workerIds: readonly number[]) => Promise<void>;
}

export interface RegisterDependencies extends TaskSectionDependencies {
  readonly manifests: Manifests;
  readonly onError: (error: unknown) => void;
}

/**
 * @param disputed tasks for which the worker may give up, so it must not displace the declarations of others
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
  const standAside = async (registration?: Registration): Promise<ArrivingWorker> => {
    await createMissingTasks(dependencies, scope, hello.tasks);
    return { registration, end: () => Promise.resolve() };
  };
  await requireTaskRoom(dependencies, namespaceId, hello.tasks);
  if (hello.isPolling === true || (hello.keepsDefinitions === true && hello.manifest === undefined))
    return standAside();
  const sent = { ...manifestOf(hello, disputed), isAfter04: !SDK_OF_04.test(hello.sdk) };
  const checked = await checkManifest(manifests.handlers, scope, sent, {
    isKnown: (outline) => withRetry(db, () => manifestIsKnown(db, namespaceId, outline)),
  });
  for (const { kind, name, code = "" } of checked.refusals)
    manifests.audit(scope, {
      operation: manifests.handlers[sectionOf(kind)]?.operation ?? "",
      object: name,
      result: code,
    });
  if (cannotStart(checked)) return standAside({ refusals: checked.refusals, warnings: [] });
  const isHolding = hello.held.length > 0;
  if (!isHolding)
    await refuseOtherEnvironment(dependencies, namespaceId, checked.outline, hello.queues);

  const id = await manifests.arrive(namespaceId, checked, {
    isStart: hello.connection <= 1,
    restartGraceMs: sent.restartGraceMs,
  });
  const tellParts = async (): Promise<void> => {
    for (const [index, { kind, isRefused }] of checked.outline.declarations.entries())
      if (!isRefused)
        await manifests.handlers[sectionOf(kind)]?.connected?.(scope, checked.definitions[index]);
  };
  const end: ArrivingWorker["end"] = async (workerIds) => {
    await manifests.link(id, workerIds);
    if (workerIds.length === 0) return;
    if (isHolding) tellParts().catch(dependencies.onError);
    else await tellParts();
  };
  try {
    // The lease of one that holds jobs runs, so it leaves this to the loop.
    const settled: Settled = isHolding ? { notes: [] } : await manifests.settle(namespaceId);
    const failures = (settled.rollout?.inForce ?? [])
      .flatMap((one) => (one.manifestId === id ? one.problems : []))
      .filter(({ code }) => code !== undefined);
    const { code, message } = failures.find(({ kind }) => kind === "task") ?? {};
    if (isErrorCode(code)) throw new AppError(code, message ?? code);
    await createMissingTasks(dependencies, scope, hello.tasks);
    const notes = settled.notes.filter(
      (note) =>
        concerns(note, checked.outline, scope) &&
        !failures.some((one) => one.message === note.message),
    );
    const ofParts = await Array.fromAsync(
      isHolding ? [] : Object.values(manifests.handlers),
      (handler) => handler.warnings?.(namespaceId, checked.outline.targets) ?? [],
    );
    const warnings = [
      ...(settled.warnings?.get(id) ?? []),
      ...ofParts.flat(),
      ...notes.map(noteText),
    ].slice(0, WARNINGS_MAX);
    return {
      registration: hello.manifest && { refusals: [...checked.refusals, ...failures], warnings },
      end,
    };
  } catch (error) {
    await end([]);
    throw error;
  }
}

/** With the declarations of its tasks. */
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
    prunes: disputed.size === 0 ? sent.prunes : [],
    declarations: [...tasks.flatMap(taskDeclarations), ...sent.declarations].filter(
      ({ target }) => !disputed.has(target),
    ),
  };
}

/** A worker whose subscription is refused gives up. Its other declarations must not apply, however briefly. */
function cannotStart({ outline, refusals }: CheckedManifest): boolean {
  const subscribed = new Set(
    outline.declarations.filter(({ kind }) => kind === "subscription").map(({ target }) => target),
  );
  return refusals.some(
    ({ kind, target }) =>
      kind === "subscription" || (kind === "workflow" && subscribed.has(target)),
  );
}

function concerns({ target, source }: Note, outline: Outline, { caller }: Scope): boolean {
  return (
    outline.targets.includes(target) ||
    (source === outline.source && isPermittedForAll(caller, "workers:connect"))
  );
}

/** Applications with the same task but other tables would run each other's jobs on the wrong rows, and these would succeed. */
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
