#!/usr/bin/env node
/** The `baton` command. An old Node must get as far as `relaunch`, so this file imports by name only what all have. */
import module from "node:module";

import { compileCacheDirectory } from "./run/compile-cache.ts";
import { nodeVersionProblem } from "./run/node-version.ts";

if (nodeVersionProblem(process.versions.node) === undefined) {
  module.enableCompileCache(compileCacheDirectory());
  const { run } = await import("./run.ts");
  await run(process.argv.slice(2));
} else {
  const { relaunch } = await import("./run/relaunch.ts");
  process.exitCode = await relaunch();
}
