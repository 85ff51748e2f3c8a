/**
 * Recognises the limits that a deployment, or a call that puts a task, renames. A command that sets one limit can only rename a shared
 * order.
 *
 * Tickets, used rates and paused keys belong to a limit's row. If a rename deleted one row and created another, that state would be lost.
 * So the row is renamed instead. Code does not say that it renames a limit, so these functions pair removed limits with added ones.
 */
import { isDeepStrictEqual } from "node:util";

import type { JobLimit } from "./limit-view.ts";
import type { StoredLimit } from "./job-limit.ts";
import { sharedOrderName } from "../../ordering/domain/shared-order.ts";

export interface Renamed {
  readonly from: string;
  readonly to: string;
}

/**
 * Pairs each ordered limit that is removed with one that is added to the same task. Limits with the same key template are paired first. As
 * a new row, the limit would forget the dead jobs that block its keys, and the jobs behind them would start.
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
        // Each new name gets one row. The caller deletes the limit that has the new name, so a second rename would delete the first row.
        !pairs.some(({ to }) => to === name),
    );
    if (heir !== undefined) pairs.push({ from: old.name, to: heir.name });
  }
  return pairs;
}

/**
 * Pairs a shared order that loses its last member with the new shared order that one of its members joins: `sharedAs` was renamed.
 *
 * As a new row, the order would forget its dead jobs, and the jobs of the other member limits would pass them. It is no rename if a member
 * stays under the old name, because that member still needs the tickets, or if the new name already has an order of its own: names are
 * unique, so that rename would fail the whole change.
 */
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
    // Mark both names as used, so that further members do not rename the order again.
    now.add(from);
    old.add(to);
    return { from: sharedOrderName(from), to: sharedOrderName(to) };
  });
}
