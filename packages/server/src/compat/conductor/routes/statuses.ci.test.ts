import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aDynamicFork,
  aTask,
  type ConductorDoor,
  type Execution,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

describe("statuses of Conductor's executions", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const sub = aTask("sub", {
    type: "SUB_WORKFLOW",
    subWorkflowParam: { workflowDefinition: { name: "child", tasks: [aTask("inner")] } },
  });

  for (const [name, tasks] of Object.entries({ plain: [sub], forked: aDynamicFork([sub]) })) {
    it(`are TERMINATED with a ${name} SUB_WORKFLOW`, async () => {
      const id = await door.start(tasks);

      await door.call("DELETE", `/workflow/${(await door.poll("inner")).workflowInstanceId}`);

      assert.equal((await door.ended(id)).status, "TERMINATED");
      const found = await door.call("GET", "/workflow/search?query=status=TERMINATED");
      assert.ok(found.text.includes(`"workflowId":"${id}"`));
    });

    for (const command of ["retry", "restart"]) {
      it(`are RUNNING again after a ${command} of their ${name} SUB_WORKFLOW`, async () => {
        const id = await door.start(tasks);
        const failing = await door.poll("inner");
        await door.update(failing, "FAILED_WITH_TERMINAL_ERROR");
        assert.equal((await door.ended(id)).status, "FAILED");

        await door.call("POST", `/workflow/${failing.workflowInstanceId}/${command}`);

        assert.match((await door.call("GET", `/workflow/${id}/status`)).text, /RUNNING/);
        const again = await door.poll("inner");
        assert.equal(again.workflowInstanceId, failing.workflowInstanceId);
        await door.update(again, "COMPLETED");
        assert.equal((await door.ended(id)).status, "COMPLETED");
      });
    }
  }

  it("are TERMINATED with a task that is CANCELED", async () => {
    const id = await door.start([aTask("dropped")]);

    await door.update(await door.poll("dropped"), "CANCELED");

    const { status, tasks } = await door.ended(id);
    assert.deepEqual([status, tasks[0]?.status], ["TERMINATED", "CANCELED"]);
  });

  it("repeat only the permissive task that failed when they are retried", async () => {
    const id = await door.start([aTask("audit", { permissive: true }), aTask("charge")]);
    await door.update(await door.poll("audit"), "FAILED_WITH_TERMINAL_ERROR");
    await door.update(await door.poll("charge"), "COMPLETED");
    assert.equal((await door.ended(id)).status, "FAILED");

    await door.call("POST", `/workflow/${id}/retry`);
    await door.update(await door.poll("audit"), "COMPLETED");

    assert.equal((await door.ended(id)).status, "COMPLETED");
  });

  const permissiveFork = [
    aTask("fork", {
      type: "FORK_JOIN",
      forkTasks: [[aTask("lenient", { permissive: true })], [aTask("strict")]],
    }),
    aTask("join", { type: "JOIN", joinOn: ["lenient", "strict"] }),
    aTask("never"),
  ];

  it("are FAILED at the JOIN of a permissive task, after the other branches", async () => {
    const id = await door.start(permissiveFork);

    await door.update(await door.poll("lenient"), "FAILED_WITH_TERMINAL_ERROR");

    await door.update(await door.poll("strict"), "COMPLETED");
    assert.equal((await door.ended(id)).status, "FAILED");
  });

  it("are FAILED at once with a task beside a permissive one", async () => {
    const id = await door.start(permissiveFork);

    await door.update(await door.poll("strict"), "FAILED_WITH_TERMINAL_ERROR");

    assert.equal((await door.ended(id)).status, "FAILED");
  });

  it("are FAILED after the tasks that follow a permissive one", async () => {
    const id = await door.start([aTask("first", { permissive: true }), aTask("second")]);

    await door.update(await door.poll("first"), "FAILED_WITH_TERMINAL_ERROR");

    await door.update(await door.poll("second"), "COMPLETED");
    assert.equal((await door.ended(id)).status, "FAILED");
  });

  it("show a task that was skipped", async () => {
    const id = await door.start([aTask("kept"), aTask("left")]);

    await door.json("PUT", `/workflow/${id}/skiptask/left`);

    await door.update(await door.poll("kept"), "COMPLETED");
    const { tasks } = await door.ended(id);
    assert.deepEqual(
      tasks.map(({ status }) => status),
      ["SKIPPED", "COMPLETED"],
    );
  });

  for (const [optional, expected] of [
    [true, ["COMPLETED", "COMPLETED_WITH_ERRORS", "COMPLETED_WITH_ERRORS"]],
    [false, ["COMPLETED", "FAILED", "CANCELED"]],
  ] as const) {
    it(`show a JOIN as ${expected[2]} when its branch is ${expected[1]}`, async () => {
      const id = await door.start(aDynamicFork([aTask("branch", { optional })]));

      await door.update(await door.poll("branch"), "FAILED");

      assert.deepEqual(
        (await door.ended(id)).tasks.map(({ status }) => status),
        expected,
      );
    });
  }

  it("end a WAIT by a result that repeats the task's fields, as the Java SDK makes it", async () => {
    const id = await door.start([aTask("rest", { type: "WAIT" })]);
    const [wait] = (await door.json<Execution>("GET", `/workflow/${id}`)).tasks;

    const { status, text } = await door.call("POST", "/tasks", { ...wait, status: "COMPLETED" });

    assert.equal(status, 200, text);
    assert.equal((await door.ended(id)).status, "COMPLETED");
  });

  it("do not pretend to decide an approval of Baton's own", async () => {
    await door.operations.workflowPut({ name: "asks", steps: { boss: { approval: {} } } });
    const { text: id } = await door.call("POST", "/workflow/asks", {});

    const { status } = await door.call("POST", `/tasks/${id}/boss/COMPLETED`, {});

    assert.equal(status, 409);
  });

  it("keep the order of the tasks around one that is skipped ahead of time", async () => {
    const id = await door.start([aTask("before"), aTask("left"), aTask("behind")]);

    await door.json("PUT", `/workflow/${id}/skiptask/left`);

    assert.equal((await door.operations.runGet(id)).steps[2]?.state, "pending");
    for (const name of ["before", "behind"]) await door.update(await door.poll(name), "COMPLETED");
    assert.equal((await door.ended(id)).status, "COMPLETED");
  });
});
