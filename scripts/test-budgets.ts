/** How many CPU seconds a test file may take, with its PostgreSQL and child processes. The report warns of more. */
import { isSlow } from "./test-files.ts";

const USUAL_SECONDS = { fast: 12, slow: 45 };

/** Files that need more. They also start first, so that no core is idle at the end of a run. */
export const BUDGET_SECONDS: Readonly<Record<string, number>> = {
  "test/python/pytest.slow.test.ts": 750,
  "test/python/wheels/wheels.slow.test.ts": 300,
  "test/deploy/image.slow.test.ts": 500,
  "packages/server/src/cli/commands/torture.slow.test.ts": 410,
  "scripts/gates.slow.test.ts": 400,
  "test/torture/kill.test.ts": 400,
  "test/upgrade/behaviour/behaviour.slow.test.ts": 400,
  "packages/dashboard/test/screens.slow.test.ts": 330,
  "test/upgrade/rolling.slow.test.ts": 270,
  "packages/server/test/text/awkward-text.slow.test.ts": 260,
  "packages/dashboard/test/runs.slow.test.ts": 205,
  "test/upgrade/from-3ab34cf7.slow.test.ts": 205,
  "scripts/demo.slow.test.ts": 200,
  "test/upgrade/from-7599a007.slow.test.ts": 165,
  "test/manual/site.slow.test.ts": 120,
  "test/embed/replicas.slow.test.ts": 130,
  "packages/server/src/api/memory-budget.slow.test.ts": 160,
  "packages/server/test/access/keycloak.slow.test.ts": 140,
  "test/torture/workflows.test.ts": 120,
  "test/conformance/tasks.slow.test.ts": 110,
  "packages/server/test/kafka.slow.test.ts": 105,
  "test/agent/chat.slow.test.ts": 120,
  "test/conformance/wire.slow.test.ts": 95,
  "packages/server/test/access/isolation.slow.test.ts": 90,
  "packages/dashboard/test/manage.slow.test.ts": 85,
  "test/troubled-workers.slow.test.ts": 85,
  "packages/server/src/cli/commands/worker.slow.test.ts": 80,
  "packages/server/test/functions/code-versions.slow.test.ts": 60,
  "test/conformance/bank.slow.test.ts": 75,
  "packages/server/test/values/s3.slow.test.ts": 75,
  "packages/server/test/access/leaks.slow.test.ts": 75,
  "packages/server/test/engine/limits-model.slow.test.ts": 75,
  "packages/dashboard/test/live.slow.test.ts": 70,
  "packages/server/test/values/values.slow.test.ts": 70,
  "test/torture/clock-step.test.ts": 65,
  "test/upgrade/conductor-rollback.slow.test.ts": 65,
  "test/upgrade/untidy-programs.slow.test.ts": 65,
  "test/compat/conductor/differential/progress.slow.test.ts": 60,
  "packages/server/src/testing.slow.test.ts": 60,
  "packages/server/src/cli/commands/dev.slow.test.ts": 60,
  "test/upgrade/from-3ad186d.slow.test.ts": 55,
  "packages/server/src/cli/commands/server.slow.test.ts": 55,
  "test/containers/podman.slow.test.ts": 55,
  "packages/server/src/cli/input/files.slow.test.ts": 55,
  "test/upgrade/values.slow.test.ts": 60,
  "test/python/package.slow.test.ts": 50,
  "test/torture/database-faults.test.ts": 50,
  "test/torture/schedules.test.ts": 50,
  "test/containers/kubernetes.slow.test.ts": 50,
  "packages/server/test/workflows/workflow-model.test.ts": 40,
  "packages/server/test/compat/large-payloads.test.ts": 20,
  "packages/server/src/compat/conductor/interpreter/interpreter.test.ts": 20,
  "packages/sdk/src/transport/message-size.test.ts": 20,
  "packages/server/test/functions/function-laws.test.ts": 15,
  "packages/server/test/functions/messages.test.ts": 15,
  // The gate that installs Baton, for its turn in the rotation.
  "scripts/release.ts": 400,
};

export function budgetSecondsOf(file: string): number {
  return BUDGET_SECONDS[file] ?? USUAL_SECONDS[isSlow(file) ? "slow" : "fast"];
}
