import assert from "node:assert/strict";
import { it } from "node:test";

import { runCli } from "../../../test/cli.ts";
import { sized, TORTURE_SEED } from "../../../test/seed.ts";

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
