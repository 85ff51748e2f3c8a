/** Operations that list, set and delete limits of jobs, list and reset circuit breakers, and skip a dead job that blocks an ordered key. */
import { cutText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import {
  JOB_LIMIT_MAX,
  JOB_LIMITS_MAX,
  KEY_CHARACTERS_MAX,
  LEASE_BATCH_MAX,
  NAME_CHARACTERS_MAX,
} from "../../../base/limits.ts";
import { checkText } from "../../../base/names.ts";
import { DEFINES, IN_NAMESPACE, itself, itsName, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { omitted } from "../../../base/payloads.ts";
import { requirePrecondition, type Precondition } from "../../../base/precondition.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import type { Db } from "../../../db/sql.ts";
import { applyLimitsOf } from "../dispatch/apply-limits.ts";
import { checkJobLimit, withImpliedCount, type StoredLimit } from "../domain/job-limit.ts";
import { isSharedOrder, keepingSharedOrder } from "../../ordering/domain/shared-order.ts";
import { RUNNING_QUOTA } from "../domain/running-quota.ts";
import type { JobLimit, JobLimitView, TrippedBreakerView } from "../domain/limit-view.ts";
import { breakerList, breakerReset, suspectsRelease } from "../store/breaker.ts";
import { limitList, limitPut, limitUse } from "../store/job-limit.ts";
import { resourceLock } from "../../jobs/store/namespace.ts";
import { inactiveLimitExists } from "../store/inactive-declaration.ts";
import { changeLimits, type EndLimit } from "../transactions/change-limits.ts";
import { changeKeys } from "../transactions/permits.ts";
import type { EngineContext } from "../../context.ts";
import { checkJobId, OF_JOB, requireJob } from "../../jobs/operations/job-policy.ts";
import { skipDeadJob } from "../transactions/wake-ordered-keys.ts";

export const LIMITS = {
  /** Lists the limits by name, each with its blocked keys and its most used keys. */
  limitList: operation({
    ...IN_NAMESPACE,
    permission: "queues:read",
    object: "none",
    payloads: "none",
    run: ({ reads, namespaceId }: EngineContext): Promise<readonly JobLimitView[]> =>
      read(reads, async () => {
        const [limits, uses] = await Promise.all([
          limitList(reads, namespaceId),
          limitUse(reads, namespaceId),
        ]);
        const keys = Map.groupBy(uses, ({ limitId }) => limitId);
        return limits.map((limit) => ({
          ...limit,
          keys: (keys.get(limit.id) ?? []).map(({ key, inUse, waitingCount, blockedBy }) => ({
            key,
            inUse,
            waitingCount,
            ...(blockedBy && { blockedBy }),
          })),
        }));
      }),
  }),
  /**
   * Creates or replaces a limit. When the call returns, the limit applies to new jobs and to the oldest 10,000, and within seconds to all
   * others. An ordered limit applies to all jobs when the call returns.
   *
   * @throws AppError invalid_argument, resource_exhausted
   */
  limitPut: operation({
    ...DEFINES,
    permission: "queues:change",
    object: itsName,
    payloads: "none",
    run: async (
      context: EngineContext,
      limit: JobLimit,
      precondition?: Precondition,
    ): Promise<JobLimitView> => {
      refuse(checkJobLimit(limit));
      const stored = await put(context, withImpliedCount(limit), precondition);
      await context.manifests.noteChange(
        context,
        { kind: "limit", name: limit.name },
        withImpliedCount(limit),
      );
      return { ...stored, keys: [] };
    },
  }),
  /** Deletes a limit, and wakes all jobs that are parked for it. @throws AppError limit_not_found */
  limitDelete: operation({
    ...IN_NAMESPACE,
    permission: "queues:change",
    object: itself,
    payloads: "none",
    run: async (context: EngineContext, name: string): Promise<void> => {
      const { db, namespaceId } = context;
      // The quota of running jobs is stored as a limit. Without this check, anyone who may change limits could lift their own quota.
      if (name === RUNNING_QUOTA) throw limitNotFound(name);
      // An inactive limit has no row, but deleting it forgets its saved state, and is no error. Check first: `remove` deletes the evidence.
      const isInactive = await withRetry(db, () => inactiveLimitExists(db, namespaceId, name));
      if (await remove(context, name))
        await context.manifests.noteChange(context, { kind: "limit", name });
      else if (!isInactive) throw limitNotFound(name);
    },
  }),
  /** Lists the keys of jobs and steps whose circuit breakers have tripped, the oldest first. */
  breakerList: operation({
    ...IN_NAMESPACE,
    permission: "queues:read",
    object: "none",
    payloads: { lastError: omitted },
    run: async ({ reads, namespaceId }: EngineContext): Promise<readonly TrippedBreakerView[]> => {
      const rows = await read(reads, () => breakerList(reads, { namespaceId }));
      return rows.map(({ namespace: _namespace, ...breaker }) => breaker);
    },
  }),
  /**
   * Resets a tripped circuit breaker. The jobs of its key start at once, and its steps with the next sweep of their queue.
   *
   * @param key empty for a limit without a key
   * @throws AppError limit_not_found
   */
  breakerReset: operation({
    ...IN_NAMESPACE,
    permission: "queues:change",
    object: itself,
    payloads: "none",
    run: async (context: EngineContext, limit: string, key: string): Promise<void> => {
      const { db, namespaceId, announce } = context;
      refuse(checkText("key", key, KEY_CHARACTERS_MAX));
      refuse(checkText("limit", limit, KEY_CHARACTERS_MAX * 2));
      const effects = await db.transaction(async (tx) => {
        const keys = await breakerReset(tx, namespaceId, limit, key);
        const ofJobs = keys.filter((one) => !one.is_of_steps);
        await suspectsRelease(
          tx,
          ofJobs.map(({ state }) => state),
        );
        const wakes = ofJobs.map((one) => ({ key: one.key, freed: 0, wake: LEASE_BATCH_MAX }));
        return keys.length === 0 ? undefined : changeKeys(tx, wakes);
      });
      if (effects === undefined) {
        const ofKey = key === "" ? "without a key" : `for the key ${JSON.stringify(key)}`;
        const message = `Limit ${JSON.stringify(limit)} has no tripped breaker ${ofKey}.`;
        throw new AppError("limit_not_found", message, { name: limit });
      }
      announce({ ...effects, dueInMs: 0 });
    },
  }),
  /** Skips a dead job, so that the jobs behind it in its ordered keys can start. @throws AppError job_not_found, job_not_dead */
  jobSkip: operation({
    ...OF_JOB,
    permission: "jobs:change",
    payloads: "none",
    run: async (
      context: EngineContext,
      jobId: string,
    ): Promise<{ readonly wasBlocking: boolean }> => {
      const { db, namespaceId, announce } = context;
      checkJobId(jobId);
      const effects = await withRetry(db, () =>
        db.transaction((tx) => skipDeadJob(tx, namespaceId, jobId)),
      );
      if (effects !== undefined) {
        announce(effects);
        return { wasBlocking: true };
      }
      const { state } = await requireJob(context, jobId);
      // The job may have been skipped before, so a repeated call succeeds.
      if (state === "dead") return { wasBlocking: false };
      const message = `Cannot skip job ${jobId}: it is ${state}, not dead. To skip an unfinished job, cancel it.`;
      throw new AppError("job_not_dead", message, { jobId, state });
    },
  }),
};

/** Sets a namespace's quota of running jobs. @param count undefined lifts it */
export async function putRunningQuota(
  context: EngineContext,
  count: number | undefined,
): Promise<void> {
  if (count === undefined) await remove(context, RUNNING_QUOTA);
  else await put(context, { name: RUNNING_QUOTA, count });
}

async function put(
  { db, lanes, namespaceId, announce }: EngineContext,
  limit: JobLimit,
  precondition: Precondition = {},
): Promise<StoredLimit> {
  const write = async (tx: Db): Promise<StoredLimit | undefined> => {
    await resourceLock(tx, namespaceId, "limit", limit.name);
    const stored = (await limitList(tx, namespaceId)).find(({ name }) => name === limit.name);
    requirePrecondition(
      precondition,
      `Limit ${JSON.stringify(limit.name)}`,
      stored?.updatedAt?.toISOString(),
    );
    // A put replaces all fields. A caller that only changes the rate must not end the order by omitting the field.
    if (stored?.ordered === true && limit.ordered === undefined) {
      const message = `Limit ${JSON.stringify(limit.name)} is ordered. Set ordered to true to keep the order, or to false (--no-ordered) to end it.`;
      throw new AppError("invalid_argument", message, { field: "ordered" });
    }
    // Nor must it give the limit of one task or queue to the whole namespace.
    if (
      (stored?.task ?? stored?.queue) !== undefined &&
      (limit.task ?? limit.queue) === undefined
    ) {
      const field = stored?.task === undefined ? "queue" : "task";
      const message = `Limit ${JSON.stringify(limit.name)} is for the ${field} ${JSON.stringify(stored?.[field])}. Setting a limit replaces all its fields, so give its ${field} and its other fields again. To limit all jobs instead, delete it first.`;
      throw new AppError("invalid_argument", message, { field });
    }
    return limitPut(
      tx,
      namespaceId,
      keepingSharedOrder(limit, stored ? [stored] : []),
      JOB_LIMITS_MAX,
    );
  };
  const written = await withRetry(db, () =>
    lanes.limits.inTurn(namespaceId, () => changeLimits(db, namespaceId, write)),
  );
  if (written === undefined) throw noRoom(limit.name);
  const { id, count = JOB_LIMIT_MAX } = written;
  announce(await withRetry(db, () => lanes.limits.changed(id, count)));
  await withRetry(db, () =>
    applyLimitsOf(namespaceId, db, lanes, announce, limit.ordered === true),
  );
  return written;
}

/** @returns whether there was such a limit */
async function remove(
  { db, lanes, namespaceId, announce }: EngineContext,
  name: string,
): Promise<boolean> {
  const write = async (tx: Db, end: EndLimit): Promise<number | undefined> => {
    // `changeLimits` would create the shared order again at once, under a new id. The tickets of its dead jobs would be lost, and jobs of
    // the other member limits would pass them.
    if ((await limitList(tx, namespaceId)).some((one) => one.name === name && isSharedOrder(one))) {
      const message = `Cannot delete ${JSON.stringify(name)}: it ends with the last limit that shares it.`;
      throw new AppError("invalid_argument", message, { field: "name" });
    }
    return end(name);
  };
  const id = await withRetry(db, () =>
    lanes.limits.inTurn(namespaceId, () => changeLimits(db, namespaceId, write)),
  );
  if (id === undefined) return false;
  announce(await withRetry(db, () => lanes.limits.changed(id, Number.POSITIVE_INFINITY)));
  return true;
}

export function limitNotFound(name: string): AppError {
  const shown = cutText(name, NAME_CHARACTERS_MAX);
  return new AppError("limit_not_found", `Limit ${JSON.stringify(shown)} not found.`, {
    name: shown,
  });
}

function noRoom(name: string): AppError {
  return new AppError(
    "resource_exhausted",
    `Cannot create limit ${JSON.stringify(name)}: the limit is ${JOB_LIMITS_MAX} limits in a namespace.`,
  );
}
