import assert from "node:assert/strict";
import { it } from "node:test";

import { aDirectory } from "../../../test/a-directory.ts";
import { runCli } from "../../../test/cli.ts";
import { pidInBackground, startInBackground } from "../../local-cluster/background-process.ts";
import { usualPlan } from "../../local-cluster/cluster-plan.ts";

it("baton cluster start refuses --full together with DATABASE_URL", async (t) => {
  const { exitCode, stderr } = await runCli(t, ["cluster", "start", "--full"], {
    env: { DATABASE_URL: "postgres://127.0.0.1:1/baton" },
  });

  assert.equal(exitCode, 2);
  assert.match(stderr, /Unset DATABASE_URL, or leave --full out/);
});

it("baton cluster start --full leaves a cluster running if Patroni and etcd are missing", async (t) => {
  const plan = usualPlan({ serverCount: 1, workerCount: 1, databaseCount: 0 });
  const { name } = plan.workers[0] ?? assert.fail();
  const directory = aDirectory(t, {
    "cluster.json": JSON.stringify(plan),
    [`logs/${name}.log`]: "",
  });
  const { pid } = await startInBackground(directory, {
    name,
    program: process.execPath,
    arguments: ["--eval", "setTimeout(() => undefined, 120_000)", name],
    environment: process.env,
  });
  t.after(() => void process.kill(pid, "SIGKILL"));

  const { stderr } = await runCli(t, ["cluster", "start", "--full", "--directory", directory], {
    env: { PATH: directory },
  });

  assert.match(stderr, /etcd, Patroni and PostgreSQL are needed/);
  assert.equal(await pidInBackground(directory, name), pid);
});
