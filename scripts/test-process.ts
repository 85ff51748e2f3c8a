/**
 * Runs the test files that are its arguments, each as a suite that is named by its path. `--test-isolation=none` would apply the
 * top-level hooks of one file to all, and pass a file that throws after it has declared a test.
 */
import { AsyncResource } from "node:async_hooks";
import module from "node:module";
import { after, describe } from "node:test";
import { pathToFileURL } from "node:url";

import * as fastCheck from "fast-check";

import { SEED } from "../packages/server/test/seed.ts";

/** From the last test to the end of the process. */
const EXIT_MS_MAX = 120_000;

fastCheck.configureGlobal({ seed: SEED });
// node:test omits the stack of an error that comes after the end of its test.
process.on("uncaughtExceptionMonitor", (error) => console.error(error));

// node:test finds the suite of a test by its async context. Files that load at the same time would get each other's through shared imports.
let loading: Promise<unknown> = Promise.resolve();
for (const file of process.argv.splice(2)) {
  void describe(file, async () => {
    const load = AsyncResource.bind(() => import(pathToFileURL(file).href));
    loading = loading.then(load, load);
    await loading;
    // Other processes then need not compile the same modules.
    module.flushCompileCache();
  });
}

// node:test would wait for ever for a process with an open handle.
after(() => {
  setTimeout(() => {
    console.error(`Still open after the last test: ${process.getActiveResourcesInfo().join(", ")}`);
    process.exit(1);
  }, EXIT_MS_MAX).unref();
});
