/** The bounds on a worker's start and stop within an application. Python has the same ones. */
import { setTimeout as sleep } from "node:timers/promises";

import type { WorkerLogger } from "@baton/sdk";
import type { GuestWorker } from "@baton/sdk/internal";

import { reasonOf } from "../../base/error-reason.ts";

/** An outage of a separate server must not keep the application from starting. */
const CONNECT_MS_MAX = 15_000;
/** Half of the time that Docker gives a container to stop. */
const PAUSE_MS = 5_000;
/** How long the last outcomes wait for a server, or for its database. */
const OUTCOMES_MS_MAX = 10_000;
const CHECK_MS = 250;

/** @throws BatonError a refusal that comes in time. A later one is logged */
export async function awaitStart(started: Promise<void>, logger: WorkerLogger): Promise<void> {
  if (await endsWithin(CONNECT_MS_MAX, started)) return;
  logger.warn("the worker has not connected yet, and keeps trying");
  started.catch((error: unknown) =>
    logger.error("the worker did not start", { error: reasonOf(error) }),
  );
}

/**
 * Begins to drain, and takes that back unless the application stops its worker soon. It may outlive the signal, or wait for a
 * request that waits for a job, and would then never end.
 */
export async function drainTentatively(worker: GuestWorker): Promise<void> {
  worker.pause();
  await sleep(PAUSE_MS, undefined, { ref: false });
  while (!worker.resume()) await sleep(CHECK_MS, undefined, { ref: false });
}

/** Makes its `drain` wait for handlers, which their timeouts and the lease bound, and then only briefly for their outcomes. */
export function boundDrain(worker: GuestWorker): void {
  const drain = worker.drain.bind(worker);
  worker.drain = async () => {
    const closed = drain();
    let workedAtMs = performance.now();
    while (!(await endsWithin(CHECK_MS, closed))) {
      if (worker.isWorking) workedAtMs = performance.now();
      else if (performance.now() - workedAtMs > OUTCOMES_MS_MAX) return worker.stop();
    }
  };
}

function endsWithin(timeoutMs: number, work: Promise<unknown>): Promise<boolean> {
  return Promise.race([work.then(() => true), sleep(timeoutMs, false, { ref: false })]);
}
