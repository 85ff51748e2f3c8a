/**
 * Creates queues and lanes, up to the bounds of a namespace (QUEUES_MAX, LANES_MAX). Counting and inserting happen under the lock of the
 * namespace, or two servers could each take the last free entry. Changes of pauses take the same lock, so a new lane cannot miss a pause.
 */
import { AppError } from "../../../base/errors.ts";
import { LANES_MAX, QUEUES_MAX } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import { ANYWHERE } from "../../jobs/domain/worker-selector.ts";
import * as store from "../store/lane.ts";
import type { LaneName, LaneRow } from "../store/lane.ts";
import { namespaceLock } from "../../jobs/store/namespace.ts";

/** The errors for the lanes of one call that exceed a bound, by {@link laneKey}. Empty if none does. */
export type LaneRefusals = ReadonlyMap<string, AppError>;

/** Names a lane in maps. Names have no line breaks. */
export function laneKey({
  queue,
  task,
  isLimited = false,
  wants: selector = ANYWHERE,
}: LaneName): string {
  return `${queue}\n${task}\n${isLimited ? "limited" : ""}\n${selector}`;
}

/**
 * Creates the new lanes of several calls, with their queues, in one transaction. If one lane of a call exceeds a bound, none of that call's
 * lanes is created. Earlier calls are served first.
 *
 * @returns all lanes of these names that exist afterwards, and the refusals of each call
 */
export async function makeLanes(
  database: Database,
  namespaceId: number,
  calls: readonly (readonly LaneName[])[],
): Promise<{ readonly rows: readonly LaneRow[]; readonly refusals: readonly LaneRefusals[] }> {
  const names = distinct(calls.flat());
  // An optimisation: usually another server has created the lanes, and no lock is needed.
  const found = await store.laneFind(database, namespaceId, names);
  if (found.length === names.length) return { rows: found, refusals: calls.map(() => new Map()) };
  return database.transaction(async (tx) => {
    await namespaceLock(tx, namespaceId);
    const { newQueues, newLanes, refusals } = await room(tx, namespaceId, calls);
    if (newQueues.length > 0) await store.queueCreate(tx, namespaceId, newQueues);
    if (newLanes.length > 0) await store.laneCreate(tx, namespaceId, newLanes);
    return { rows: await store.laneFind(tx, namespaceId, names), refusals };
  });
}

/** What {@link makeLanes} would refuse of one call now, without making anything. */
export async function laneRefusals(
  db: Db,
  namespaceId: number,
  names: readonly LaneName[],
): Promise<LaneRefusals> {
  const { refusals } = await room(db, namespaceId, [names]);
  return refusals[0] ?? new Map();
}

/** Makes a queue, if it is new. @throws AppError resource_exhausted */
export async function makeQueue(
  database: Database,
  namespaceId: number,
  name: string,
): Promise<void> {
  const isThere = async (db: Db): Promise<boolean> =>
    (await store.queueFind(db, namespaceId, [name])).length > 0;
  if (await isThere(database)) return;
  await database.transaction(async (tx) => {
    await namespaceLock(tx, namespaceId);
    // Checked again under the lock. Otherwise a queue that was just created as the last allowed one would be refused.
    if (await isThere(tx)) return;
    const { queues } = await store.nameCounts(tx, namespaceId);
    if (queues >= QUEUES_MAX) throw noRoomForQueue(name);
    await store.queueCreate(tx, namespaceId, [name]);
  });
}

interface Room {
  readonly newQueues: readonly string[];
  readonly newLanes: readonly LaneName[];
  readonly refusals: readonly LaneRefusals[];
}

/** Decides which queues and lanes to create, and which calls to refuse. Existing ones are never refused, even at the bound. */
async function room(
  db: Db,
  namespaceId: number,
  calls: readonly (readonly LaneName[])[],
): Promise<Room> {
  const names = distinct(calls.flat());
  const lanes = new Set((await store.laneFind(db, namespaceId, names)).map(laneKey));
  const missing = names.filter((name) => !lanes.has(laneKey(name)));
  if (missing.length === 0) {
    return { newQueues: [], newLanes: [], refusals: calls.map(() => new Map()) };
  }
  const counts = await store.nameCounts(db, namespaceId);
  const ofMissing = [...new Set(missing.map((name) => name.queue))];
  const queues = new Set(await store.queueFind(db, namespaceId, ofMissing));
  const newQueues: string[] = [];
  const newLanes: LaneName[] = [];
  const refusals = calls.map((call) => {
    const own = newOf(call, {
      lanes,
      queues,
      lanesLeft: LANES_MAX - counts.lanes - newLanes.length,
      queuesLeft: QUEUES_MAX - counts.queues - newQueues.length,
    });
    // A refused call creates none of its lanes, not even those that fit. They would use up the namespace's bounds for jobs that were never
    // accepted, and later calls would be refused.
    if (own.refusals.size > 0) return own.refusals;
    newQueues.push(...own.queues);
    newLanes.push(...own.lanes);
    // Later calls treat these as existing. Otherwise two calls with the same new name would count twice, and one could be refused although
    // there is room.
    for (const queue of own.queues) queues.add(queue);
    for (const lane of own.lanes) lanes.add(laneKey(lane));
    return own.refusals;
  });
  return { newQueues, newLanes, refusals };
}

interface Known {
  readonly lanes: ReadonlySet<string>;
  readonly queues: ReadonlySet<string>;
  readonly lanesLeft: number;
  readonly queuesLeft: number;
}

/** The queues and lanes that are new in one call, and the errors for those that exceed a bound. */
function newOf(
  call: readonly LaneName[],
  known: Known,
): {
  readonly queues: ReadonlySet<string>;
  readonly lanes: readonly LaneName[];
  readonly refusals: LaneRefusals;
} {
  const queues = new Set<string>();
  const lanes: LaneName[] = [];
  const refusals = new Map<string, AppError>();
  for (const name of distinct(call)) {
    const key = laneKey(name);
    if (known.lanes.has(key)) continue;
    const isNewQueue = !known.queues.has(name.queue) && !queues.has(name.queue);
    if (isNewQueue && queues.size >= known.queuesLeft) {
      refusals.set(key, noRoomForQueue(name.queue));
    } else if (lanes.length >= known.lanesLeft) {
      refusals.set(key, noRoomForLane(name));
    } else {
      if (isNewQueue) queues.add(name.queue);
      lanes.push(name);
    }
  }
  return { queues, lanes, refusals };
}

function distinct(names: readonly LaneName[]): readonly LaneName[] {
  return [...new Map(names.map((name) => [laneKey(name), name])).values()];
}

function noRoomForQueue(queue: string): AppError {
  return new AppError(
    "resource_exhausted",
    `Cannot create queue ${JSON.stringify(queue)}: the limit is ${QUEUES_MAX} queues.`,
    { queue },
  );
}

function noRoomForLane({ queue, task }: LaneName): AppError {
  return new AppError(
    "resource_exhausted",
    `Cannot add task ${JSON.stringify(task)} to queue ${JSON.stringify(queue)}: ` +
      `the limit is ${LANES_MAX} pairs of queue and task.`,
    { queue, task },
  );
}
