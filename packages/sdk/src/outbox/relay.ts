/** A relay: polls an outbox, and delivers its entries over gRPC. */
import type { WorkerLogger } from "../base/logger.ts";
import { pause } from "../base/timeout.ts";
import type { Services } from "../transport/services.ts";
import { callUnary, type UnaryOptions } from "../transport/unary.ts";
import { messageOf } from "../worker/job-error.ts";
import { deliverDue, type Route } from "./delivery.ts";
import { entryClaim, entryDelete, type OutboxPool } from "./store.ts";

export interface Relay {
  readonly pool: OutboxPool;
  readonly services: Services;
  readonly logger: WorkerLogger;
  readonly pollIntervalMs: number;
  readonly signal: AbortSignal | undefined;
}

const CALL: UnaryOptions = { timeoutMs: 10_000, connectTimeoutMs: 0, repeat: "once" };
/** Longer than the two calls that an entry can take. */
const LEASE_MS = 30_000;
const OUTAGE_PAUSE_MS = 1_000;

/** Runs until the signal aborts, and then finishes the entries that it has claimed. Never throws. */
export async function runRelay(relay: Relay): Promise<void> {
  const { services, logger, signal } = relay;
  services.values.keepsEncoded = true;
  // An empty release shows whether Baton can take entries: none are claimed, and so none are delayed, while it cannot.
  let unreleased: string[] | undefined = [];
  const release = async (): Promise<void> => {
    if (unreleased === undefined) return;
    await callUnary(services, services.jobs.releaseReceipts, { requestIds: unreleased }, CALL);
    unreleased = undefined;
  };
  let outage: string | undefined;
  const isStopped = (): boolean => signal?.aborted === true;
  while (!isStopped()) {
    try {
      await release();
      unreleased = await deliverDue(routeOf(relay));
      if (outage !== undefined) logger.info("outbox relay resumed");
      outage = undefined;
      if (unreleased === undefined) await pause(relay.pollIntervalMs, signal);
    } catch (error) {
      const reason = messageOf(error) || String(Reflect.get(Object(error), "code"));
      if (reason !== outage) logger.warn("outbox relay interrupted; retrying", { error: reason });
      outage = reason;
      await pause(OUTAGE_PAUSE_MS, signal);
    }
  }
  // A receipt that stays costs only its space.
  if (unreleased?.length) await release().catch(() => undefined);
}

function routeOf({ pool, services, logger }: Relay): Route {
  return {
    pool,
    logger,
    values: services.values,
    claim: () => entryClaim(pool, services.connection.namespace, LEASE_MS),
    send: async (request, entry) => {
      const options = { ...CALL, requestId: entry.requestId };
      if ("task" in request) await callUnary(services, services.jobs.submit, request, options);
      else if ("event" in request)
        await callUnary(services, services.appEvents.emit, request, options);
      else if ("runId" in request)
        await callUnary(services, services.runs.signal, request, options);
      else if ("payload" in request)
        await callUnary(services, services.runs.send, request, options);
      else if (request.uniqueKey)
        await callUnary(services, services.runs.startUnique, { runs: [request] }, options);
      else await callUnary(services, services.runs.start, request, options);
    },
    recover: async ({ kind, requestId }) =>
      kind === "job"
        ? (await callUnary(services, services.jobs.recover, { requestId }, CALL)).jobs
        : (await callUnary(services, services.runs.recover, { requestId }, CALL)).runs,
    finish: (ids) => entryDelete(pool, ids),
  };
}
