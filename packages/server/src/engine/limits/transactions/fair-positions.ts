/** Gives jobs their places when they join lines that keys share, see engine/limits/domain/fair-share.ts. */
import type { Db } from "../../../db/db.ts";
import { positionsOf } from "../domain/fair-share.ts";
import type { NewJob } from "../../submit/store/job-insert.ts";
import * as store from "../store/fair-share.ts";
import { locksOf } from "./key-locks.ts";

type JoiningJob = Pick<NewJob, "id" | "laneId" | "extra">;

/** By the ids of lanes: where the line is, and the next places of keys in it. */
export interface FairPositions {
  readonly lines: ReadonlyMap<number, number>;
  readonly next: ReadonlyMap<number, readonly store.FairPosition[]>;
}

/** Locks and reads the next places, before this transaction locks permits. @returns undefined when no job has a share */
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
  // Sent behind the locks: it sees what was written under them.
  const [, next, lines] = await Promise.all([
    store.fairShareLock(tx, locksOf(keys)),
    store.fairShareGet(tx, laneIds, keys),
    store.sharedLaneGet(tx, laneIds),
  ]);
  return { lines, next: Map.groupBy(next, ({ laneId }) => laneId) };
}

/**
 * Gives jobs their places that this transaction has queued. One that runs already moves the line on; one that is scheduled
 * takes its place when it is due.
 *
 * @param states in the order of the jobs; undefined for one that was not inserted
 */
export async function takePositions(
  tx: Db,
  jobs: readonly JoiningJob[],
  states: readonly (string | undefined)[],
  places: FairPositions | undefined,
): Promise<void> {
  if (places === undefined) return;
  const joining = jobs.flatMap(({ id, laneId, extra }, index) => {
    const isRunning = states[index] === "running";
    if (extra?.share === undefined || (states[index] ?? "scheduled") === "scheduled") return [];
    return [{ id, laneId, isRunning, ...extra.share }];
  });
  const waiting = new Map<string, number>();
  const lines = new Map<number, number>();
  const next: store.FairPosition[] = [];
  for (const [laneId, own] of Map.groupBy(joining, (job) => job.laneId)) {
    const nextOf = new Map(places.next.get(laneId)?.map(({ key, position }) => [key, position]));
    const found = positionsOf(own, places.lines.get(laneId) ?? 0, nextOf);
    own.forEach(({ id, isRunning }, index) => {
      const place = found[index] ?? 0;
      if (isRunning) lines.set(laneId, Math.max(place, lines.get(laneId) ?? 0));
      else waiting.set(id, place);
    });
    for (const [key, position] of nextOf) next.push({ laneId, key, position });
  }
  await Promise.all([
    next.length === 0 ? undefined : store.fairSharePut(tx, next),
    waiting.size === 0 ? undefined : store.jobPositionSet(tx, waiting),
    lines.size === 0 ? undefined : store.sharedLaneMove(tx, lines),
  ]);
}
