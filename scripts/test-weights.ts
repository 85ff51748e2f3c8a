/**
 * Roughly how long test files take at their usual size, beside two other processes on two slow cores. The report of a run has these times.
 * The weights order a run and balance its shards, and fail nothing.
 */
import { tierOf, type Tier } from "./test-files.ts";

const USUAL_SECONDS: Readonly<Record<Tier, number>> = { fast: 0.3, ci: 15, slow: 70 };

/** Files with another weight. Each gets a process of its own. The time of an exclusive one counts three times. */
export const SECONDS: Readonly<Record<string, number>> = {
  "test/install/release/release.slow.test.ts": 2400,
  "test/deploy/image.slow.test.ts": 1800,
  "test/install/git-url.slow.test.ts": 1500,
  "test/quick-starts/quick-starts.slow.test.ts": 1500,
  "test/torture/slowness.slow.test.ts": 1500,
  "test/deploy/cluster/cluster.slow.test.ts": 1450,
  "scripts/gates.slow.test.ts": 1400,
  "test/torture/go-worker.slow.test.ts": 1050,
  "test/platforms/windows.slow.test.ts": 950,
  "test/torture/python-worker.slow.test.ts": 950,
  "test/install/tarballs.slow.test.ts": 800,
  "test/python/pytest.slow.test.ts": 800,
  "test/python/pytest.ci.test.ts": 650,
  "packages/server/src/api/grpc/intake/expensive-requests.slow.test.ts": 600,
  "packages/server/test/access/isolation.slow.test.ts": 350,
  "packages/server/test/access/isolation.ci.test.ts": 200,
  "scripts/demo.slow.test.ts": 500,
  "test/platforms/arm64.slow.test.ts": 500,
  "packages/server/test/homes/torture.slow.test.ts": 450,
  "test/conformance/tasks.slow.test.ts": 450,
  "test/deployments/rollouts.slow.test.ts": 450,
  "packages/dashboard/test/forms.slow.test.ts": 400,
  "packages/server/test/replica/replica-routes.slow.test.ts": 400,
  "test/repairs/slow-database.slow.test.ts": 400,
  "test/torture/stalls.slow.test.ts": 400,
  "test/install/light.slow.test.ts": 370,
  "packages/server/src/cli/commands/torture.slow.test.ts": 350,
  "test/conformance/url.slow.test.ts": 350,
  "test/upgrade/embedded.slow.test.ts": 350,
  "packages/server/test/combinations/combinations.slow.test.ts": 300,
  "test/python/wheels/wheels.slow.test.ts": 700,
  "test/torture/kill.ci.test.ts": 300,
  "test/upgrade/data-directories.slow.test.ts": 900,
  "packages/server/test/text/awkward-text.slow.test.ts": 260,
  "packages/dashboard/test/screens.slow.test.ts": 250,
  "packages/server/test/risks/repairs.slow.test.ts": 250,
  "test/upgrade/documented-programs.slow.test.ts": 250,
  "test/frameworks/examples.slow.test.ts": 450,
  "packages/server/test/access/leaks.ci.test.ts": 210,
  "test/conformance/wire.slow.test.ts": 200,
  "test/upgrade/installations.slow.test.ts": 200,
  "test/upgrade/last-release.ci.test.ts": 170,
  "test/memory/brokers.slow.test.ts": 380,
  "test/memory/messages.slow.test.ts": 250,
  "packages/server/test/access/keycloak.slow.test.ts": 140,
  "packages/server/src/api/memory-budget.slow.test.ts": 130,
  "test/embed/replicas.slow.test.ts": 130,
  "test/agent/chat.slow.test.ts": 120,
  "test/manual/site.slow.test.ts": 120,
  "test/embed/embed.ci.test.ts": 110,
  "test/orders/books.slow.test.ts": 110,
  "packages/server/test/kafka.slow.test.ts": 105,
  "packages/server/src/cli/watch/reloading-worker.slow.test.ts": 100,
  "test/conformance/bank.slow.test.ts": 100,
  "packages/dashboard/test/runs.slow.test.ts": 90,
  "test/conformance/markers.ci.test.ts": 85,
  "test/troubled-workers.slow.test.ts": 85,
  "test/upgrade/from-0b5a27991.ci.test.ts": 80,
  "packages/dashboard/test/on-call.ci.test.ts": 75,
  "packages/server/test/outbox/order-law.ci.test.ts": 70,
  "test/deployments/rollouts.ci.test.ts": 50,
  "test/repairs/shops.ci.test.ts": 50,
  "packages/server/test/workflows/workflow-model.ci.test.ts": 40,
  "test/deploy/backup.ci.test.ts": 40,
  "packages/server/test/app-events/app-events.ci.test.ts": 30,
  "packages/server/test/functions/function-kills.ci.test.ts": 30,
  "test/upgrade/older-sdks.ci.test.ts": 30,
  "packages/server/test/outbox/outbox.ci.test.ts": 25,
  "test/chat/judge.ci.test.ts": 20,
  "packages/server/test/functions/effects.ci.test.ts": 15,
  "test/conformance/wire.ci.test.ts": 15,
};

/** Without this weight, the long group of the browser's files would start last, and then run beside idle cores. */
const BROWSER_SECONDS = 55;

export function secondsOf(file: string): number {
  const tier = tierOf(file);
  const isOfBrowser = tier === "ci" && file.startsWith("packages/dashboard/test/");
  return SECONDS[file] ?? (isOfBrowser ? BROWSER_SECONDS : USUAL_SECONDS[tier]);
}
