/** What this server knows of limits of jobs: a cache that submits read. */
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
import {
  hasServerWithoutAtMostOnce,
  hasServerWithoutOrder,
  upgradeUnfinished,
} from "../../jobs/store/old-server.ts";
import { limitChangePause } from "../store/limit-change.ts";
import { incidentNote } from "../../risks/store/risk.ts";
import { changeLimits, type EndLimit } from "../transactions/change-limits.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { wakeWaitingJobs } from "../transactions/wake-keys.ts";
import { renamedLimits, renamedOrders } from "../domain/renamed-order.ts";

/** Pairs of queue and task whose limits are kept at hand. */
const LANES_KEPT_MAX = 10_000;

const UNLIMITED = new LimitedJobs([]);

export interface Defining {
  /** Names of limits to leave as they are, present or absent. */
  readonly kept?: ReadonlySet<string>;
  /** The definitions are of code that could have declared an order, so omitting one ends it. */
  readonly isComplete?: boolean;
  /** An election asks for this change, not a command. Limits that end then keep their state for a return. */
  readonly isElected?: boolean;
  /** Called directly after the commit. Waking the jobs that wait for the limits can take seconds. */
  readonly announce?: (effects: Effects) => void;
}

export class JobLimits {
  readonly #db: Database;
  #limits: ReadonlyMap<number, readonly StoredLimit[]> = new Map();
  readonly #found = new Map<string, LimitedJobs>();
  /** The end of the last change of each namespace. */
  readonly #turns = new Map<number, Promise<unknown>>();
  #hasShares = false;
  #readCount = 0;
  /** The number of the read that gave the limits. */
  #knownRead = 0;

  constructor(db: Database) {
    this.#db = db;
  }

  /**
   * Reads them, and again later to learn what other servers changed.
   *
   * @param db the caller's transaction, if it has one: the pool may have no second connection for it
   */
  async load(db: Db = this.#db): Promise<void> {
    this.#readCount += 1;
    const read = this.#readCount;
    const limits = await limitList(db);
    // An answer that was overtaken may lack a limit that is known by now.
    if (read < this.#knownRead) return;
    this.#knownRead = read;
    this.#limits = Map.groupBy(limits, ({ namespaceId }) => namespaceId);
    this.#hasShares = limits.some(({ weight }) => weight !== undefined);
    this.#found.clear();
  }

  /**
   * Runs a statement or transaction that changes a namespace's limits, after those before it. They all lock one row: waiting
   * for it in PostgreSQL, a few of them would take all connections from the jobs.
   */
  inTurn<Result>(namespaceId: number, change: () => Promise<Result>): Promise<Result> {
    const result = (this.#turns.get(namespaceId) ?? Promise.resolve()).then(change);
    this.#turns.set(namespaceId, Promise.allSettled([result]));
    return result;
  }

  /**
   * Makes the limits that definitions of tasks bring what they are now. If the jobs of a task need other permits, its lanes are held
   * until `applyLimitsOf` or the loop has changed them all.
   *
   * @returns what to announce
   * @throws AppError invalid_argument, resource_exhausted
   */
  async define(
    { namespaceId, caller }: Omit<Scope, "namespace">,
    tasks: readonly TaskDefinition[],
    { kept = new Set(), isComplete = false, isElected = false, announce }: Defining = {},
  ): Promise<Effects> {
    const given = tasks.flatMap(limitsOfTask).filter(({ name }) => !kept.has(name));
    const names = new Set(tasks.map(({ name }) => name));
    // Not from the cache: another server may have applied another manifest a moment ago.
    const stored = await limitList(this.#db, namespaceId);
    const known = stored.filter(({ name, ofTask = "" }) => names.has(ofTask) && !kept.has(name));
    if (signOf(known) === signOf(given)) return NO_EFFECTS;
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
    // Deleting a limit resumes its paused keys.
    const omitted = paused.filter(
      ({ name, ofTask = "" }) => names.has(ofTask) && !ordered.some((one) => one.name === name),
    );
    const wanted = [
      ...ordered,
      ...omitted.map((limit) => ({ ...limit, task: limit.ofTask ?? "" })),
    ];
    requireOwnOrders(caller, stored, given);
    requireRoom(stored, names, wanted);
    await requireOrderKept(this.#db, wanted);
    const write = async (tx: Db, end: EndLimit) => {
      const ended = new Map<number | undefined, string | undefined>();
      for (const pair of renamedLimits(replaced, wanted)) {
        ended.set(await end(pair.to), undefined);
        await limitRename(tx, namespaceId, pair);
      }
      const before = await limitList(tx, namespaceId);
      for (const { name, ofTask = "" } of before)
        if (names.has(ofTask) && !kept.has(name) && !wanted.some((one) => one.name === name))
          ended.set(await end(name), ofTask);
      const written = await taskLimitPut(tx, namespaceId, wanted);
      const held = wanted
        .filter((limit) => needsOtherPermits(limit, before))
        .map(({ task }) => task);
      const isHeld = await limitChangePause(tx, namespaceId, held);
      // Jobs of a held task stop waiting for a deleted limit when they get their new permits.
      const freed = [...ended].flatMap(([id, task = ""]) =>
        held.includes(task) ? [] : (id ?? []),
      );
      return { isHeld, ids: [...freed, ...written] };
    };
    const { isHeld, ids } = await this.inTurn(namespaceId, () =>
      changeLimits(this.#db, namespaceId, write, isElected),
    );
    await this.load();
    // A restored pause may be over already.
    const effects: Effects[] = [{ isLimitChanged: true, isHoldChanged: isHeld, dueInMs: 0 }];
    announce?.(mergeEffects(effects));
    for (const id of ids) effects.push(await wakeWaitingJobs(this.#db, id, JOB_LIMIT_MAX));
    return mergeEffects(effects);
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

  /** Older SDKs and clients know no orders, so for them one ends only where a definition says so. */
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
   * Learns that a limit was defined or deleted, and lets the jobs go on that it held up.
   *
   * @param most jobs of each key that can go on now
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

  /** Whether keys share a line, in any namespace. */
  get hasShares(): boolean {
    return this.#hasShares;
  }

  /** Whether a namespace has any. */
  has(namespaceId: number): boolean {
    return this.#limits.has(namespaceId);
  }

  all(namespaceId: number): readonly StoredLimit[] {
    return this.#limits.get(namespaceId) ?? [];
  }

  /** Whether any is of a concurrency limit. A rate or a quota keeps no handlers apart. */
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

  /** Caches nothing, so the names may be unchecked. */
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

/** A lease reads the count and the rate from the limit itself. All else decides which permits a job has. */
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
  return (limit.queue ?? queue) === queue && (limit.task ?? task) === task;
}

/** @throws AppError unavailable */
export async function requireOrderKept(db: Db, limits: readonly JobLimit[]): Promise<void> {
  if (!limits.some(({ ordered }) => ordered)) return;
  const isShared = limits.some(({ sharedAs }) => sharedAs !== undefined);
  // Shared orders have come with the same release.
  if (!(await (isShared ? hasServerWithoutAtMostOnce : hasServerWithoutOrder)(db))) return;
  throw upgradeUnfinished(`use ${isShared ? "sharedAs" : "an ordered limit"}`);
}

/** A member's dead job blocks all others, so a caller with some tasks must not join the order of other ones. @throws AppError permission_denied */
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

/** The limits that a definition brings, under names that differ in their namespace. */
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
 * A limit of other tasks' jobs can have the name of a declared one. If the caller may not replace it, both apply: the declared
 * one gets a name that no call can give.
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

/** A pause holds the jobs that take permits of its key. If some would no longer take them, both limits apply. */
function besidePaused(limit: TaskLimit, paused: readonly StoredLimit[]): TaskLimit {
  const namesake = paused.find(({ name }) => name === limit.name);
  if (namesake === undefined) return limit;
  const holdsSameJobs =
    limit.key === namesake.key &&
    (limit.queue ?? namesake.queue) === namesake.queue &&
    (limit.count ?? limit.rate) !== undefined;
  return holdsSameJobs ? limit : besidePaused(renamed(limit), paused);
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
  if (count <= Math.max(JOB_LIMITS_MAX, stored.length)) return;
  throw new AppError(
    "resource_exhausted",
    `Cannot create ${wanted.length} limits of tasks beside the existing ${kept.length}: the limit is ${JOB_LIMITS_MAX} limits in a namespace.`,
  );
}

/** Tells whether limits are the same, whatever their order. */
function signOf(limits: readonly JobLimit[]): string {
  const rows = limits.map((limit) => {
    const { name, count, rate } = limit;
    const pace = rate && [rate.count, rate.perMs, rate.burst, rate.isWindowed === true];
    return JSON.stringify([name, count, pace, definitionOf(limit)]);
  });
  return rows.sort().join();
}
