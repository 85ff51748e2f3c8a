import assert from "node:assert/strict";
import { it } from "node:test";

import { aConductorDoor } from "../../../../test/compat/a-conductor-door.ts";
import { testCleanup } from "../../../../test/suite.ts";

it("reads flags as Python and shell scripts write them", async (t) => {
  const door = await aConductorDoor(testCleanup(t));
  const tasks = [{ name: "ask", taskReferenceName: "ask", type: "HUMAN" }];
  const register = async (version: number, query = "") =>
    (await door.call("POST", `/metadata/workflow${query}`, { name: "asking", version, tasks }))
      .status;
  const anEnded = async (): Promise<string> => {
    const { text: id } = await door.call("POST", "/workflow/asking?correlationId=c", {});
    await door.json("DELETE", `/workflow/${id}`);
    return id;
  };
  const versionOf = async (id: string) =>
    (await door.json<{ workflowVersion: number }>("GET", `/workflow/${id}`)).workflowVersion;
  const lengthOf = async (path: string) => (await door.json<unknown[]>("GET", path)).length;
  await register(1);
  const [one, inBulk, kept] = [await anEnded(), await anEnded(), await anEnded()];
  await register(2);
  await door.json("POST", "/event", {
    ...{ name: "idle", event: "conductor:e", active: "False" },
    actions: [{ action: "start_workflow", start_workflow: { name: "asking" } }],
  });

  const found = await lengthOf("/workflow/asking/correlated/c?includeClosed=True");
  await door.call("POST", `/workflow/${one}/restart?useLatestDefinitions=True`);
  await door.json("POST", "/workflow/bulk/restart?useLatestDefinitions=TRUE", [inBulk]);
  await door.call("POST", `/workflow/${kept}/restart?useLatestDefinitions=False`);

  assert.equal(found, 3);
  assert.deepEqual(await Promise.all([one, inBulk, kept].map(versionOf)), [2, 2, 1]);
  assert.deepEqual(
    [await register(2, "?overwrite=True"), await register(2, "?overwrite=False")],
    [200, 409],
  );
  assert.equal(await lengthOf("/event/conductor:e?activeOnly=False"), 1);
  assert.equal(await lengthOf("/event/conductor:e"), 0);
  assert.equal(await lengthOf("/event/conductor:e?activeOnly=0"), 1);
  assert.equal(await register(2, "?overwrite=yes"), 200);
  assert.equal((await door.call("GET", "/v1/jobs?includePayloads=True")).status, 200);
});
