import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { aServer, runCli } from "../../../test/cli.ts";
import { suiteCleanup } from "../../../test/suite.ts";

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
