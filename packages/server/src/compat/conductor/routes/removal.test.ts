/** Executions that are removed, and signals to those that wait. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aConductorDoor, type ConductorDoor } from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

describe("executions of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const start = async (type = "HUMAN"): Promise<string> => {
    const tasks = [{ name: "ask", taskReferenceName: "ask", type }];
    const workflowDef = { name: "asking", version: 1, tasks };
    return (await door.call("POST", "/workflow", { name: "asking", workflowDef })).text;
  };

  it("can be removed when they have ended", async () => {
    const id = await start();
    assert.equal((await door.call("DELETE", `/workflow/${id}/remove`)).status, 409);
    await door.json("DELETE", `/workflow/${id}`);
    await door.json("DELETE", `/workflow/${id}/remove`);
    assert.equal((await door.call("GET", `/workflow/${id}`)).status, 404);
    assert.equal((await door.call("DELETE", `/workflow/${id}/remove`)).status, 404);
  });

  it("can be removed while they run, unless they are to be archived", async () => {
    const [one, other] = [await start(), await start()];

    await door.json("DELETE", `/workflow/${one}/remove?archiveWorkflow=False`);
    await door.json("DELETE", "/workflow/bulk/remove?archiveWorkflow=false", [other]);

    for (const id of [one, other])
      assert.equal((await door.call("GET", `/workflow/${id}`)).status, 404);
  });

  it("can be terminated and removed in bulk", async () => {
    const ids = [await start(), await start()];
    const { bulkSuccessfulResults: done } = await door.json<{
      readonly bulkSuccessfulResults: readonly string[];
    }>("DELETE", "/workflow/bulk/terminate-remove", [...ids, "none"]);
    assert.deepEqual(done, ids);
    assert.equal((await door.call("GET", `/workflow/${ids[0]}`)).status, 404);
  });

  it("go on after a signal to whatever task waits", async () => {
    const id = await start("WAIT");
    const ended = await door.json<Readonly<Record<string, unknown>>>(
      "POST",
      `/tasks/${id}/COMPLETED/signal/sync`,
      { ok: true },
    );
    assert.deepEqual([ended["status"], ended["output"]], ["COMPLETED", { ok: true }]);
    assert.equal((await door.call("POST", `/tasks/${id}/COMPLETED/signal`, {})).status, 200);
    assert.equal((await door.call("POST", `/tasks/${id}/COMPLETED/signal/sync`, {})).status, 404);
  });
});
