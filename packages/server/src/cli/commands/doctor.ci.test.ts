import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient } from "@baton/sdk";

import { suiteCleanup } from "../../../test/suite.ts";
import { aServer, runCli } from "../../../test/cli.ts";
import { aTrap } from "../../../test/engine/a-trap.ts";
import { until } from "../../../test/until.ts";
import { openDatabase } from "../../db/db.ts";

const cleanup = suiteCleanup();

it("baton doctor names tasks without workers and quarantined items, as text", async (t) => {
  const { address, databaseUrl } = await aServer(cleanup);
  const client = createClient({ address });
  const connection = { connectionString: databaseUrl };
  const db = openDatabase({
    connection,
    connectionsMax: 1,
    applicationName: "test",
    onError: () => undefined,
  });
  const trap = await aTrap(db, ["job"]);
  await client.tasks.put({ name: "mail" });
  await client.enqueue("mail", 1);
  const { id } = await client.enqueue("mail", 1, { delayMs: 2_000 });
  await trap.set("job", id);
  await until(async () => (await client.diagnose()).setAside.length > 0);
  client.close();
  await db.close();

  const { exitCode, stdout } = await runCli(t, ["doctor", "--address", address]);

  assert.equal(exitCode, 1);
  assert.match(
    stdout,
    /error \(risk: item_set_aside\): \[Stalled work\] The loop promote_jobs cannot process 1 item\.\n {2}Fix the reason/,
  );
  assert.match(
    stdout,
    /warning \(risk: worker_missing\): \[Stalled work\] Jobs of the task mail wait in the queue default/,
  );
  assert.match(
    stdout,
    new RegExp(`job ${id} \\(namespace default, .*will be retried\\)\n {4}trapped`),
  );
});

it("baton doctor checks the database by itself when no server answers", async (t) => {
  const { databaseUrl } = await aServer(cleanup);
  const doctor = async (url: string) => {
    const { exitCode, stdout } = await runCli(t, ["doctor", "--json", "--address=127.0.0.1:1"], {
      env: { DATABASE_URL: url },
    });
    const { findings } = JSON.parse(stdout) as { findings: { check: string }[] };
    return { exitCode, stdout, checks: findings.map(({ check }) => check) };
  };

  const [reached, missing] = await Promise.all([
    doctor(databaseUrl),
    doctor("postgres://u:hunter2@127.0.0.1:1/x"),
  ]);

  assert.equal(reached.exitCode, 1);
  // Test databases run without it.
  assert.ok(reached.checks.includes("fsync"), reached.stdout);
  assert.deepEqual(missing.checks, ["server", "connection"]);
  assert.doesNotMatch(missing.stdout, /hunter2/);
});

it("baton cluster status shows the servers, and one line for the healthy loops", async (t) => {
  const { address } = await aServer(cleanup);

  const { stdout } = await runCli(t, ["cluster", "status", "--address", address]);

  assert.match(stdout, /^SERVER.*\n.*\nWorkers: .*\nBackground loops: \d+ healthy\.\n$/);
});
