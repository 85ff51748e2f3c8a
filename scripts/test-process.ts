/**
 * A process of the test pool. It runs one file after the other as test-pool.ts names them, and answers with the costs of each.
 * Most of the time of a small file would go into loading the server and starting PostgreSQL.
 */
import asyncHooks from "node:async_hooks";
import module from "node:module";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import type * as NodeTest from "node:test";
import { pathToFileURL } from "node:url";

import fastCheck from "fast-check";

import { charge, CostMeter } from "../packages/server/test/cost.ts";
import { SEED } from "../packages/server/test/seed.ts";
import type { Order } from "./test-link.ts";

/** From the last test to the end of the process. */
const EXIT_MS_MAX = 120_000;

const [port, id] = process.argv.slice(2);
const meter = new CostMeter();
const { describe } = await loadTestRunner();
const pool = connect(Number(port), "127.0.0.1").setNoDelay();
pool.write(`${id}\n`);
fastCheck.configureGlobal({ seed: SEED });
// node:test omits the stack.
process.on("uncaughtExceptionMonitor", (error) => console.error(error));

const environment = { ...process.env };
for await (const line of createInterface({ input: pool })) {
  const { file, timeoutMs }: Order = JSON.parse(line);
  meter.endPause();
  const deadline = setTimeout(giveUp, timeoutMs, timeoutMs);
  // Suites run in order: those of the file wait for this empty one, and the next empty one ends after them.
  const loaded = Promise.withResolvers<void>();
  void describe("", () => loaded.promise);
  const loading = charge("loading test files", () => import(pathToFileURL(file).href));
  // A file that cannot be loaded fails that suite.
  await loading.then(loaded.resolve, loaded.reject);
  // Other processes then need not compile the same files.
  module.flushCompileCache();
  await describe("");
  clearTimeout(deadline);
  // node:test reports an uncaught error when the process ends. The report would name a later file.
  if (process.exitCode) break;
  for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
  Object.assign(process.env, environment);
  pool.write(`${JSON.stringify(meter.take())}\n`);
}
pool.destroy();
setTimeout(giveUp, EXIT_MS_MAX, EXIT_MS_MAX).unref();

/**
 * node:test follows every promise with an async hook, to name the test that caused an uncaught error. That makes promises many
 * times slower. Without it such an error still fails the run, and the report names the file.
 */
async function loadTestRunner(): Promise<Pick<typeof NodeTest, "describe">> {
  const { createHook } = asyncHooks;
  asyncHooks.createHook = (hooks) => {
    const testsOnly: asyncHooks.HookCallbacks["init"] = (asyncId, type, trigger, resource) => {
      if (type === "Test") hooks.init?.(asyncId, type, trigger, resource);
    };
    return createHook({ init: testsOnly, trackPromises: false });
  };
  try {
    return await import("node:test");
  } finally {
    asyncHooks.createHook = createHook;
  }
}

/** node:test ends a test that takes too long, but waits for ever for a process with an open handle. */
function giveUp(waitedMs: number): never {
  const open = process.getActiveResourcesInfo().join(", ");
  console.error(`The test process was ended after waiting for ${waitedMs} ms. Still open: ${open}`);
  process.exit(1);
}
