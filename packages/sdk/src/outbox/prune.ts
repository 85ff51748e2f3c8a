/**
 * Deletes the results of `ctx.transaction` that no run or job needs. Age alone cannot tell: without its row, a step or a redriven job would
 * write again, and a compensation would do nothing. So a row stays while Baton has its run or job.
 */
import { BatonError } from "../base/errors.ts";
import { CALL_TIMEOUT_MS_DEFAULT, CONNECT_TIMEOUT_MS_DEFAULT } from "../base/limits.ts";
import { resolveConnection, type ConnectionOptions } from "../transport/connection.ts";
import { openServices, type Services } from "../transport/services.ts";
import { callUnary, type UnaryOptions } from "../transport/unary.ts";
import { toWireFilter } from "../jobs/filter.ts";
import { toWireRunFilter } from "../workflows/run-filter.ts";
import { stepResultDelete, stepResultList, type OutboxPool } from "./store.ts";

const CALL: UnaryOptions = {
  timeoutMs: CALL_TIMEOUT_MS_DEFAULT,
  connectTimeoutMs: CONNECT_TIMEOUT_MS_DEFAULT,
  repeat: "safe",
};
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;

/** @returns how many were deleted */
export async function pruneStepResults(
  pool: OutboxPool,
  options: ConnectionOptions,
  ageMs: number,
): Promise<number> {
  const namespaces = await connected(options, namespacesOf);
  let count = 0;
  for (let afterKey = ""; ;) {
    const rows = await stepResultList(pool, ageMs, afterKey);
    const last = rows.at(-1);
    if (last === undefined) return count;
    const idsOf = (some: typeof rows): string[] =>
      [...new Set(some.map(({ ownerId }) => ownerId))].filter((id) => UUID.test(id));
    const kept = new Set<string>();
    for (const namespace of namespaces) {
      const found = await connected({ ...options, namespace }, async (own) => [
        ...(await existing(idsOf(rows), (ids) => runCount(own, ids))),
        ...(await existing(idsOf(rows.filter(({ isOfJob }) => isOfJob)), (ids) =>
          jobCount(own, ids),
        )),
      ]);
      for (const id of found) kept.add(id);
    }
    const keys = rows.filter(({ ownerId }) => !kept.has(ownerId)).map(({ key }) => key);
    await stepResultDelete(pool, keys);
    count += keys.length;
    afterKey = last.key;
  }
}

/** Lists all namespaces. A row does not name its namespace, so with a restricted key, the runs of other namespaces would look deleted. */
async function namespacesOf(services: Services): Promise<readonly string[]> {
  const { namespaces, tasks } = await callUnary(services, services.access.whoAmI, {}, CALL);
  if (namespaces.length + tasks.length > 0)
    throw new BatonError("permission_denied", "pruning needs a key for all namespaces and tasks");
  const all = await callUnary(services, services.namespaces.list, {}, CALL);
  return all.namespaces.map(({ name }) => name);
}

/** Finds the ids that exist, by bisection with counts. Few old runs and jobs still exist, so this takes few calls. */
async function existing(
  ids: string[],
  countOf: (ids: string[]) => Promise<number>,
): Promise<readonly string[]> {
  const count = ids.length === 0 ? 0 : await countOf(ids);
  if (count === 0) return [];
  if (count >= ids.length) return ids;
  const half = ids.length >> 1;
  return [
    ...(await existing(ids.slice(0, half), countOf)),
    ...(await existing(ids.slice(half), countOf)),
  ];
}

async function runCount(services: Services, runIds: string[]): Promise<number> {
  const filter = { ...toWireRunFilter({}), runIds };
  const { counts } = await callUnary(services, services.runs.count, { filter }, CALL);
  return Object.values({ ...counts }).reduce((sum, one) => sum + one, 0);
}

async function jobCount(services: Services, jobIds: string[]): Promise<number> {
  const filter = toWireFilter({ jobIds });
  const { counts } = await callUnary(services, services.jobs.count, { filter }, CALL);
  return counts.reduce((sum, { count }) => sum + count, 0);
}

async function connected<Result>(
  options: ConnectionOptions,
  work: (services: Services) => Promise<Result>,
): Promise<Result> {
  const services = openServices(resolveConnection(options));
  try {
    return await work(services);
  } finally {
    services.close();
  }
}
