import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient, task } from "@baton/sdk";

import { aServer, runCli } from "../../../test/cli.ts";
import { testCleanup } from "../../../test/suite.ts";

it("links errors, explain and doctor to the manual, and leaves their JSON alone", async (t) => {
  const cleanup = testCleanup(t);
  const { address } = await aServer(cleanup);
  const client = createClient({ address });
  cleanup.after(() => client.close());
  await client.tasks.put(task({ name: "mail", run: () => null }));
  const { id } = await client.enqueue("mail", null);
  const noted = async (command: string, url = "https://example.org/baton/"): Promise<string> =>
    (await runCli(t, command.split(" "), { env: { BATON_ADDRESS: address, BATON_URL: url } }))
      .stderr;

  assert.match(
    await noted(`explain ${id}`),
    /See https:\/\/example.org\/baton\/docs\/troubleshooting.html#reasons\n$/,
  );
  assert.match(
    await noted(`explain ${id}`, ""),
    /See file:.*\/docs\/troubleshooting.md#reasons\n$/,
  );
  assert.match(await noted("doctor"), /See https:.*\.html#/);
  assert.match(await noted("submit nothing"), /docs\/errors.html#task_not_found\n$/);
  for (const command of [`explain ${id}`, "doctor", "submit nothing"])
    assert.doesNotMatch(await noted(`${command} --json`), /See /);
});
