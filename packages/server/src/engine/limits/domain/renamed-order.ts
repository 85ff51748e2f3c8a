import { isDeepStrictEqual } from "node:util";

import type { JobLimit } from "./limit-view.ts";
import type { StoredLimit } from "./job-limit.ts";
import { sharedOrderName } from "../../ordering/domain/shared-order.ts";

export interface Renamed {
  readonly from: string;
  readonly to: string;
}

/**
 * Pairs each ordered limit that ends with one of the same task that begins, by their keys first. Turns belong to a limit's row, so as a
 * new row it would forget the dead jobs that block its keys.
 */
export function renamedOrders(
  before: readonly JobLimit[],
  after: readonly JobLimit[],
): readonly Renamed[] {
  const beyond = (limits: readonly JobLimit[], others: readonly JobLimit[]): Set<JobLimit> =>
    new Set(
      limits.filter(
        ({ name, ordered }) => ordered && !others.some((one) => one.name === name && one.ordered),
      ),
    );
  const [ending, beginning] = [beyond(before, after), beyond(after, before)];
  const pairs: Renamed[] = [];
  for (const needsKey of [true, false])
    for (const old of ending) {
      const heir = beginning
        .values()
        .find(({ task, key }) => task === old.task && (!needsKey || key === old.key));
      if (heir === undefined) continue;
      pairs.push({ from: old.name, to: heir.name });
      ending.delete(old);
      beginning.delete(heir);
    }
  return pairs;
}

/**
 * The renamed orders, and the other limits that continue under a new name: those with the same task, key and rate. As a new row, such a
 * limit would allow a day's rate twice on the day of the deployment, and would resume its paused keys.
 */
export function renamedLimits(
  before: readonly JobLimit[],
  after: readonly JobLimit[],
): readonly Renamed[] {
  const pairs = [...renamedOrders(before, after)];
  const beyond = (limits: readonly JobLimit[], others: readonly JobLimit[]): JobLimit[] =>
    limits.filter(({ name, ordered }) => !ordered && !others.some((one) => one.name === name));
  const beginning = beyond(after, before);
  for (const old of beyond(before, after)) {
    const heir = beginning.find(
      ({ name, task, key, rate }) =>
        task === old.task &&
        key === old.key &&
        isDeepStrictEqual(rate, old.rate) &&
        !pairs.some(({ to }) => to === name),
    );
    if (heir !== undefined) pairs.push({ from: old.name, to: heir.name });
  }
  return pairs;
}

/** The same for the shared orders that end while one of their members begins another. */
export function renamedSharedOrders(
  before: readonly StoredLimit[],
  after: readonly StoredLimit[],
): readonly Renamed[] {
  const [old, now] = [
    new Set(before.map((one) => one.sharedAs)),
    new Set(after.map((one) => one.sharedAs)),
  ];
  return before.flatMap(({ id, sharedAs: from }) => {
    const to = from && after.find((one) => one.id === id)?.sharedAs;
    if (from === undefined || to === undefined || now.has(from) || old.has(to)) return [];
    now.add(from);
    old.add(to);
    return { from: sharedOrderName(from), to: sharedOrderName(to) };
  });
}
