/** The start scripts of francisco3ferraz/conductor, on a machine without Patroni. test/quick-starts has the failover of the database. */
import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import path from "node:path";
import { it } from "node:test";

import { usualPlan } from "../../packages/server/src/local-cluster/cluster-plan.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { ROOT } from "../deploy/documented.ts";
import { Terminal } from "../terminal.ts";
import { aLocalCluster, kill } from "./a-local-cluster.ts";
import { idIn, missingForGrafana } from "./outputs.ts";

it("start-cluster.sh and start-ha-cluster.sh run jobs, the latter also without its first server", async (t) => {
  const cleanup = testCleanup(t);
  const programs = aDirectory(cleanup);
  const files = await new Terminal(ROOT).run("for one in sh dirname npm; do command -v $one; done");
  for (const file of [process.execPath, ...files.trim().split("\n")])
    symlinkSync(file, path.join(programs, path.basename(file)));
  const cluster = aLocalCluster(cleanup, programs);

  const single = await cluster.start("./scripts/start-cluster.sh");

  const first = await single.terminal.run(
    "scripts/client -addr localhost:9000 -type echo -payload 1",
  );
  await single.terminal.until(`curl -s localhost:8080/job/${idIn(first)}`, /completed/);
  const metrics = await single.terminal.run("curl -s http://localhost:9090/metrics");
  assert.match(metrics, /^conductor_raft_is_leader 1/m);
  assert.deepEqual(missingForGrafana(metrics), []);

  const { screen, terminal } = await cluster.start("./scripts/start-ha-cluster.sh --workers 1");

  assert.match(screen, /^ +The database is single.*apt-get install .*etcd-server patroni.*$/m);
  for (const port of [8080, 8081, 8082])
    assert.match(await terminal.run(`curl -s localhost:${port}/cluster/status`), /server-3/);
  kill(screen, /server-1 +pid (\d+)/);
  const second = await terminal.until(`curl -s localhost:8081/job -d '{"task":"echo"}'`, /job_id/);
  await terminal.until(`curl -s localhost:8082/job/${idIn(second)}`, /completed/);
  assert.match(await cluster.stop(), /Stopped 4 processes/);
});

it("the three servers of start-ha-cluster.sh have the project's ports", () => {
  const { servers } = usualPlan({ serverCount: 3, workerCount: 3, databaseCount: 0 });

  assert.deepEqual(
    servers.map(({ grpcPort, httpPort }) => `${grpcPort} ${httpPort}`),
    ["9000 8080", "9002 8081", "9004 8082"],
  );
});
