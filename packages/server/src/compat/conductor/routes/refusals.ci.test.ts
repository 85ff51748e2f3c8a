import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aTask,
  type ConductorDoor,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

const once = (name: string) => aTask(name, { retryCount: 0 });
const batch = (name: string) => [
  { name: "bad", tasks: [aTask("a", { type: "EVENT" })] },
  { name: "unreadable", tasks: 1 },
  { name, tasks: [aTask("a")] },
];

describe("requests that Conductor refuses", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });
  it("are refused: a batch with an invalid definition, and the skip of a scheduled task", async () => {
    const id = await door.start([once("s1")]);

    const { status, text } = await door.call("PUT", "/metadata/workflow", batch("none"));

    assert.deepEqual([status, JSON.parse(text).validationErrors[0].path], [400, "[0].tasks[0]"]);
    assert.equal((await door.call("GET", "/metadata/workflow/none")).status, 404);
    assert.equal((await door.call("PUT", `/workflow/${id}/skiptask/s1`)).status, 409);
  });

  it("do not skip a task that has completed", async () => {
    const id = await door.start([once("c1"), once("c2")]);
    await door.update(await door.poll("c1"), "COMPLETED");

    assert.equal((await door.call("PUT", `/workflow/${id}/skiptask/c1`)).status, 409);
  });

  it("run a task named conductor-status, but not in the servers' queue", async () => {
    const job = { task: "conductor-status", input: "{}" };
    await door.operations.taskPut({ name: job.task, queue: "system" });

    const [submitted] = await door.operations.submit([job]);

    assert.equal((await door.operations.jobGet(submitted?.jobId ?? "")).queue, "default");
    await assert.rejects(door.operations.submit([{ ...job, queue: "system" }]), /only servers/);
  });
});
