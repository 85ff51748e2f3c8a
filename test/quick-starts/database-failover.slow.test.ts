/** start-ha-cluster.sh on a machine with Patroni and etcd. */
import assert from "node:assert/strict";
import { chmodSync, copyFileSync } from "node:fs";
import path from "node:path";
import { it } from "node:test";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { condaProgram, lacksCondaPrograms } from "../conda-program.ts";
import { lacksProgram } from "../debian-program.ts";
import { aLocalCluster, kill } from "../specifications/a-local-cluster.ts";
import { idIn } from "../specifications/outputs.ts";
import { until } from "../until.ts";

const skip =
  lacksProgram("psql", "postgresql") || lacksProgram("patroni") || lacksCondaPrograms("etcd");
const SUBMIT = `curl -s -m 20 localhost:8081/job -d '{"task":"echo"}'`;

it(
  "keeps its jobs, and runs new ones, after the loss of the primary database, an etcd and a server",
  { skip },
  async (t) => {
    const cleanup = testCleanup(t);
    // As root, PostgreSQL's account runs etcd, and cannot read the user's cache.
    const programs = aDirectory(cleanup);
    chmodSync(programs, 0o755);
    copyFileSync(condaProgram("etcd"), path.join(programs, "etcd"));
    const cluster = aLocalCluster(cleanup, `${programs}${path.delimiter}${process.env["PATH"]}`);
    const { screen, terminal } = await cluster.start("./scripts/start-ha-cluster.sh --workers 1");
    const earlier = idIn(await terminal.run(SUBMIT));

    kill(screen, /kill -9 (\d+) (\d+)/);
    kill(screen, /etcd-1 +pid (\d+)/);
    kill(screen, /server-1 +pid (\d+)/);

    const later = await until("a submit after the failover", 300_000, async () => {
      const { output } = await terminal.attempt(SUBMIT);
      return output.includes("job_id") ? idIn(output) : undefined;
    });
    for (const id of [earlier, later])
      await terminal.until(`curl -s localhost:8082/job/${id}`, /completed/);
    assert.doesNotMatch(screen, /database is single/);
  },
);
