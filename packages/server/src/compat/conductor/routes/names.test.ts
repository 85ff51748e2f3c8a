import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aConductorDoor, type ConductorDoor } from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

describe("Names in definitions of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  it("runs workflows and tasks whose names have spaces and other characters", async () => {
    const name = "Order processing (EU)";
    const task = "Charge card, 2nd try";
    const path = encodeURIComponent(name);
    await door.json("POST", "/metadata/taskdefs", [{ name: task, retryCount: 0 }]);
    await door.json("POST", "/metadata/workflow", {
      name,
      version: 1,
      tasks: [{ name: task, taskReferenceName: "charge card", type: "SIMPLE" }],
      outputParameters: { id: "${charge card.output.id}" },
    });
    assert.equal(
      (await door.json<{ name: string }>("GET", `/metadata/workflow/${path}`)).name,
      name,
    );

    const { text: workflowInstanceId } = await door.call("POST", `/workflow/${path}`, {});
    const polled = await door.poll(task);
    assert.equal(polled.taskType, task);
    await door.call("POST", "/tasks", {
      ...{ taskId: polled.taskId, workflowInstanceId, status: "COMPLETED" },
      outputData: { id: 7 },
    });

    const found = await door.json<{ status: string; output: object }>(
      "GET",
      `/workflow/${workflowInstanceId}`,
    );
    assert.deepEqual([found.status, found.output], ["COMPLETED", { id: 7 }]);
  });
});
