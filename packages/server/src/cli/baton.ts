#!/usr/bin/env node
/**
 * The `baton` command. On a Node that is too old, it must get as far as saying so. So it has no named import that an old Node lacks.
 */
import module from "node:module";

import { compileCacheDirectory } from "./run/compile-cache.ts";
import { nodeVersionProblem } from "../base/node/node-version.ts";

const problem = nodeVersionProblem(process.versions.node);
if (problem === undefined) {
  module.enableCompileCache(compileCacheDirectory());
  // An application waits for this start, which needs no parser of commands.
  if (process.argv.slice(2).join() === "embed" && !process.stdin.isTTY)
    process.exit(await (await import("./run/run-embedded.ts")).runEmbedded());
  const { run } = await import("./run.ts");
  const command = await run(process.argv.slice(2));
  // A plugin that leaves a timer or a connection open must not keep the process.
  if (import.meta.main && ["dev", "plugins", "server"].includes(command))
    setTimeout(() => process.exit(), 1_000).unref();
} else {
  process.stderr.write(`error: ${problem}\n`);
  process.exitCode = 1;
}
