/**
 * Decides which version of an application gets a job, once an operator has given a version a share of the new work.
 *
 * There are two steps. A new job or run is drawn into the share or not, once, and its jobs go to lanes that are marked with the result. The
 * route of a lane then says which version's workers may search it. Only routes change when a share is promoted or aborted, or when a version
 * loses its last worker. So no stored job has to move, and none can be left behind in the lane of a share that has ended.
 */
import { splitCodeVersions } from "../../jobs/domain/code-versions.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import {
  hasLabels,
  RELEASE_LABELS,
  SCHEMAS_LABEL,
  TEMPLATES_LABEL,
  type Labels,
  type LaneSelector,
} from "../../jobs/domain/worker-selector.ts";

/** What an operator has stated about one application, and the facts that its routes depend on. */
export interface Routing {
  readonly source: string;
  readonly current: string;
  /** `mark` is that of the lanes of its jobs without a run. No unfinished job of an earlier share has it. */
  readonly share: {
    readonly version: string;
    readonly percent: number;
    readonly mark: string;
  } | null;
  /** The versions that were aborted or rolled back. They keep their runs, and get no other work. */
  readonly aborted: readonly string[];
  /** The rollbacks since the latest promotion, the oldest first. */
  readonly rollbacks: readonly Rollback[];
  /** For each of these versions that has ever connected, its tasks and workflows, named as tasks. */
  readonly targets: ReadonlyMap<string, ReadonlySet<string>>;
  /** The application's workers on all servers, without those that drain or are paused. */
  readonly workers: readonly RoutedWorker[];
}

/**
 * The version that was current may have continued any unfinished run, also one that older code had begun, so it keeps them all. Those runs
 * are not rewritten. Instead, the runs that start after the rollback get a mark.
 */
export interface Rollback {
  readonly from: string;
  readonly mark: string;
}

interface RoutedWorker {
  readonly labels: Labels;
  readonly tasks: readonly string[];
  readonly queues: readonly string[];
  readonly slots: number;
  /** False: it has lost its connection, and may return. */
  readonly isConnected: boolean;
}

/** Which workers of an application may run the jobs of a lane. It does not restrict the workers of other applications. */
export interface Route {
  readonly source: string;
  readonly version: string;
  /** Set if the workers of other versions may run the jobs too, except those of these versions. */
  readonly allExcept?: readonly string[];
}

/**
 * Maps each application to the mark that a run got at its start: the canary version that it was given to, or the mark of the latest
 * rollback. The run's steps and child runs follow it.
 */
export type RunShares = Labels;

/** The mark of the jobs of a run begins with this, and ends with the run's own mark, if it has one. */
const RUNS_OF = "runs of ";

/** A job with one of these labels waits for particular code. A route could only contradict that. */
const CODE_LABELS = [SCHEMAS_LABEL, TEMPLATES_LABEL];

/**
 * Draws a job that belongs to no run. A debounced job stays with the current version: each submit of its key would draw again, and a job
 * that changes its lane loses its position.
 *
 * @param random uniform in [0, 1)
 * @returns the `share` of its lane
 */
export function drawJob(
  routings: readonly Routing[],
  { task, debounce }: { readonly task: string; readonly debounce?: object | undefined },
  random: () => number,
): string | undefined {
  const routing = routingOf(routings, task);
  if (!routing?.share || debounce !== undefined) return undefined;
  const { version, percent, mark } = routing.share;
  return has(routing, version, task) && random() * 100 < percent ? mark : undefined;
}

/**
 * Draws a new run for each application, because the steps of one run can be the tasks of several. A run cannot change its version later, so
 * it is not given to a version without a worker.
 */
export function drawRun(
  routings: readonly Routing[],
  workflow: string,
  random: () => number,
): RunShares | undefined {
  const task = FUNCTION_TASK_PREFIX + workflow;
  const drawn = routings.flatMap((routing) => {
    const mark = canaryOfRun(routing, task, random) ?? routing.rollbacks.at(-1)?.mark;
    return mark === undefined ? [] : [[routing.source, mark] as const];
  });
  return drawn.length === 0 ? undefined : Object.fromEntries(drawn);
}

function canaryOfRun(
  { current, share, workers }: Routing,
  task: string,
  random: () => number,
): string | undefined {
  if (share === null) return undefined;
  // Only the workers of a function can begin its run. A graph needs no worker of its own, so all workers count for it.
  const ofFunction = workers.filter(({ tasks }) => tasks.includes(task));
  const able = ofFunction.length > 0 ? ofFunction : workers;
  if (!able.some((one) => one.isConnected && isOfVersion(one.labels, share.version)))
    return undefined;
  const hasCurrent = able.some(({ labels }) => isOfVersion(labels, current));
  return !hasCurrent || random() * 100 < share.percent ? share.version : undefined;
}

/**
 * The `share` of the lane for a job of a run. It names the run's mark and not its present version. Otherwise a job that waits during a
 * rollback would go to the older version, while its run stays with the newer one.
 */
export function shareOfStep(
  routings: readonly Routing[],
  task: string,
  shares: RunShares = {},
): string | undefined {
  const routing = routingOf(routings, task);
  return routing && RUNS_OF + (markOf(shares, routing.source) ?? "");
}

export function markOf(shares: RunShares, source: string): string | undefined {
  return Object.hasOwn(shares, source) ? shares[source] : undefined;
}

/** A run that was not drawn into a share belongs to the version that the first rollback after its start has left. */
export function versionOfRun(
  {
    current,
    share,
    aborted,
    rollbacks,
  }: Pick<Routing, "current" | "aborted" | "rollbacks"> & {
    readonly share: { readonly version?: string | undefined } | null;
  },
  mark?: string,
): string {
  if (mark !== undefined && (mark === share?.version || aborted.includes(mark))) return mark;
  return rollbacks[rollbacks.findIndex((one) => one.mark === mark) + 1]?.from ?? current;
}

/** @returns undefined if any worker may run the lane's jobs */
export function routeOf(
  routings: readonly Routing[],
  {
    queue,
    task,
    wants,
  }: { readonly queue: string; readonly task: string; readonly wants: LaneSelector },
): Route | undefined {
  const routing = routingOf(routings, task);
  const { requires = {}, slots = 1, share: mark } = wants;
  if (routing === undefined || needsParticularCode(requires)) return undefined;
  const { source, current, share, aborted } = routing;
  const workersOf = (version: string): readonly RoutedWorker[] =>
    routing.workers.filter((one) => isOfVersion(one.labels, version) && one.tasks.includes(task));
  const canRun = (version: string): boolean =>
    workersOf(version).some(
      (one) => one.queues.includes(queue) && one.slots >= slots && hasLabels(one.labels, requires),
    );
  const isAway = (version: string): boolean =>
    has(routing, version, task) && workersOf(version).length === 0;
  const isFunction = task.startsWith(FUNCTION_TASK_PREFIX);
  const ofJobs = share !== null && mark === share.mark ? share.version : current;
  const isOfRuns = isFunction || mark?.startsWith(RUNS_OF) === true;
  const own = isOfRuns ? versionOfRun(routing, mark?.slice(RUNS_OF.length)) : ofJobs;
  // A function replays its run's history, which other code may not fit. So it waits for its own version, and does not change sides
  // whenever a worker restarts.
  const mustWait = isFunction && (share !== null || own !== current);
  if (mustWait && isAway(own)) return { source, version: own };
  const version = [own, current, ...(share ? [share.version] : [])].find(canRun);
  if (version !== undefined) return { source, version };
  // Neither version can run the jobs, so any other may, as without a share. An aborted one does not stand in while the current one restarts.
  const allExcept = isAway(current) ? aborted.filter((one) => one !== own) : [];
  return allExcept.length === 0 ? undefined : { source, version: current, allExcept };
}

/** Whether a route admits a worker with these labels. */
export function isOnRoute(labels: Labels, route: Route | undefined): boolean {
  if (route === undefined || labels[RELEASE_LABELS.source] !== route.source) return true;
  return (
    isOfVersion(labels, route.version) ||
    route.allExcept?.every((one) => !isOfVersion(labels, one)) === true
  );
}

/** An operator can name a version by its `version` or by its code version, as in `isChosen`. */
function isOfVersion(labels: Labels, version: string): boolean {
  return (
    labels[RELEASE_LABELS.version] === version || labels[RELEASE_LABELS.codeVersion] === version
  );
}

function routingOf(routings: readonly Routing[], task: string): Routing | undefined {
  // Only an optimisation: this runs for each submitted job, and most namespaces have no routing.
  if (routings.length === 0) return undefined;
  return routings.find(({ targets }) => targets.values().some((own) => own.has(task)));
}

function has({ targets }: Routing, version: string, task: string): boolean {
  return targets.get(version)?.has(task) === true;
}

function needsParticularCode(requires: Labels): boolean {
  const isPinned = Object.keys(splitCodeVersions(requires).codeVersions).length > 0;
  return isPinned || CODE_LABELS.some((name) => name in requires);
}
