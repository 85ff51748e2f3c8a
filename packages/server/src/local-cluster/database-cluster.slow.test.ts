import assert from "node:assert/strict";
import { chmod, mkdir, mkdtemp, rm, symlink } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { it } from "node:test";

import { startEmbeddedPostgres } from "../db/embedded/embedded.ts";
import { isAlive } from "../db/embedded/postmaster.ts";
import { usualPlan } from "./cluster-plan.ts";
import { stopDatabaseCluster } from "./database-cluster.ts";

const { databases } = usualPlan({ serverCount: 0, workerCount: 0, databaseCount: 3 });

it("a stop ends a PostgreSQL whose Patroni was killed", async (t) => {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-nodes-"));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(directory, 0o711);
  const postgres = await startEmbeddedPostgres({ dataDirectory: path.join(directory, "own") });
  t.after(async () => {
    await postgres.stop();
    await rm(directory, { recursive: true, force: true });
  });
  const node = path.join(directory, "nodes", "postgres-1");
  await mkdir(node, { recursive: true });
  await symlink(path.join(directory, "own", "postgres"), path.join(node, "data"));

  const count = await stopDatabaseCluster(directory, databases);

  assert.deepEqual([count, await isAlive(postgres.pid)], [1, false]);
});

it("a cluster avoids the ports of the services that Debian's packages start", () => {
  const ports = databases.flatMap((node) => [node.port, node.etcdPort, node.etcdPeerPort]);

  assert.deepEqual(
    ports.filter((port) => [2_379, 2_380, 5_432].includes(port)),
    [],
  );
});
