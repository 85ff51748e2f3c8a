/**
 * Orders that limits share by `sharedAs`. The keys of a limit begin with its id, so a shared order is a limit of its own, which covers no
 * job. A job takes its key's value there too. It outlives each of its members, so a renamed task keeps the order.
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

/** Those that the limits of a namespace need. Where their members differ, the stricter rule holds. */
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

/** Older code and clients know no `sharedAs`, so a definition without it does not leave the order. */
export function keepingSharedOrder<Limit extends JobLimit>(
  limit: Limit,
  stored: readonly JobLimit[],
): Limit {
  if (limit.ordered !== true || limit.sharedAs !== undefined) return limit;
  return { ...limit, sharedAs: stored.find(({ name }) => name === limit.name)?.sharedAs };
}

/** Whether an ordered limit of a task shares no order, although another has its key, its task or its chosen name. */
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
