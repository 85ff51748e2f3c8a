import assert from "node:assert/strict";

import type { Operations } from "../../src/app/operations.ts";
import type { RunView } from "../../src/workflows/runs/domain/run-view.ts";

/** Far above what any run of a test takes on a busy machine. */
const RUN_MS_MAX = 120_000;

/** Waits for the end of a run. A watch reads the whole run twice; a poll would read it at each look. */
export async function runEnd(operations: Operations, runId: string): Promise<RunView> {
  for await (const run of operations.watchRun(runId, AbortSignal.timeout(RUN_MS_MAX), true)) {
    if (run.state !== "running") return run;
  }
  return assert.fail(`Run ${runId} has not ended after ${RUN_MS_MAX} ms.`);
}
