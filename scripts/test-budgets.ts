/** How many CPU seconds a test file may take, with its PostgreSQL and child processes. The report warns of more. */
import { isSlow } from "./test-files.ts";

const USUAL_SECONDS = { fast: 5, slow: 30 };

/** Files that need more. They also start first, so that no core is idle at the end of a run. */
export const BUDGET_SECONDS: Readonly<Record<string, number>> = {
  "packages/server/test/workflows/workflow-model.test.ts": 40,
  "scripts/gates.slow.test.ts": 200,
  "test/python/pytest.slow.test.ts": 200,
  "test/conformance/bank.slow.test.ts": 200,
};

export function budgetSecondsOf(file: string): number {
  return BUDGET_SECONDS[file] ?? USUAL_SECONDS[isSlow(file) ? "slow" : "fast"];
}
