/**
 * The transaction in which the limits of a namespace are created, changed, renamed and deleted, by a command or by a deployment.
 *
 * It also keeps in step what depends on the limits: shared orders, the saved state of inactive limits, and the pause of lanes whose jobs
 * need new permits. The jobs themselves are updated afterwards, by dispatch/apply-limits.ts.
 */
import type { Database, Db } from "../../../db/db.ts";
import type { StoredLimit } from "../domain/job-limit.ts";
import { stateKindsOf } from "../domain/limit-state.ts";
import { isSharedOrder, looksShared, sharedOrdersOf } from "../../ordering/domain/shared-order.ts";
import { definitionOf, limitDelete, limitList, limitPut, limitRename } from "../store/job-limit.ts";
import {
  inactiveDelete,
  inactiveNames,
  inactiveRestore,
  inactiveSave,
} from "../store/inactive-limit.ts";
import { limitChangeAwait, limitChangeLockOf, limitSearchLock } from "../store/limit-change.ts";
import { inactiveDeclarationPut } from "../store/inactive-declaration.ts";
import { breakerDelete, suspectsRelease } from "../store/breaker.ts";
import { limitKeyHasten } from "../store/permit.ts";
import { namespaceLock, resourceLock } from "../../jobs/store/namespace.ts";
import { lanePausesRefresh } from "../../pauses/store/pause.ts";
import { incidentNote } from "../../risks/store/risk.ts";
import { renamedSharedOrders } from "../domain/renamed-order.ts";

/** Deletes a limit. @returns its id, if it existed */
export type EndLimit = (name: string) => Promise<number | undefined>;

/**
 * Runs `change`, and updates the shared orders in the same transaction, so that no server reads a limit without its shared order. A limit
 * that returns to the code continues with the state that was saved for it.
 *
 * @param savesState for a deployment, which may be rolled back: saves the state that a removed or changed limit would lose
 */
export function changeLimits<Result>(
  database: Database,
  namespaceId: number,
  change: (tx: Db, end: EndLimit) => Promise<Result>,
  savesState = false,
): Promise<Result> {
  return database.transaction(async (tx) => {
    // One lock for all limits of the namespace. Otherwise one server could delete a shared order with its last member, while another server
    // adds a new member.
    await resourceLock(tx, namespaceId, "limit", "*");
    const before = await limitList(tx, namespaceId);
    // The backlog scan takes these two locks in the same order, so the two cannot deadlock. The second lock keeps dead jobs from being
    // redriven while the limits change.
    await limitChangeAwait(tx, namespaceId);
    await limitSearchLock(tx, namespaceId, "search");
    const end: EndLimit = async (name) => {
      const limit = before.find((one) => one.name === name);
      // A deployment saves the state, or its rollback would reset used rates, resume paused keys and let jobs pass dead ones. A command
      // forgets it, so that a later limit of the same name does not begin with old pauses and blocked keys.
      if (limit !== undefined && savesState) await inactiveSave(tx, limit, stateKindsOf(limit));
      else await inactiveDelete(tx, namespaceId, { name });
      if (limit?.ofTask !== undefined && savesState)
        await inactiveDeclarationPut(tx, namespaceId, {
          kind: "limit",
          name,
          target: limit.ofTask,
        });
      return limitDelete(tx, namespaceId, name);
    };
    const result = await change(tx, end);
    for (const pair of renamedSharedOrders(before, await limitList(tx, namespaceId)))
      await limitRename(tx, namespaceId, pair);
    const limits = await limitList(tx, namespaceId);
    const stored = new Map(
      limits.filter(isSharedOrder).map((one) => [one.name, definitionOf(one)]),
    );
    for (const order of sharedOrdersOf(limits)) {
      // Each shared order has a member among the limits, so shared orders need no maximum of their own.
      if (stored.get(order.name) !== definitionOf(order))
        await limitPut(tx, namespaceId, order, 2 * limits.length);
      stored.delete(order.name);
    }
    // The shared orders that remain in `stored` have no member left.
    for (const name of stored.keys()) await end(name);
    await carryState(tx, namespaceId, savesState ? before : []);
    await easeKeys(tx, before, limits);
    const subjects = limits.filter((limit) => looksShared(limit, limits)).map(({ name }) => name);
    await incidentNote(tx, { kind: "order_split", namespaceId, subjects });
    // `held_tasks` lists the tasks whose jobs a deployment has left without their new permits. Pause their lanes in this commit, so that no
    // job starts with outdated permits. The test only saves the lock when there is no such task. The namespace is locked last: a
    // transaction that has locked keys can be waiting for a new lane, and creating a lane needs this lock.
    if ((await limitChangeLockOf(tx, namespaceId))?.held_tasks.length) {
      await namespaceLock(tx, namespaceId);
      await lanePausesRefresh(tx, namespaceId);
    }
    return result;
  });
}

/** Saves the state that limits had `before` and no longer need, and restores the saved state that they need again. */
async function carryState(
  tx: Db,
  namespaceId: number,
  before: readonly StoredLimit[],
): Promise<void> {
  const saved = await inactiveNames(tx, namespaceId);
  for (const limit of await limitList(tx, namespaceId)) {
    const kinds = stateKindsOf(limit);
    if (saved.includes(limit.name)) await inactiveRestore(tx, limit, kinds);
    const former = before.find(({ id }) => id === limit.id) ?? limit;
    const lost = stateKindsOf(former).filter((kind) => !kinds.includes(kind));
    if (lost.length > 0) await inactiveSave(tx, limit, lost);
  }
}

/** Ends the waits that are left from a breaker that was removed, and shortens those from a rate that was raised. */
async function easeKeys(
  tx: Db,
  before: readonly StoredLimit[],
  after: readonly StoredLimit[],
): Promise<void> {
  const limits = new Map(after.map((limit) => [limit.id, limit]));
  const removed = before.filter(({ id, breaker }) => breaker && !limits.get(id)?.breaker);
  if (removed.length > 0) {
    const deleted = await breakerDelete(
      tx,
      removed.map(({ id }) => id),
    );
    await suspectsRelease(
      tx,
      deleted.map(({ state }) => state),
    );
  }
  for (const { id, rate: former } of before) {
    const rate = limits.get(id)?.rate;
    const times = rate && former ? (rate.count * former.perMs) / (former.count * rate.perMs) : 1;
    // A key's debt is stored as a time. A million tokens too many would otherwise be paid off at the old rate.
    if (times > 1 && rate?.isWindowed !== true) await limitKeyHasten(tx, id, times);
  }
}
