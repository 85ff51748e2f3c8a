/**
 * Registers a cohort: workers with the same code that arrive together. It applies their manifest, creates their lanes and writes their
 * rows, with one set of statements for all. hello-queue.ts forms the cohorts.
 */
import { AppError, connectionReplaced } from "../../../base/errors.ts";
import { hashText } from "../../../base/hash-text.ts";
import { LOCAL_ADMINISTRATOR, type Scope } from "../../../base/scope.ts";
import { withRetry } from "../../../db/retry.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import { senderOf } from "../../deployments/domain/manifest.ts";
import { DEFAULT_QUEUE } from "../../jobs/domain/new-job.ts";
import { isAtMostOnce } from "../../jobs/domain/at-most-once.ts";
import { selectorText } from "../../jobs/domain/worker-selector.ts";
import type { WorkerHello } from "../../workers/domain/worker-hello.ts";
import type { Namesake } from "../../workers/domain/namesakes.ts";
import { namesakesOf } from "../../workers/store/namesake.ts";
import { secretInputs } from "../../secrets/store/secret.ts";
import {
  workerAttach,
  workerDetach,
  workerIsOfOther,
  type NewWorker,
  type WorkerKey,
} from "../../workers/store/worker.ts";
import {
  registerWorker,
  type RegisterDependencies,
  type Registration,
} from "../../deployments/dispatch/register-worker.ts";
import type { QueuedHello } from "./hello-queue.ts";
import type { WorkerSink } from "../../workers/dispatch/worker-session.ts";

/** The most lanes that are created when a worker arrives. */
const EAGER_LANES_MAX = 256;

/** A hello that waits for its registration. */
export interface Applicant extends QueuedHello {
  readonly scope: Scope;
  readonly hello: WorkerHello;
  readonly row: NewWorker & { readonly atMostOnceTasks: readonly string[] };
  readonly sink: Pick<WorkerSink, "isOver">;
}

export interface Registered {
  readonly key: WorkerKey;
  readonly registration: Registration | undefined;
  /** Absent for a worker that names no sources. */
  readonly namesakes: readonly Namesake[] | undefined;
  /** The inputs of its running attempts that refer to secrets. The new connection needs them to redact what those attempts report. */
  readonly secretInputs: readonly (AttemptRef & { readonly input: string })[];
}

export function applicantOf(
  scope: Scope,
  hello: WorkerHello,
  sink: Applicant["sink"],
  given: Pick<NewWorker, "labels" | "serverId" | "leaseMs">,
): Applicant {
  const { namespaceId, caller } = scope;
  const row = {
    ...hello,
    ...given,
    namespaceId,
    tasks: [...new Set(hello.tasks.map(({ name }) => name))],
    queues: hello.queues.length > 0 ? [...new Set(hello.queues)] : [DEFAULT_QUEUE],
    atMostOnceTasks: hello.tasks.filter(isAtMostOnce).map(({ name }) => name),
    caller: caller === LOCAL_ADMINISTRATOR ? undefined : caller,
  };
  const instance = hello.instance.toLowerCase();
  const hasRunningJobs = hello.held.length > 0;
  // The key of the cohort. It must have everything that the registration reads from the cohort's first hello, or a worker would be
  // registered with another worker's code or permissions. A tentative worker may exit if it has namesakes: running workers that define its
  // tasks in other code. It is a cohort of its own, because its namesakes depend on its own earlier row.
  const shared = [
    [namespaceId, senderOf(caller), caller.credentialId, hasRunningJobs],
    [hello.tasks, row.queues, hello.sdk, hello.labels["version"], hello.sources],
    [hello.isPolling, hello.keepsDefinitions, hello.isTentative === true && instance],
    hello.manifest && (hello.manifestDigest ?? instance),
  ];
  return {
    scope,
    hello,
    row,
    sink,
    instance,
    isHolding: hasRunningJobs,
    cohort: hashText(JSON.stringify(shared)),
  };
}

/**
 * Registers all workers of a cohort. Unless some are refused, the number of statements does not depend on their number.
 *
 * @returns a function that gives the result of one applicant, or throws why that one was refused
 * @throws AppError invalid_argument, permission_denied, resource_exhausted, unavailable
 */
export async function registerCohort(
  dependencies: RegisterDependencies,
  cohort: readonly [Applicant, ...Applicant[]],
): Promise<(applicant: Applicant) => Registered> {
  if (cohort.every(({ sink }) => sink.isOver)) throw streamEnded();
  const { db } = dependencies;
  const [{ scope, hello, row, isHolding: hasRunningJobs }] = cohort;
  const findNamesakes = (): Promise<readonly Namesake[]> =>
    withRetry(db, () => namesakesOf(db, scope.namespaceId, hello));
  const disputed = hello.isTentative === true ? await findNamesakes() : [];
  const disputedTasks = new Set(disputed.map(({ task }) => task));
  const { registration, end } = await registerWorker(dependencies, scope, hello, disputedTasks);
  const keys = new Map<Applicant, WorkerKey>();
  try {
    try {
      await makeLanes(dependencies, row);
      await attach(dependencies, cohort, keys);
    } finally {
      await end(Array.from(keys.values(), ({ id }) => id));
    }
    const refusals = await refusalsOf(dependencies, cohort, keys);
    await announceAtMostOnce(dependencies, row);
    const leased = cohort.flatMap((applicant) => applicant.hello.held);
    const holdsSecrets = cohort.some((applicant) => applicant.hello.heldSecrets !== undefined);
    const inputs = hasRunningJobs
      ? await withRetry(db, () => secretInputs(db, scope.namespaceId, leased, holdsSecrets))
      : [];
    // The search comes after the workers' own rows are written. So if two workers start together, at least one finds the other.
    const namesakes = disputed.length > 0 ? disputed : hello.sources && (await findNamesakes());
    const inputsByJob = Map.groupBy(inputs, ({ jobId }) => jobId);
    return (applicant) => {
      const key = keys.get(applicant);
      if (key === undefined) throw refusals.get(applicant) ?? streamEnded();
      const own = applicant.hello.held.flatMap(({ jobId, attempt }) =>
        (inputsByJob.get(jobId.toLowerCase()) ?? []).filter((input) => input.attempt === attempt),
      );
      return { key, registration, namesakes, secretInputs: own };
    };
  } catch (error) {
    // These workers will get no session. Detaching their rows starts their leases, so that their jobs are reclaimed unless they reconnect.
    if (keys.size > 0) await withRetry(db, () => workerDetach(db, [...keys.values()]));
    throw error;
  }
}

/**
 * Creates the worker's lanes in advance, which is only an optimisation. With many queues and tasks, each lane is created at its first use.
 */
async function makeLanes(
  { lanes }: RegisterDependencies,
  { namespaceId, queues, tasks }: NewWorker,
): Promise<void> {
  if (tasks.length * queues.length > EAGER_LANES_MAX) return;
  const selectorOf = (task: string): string => selectorText({}, lanes.task(namespaceId, task));
  await Promise.all(
    queues.flatMap((queue) =>
      tasks.map((task) => lanes.ensure(namespaceId, queue, task, false, selectorOf(task))),
    ),
  );
}

/**
 * Writes the workers' rows, and adds their keys to `keys`. A worker whose stream has ended is left out: it is connecting elsewhere, and
 * this server must not take its row. `workerAttach` refuses an outdated connection number, but a worker need not send numbers. Its late
 * hello would displace its newer connection, and make it reconnect once more.
 */
async function attach(
  { db }: RegisterDependencies,
  cohort: readonly Applicant[],
  keys: Map<Applicant, WorkerKey>,
): Promise<void> {
  const present = cohort.filter(({ sink }) => !sink.isOver);
  if (present.length === 0) return;
  const rows = present.map(({ row }) => row);
  const attached = await withRetry(db, (isRepeat) => workerAttach(db, rows, isRepeat));
  for (const [index, applicant] of present.entries()) {
    const key = attached[index];
    if (key !== undefined) keys.set(applicant, key);
  }
}

/** Finds the error for each worker that still waits, but got no row: its id belongs to another identity, or it has a newer connection. */
async function refusalsOf(
  { db }: RegisterDependencies,
  cohort: readonly Applicant[],
  keys: ReadonlyMap<Applicant, WorkerKey>,
): Promise<ReadonlyMap<Applicant, AppError>> {
  const refused = cohort.filter((applicant) => !keys.has(applicant) && !applicant.sink.isOver);
  const refusalOf = async (applicant: Applicant): Promise<[Applicant, AppError]> => {
    const isOfOther = await withRetry(db, () => workerIsOfOther(db, applicant.row));
    return [applicant, isOfOther ? workerIdTaken(applicant.hello.instance) : connectionReplaced()];
  };
  return new Map(await Promise.all(refused.map(refusalOf)));
}

/**
 * Reloads the worker's at-most-once tasks on all servers. A task counts as at-most-once while a worker's row says so, even if another
 * manifest's definition is in force. So this comes after the rows are written. Reloaded earlier, the caches would still show the task as
 * safe to repeat, and new jobs would not be marked with `idempotent: false`.
 */
async function announceAtMostOnce(
  { db, lanes, announce }: RegisterDependencies,
  { namespaceId, atMostOnceTasks: names }: Applicant["row"],
): Promise<void> {
  if (names.length === 0) return;
  await withRetry(db, () => lanes.refreshTasks(namespaceId, names));
  announce({ changedTasks: [{ namespaceId, names }] });
}

export function streamEnded(): AppError {
  return new AppError("unavailable", "The stream has ended. Connect again.");
}

function workerIdTaken(instance: string): AppError {
  const message = `Cannot connect as worker ${instance}: it belongs to another identity until its lease ends. Use a new worker_id.`;
  return new AppError("permission_denied", message);
}
