// @ts-check
/**
 * The thread that renews leases. CommonJS, because only that knows its own path in both the source and the build. The main thread imports
 * this file too, to learn how to start the thread.
 */
const threads = require("node:worker_threads");

exports.threadPath = typeof __filename === "string" ? __filename : "";

/** For a program into which a bundler has compiled the SDK. No other program loads this text. @type {() => string} */
exports.threadCode = () => require("./thread-code.cjs");

if (threads.parentPort !== null && threads.workerData === "baton leases") {
  require("./renew-leases.ts").watchWorkers(threads.parentPort);
}
