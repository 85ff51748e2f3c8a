// @ts-check
/**
 * The thread that renews leases while the main thread's event loop is blocked. CommonJS, because only that knows its own path in both
 * the source and the build. The main thread imports this file too, for that path alone.
 */
const threads = require("node:worker_threads");

exports.threadPath = typeof __filename === "string" ? __filename : "";

if (threads.parentPort !== null && threads.workerData === "baton leases") {
  require("./renew-while-blocked.ts").watchWorkers(threads.parentPort);
}
