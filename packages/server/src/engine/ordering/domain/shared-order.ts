/**
 * Shared orders: limits with the same `sharedAs` keep one order for equal keys, such as the deposits and transfers of one account.
 *
 * A key begins with the id of its limit, so two limits never have a key in common. A shared order is therefore stored as a limit of its
 * own, which covers no job. A job of a member limit gets a ticket in that limit too, under the same value. The shared order exists as long
 * as any member does, so a renamed task keeps the order.
 */
import type { JobLimit } from "../../limits/domain/limit-view.ts";

/** No task can have this name. */
const NO_TASK = "*";

/** No call can give a limit such a name. */
export function sharedOrderName(sharedAs: string): string {
  return `${sharedAs} (shared order)`;
}

export function isSharedOrder({ task }: JobLimit): boolean {
  return task === NO_TASK;
}

/**
 * The shared orders that the limits of a namespace need. Where members differ, the stricter rule applies: one member that skips dead jobs
 * or counts batches must not weaken the order of the others.
 */
export function sharedOrdersOf(limits: readonly JobLimit[]): readonly JobLimit[] {
  return [...Map.groupBy(limits, ({ sharedAs }) => sharedAs)].flatMap(([sharedAs, members]) =>
    sharedAs === undefined
      ? []
      : {
          name: sharedOrderName(sharedAs),
          task: NO_TASK,
          count: 1,
          ordered: true,
          whenDead: members.every(({ whenDead }) => whenDead === "skip") ? "skip" : "block",
          counts: members.every(({ counts }) => counts === "batches") ? "batches" : "items",
        },
  );
}

/**
 * Older code and clients know no `sharedAs`, so a definition without it does not leave the order. Otherwise one old worker would take its
 * task out of the shared order, and a withdrawal could overtake a deposit of another task. `JobLimits.define` skips this function for code
 * that could have declared `sharedAs` (`Defining.isComplete`), so such code does leave the order by omitting it.
 */
export function keepingSharedOrder<Limit extends JobLimit>(
  limit: Limit,
  stored: readonly JobLimit[],
): Limit {
  if (limit.ordered !== true || limit.sharedAs !== undefined) return limit;
  return { ...limit, sharedAs: stored.find(({ name }) => name === limit.name)?.sharedAs };
}

/**
 * Whether an ordered limit of a task has no `sharedAs`, although another ordered limit has the same task, key template or chosen name. The
 * user probably expects one order, so Baton reports a risk. "limit" is the default name, and does not count as chosen.
 */
export function looksShared(limit: JobLimit, all: readonly JobLimit[]): boolean {
  if (
    limit.ordered !== true ||
    limit.task === undefined ||
    limit.sharedAs !== undefined ||
    isSharedOrder(limit)
  )
    return false;
  const ownName = ({ name }: JobLimit): string => name.slice(name.lastIndexOf("/") + 1);
  const isAlike = (other: JobLimit): boolean =>
    other.task === limit.task ||
    (limit.key !== undefined && other.key === limit.key) ||
    (ownName(limit) !== "limit" && ownName(other) === ownName(limit));
  return all.some(
    (other) =>
      other !== limit && other.ordered === true && other.task !== undefined && isAlike(other),
  );
}
