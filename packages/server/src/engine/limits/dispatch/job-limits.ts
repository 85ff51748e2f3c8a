/**
 * This server's cache of the job limits of all namespaces, and the code that stores the limits which tasks declare. Such limits come from a
 * worker's code, or from a call that puts or deletes a task.
 *
 * Submits compute the permits of new jobs from the cache, without a query. The cache can be outdated for a moment, which the backlog scan
 * in apply-limits.ts makes up for. Leases do not use it: they read counts and rates from the database.
 */
import { FAILURE_HOOK_PREFIX } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { JOB_LIMIT_MAX, JOB_LIMITS_MAX } from "../../../base/limits.ts";
import { isPermittedForAll, type Caller, type Scope } from "../../../base/scope.ts";
import type { Database, Db } from "../../../db/db.ts";
import {
  checkTaskLimits,
  LimitedJobs,
  limitIdOf,
  withImpliedCount,
  type Permits,
  type StoredLimit,
  hasPermits,
} from "../domain/job-limit.ts";
import { isSharedOrder, keepingSharedOrder } from "../../ordering/domain/shared-order.ts";
import { RUNNING_QUOTA } from "../domain/running-quota.ts";
import type { JobLimit } from "../domain/limit-view.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import {
  definitionOf,
  limitList,
  limitRename,
  limitPausedList,
  taskLimitPut,
} from "../store/job-limit.ts";
import { limitChangePause } from "../store/limit-change.ts";
import { incidentNote } from "../../risks/store/risk.ts";
import { changeLimits, type EndLimit } from "../transactions/change-limits.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { wakeWaitingJobs } from "../transactions/wake-keys.ts";
import { renamedLimits, renamedOrders } from "../domain/renamed-order.ts";

/** How many pairs of queue and task have their `LimitedJobs` cached. */
const LANES_KEPT_MAX = 10_000;

const UNLIMITED = new LimitedJobs([]);

export interface Defining {
  /** Names of limits to leave as they are, present or absent. */
  readonly kept?: ReadonlySet<string>;
  /** The definitions come from code that could have declared an order. So if they omit one, that order ends. */
  readonly isComplete?: boolean;
  /**
   * The change comes from a worker's code, usually through an election, and not from a command. Removed limits then save their state, in
   * case of a rollback.
   */
  readonly isElected?: boolean;
  /** Called directly after the commit. Waking the jobs that wait for the limits can take seconds. */
  readonly announce?: (effects: Effects) => void;
}

export interface Defined {
  /** What to announce. */
  readonly effects: Effects;
  /** The limits that were to be removed or replaced, but stayed because they have a paused key that the caller may not resume. */
  readonly stayed: readonly TaskLimit[];
}

export class JobLimits {
  readonly #db: Database;
  #limits: ReadonlyMap<number, readonly StoredLimit[]> = new Map();
  readonly #found = new Map<string, LimitedJobs>();
  /** For each namespace, a promise that settles when its last queued change has ended. See {@link inTurn}. */
  readonly #lastChanges = new Map<number, Promise<unknown>>();
  #hasShares = false;
  #readCount = 0;
  /** The sequence number of the read whose result is in the cache. */
  #knownRead = 0;

  constructor(db: Database) {
    this.#db = db;
  }

  /**
   * Reads all limits into the cache. It is called again whenever another server may have changed them.
   *
   * @param db the caller's transaction, if it has one: the pool may have no second connection for it
   */
  async load(db: Db = this.#db): Promise<void> {
    this.#readCount += 1;
    const read = this.#readCount;
    const limits = await limitList(db);
    // A read that began later has already finished. This older result may lack a new limit, and jobs would be submitted without it.
    if (read < this.#knownRead) return;
    this.#knownRead = read;
    this.#limits = Map.groupBy(limits, ({ namespaceId }) => namespaceId);
    this.#hasShares = limits.some(({ weight }) => weight !== undefined);
    this.#found.clear();
  }

  /**
   * Runs the changes of a namespace's limits one at a time on this server. They all lock the same row. If they waited for it in PostgreSQL,
   * a few of them would occupy all connections, and jobs could neither start nor end.
   */
  inTurn<Result>(namespaceId: number, change: () => Promise<Result>): Promise<Result> {
    const result = (this.#lastChanges.get(namespaceId) ?? Promise.resolve()).then(change);
    this.#lastChanges.set(namespaceId, Promise.allSettled([result]));
    return result;
  }

  /**
   * Makes the stored limits of these tasks match their declarations. If the jobs of a task need other permits, the task's lanes are paused
   * until `applyLimitsOf` or the background loop has updated all its jobs.
   *
   * @throws AppError invalid_argument, resource_exhausted
   */
  async define(
    { namespaceId, caller }: Omit<Scope, "namespace">,
    tasks: readonly TaskDefinition[],
    { kept = new Set(), isComplete = false, isElected = false, announce }: Defining = {},
  ): Promise<Defined> {
    const given = tasks.flatMap(limitsOfTask).filter(({ name }) => !kept.has(name));
    const names = new Set(tasks.map(({ name }) => name));
    // Not from the cache: another server may have applied another manifest a moment ago.
    const stored = await limitList(this.#db, namespaceId);
    const known = stored.filter(({ name, ofTask = "" }) => names.has(ofTask) && !kept.has(name));
    // Only an optimisation: most workers declare what is already stored.
    if (signOf(known) === signOf(given)) return { effects: NO_EFFECTS, stayed: [] };
    const paused = await this.#pausedFor(namespaceId, caller, stored);
    const declared = given.map((limit) =>
      besidePaused(
        besideForeign(caller, isComplete ? limit : keepingSharedOrder(limit, stored), stored),
        paused,
      ),
    );
    const replaced = stored.filter(
      (one) => known.includes(one) || declared.some(({ name }) => name === one.name),
    );
    const ordered = isComplete
      ? declared
      : await this.#keepingOrder(namespaceId, declared, replaced);
    // Deleting a limit would resume its paused keys. If the caller may not resume them, the limit stays although the code omits it.
    const stayed = paused
      .filter((limit) => known.includes(limit) && !declared.some(({ name }) => name === limit.name))
      .map((limit) => ({ ...limit, task: limit.ofTask ?? "" }));
    const wanted = [
      ...ordered,
      ...stayed.filter(({ name }) => !ordered.some((one) => one.name === name)),
    ];
    requireOwnOrders(caller, stored, given);
    requireRoom(stored, names, wanted);
    const write = async (tx: Db, end: EndLimit) => {
      // The ids of the deleted limits, each with the task that declared it.
      const ended = new Map<number | undefined, string | undefined>();
      for (const pair of renamedLimits(replaced, wanted)) {
        // Another limit may have the new name, such as an unordered one that the ordered limit replaces.
        ended.set(await end(pair.to), undefined);
        await limitRename(tx, namespaceId, pair);
      }
      const before = await limitList(tx, namespaceId);
      for (const { name, ofTask = "" } of before)
        if (names.has(ofTask) && !kept.has(name) && !wanted.some((one) => one.name === name))
          ended.set(await end(name), ofTask);
      const written = await taskLimitPut(tx, namespaceId, wanted);
      const pausedTasks = wanted
        .filter((limit) => needsOtherPermits(limit, before))
        .map(({ task }) => task);
      const isPaused = await limitChangePause(tx, namespaceId, pausedTasks);
      // Wake the jobs that are parked for a deleted limit, unless their task is paused. The scan queues those when it gives them new
      // permits.
      const freed = [...ended].flatMap(([id, task = ""]) =>
        pausedTasks.includes(task) ? [] : (id ?? []),
      );
      return { isHeld: isPaused, ids: [...freed, ...written] };
    };
    const { isHeld: isPaused, ids } = await this.inTurn(namespaceId, () =>
      changeLimits(this.#db, namespaceId, write, isElected),
    );
    await this.load();
    // `dueInMs: 0`, because a pause that was restored with its limit may already have expired.
    const effects: Effects[] = [{ isLimitChanged: true, isHoldChanged: isPaused, dueInMs: 0 }];
    announce?.(mergeEffects(effects));
    for (const id of ids) effects.push(await wakeWaitingJobs(this.#db, id, JOB_LIMIT_MAX));
    return { effects: mergeEffects(effects), stayed };
  }

  /** The limits with a paused key that the caller may not resume. */
  async #pausedFor(
    namespaceId: number,
    caller: Caller,
    stored: readonly StoredLimit[],
  ): Promise<readonly StoredLimit[]> {
    if (isPermittedForAll(caller, "holds:change") || isPermittedForAll(caller, "queues:change"))
      return [];
    const paused = await limitPausedList(this.#db, namespaceId);
    return stored.filter(({ name }) => paused.includes(name));
  }

  /**
   * Keeps the ordered limits that the declarations omit, or declare without `ordered`. Code from before the order does not state that field, so
   * one old worker would otherwise end the order. Only `ordered: false` ends it here.
   */
  async #keepingOrder(
    namespaceId: number,
    declared: readonly TaskLimit[],
    replaced: readonly StoredLimit[],
  ): Promise<readonly TaskLimit[]> {
    const byName = new Map(declared.map((limit) => [limit.name, limit]));
    const moved = renamedOrders(replaced, declared).map(({ from }) => from);
    const kept = replaced.filter(
      ({ name, ordered }) =>
        ordered && byName.get(name)?.ordered === undefined && !moved.includes(name),
    );
    const subjects = kept.map(({ name }) => name);
    await incidentNote(this.#db, { kind: "order_undeclared", namespaceId, subjects });
    for (const limit of kept)
      byName.set(limit.name, { ...limit, task: limit.task ?? byName.get(limit.name)?.task ?? "" });
    return [...byName.values()];
  }

  /**
   * Reloads the cache after a limit was set or deleted, and wakes the jobs that are parked for it.
   *
   * @param most how many jobs of each key may be able to start
   * @returns what to announce
   */
  async changed(limitId: number, most: number): Promise<Effects> {
    await this.load();
    const woken = await wakeWaitingJobs(this.#db, limitId, most);
    return mergeEffects([{ isLimitChanged: true }, woken]);
  }

  /** Whether the limits that these tasks declare are in force, as far as this server knows. */
  hasDeclared(namespaceId: number, tasks: readonly TaskDefinition[]): boolean {
    const declared = tasks.flatMap(limitsOfTask);
    const names = new Set(declared.map(({ name }) => name));
    return signOf(declared) === signOf(this.all(namespaceId).filter(({ name }) => names.has(name)));
  }

  /** Whether any limit of any namespace has a weight. */
  get hasShares(): boolean {
    return this.#hasShares;
  }

  /** Whether a namespace has any limit. */
  has(namespaceId: number): boolean {
    return this.#limits.has(namespaceId);
  }

  all(namespaceId: number): readonly StoredLimit[] {
    return this.#limits.get(namespaceId) ?? [];
  }

  /** Whether any of these permits belongs to a concurrency limit. A rate or a quota does not promise that handlers never overlap. */
  areCounted(namespaceId: number, permits: Permits = {}): boolean {
    const ids = Object.keys(permits).map(limitIdOf);
    return (this.#limits.get(namespaceId) ?? []).some(
      ({ id, name, count }) => ids.includes(id) && count !== undefined && name !== RUNNING_QUOTA,
    );
  }

  /** The limits of jobs of a queue and a task. */
  of(namespaceId: number, queue: string, task: string): LimitedJobs {
    const limits = this.#limits.get(namespaceId);
    if (limits === undefined) return UNLIMITED;
    const key = `${namespaceId}\n${queue}\n${task}`;
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    const own = limits.filter((limit) => covers(limit, queue, task));
    const found = own.length === 0 ? UNLIMITED : new LimitedJobs(own, limits.filter(isSharedOrder));
    if (this.#found.size >= LANES_KEPT_MAX) this.#found.clear();
    this.#found.set(key, found);
    return found;
  }

  /** Whether a full limit can keep out or replace the jobs of a queue and a task. */
  hasWhenFull(namespaceId: number, queue: string, task: string): boolean {
    return this.all(namespaceId).some(
      (limit) => (limit.whenFull ?? "wait") !== "wait" && covers(limit, queue, task),
    );
  }

  /**
   * Whether an ordered limit covers a queue and task. Unlike {@link of}, it caches nothing, so the names need not be validated.
   *
   * @param ignoresDeclared leaves out the limits that the task itself declares
   */
  isOrdered(
    namespaceId: number,
    queue: string,
    task: string,
    ignoresDeclared: boolean = false,
  ): boolean {
    const limits = this.#limits.get(namespaceId) ?? [];
    return limits.some(
      (limit) =>
        limit.ordered === true &&
        covers(limit, queue, task) &&
        !(ignoresDeclared && limit.ofTask === task),
    );
  }
}

/**
 * Whether a limit is new, or has changed so that existing jobs need other permits. A lease reads the count and the rate from the limit's
 * row, so new numbers change no job. A change of any other field counts, and so does gaining the first or losing the last of count and
 * rate: jobs take no permits of a limit that only has a weight. Without the pause that follows, the backlog could start before the scan has
 * given it the new permits.
 */
function needsOtherPermits(limit: JobLimit, before: readonly JobLimit[]): boolean {
  const isCounted = ({ count, rate }: JobLimit): boolean => (count ?? rate) !== undefined;
  const former = before.find(({ name }) => name === limit.name);
  return (
    former === undefined ||
    definitionOf(former) !== definitionOf(limit) ||
    isCounted(former) !== isCounted(limit)
  );
}

function covers(limit: JobLimit, queue: string, task: string): boolean {
  // A hook's job has the input of its dead job, and so the same ordered key. It would wait behind that dead job, which blocks the key.
  if (limit.ordered === true && limit.task === undefined && task.startsWith(FAILURE_HOOK_PREFIX))
    return false;
  return (limit.queue ?? queue) === queue && (limit.task ?? task) === task;
}

/**
 * Refuses to let a caller that is restricted to some tasks join a shared order of other tasks. A dead job blocks its key for all members,
 * so the caller could otherwise stop jobs that it has no access to. A limit that is already a member may stay, or the caller's deployments
 * would be refused once another task has joined.
 *
 * @throws AppError permission_denied
 */
function requireOwnOrders(
  { tasks }: Caller,
  stored: readonly JobLimit[],
  given: readonly JobLimit[],
): void {
  for (const { name, sharedAs } of given) {
    if (tasks === undefined || sharedAs === undefined) continue;
    const members = stored.filter((one) => one.sharedAs === sharedAs);
    if (
      members.some((one) => one.name === name) ||
      members.every(({ task = "" }) => tasks.has(task))
    )
      continue;
    const message = `The limit ${JSON.stringify(name)} cannot join the order ${JSON.stringify(sharedAs)}: that needs access to all of its tasks.`;
    throw new AppError("permission_denied", message);
  }
}

type TaskLimit = JobLimit & { readonly task: string };

/** The validated limits that a task declares. Each name is prefixed with the task's, so that it is unique in the namespace. */
export function limitsOfTask({ name: task, limits = [] }: TaskDefinition): readonly TaskLimit[] {
  const problem = checkTaskLimits(limits);
  if (problem !== undefined) {
    throw new AppError(
      "invalid_argument",
      `limits of task ${JSON.stringify(task)}: ${problem.message}`,
    );
  }
  return limits.map((limit) => ({
    ...withImpliedCount(limit),
    task,
    name: `${task}/${limit.name}`,
  }));
}

/**
 * A stored limit for other jobs can have the same name as a declared limit. If the caller may not change limits, the declaration must not
 * replace it: a worker could otherwise lift an operator's limit from those other jobs. Both then apply, and the declared limit gets a name
 * that no call can give.
 */
function besideForeign(
  caller: Caller,
  limit: TaskLimit,
  stored: readonly StoredLimit[],
): TaskLimit {
  const namesake = stored.find(({ name }) => name === limit.name);
  const isForeign = namesake !== undefined && namesake.task !== limit.task;
  return isForeign && !isPermittedForAll(caller, "queues:change") ? renamed(limit) : limit;
}

/**
 * A paused key stops only the jobs that take its permits. With another key template or queue, or without a count and a rate, a new
 * declaration would let those jobs start, although the caller may not resume them. The declared limit then gets another name, and both
 * apply.
 */
function besidePaused(limit: TaskLimit, paused: readonly StoredLimit[]): TaskLimit {
  const namesake = paused.find(({ name }) => name === limit.name);
  if (namesake === undefined) return limit;
  const pausesSameJobs =
    limit.key === namesake.key &&
    (limit.queue ?? namesake.queue) === namesake.queue &&
    hasPermits(limit);
  return pausesSameJobs ? limit : besidePaused(renamed(limit), paused);
}

function renamed(limit: TaskLimit): TaskLimit {
  return { ...limit, name: `${limit.name} (${limit.task})` };
}

/** @param wanted replace the limits of `tasks` @throws AppError resource_exhausted */
function requireRoom(
  stored: readonly StoredLimit[],
  tasks: ReadonlySet<string>,
  wanted: readonly JobLimit[],
): void {
  const kept = stored.filter(({ ofTask }) => ofTask === undefined || !tasks.has(ofTask));
  const count = new Set([...kept, ...wanted].map(({ name }) => name)).size;
  // Shared orders can take a namespace above the maximum. Its deployments are still accepted, as long as the number of limits does not
  // grow.
  if (count <= Math.max(JOB_LIMITS_MAX, stored.length)) return;
  throw new AppError(
    "resource_exhausted",
    `Cannot create ${wanted.length} limits of tasks beside the existing ${kept.length}: the limit is ${JOB_LIMITS_MAX} limits in a namespace.`,
  );
}

/** A signature that is equal for equal sets of limits, whatever their order. */
function signOf(limits: readonly JobLimit[]): string {
  const rows = limits.map((limit) => {
    const { name, count, rate } = limit;
    const pace = rate && [rate.count, rate.perMs, rate.burst, rate.isWindowed === true];
    return JSON.stringify([name, count, pace, definitionOf(limit)]);
  });
  return rows.sort().join();
}
