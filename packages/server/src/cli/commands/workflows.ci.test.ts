import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { open } from "node:fs/promises";
import path from "node:path";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { aDirectory } from "../../../test/a-directory.ts";
import { aServer, runCli, startCli } from "../../../test/cli.ts";
import { suiteCleanup, testCleanup } from "../../../test/suite.ts";

describe("baton workflows delete", () => {
  const cleanup = suiteCleanup();

  it("deletes one version of a workflow, whose active runs continue", async () => {
    const { address } = await aServer(cleanup);
    const client = createClient({ address });
    cleanup.after(() => client.close());
    const put = (output: string) =>
      client.workflows.put({ name: "w", steps: { go: { wait: { signal: "go" } } }, output });
    await put("first");
    await put("second");
    const active = await client.runs.start("w");

    const { exitCode } = await runCli(cleanup, [
      "workflows",
      "delete",
      "w",
      "2",
      "--address",
      address,
    ]);

    assert.equal(exitCode, 0);
    await assert.rejects(client.workflows.delete("w", 2), { code: "workflow_not_found" });
    // @ts-expect-error Plain JavaScript can omit the version.
    await assert.rejects(client.workflows.delete("w"), { code: "invalid_argument" });
    const afterDelete = await client.runs.start("w");
    await put("third");
    const afterPut = await client.runs.start("w");
    const results = [active, afterDelete, afterPut].map(async (run) => {
      await client.runs.signal(run.id, { name: "go" });
      return run.result();
    });
    assert.deepEqual(await Promise.all(results), ["second", "first", "third"]);
  });
});

it("lets a command that waits exit by its outcome, although its reader has gone", async (test) => {
  const t = testCleanup(test);
  const { address } = await aServer(t);
  const client = createClient({ address });
  t.after(() => client.close());
  await client.tasks.put({ name: "absent" });
  const job = await client.enqueue("absent", 0, { deadlineMs: 4_000 });
  const command = startCli(t, ["watch", job.id, "--address", address]);

  command.child.stdout?.destroy();

  assert.match((await command.ended).stderr, /is dead/);
});

describe("baton workflows validate", () => {
  const cleanup = suiteCleanup();
  const valid = JSON.stringify({ name: "w", steps: { go: { wait: { signal: "go" } } } });
  const validate = async (text: string, settings = {}): Promise<readonly string[]> => {
    const { address } = await aServer(cleanup, settings);
    const file = path.join(aDirectory(cleanup, { "w.json": text }), "w.json");
    return ["workflows", "validate", file, "--address", address];
  };

  it("fails for a problem although its reader has gone", async (t) => {
    const command = startCli(t, await validate('{"name": "w", "steps": 1}'));

    command.child.stdout?.destroy();

    assert.equal((await command.ended).exitCode, 2);
  });

  it("fails when its output cannot be written", async (t) => {
    await using readOnly = await open(path.join(aDirectory(t, { out: "" }), "out"), "r");
    const baton = path.resolve(import.meta.dirname, "../baton.ts");
    const words = ["--conditions=source", baton, ...(await validate(valid))];

    const child = spawn(process.execPath, words, { stdio: ["ignore", readOnly.fd, "ignore"] });

    assert.deepEqual(await once(child, "exit"), [1, null]);
  });

  it("says why a server has refused the lookup of tasks", async (t) => {
    const settings = { BATON_ACCESS: "on", BATON_ADMIN_KEY: "an-admin-key-".repeat(4) };

    const { exitCode, stderr } = await runCli(t, await validate(valid, settings));

    assert.equal(exitCode, 0);
    assert.match(stderr, /not looked up.*\(unauthenticated\)/);
  });
});
