// @ts-check
/**
 * The thread that renews leases while the main thread's event loop is blocked. CommonJS, because only that knows its own path in both
 * the source and the build.
 *
 * Most workers never block. So the thread only watches a counter, and loads gRPC when that counter stands still.
 */
const threads = require("node:worker_threads");

exports.threadPath = typeof __filename === "string" ? __filename : "";

/** Longer than the 250 ms between two laps of the main thread. */
const LOOK_INTERVAL_MS = 500;

if (threads.parentPort !== null && threads.workerData === "baton leases") {
  /** @type {Map<string, import("./thread-link.ts").WatchedWorker>} */
  const workers = new Map();
  /** @type {Map<string, bigint>} */
  let lapsBefore = new Map();
  threads.parentPort.on("message", (/** @type {import("./thread-link.ts").ToThread} */ message) => {
    if (message.worker === undefined) workers.delete(message.workerId);
    else workers.set(message.workerId, message.worker);
  });
  const look = () => {
    // The first cell is the time of the main thread's last lap, or 0 while the worker runs nothing. See thread-cells.ts.
    const laps = new Map(Array.from(workers, ([id, { cells }]) => [id, Atomics.load(cells, 0)]));
    for (const [id, lap] of laps) {
      if (lap !== 0n && lap === lapsBefore.get(id))
        require("./renew-while-blocked.ts").renewWhileBlocked(id, workers);
    }
    lapsBefore = laps;
    setTimeout(look, LOOK_INTERVAL_MS);
  };
  look();
}
