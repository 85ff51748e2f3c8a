import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { pino } from "pino";

import {
  aConductorDoor,
  aTask,
  type ConductorDoor,
  type Execution,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { readConfig } from "../../../config/config.ts";

const once = (name: string) => aTask(name, { retryCount: 0 });
const fork = (...names: readonly string[]) => [
  aTask("fork", { type: "FORK_JOIN", forkTasks: names.map((name) => [once(name)]) }),
  aTask("join", { type: "JOIN", joinOn: names }),
];
const loop = (name: string) =>
  aTask("loop", {
    type: "DO_WHILE",
    loopCondition: "$.loop.iteration < 2",
    loopOver: [once(name)],
  });
const batch = (name: string) => [
  { name: "bad", tasks: [aTask("a", { type: "EVENT" })] },
  { name: "unreadable", tasks: 1 },
  { name, tasks: [aTask("a")] },
];

describe("requests that Conductor refuses", () => {
  const cleanup = suiteCleanup();
  const warnings: string[] = [];
  let door: ConductorDoor;
  let strict: ConductorDoor;
  before(async () => {
    const logger = pino({ level: "warn" }, { write: (line) => void warnings.push(line) });
    door = await aConductorDoor(cleanup, {}, { logger });
    const compatSettings = readConfig({ BATON_CONDUCTOR_STRICT: "true" });
    strict = await aConductorDoor(cleanup, { db: door.db, name: "strict" }, { compatSettings });
  });
  const skip = (id: string, reference: string) =>
    door.json("PUT", `/workflow/${id}/skiptask/${reference}`, { taskOutput: { by: "hand" } });
  const statuses = ({ status, tasks }: Execution): string =>
    `${status}: ${tasks.map((task) => `${task.referenceTaskName} ${task.status}`).join(", ")}`;

  it("keep the valid definitions of a batch and name the others, with one warning", async () => {
    await door.json("PUT", "/metadata/workflow", batch("good"));
    const answer = await door.json<Record<string, object>>(
      "PUT",
      "/metadata/workflow",
      batch("good"),
    );

    assert.deepEqual(answer["bulkSuccessfulResults"], ["good"]);
    assert.deepEqual(Object.keys(answer["bulkErrorResults"] ?? {}), ["bad", "unreadable"]);
    await door.json("GET", "/metadata/workflow/good");
    assert.equal(warnings.filter((line) => line.includes("batch")).length, 1);
  });

  it("do not answer 200 for a batch of which nothing is valid", async () => {
    assert.equal((await door.call("PUT", "/metadata/workflow", batch("").slice(0, 2))).status, 400);
  });

  it("are refused with the strict setting", async () => {
    const id = await strict.start([once("s1")]);

    const { status, text } = await strict.call("PUT", "/metadata/workflow", batch("none"));

    assert.deepEqual([status, JSON.parse(text).validationErrors[0].path], [400, "[0].tasks[0]"]);
    assert.equal((await strict.call("GET", "/metadata/workflow/none")).status, 404);
    assert.equal((await strict.call("PUT", `/workflow/${id}/skiptask/s1`)).status, 409);
  });

  for (const [state, prepare] of Object.entries({
    scheduled: async () => undefined,
    polled: () => door.poll("polled"),
    failed: async () => door.update(await door.poll("failed"), "FAILED"),
    terminated: (id: string) => door.json("DELETE", `/workflow/${id}`),
    skipped: (id: string) => skip(id, "skipped"),
  })) {
    it(`skip a task that is ${state}`, async () => {
      const next = aTask(`after-${state}`, { inputParameters: { by: `\${${state}.output.by}` } });
      const id = await door.start([once(state), next]);
      await prepare(id);

      await skip(id, state);

      const task = await door.poll(`after-${state}`);
      await door.update(task, "COMPLETED");
      assert.deepEqual(task.inputData, { by: "hand" });
      assert.equal(
        statuses(await door.ended(id)),
        `COMPLETED: ${state} SKIPPED, after-${state} COMPLETED`,
      );
      assert.equal(warnings.filter((line) => line.includes("skip")).length, 1);
    });
  }

  it("skip tasks of a paused execution", async () => {
    const id = await door.start([once("p1"), once("p2")]);
    await door.json("PUT", `/workflow/${id}/pause`);

    await skip(id, "p2");
    await skip(id, "p1");

    await door.json("PUT", `/workflow/${id}/resume`);
    assert.equal(statuses(await door.ended(id)), "COMPLETED: p2 SKIPPED, p1 SKIPPED");
  });

  it("continue the branches that were cancelled with a skipped task, but retry no other failure", async () => {
    const id = await door.start(fork("f1", "f2"));
    await door.update(await door.poll("f1"), "FAILED");

    await skip(id, "join");
    assert.equal((await door.ended(id)).status, "FAILED");
    const other = await door.start([...fork("g1", "g2")]);
    await door.update(await door.poll("g1"), "FAILED");
    await skip(other, "g1");

    await door.update(await door.poll("g2"), "COMPLETED");
    assert.equal((await door.ended(other)).status, "COMPLETED");
    assert.deepEqual(await door.json("GET", "/tasks/poll/batch/f1"), []);
  });

  for (const reference of ["loop", "inner"]) {
    it(`stop the scheduled task of a loop when ${reference} is skipped`, async () => {
      const id = await door.start([loop("inner")]);

      await skip(id, reference);

      assert.match(statuses(await door.ended(id)), /^COMPLETED: .*inner__1 SKIPPED/);
      assert.deepEqual(await door.json("GET", "/tasks/poll/batch/inner"), []);
    });
  }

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
