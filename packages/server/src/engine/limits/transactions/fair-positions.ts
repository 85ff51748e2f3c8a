/**
 * Gives jobs their positions in lanes with a fair share: new jobs, and through dispatch/apply-limits.ts also those that are redriven, move
 * to another queue, or were scheduled and become due. engine/limits/domain/fair-share.ts has the algorithm.
 *
 * It takes two calls in one transaction. {@link findPositions} locks the keys, so that concurrent submits do not hand out the same
 * positions. {@link takePositions} writes the positions after the insert, when the state of each job is known.
 */
import type { Db } from "../../../db/db.ts";
import { positionsOf } from "../domain/fair-share.ts";
import type { NewJob } from "../../submit/store/job-insert.ts";
import * as store from "../store/fair-share.ts";
import { locksOf } from "./key-locks.ts";

type JoiningJob = Pick<NewJob, "id" | "laneId" | "extra">;

/** For each lane id: the lane's virtual time (`lines`), and the next position of each key (`next`). */
export interface FairPositions {
  readonly lines: ReadonlyMap<number, number>;
  readonly next: ReadonlyMap<number, readonly store.FairPosition[]>;
}

/**
 * Locks the fair-share keys of the jobs, and reads their next positions. Call it before the transaction locks permits.
 *
 * @returns undefined when no job has a fair share
 */
export async function findPositions(
  tx: Db,
  jobs: readonly JoiningJob[],
): Promise<FairPositions | undefined> {
  const shared = jobs.flatMap(({ laneId, extra }) =>
    extra?.share === undefined ? [] : [{ laneId, key: extra.share.key }],
  );
  if (shared.length === 0) return undefined;
  const keys = [...new Set(shared.map(({ key }) => key))];
  const laneIds = [...new Set(shared.map(({ laneId }) => laneId))];
  // The statements run in this order on one connection, so the reads see all that earlier owners of the locks have committed.
  const [, next, virtualTimes] = await Promise.all([
    store.fairShareLock(tx, locksOf(keys)),
    store.fairShareGet(tx, laneIds, keys),
    store.sharedLaneGet(tx, laneIds),
  ]);
  return { lines: virtualTimes, next: Map.groupBy(next, ({ laneId }) => laneId) };
}

/**
 * Writes the positions of jobs that this transaction has queued.
 *
 * A job that was inserted as running also uses up a position of its key, and advances the lane's virtual time as a lease would. Scheduled
 * jobs, and jobs that were not inserted, are left out. A scheduled job gets its position when it is due, in any case (`promoteFairly`). If
 * it used one up here too, a key that schedules thousands of jobs would push its own next jobs behind those of all other keys.
 *
 * @param states in the order of the jobs; undefined for a job that was not inserted
 */
export async function takePositions(
  tx: Db,
  jobs: readonly JoiningJob[],
  states: readonly (string | undefined)[],
  positions: FairPositions | undefined,
): Promise<void> {
  if (positions === undefined) return;
  const joining = jobs.flatMap(({ id, laneId, extra }, index) => {
    const isRunning = states[index] === "running";
    if (extra?.share === undefined || (states[index] ?? "scheduled") === "scheduled") return [];
    return [{ id, laneId, isRunning, ...extra.share }];
  });
  const waiting = new Map<string, number>();
  const virtualTimes = new Map<number, number>();
  const next: store.FairPosition[] = [];
  for (const [laneId, own] of Map.groupBy(joining, (job) => job.laneId)) {
    const nextOf = new Map(positions.next.get(laneId)?.map(({ key, position }) => [key, position]));
    const found = positionsOf(own, positions.lines.get(laneId) ?? 0, nextOf);
    own.forEach(({ id, isRunning }, index) => {
      const ownPosition = found[index] ?? 0;
      if (isRunning) virtualTimes.set(laneId, Math.max(ownPosition, virtualTimes.get(laneId) ?? 0));
      else waiting.set(id, ownPosition);
    });
    for (const [key, position] of nextOf) next.push({ laneId, key, position });
  }
  await Promise.all([
    next.length === 0 ? undefined : store.fairSharePut(tx, next),
    waiting.size === 0 ? undefined : store.jobPositionSet(tx, waiting),
    virtualTimes.size === 0 ? undefined : store.sharedLaneMove(tx, virtualTimes),
  ]);
}
