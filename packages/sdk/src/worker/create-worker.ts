import { systemClock } from "./clock.ts";
import type { FunctionWorkerOptions, WorkerOptions } from "./options.ts";
import { makeWorker } from "./stream-worker.ts";
import type { GuestWorker, Worker } from "./worker.ts";

/**
 * Makes a worker. It connects with `start` or `run`.
 *
 * @throws BatonError invalid_argument that names the option
 */
export function createWorker(options: WorkerOptions | FunctionWorkerOptions): Worker {
  return createGuestWorker(options);
}

/** The same, with what `embedBaton` and `baton worker` need. */
export function createGuestWorker(options: WorkerOptions | FunctionWorkerOptions): GuestWorker {
  return makeWorker(options, { clock: systemClock, random: Math.random });
}
