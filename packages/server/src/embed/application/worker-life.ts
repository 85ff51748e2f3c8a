/** The bounds on a worker's start and stop within an application. Python has the same ones. */
import { setTimeout as sleep } from "node:timers/promises";

import type { WorkerLogger } from "@baton/sdk";
import { isResultAwaited, type GuestWorker } from "@baton/sdk/internal";

import { reasonOf } from "../../base/error-reason.ts";

/** An outage of a separate server must not keep the application from starting. */
const CONNECT_MS_MAX = 15_000;
/** Half of the time that Docker gives a container to stop. */
const PAUSE_MS = 5_000;
/** How long the last outcomes wait for a server, or for its database. */
const OUTCOMES_MS_MAX = 10_000;
const CHECK_MS = 250;
/** The job of an open request starts up to this much later during a shutdown. */
const PAUSE_CHECK_MS = 50;

/** @throws BatonError a refusal that comes in time. A later one is logged */
export async function awaitStart(started: Promise<void>, logger: WorkerLogger): Promise<void> {
  if (await endsWithin(CONNECT_MS_MAX, started)) return;
  logger.warn("the worker has not connected yet, and keeps trying");
  started.catch((error: unknown) =>
    logger.error("the worker did not start", { error: reasonOf(error) }),
  );
}

/**
 * Pauses the worker after a signal, and resumes it unless the application stops it soon, since the application may outlive the signal.
 * The pause ends early if this process waits for a result: an open request may need that job, and the shutdown waits for the request.
 */
export async function drainTentatively(
  worker: Pick<GuestWorker, "pause" | "resume">,
  pauseMs: number = PAUSE_MS,
): Promise<void> {
  worker.pause();
  const endsAtMs = performance.now() + pauseMs;
  const isOver = (): boolean => isResultAwaited() || performance.now() >= endsAtMs;
  do await sleep(PAUSE_CHECK_MS, undefined, { ref: false });
  while (!isOver() || !worker.resume());
}

/** Replaces the worker's `drain`. It waits for handlers, which their timeouts and the lease bound, and then only briefly for a server. */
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
