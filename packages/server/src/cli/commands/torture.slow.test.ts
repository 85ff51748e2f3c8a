import assert from "node:assert/strict";
import { chmodSync, globSync } from "node:fs";
import { it } from "node:test";

import { aDirectory } from "../../../test/a-directory.ts";
import { runCli, startCli } from "../../../test/cli.ts";
import { sized, TORTURE_SEED } from "../../../test/seed.ts";
import { until } from "../../../test/until.ts";

it("a cluster loses and doubles nothing while its parts are killed, halted and cut off", async (t) => {
  const { exitCode, stdout, stderr } = await runCli(t, [
    "torture",
    `--duration=${sized({ usual: 30, full: 60 })}s`,
    "--rate=30",
    `--seed=${TORTURE_SEED}`,
  ]);

  t.diagnostic(stderr);
  assert.equal(exitCode, 0, `${stderr}${stdout}`);
  assert.match(stdout, /Nothing was lost or duplicated/);
  assert.match(stderr, /Laws checked \(cases\): /);
});

it("a cluster loses and doubles nothing when a standby replaces its database", async (t) => {
  const { exitCode, stdout, stderr } = await runCli(t, [
    "torture",
    "--only=standby",
    "--duration=10s",
    "--rate=30",
  ]);

  assert.equal(exitCode, 0, `${stderr}${stdout}`);
  assert.match(stderr, /switch the database to a standby/);
});

it("bad items hold up no others in a cluster, and go through after their repair", async (t) => {
  const { exitCode, stdout, stderr } = await runCli(t, [
    "torture",
    "--only=bad items",
    "--duration=5s",
    "--rate=30",
  ]);

  assert.equal(exitCode, 0, `${stderr}${stdout}`);
  assert.match(stderr, /plant bad items/);
});

it("baton torture lists its faults when --only matches none", async (t) => {
  const { exitCode, stderr } = await runCli(t, ["torture", "--only=meteor"]);

  assert.equal(exitCode, 2);
  assert.match(stderr, /No fault contains "meteor"\. Possible here: kill a server, /);
});

it("baton torture cleans up when it is stopped while its cluster starts", async (t) => {
  const cwd = aDirectory(t);
  // As root, PostgreSQL's account must be able to pass.
  chmodSync(cwd, 0o711);
  const { child, ended } = startCli(t, ["torture"], { env: { TMPDIR: cwd } });
  await until(() => globSync("baton-torture-*/data", { cwd }).length > 0);

  child.kill("SIGTERM");

  const { exitCode, stderr } = await ended;
  assert.equal(exitCode, 130, stderr);
  assert.deepEqual(globSync("baton-torture-*", { cwd }), []);
});
