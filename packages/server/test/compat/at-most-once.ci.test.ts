import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { suiteCleanup } from "../suite.ts";
import { aConductorDoor, aTask } from "./a-conductor-door.ts";

describe("a task of Conductor that is not idempotent", () => {
  const cleanup = suiteCleanup();

  it("is repeated only by a rerun", async () => {
    const door = await aConductorDoor(cleanup);
    await door.operations.taskPut({ name: "pay", idempotent: false });
    const taskDefinition = { name: "pay", retryCount: 3, retryDelaySeconds: 0 };
    const id = await door.start([{ ...aTask("pay"), taskDefinition }]);
    const first = await door.poll("pay");

    await door.update(first, "FAILED");

    assert.equal((await door.ended(id)).tasks.length, 1);
    assert.match((await door.call("POST", `/workflow/${id}/retry`)).text, /not idempotent/);
    await door.call("POST", `/workflow/${id}/rerun`, { reRunFromTaskId: first.taskId });
    await door.update(await door.poll("pay"), "COMPLETED");
    assert.equal((await door.ended(id)).status, "COMPLETED");
  });
});
