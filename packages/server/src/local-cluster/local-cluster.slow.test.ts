import assert from "node:assert/strict";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { it } from "node:test";

import { createClient } from "@baton/sdk";

import { runCli } from "../../test/cli.ts";
import { addressOf } from "./cluster-plan.ts";
import { readPlan } from "./local-cluster.ts";

it("a cluster goes on without a killed server, and a start brings it back", async (t) => {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-cluster-"));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(directory, 0o711);
  const cluster = (...words: readonly string[]) =>
    runCli(t, ["cluster", ...words, "--directory", path.join(directory, "site")]);
  t.after(async () => {
    await cluster("stop");
    await rm(directory, { recursive: true, force: true });
  });
  const start = ["start", "--servers=2", "--workers=1", "--free-ports"];
  const started = await cluster(...start);
  assert.equal(started.exitCode, 0, started.stderr);
  const plan = await readPlan(path.join(directory, "site"));
  assert.ok(plan !== undefined);
  const client = createClient({ address: addressOf(plan) });
  t.after(() => client.close());
  const job = await client.enqueue("test_sleep", { durationMs: 2_000 });
  const pid = /server-2 +pid (\d+)/.exec(started.stderr)?.[1];
  process.kill(Number(pid), "SIGKILL");

  await job.result();
  const again = await cluster(...start);

  assert.match(again.stderr, /server-1 .*ran already/);
  assert.doesNotMatch(again.stderr, /server-2 .*ran already/);
  assert.equal((await cluster("stop")).stderr.trim().split("\n").at(-1), "Stopped 4 processes.");
});
