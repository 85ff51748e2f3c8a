import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aTask,
  asBegunBefore07,
  type ConductorDoor,
  type Execution,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

const human = (name: string, more: object = {}): object => aTask(name, { type: "HUMAN", ...more });
const choice = (name: string, tasks: readonly object[], by = "a"): object =>
  aTask(name, {
    ...{ type: "SWITCH", evaluatorType: "value-param", expression: "by", inputParameters: { by } },
    decisionCases: { a: tasks, b: [human(`${name}-never`)] },
  });
const joined = (chosen: object): readonly object[] => [
  aTask("fork", { type: "FORK_JOIN", forkTasks: [[chosen], [human("b1")]] }),
  aTask("join", { type: "JOIN", joinOn: ["sw", "b1"] }),
  human("after"),
];
const TWO_TASKS = joined(choice("sw", [human("s1"), human("s2")]));

describe("a JOIN that names a SWITCH", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const tasksOf = async (id: string): Promise<Execution["tasks"]> =>
    (await door.json<Execution>("GET", `/workflow/${id}`)).tasks;
  /** Completes tasks in turn; `-name` fails one. @returns the references of the tasks that run afterwards */
  const end = async (id: string, ...names: readonly string[]): Promise<readonly string[]> => {
    for (const name of names) {
      const path = name.startsWith("-") ? `${name.slice(1)}/FAILED` : `${name}/COMPLETED`;
      assert.notEqual((await door.call("POST", `/tasks/${id}/${path}`, {})).text, "", name);
    }
    const running = (await tasksOf(id)).filter(({ status }) => status === "IN_PROGRESS");
    return running.map(({ referenceTaskName }) => referenceTaskName).toSorted();
  };

  it("waits for the last task of the chosen case", async () => {
    const id = await door.start(TWO_TASKS);

    assert.deepEqual(await end(id, "b1"), ["join", "s1"]);
    assert.deepEqual(await end(id, "s1"), ["join", "s2"]);
    assert.deepEqual(await end(id, "s2"), ["after"]);
  });

  for (const [from, ...rest] of [["s1", "s2"], ["s2"]] as const) {
    it(`waits again after a rerun from ${from}`, async () => {
      const id = await door.start(TWO_TASKS);
      await end(id, "b1", "s1", "s2", "after");
      const task = (await door.ended(id)).tasks.find((one) => one.referenceTaskName === from);

      await door.call("POST", `/workflow/${id}/rerun`, { reRunFromTaskId: task?.taskId });

      assert.equal(
        (await tasksOf(id)).some((one) => one.referenceTaskName === "after"),
        false,
      );
      assert.deepEqual(await end(id, from, ...rest), ["after"]);
    });
  }

  it("follows the switches inside of the case", async () => {
    const inner = [choice("first", [human("s1")]), choice("last", [human("s2")])];
    const id = await door.start(joined(choice("sw", inner)));

    assert.deepEqual(await end(id, "b1"), ["join", "s1"]);
    assert.deepEqual(await end(id, "s1"), ["join", "s2"]);
    assert.deepEqual(await end(id, "s2"), ["after"]);
  });

  it("waits in each iteration of a loop", async () => {
    const loop = { type: "DO_WHILE", loopCondition: "$.loop.iteration < 2", loopOver: TWO_TASKS };
    const id = await door.start([aTask("loop", loop)]);

    const running = await end(id, "b1", "s1", "s2", "after", "b1");

    assert.deepEqual(running, ["join__2", "loop", "s1__2"]);
  });

  it("does not wait for an empty case, or for a last task that is skipped", async () => {
    const empty = await door.start(joined(choice("sw", [human("s1")], "none")));
    const skipped = await door.start(TWO_TASKS);
    await door.json("PUT", `/workflow/${skipped}/skiptask/s2`, {});

    assert.deepEqual(await end(empty, "b1"), ["after"]);
    assert.deepEqual(await end(skipped, "b1"), ["join", "s1"]);
    assert.deepEqual(await end(skipped, "s1"), ["after"]);
  });

  it("fails with a permissive last task of the case", async () => {
    const id = await door.start(joined(choice("sw", [human("s1", { permissive: true })])));

    await end(id, "b1", "-s1");

    const join = (await tasksOf(id)).find(({ taskType }) => taskType === "JOIN");
    assert.equal(join?.status, "FAILED");
  });

  it("does not wait in an execution that release 0.6 has begun", async () => {
    const id = await door.start(TWO_TASKS);
    await asBegunBefore07(door, id);

    assert.deepEqual(await end(id, "b1"), ["after", "s1"]);
  });
});
