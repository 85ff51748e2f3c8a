/**
 * This server's cache of lanes, task definitions and limits, which lets a submit or a lease avoid reading them. The database decides: an
 * unknown lane or task is read when it is first used, and `load` regularly catches up with changes whose announcement was lost. New lanes
 * are created through this class too.
 */
import { isDeepStrictEqual } from "node:util";

import { Batcher } from "../../../base/batcher.ts";
import type { AppError } from "../../../base/errors.ts";
import { BULK_JOBS_MAX, INTAKE_PENDING_MAX, LANES_MAX, TASKS_MAX } from "../../../base/limits.ts";
import { checkName } from "../../../base/names.ts";
import { refuse } from "../../../base/pages.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import type { TaskDefinition } from "../domain/task-view.ts";
import { routeOf, type Routing } from "../domain/version-routing.ts";
import { ANYWHERE } from "../../jobs/domain/worker-selector.ts";
import * as store from "../store/lane.ts";
import {
  laneKey,
  laneRefusals,
  makeLanes,
  makeQueue,
  type LaneRefusals,
} from "../transactions/make-lanes.ts";
import { JobLimits } from "../../limits/dispatch/job-limits.ts";
import { Lane } from "./lane.ts";
import { lanePaused } from "../../pauses/store/pause.ts";
import { unknownTaskErrors } from "../transactions/unknown-tasks.ts";

/** A call that waits for new lanes. */
interface MakeCall {
  readonly namespaceId: number;
  readonly names: readonly store.LaneName[];
  readonly resolve: (refusals: LaneRefusals) => void;
  readonly reject: (error: unknown) => void;
}

/** What this server knows of one namespace. */
interface KnownNames {
  /** The lanes without limits, by queue and then by task and worker selector ({@link withSelector}). */
  readonly lanes: Map<string, Map<string, Lane>>;
  /** The lanes of jobs with limits, by the same keys. */
  readonly limited: Map<string, Map<string, Lane>>;
  readonly tasks: Map<string, TaskDefinition>;
}

export class Lanes {
  readonly limits: JobLimits;
  readonly #db: Database;
  /** The pool that creates lanes. Transactions that wait for a new lane may use all connections of `#db`, and would wait for ever. */
  readonly #dbToMake: Database;
  readonly #byId = new Map<number, Lane>();
  readonly #namespaces = new Map<number, KnownNames>();
  /** Creates lanes in one transaction at a time, so that concurrent calls for the same new lane create it once. */
  readonly #making: Batcher<MakeCall>;
  readonly #laneListeners: ((lane: Lane) => void)[] = [];
  #routings: ReadonlyMap<number, readonly Routing[]> = new Map();

  /** @param dbToMake the pool that creates lanes. No transaction that waits for a lane may use it */
  constructor(db: Database, dbToMake = db) {
    this.#db = db;
    this.limits = new JobLimits(db);
    this.#dbToMake = dbToMake;
    this.#making = new Batcher({
      batchRowsMax: BULK_JOBS_MAX,
      batchBytesMax: Number.POSITIVE_INFINITY,
      pendingRowsMax: INTAKE_PENDING_MAX,
      pendingBytesMax: Number.POSITIVE_INFINITY,
      what: "calls with new queues or tasks",
      writesMax: 1,
      write: (calls) => this.#make(calls),
      // `#makeIn` rejects each call with its own error.
      onError: () => undefined,
    });
  }

  /**
   * Reads lanes, tasks and limits. It runs at the start, and regularly to learn what other servers have changed. Lanes and tasks beyond the
   * bounds of one read are read when they are first used.
   */
  async load(): Promise<void> {
    const [lanes, paused, tasks] = await Promise.all([
      store.laneList(this.#db, LANES_MAX),
      lanePaused(this.#db),
      store.taskRecent(this.#db, TASKS_MAX),
      this.limits.load(),
    ]);
    for (const row of lanes) this.#know(row);
    this.#setPaused(paused);
    for (const { namespaceId, task } of tasks) this.#names(namespaceId).tasks.set(task.name, task);
  }

  /** Reloads which lanes are paused. The jobs of resumed lanes can be leased again. */
  async loadPaused(): Promise<void> {
    this.#setPaused(await lanePaused(this.#db));
  }

  /** The applications of a namespace whose work is routed by version. */
  routings(namespaceId: number): readonly Routing[] {
    return this.#routings.get(namespaceId) ?? NO_ROUTINGS;
  }

  /** Replaces the routings of all namespaces. @returns the namespaces in which a lane has got another route */
  setRoutings(routings: ReadonlyMap<number, readonly Routing[]>): ReadonlySet<number> {
    this.#routings = routings;
    const changed = new Set<number>();
    for (const lane of this.#byId.values()) {
      const route = routeOf(this.routings(lane.namespaceId), lane);
      if (!isDeepStrictEqual(route, lane.route)) changed.add(lane.namespaceId);
      lane.route = route;
    }
    return changed;
  }

  /** Calls `listener` for each lane that becomes known from now on. */
  onLane(listener: (lane: Lane) => void): void {
    this.#laneListeners.push(listener);
  }

  all(): IterableIterator<Lane> {
    return this.#byId.values();
  }

  byId(id: number): Lane | undefined {
    return this.#byId.get(id);
  }

  /** Finds a lane in the cache, without reading the database. */
  find(
    namespaceId: number,
    queue: string,
    task: string,
    isLimited = false,
    selector = ANYWHERE,
  ): Lane | undefined {
    const { lanes, limited } = this.#namespaces.get(namespaceId) ?? NOTHING_KNOWN;
    return (isLimited ? limited : lanes).get(queue)?.get(withSelector(task, selector));
  }

  /** The lanes of these ids, read when they are new here. */
  async resolve(ids: readonly number[]): Promise<readonly Lane[]> {
    const unknown = ids.filter((id) => !this.#byId.has(id));
    if (unknown.length > 0) {
      for (const row of await store.laneGet(this.#db, unknown)) this.#know(row);
    }
    return ids.flatMap((id) => this.#byId.get(id) ?? []);
  }

  /**
   * The lane of a queue and a task, made when it is new.
   *
   * @throws AppError resource_exhausted, unavailable
   */
  async ensure(
    namespaceId: number,
    queue: string,
    task: string,
    isLimited = false,
    selector = ANYWHERE,
  ): Promise<Lane> {
    const [refusal] = await this.ensureAll(namespaceId, [
      { queue, task, isLimited, wants: selector },
    ]);
    if (refusal !== undefined) throw refusal;
    const lane = this.find(namespaceId, queue, task, isLimited, selector);
    if (lane === undefined) throw new Error(`lane ${queue}/${task} vanished after it was made`);
    return lane;
  }

  /**
   * Creates those of these lanes that are new: all of them, or none if one would exceed the namespace's bound of queues or lanes.
   *
   * @returns for each name, in order, the error that refuses it. If there is none, all lanes are in the cache
   * @throws AppError resource_exhausted when too many calls wait, unavailable
   */
  async ensureAll(
    namespaceId: number,
    names: readonly store.LaneName[],
  ): Promise<readonly (AppError | undefined)[]> {
    const unknown = this.#unknown(namespaceId, names);
    if (unknown.length === 0) return [];
    const refusals = await new Promise<LaneRefusals>((resolve, reject) => {
      this.#making.add({ namespaceId, names: unknown, resolve, reject }, unknown.length);
    });
    return names.map((name) => refusals.get(laneKey(name)));
  }

  /** The errors that {@link ensureAll} would return, without creating anything. @throws AppError unavailable */
  async refusals(
    namespaceId: number,
    names: readonly store.LaneName[],
  ): Promise<readonly (AppError | undefined)[]> {
    const unknown = this.#unknown(namespaceId, names);
    if (unknown.length === 0) return [];
    const refusals = await withRetry(this.#db, () => laneRefusals(this.#db, namespaceId, unknown));
    return names.map((name) => refusals.get(laneKey(name)));
  }

  /** Makes a queue, if it is new. @throws AppError invalid_argument, resource_exhausted, unavailable */
  async ensureQueue(namespaceId: number, name: string): Promise<void> {
    refuse(checkName("queue", name));
    await withRetry(this.#db, () => makeQueue(this.#db, namespaceId, name));
  }

  /** A task's definition as known here. */
  task(namespaceId: number, name: string): TaskDefinition | undefined {
    return this.#namespaces.get(namespaceId)?.tasks.get(name);
  }

  /** The task definitions of a namespace that are in the cache. */
  tasks(namespaceId: number): readonly TaskDefinition[] {
    return [...(this.#namespaces.get(namespaceId)?.tasks.values() ?? [])];
  }

  /**
   * Reads the definitions of those tasks that are not known here; {@link task} gives them.
   *
   * @returns the error `task_not_found` for each task that does not exist, by name
   * @throws AppError unavailable
   */
  async requireTasks(
    namespaceId: number,
    names: ReadonlySet<string>,
  ): Promise<ReadonlyMap<string, AppError>> {
    const { tasks } = this.#names(namespaceId);
    const unknown = [...names].filter((name) => !tasks.has(name));
    if (unknown.length > 0) {
      await withRetry(this.#db, () => this.refreshTasks(namespaceId, unknown));
    }
    const missing = unknown.filter((name) => !tasks.has(name));
    if (missing.length === 0) return new Map();
    return withRetry(this.#db, () => unknownTaskErrors(this.#db, namespaceId, missing));
  }

  /** Reads these definitions again, and forgets those that were deleted. */
  async refreshTasks(namespaceId: number, names: readonly string[]): Promise<void> {
    const { tasks } = this.#names(namespaceId);
    const before = names.flatMap((name) => tasks.get(name) ?? []);
    const rows = await store.taskList(this.#db, namespaceId, TASKS_MAX, names);
    // Only entries that are unchanged since before the read are removed. A concurrent, later read may have found a task that this one
    // missed. If that entry were removed, the task's jobs would get the default retry policy and timeouts until it is read again.
    for (const known of before) if (tasks.get(known.name) === known) tasks.delete(known.name);
    for (const row of rows) tasks.set(row.name, row);
  }

  async #make(calls: readonly MakeCall[]): Promise<void> {
    for (const [namespaceId, own] of Map.groupBy(calls, (call) => call.namespaceId)) {
      await this.#makeIn(namespaceId, own);
    }
  }

  async #makeIn(namespaceId: number, calls: readonly MakeCall[]): Promise<void> {
    try {
      const { rows, refusals } = await withRetry(this.#dbToMake, () =>
        makeLanes(
          this.#dbToMake,
          namespaceId,
          calls.map((call) => call.names),
        ),
      );
      for (const row of rows) this.#know(row);
      calls.forEach((call, index) => call.resolve(refusals[index] ?? new Map()));
    } catch (error) {
      for (const call of calls) call.reject(error);
    }
  }

  #unknown(namespaceId: number, names: readonly store.LaneName[]): readonly store.LaneName[] {
    const unknown = names.filter(
      ({ queue, task, isLimited, wants: selector }) =>
        this.find(namespaceId, queue, task, isLimited, selector) === undefined,
    );
    return [...new Map(unknown.map((name) => [laneKey(name), name])).values()];
  }

  /** Adds a lane to the cache. A known lane keeps its object, because worker groups refer to it and it has the backlog flag. */
  #know(row: store.LaneRow): Lane {
    const former = this.#byId.get(row.id);
    if (former !== undefined) return former;
    const lane = new Lane(row, () => this.limits.of(row.namespaceId, row.queue, row.task));
    const known = this.#names(lane.namespaceId);
    lane.setPaused(row.isHeld);
    lane.route = routeOf(this.routings(lane.namespaceId), lane);
    this.#byId.set(lane.id, lane);
    const lanes = lane.isLimited ? known.limited : known.lanes;
    const tasks = lanes.get(lane.queue) ?? new Map<string, Lane>();
    lanes.set(lane.queue, tasks.set(withSelector(lane.task, row.wants), lane));
    for (const listener of this.#laneListeners) listener(lane);
    return lane;
  }

  #setPaused(rows: Awaited<ReturnType<typeof lanePaused>>): void {
    const paused = new Set(rows.map(({ id }) => id));
    for (const lane of this.#byId.values()) lane.setPaused(paused.has(lane.id));
  }

  #names(namespaceId: number): KnownNames {
    let known = this.#namespaces.get(namespaceId);
    if (known === undefined) {
      known = { lanes: new Map(), limited: new Map(), tasks: new Map() };
      this.#namespaces.set(namespaceId, known);
    }
    return known;
  }
}

/** The key of a lane within its queue. Names have no line breaks, so keys cannot collide. */
function withSelector(task: string, selector = ANYWHERE): string {
  return selector === ANYWHERE ? task : `${task}\n${selector}`;
}
const NO_ROUTINGS: readonly Routing[] = [];
const NOTHING_KNOWN: Pick<KnownNames, "lanes" | "limited"> = {
  lanes: new Map(),
  limited: new Map(),
};
