/** A relay: polls an outbox, and delivers its entries over gRPC. */
import type { WorkerLogger } from "../base/logger.ts";
import { pause } from "../base/timeout.ts";
import { JobSpec } from "../gen/baton/v1/job.ts";
import { StartRunRequest } from "../gen/baton/v1/workflow.ts";
import type { Services } from "../transport/services.ts";
import { callUnary, type UnaryOptions } from "../transport/unary.ts";
import { messageOf } from "../worker/job-error.ts";
import { deliverDue, type Route } from "./delivery.ts";
import type { EntryOutline } from "./line-store.ts";
import { Line, type VersionedKeys } from "./line.ts";
import { entryClaim, entryDelete, isGivenUp, outdatedWarning, type OutboxPool } from "./store.ts";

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
  // The first release is empty, and tests the connection. No entries are claimed, and so none are delayed, until Baton accepts it.
  let unreleased: string[] | undefined = [];
  const release = async (): Promise<void> => {
    if (unreleased === undefined) return;
    await callUnary(services, services.jobs.releaseReceipts, { requestIds: unreleased }, CALL);
    unreleased = undefined;
  };
  const route = routeOf(relay);
  let outage: string | undefined;
  let isChecked = false;
  const isStopped = (): boolean => signal?.aborted === true;
  while (!isStopped()) {
    try {
      await release();
      const warning: string | undefined = isChecked ? undefined : await outdatedWarning(relay.pool);
      if (warning !== undefined) logger.warn(warning, {});
      isChecked = true;
      unreleased = await deliverDue(route);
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
  // A failure is ignored, because an unreleased receipt costs only storage.
  if (unreleased?.length) await release().catch(() => undefined);
}

async function keysOf(services: Services, given: readonly EntryOutline[]): Promise<VersionedKeys> {
  // The server must not see what this relay is going to encrypt.
  const isHidden = services.connection.codec?.keyId !== undefined;
  const entries = given.map((entry) => (isHidden ? { ...entry, content: "" } : entry));
  return callUnary(services, services.jobs.getOrderKeys, { entries }, CALL);
}

function routeOf({ pool, services, logger }: Relay): Route {
  return {
    pool,
    logger,
    values: services.values,
    line: new Line({
      pool,
      namespace: services.connection.namespace,
      keysOf: (entries) => keysOf(services, entries),
    }),
    claim: () => entryClaim(pool, services.connection.namespace, LEASE_MS),
    send: async (request, entry) => {
      const options = { ...CALL, requestId: entry.requestId };
      // Encode once beforehand. Inside the call, an encoding error would look like a broken connection, and be retried for ever.
      if ("task" in request) JobSpec.encode(request);
      const start = "to" in request ? request.to?.start : request;
      if (start !== undefined && "workflow" in start) StartRunRequest.encode(start);
      if ("task" in request) await callUnary(services, services.jobs.submit, request, options);
      else if ("event" in request)
        await callUnary(services, services.appEvents.emit, request, options);
      else if ("runId" in request)
        await callUnary(services, services.runs.signal, request, options);
      else if ("payload" in request)
        await callUnary(services, services.runs.send, request, options);
      else await callUnary(services, services.runs.start, request, options);
    },
    // Both calls read the same receipts. Given-up entries use the call for jobs, as this relay may have no permission for runs.
    recover: async ({ kind, requestId, ...entry }) =>
      kind === "job" || isGivenUp(entry)
        ? (await callUnary(services, services.jobs.recover, { requestId }, CALL)).jobs
        : (await callUnary(services, services.runs.recover, { requestId }, CALL)).runs,
    finish: (ids) => entryDelete(pool, ids),
  };
}
