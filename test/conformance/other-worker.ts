/** Starts the Python or Go part of a test. The program prints a line when it is ready, and stops at the end of its input. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";

import type { testCleanup } from "../../packages/server/test/suite.ts";

export async function startOtherWorker(
  cleanup: ReturnType<typeof testCleanup>,
  [program, ...words]: readonly [string, ...string[]],
  env: NodeJS.ProcessEnv,
): Promise<void> {
  const worker = spawn(program, words, {
    ...{ cwd: import.meta.dirname, env },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const exited = once(worker, "exit");
  cleanup.after(() => worker.stdin.end() && exited);
  await Promise.race([once(worker.stdout, "data"), exited]);
  assert.equal(worker.exitCode, null);
}
