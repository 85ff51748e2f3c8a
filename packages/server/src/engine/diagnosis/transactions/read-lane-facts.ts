/** Reads the facts of lanes, both for the wait reasons of jobs and for the list of risks. */
import type { Db } from "../../../db/db.ts";
import { ANYWHERE, hasLabels, readSelector } from "../../jobs/domain/worker-selector.ts";
import { laneKey } from "../../queues/transactions/make-lanes.ts";
import type { LaneFacts } from "../domain/wait-reasons.ts";
import { laneFacts, workerOffers, type LaneAddress } from "../store/wait-facts.ts";
import { isOnRoute, routeOf, type Routing } from "../../queues/domain/version-routing.ts";

/** Lanes that differ only in whether their jobs have limits have the same facts, and so the same key. */
export function factsKey({ namespaceId, queue, task, wants }: LaneAddress): string {
  return `${namespaceId} ${laneKey({ queue, task, wants })}`;
}

/**
 * Sends at most two statements, however many lanes and namespaces there are.
 *
 * @param hasLargeJobs whether jobs of these namespaces may take several slots
 * @returns the facts, by {@link factsKey}
 */
export async function readLaneFacts(
  db: Db,
  lanes: readonly LaneAddress[],
  hasLargeJobs: boolean,
  routingsOf: (namespaceId: number) => readonly Routing[],
): Promise<ReadonlyMap<string, LaneFacts>> {
  const distinct = [...new Map(lanes.map((lane) => [factsKey(lane), lane])).values()];
  const routes = new Map(
    distinct.map((lane) => [
      factsKey(lane),
      routeOf(routingsOf(lane.namespaceId), {
        ...lane,
        wants: readSelector(lane.wants ?? ANYWHERE),
      }),
    ]),
  );
  // Worker selectors are matched here, because SQL does not have the rules for comparing versions. The statement gets the ids of the
  // matching workers.
  const namespaceIds = distinct
    .filter((lane) => (lane.wants ?? ANYWHERE) !== ANYWHERE || routes.get(factsKey(lane)))
    .map(({ namespaceId }) => namespaceId);
  const workers = namespaceIds.length === 0 ? [] : await workerOffers(db, namespaceIds);
  const withWorkers = distinct.map((lane) => {
    const { requires, slots = 1 } = readSelector(lane.wants ?? ANYWHERE);
    const route = routes.get(factsKey(lane));
    if (requires === undefined && slots === 1 && route === undefined) return lane;
    const able = workers.filter(
      (one) =>
        one.namespaceId === lane.namespaceId &&
        one.slots >= slots &&
        hasLabels(one.labels, requires) &&
        isOnRoute(one.labels, route),
    );
    return { ...lane, workerIds: able.map(({ id }) => id) };
  });
  const rows = await laneFacts(db, withWorkers, hasLargeJobs);
  return new Map(
    rows.map((row) => [factsKey(row), { ...row.facts, route: routes.get(factsKey(row)) }]),
  );
}
