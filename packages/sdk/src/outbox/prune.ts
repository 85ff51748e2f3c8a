/**
 * Deletes the results of `ctx.transaction` that no run needs. Age alone cannot tell: without its row, a step would write again,
 * and its compensation would do nothing. So a row stays while Baton has its run.
 */
import { BatonError } from "../base/errors.ts";
import { CALL_TIMEOUT_MS_DEFAULT, CONNECT_TIMEOUT_MS_DEFAULT } from "../base/limits.ts";
import { resolveConnection, type ConnectionOptions } from "../transport/connection.ts";
import { openServices, type Services } from "../transport/services.ts";
import { callUnary, type UnaryOptions } from "../transport/unary.ts";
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
    const ids = [...new Set(rows.map(({ runId }) => runId))].filter((id) => UUID.test(id));
    const kept = new Set<string>();
    for (const namespace of namespaces) {
      const found = await connected({ ...options, namespace }, (own) => existingRuns(own, ids));
      for (const id of found) kept.add(id);
    }
    const keys = rows.filter(({ runId }) => !kept.has(runId)).map(({ key }) => key);
    await stepResultDelete(pool, keys);
    count += keys.length;
    afterKey = last.key;
  }
}

/** A row does not name its namespace, so a caller that sees only some would take the runs of others for gone. */
async function namespacesOf(services: Services): Promise<readonly string[]> {
  const { namespaces, tasks } = await callUnary(services, services.access.whoAmI, {}, CALL);
  if (namespaces.length + tasks.length > 0)
    throw new BatonError("permission_denied", "pruning needs a key for all namespaces and tasks");
  const all = await callUnary(services, services.namespaces.list, {}, CALL);
  return all.namespaces.map(({ name }) => name);
}

/** Few of the old runs exist, so halving takes few calls. */
async function existingRuns(services: Services, runIds: string[]): Promise<readonly string[]> {
  if (runIds.length === 0) return [];
  const filter = { ...toWireRunFilter({}), runIds };
  const { counts } = await callUnary(services, services.runs.count, { filter }, CALL);
  const count = Object.values({ ...counts }).reduce((sum, one) => sum + one, 0);
  if (count === 0) return [];
  if (count >= runIds.length) return runIds;
  const half = runIds.length >> 1;
  return [
    ...(await existingRuns(services, runIds.slice(0, half))),
    ...(await existingRuns(services, runIds.slice(half))),
  ];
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
