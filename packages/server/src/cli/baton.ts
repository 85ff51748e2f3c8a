#!/usr/bin/env node
/**
 * The `baton` command. On a Node that is too old, it must get as far as saying so. So it has no named import that an old Node lacks.
 */
import module from "node:module";

import { compileCacheDirectory } from "./run/compile-cache.ts";
import { nodeVersionProblem } from "../base/node/node-version.ts";

let command = "";
const problem = nodeVersionProblem(process.versions.node);
if (problem === undefined) {
  module.enableCompileCache(compileCacheDirectory(process.argv[2]));
  // An application waits for this start, which needs no parser of commands.
  if (process.argv.slice(2).join() === "embed" && !process.stdin.isTTY)
    process.exit(await (await import("./run/run-embedded.ts")).runEmbedded());
  const { run } = await import("./run.ts");
  command = await run(process.argv.slice(2));
  // Baton's own tools run many commands in one process.
  if (import.meta.main) await endProcess();
} else {
  process.stderr.write(`error: ${problem}\n`);
  process.exitCode = 1;
}

/**
 * Ends the process soon after its command, even if a listener, timer or connection was left open: a supervisor restarts only a process
 * that has ended. A launcher that imports this file calls it.
 */
export async function endProcess(): Promise<void> {
  // `baton mcp` alone goes on after it has returned.
  if (command === "mcp" && !process.exitCode) return;
  // A slow reader of a pipe would lose the end of the output.
  for (const stream of [process.stdout, process.stderr])
    await new Promise((written) => stream.write("", written));
  setTimeout(() => process.exit(), 1_000).unref();
}
