import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aDynamicFork,
  aTask,
  asBegunBefore07,
  type ConductorDoor,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { readSecretKeys } from "../../../engine/secrets/domain/sealed-secret.ts";
import { ConductorWorkflow } from "../domain/definition.ts";
import { outlineWorkflow } from "../domain/outline.ts";

const needing = (member: string) => ({
  ...{ name: "order", version: 1, type: "JSON" },
  data: { type: "object", required: [member] },
});
const NEEDS_ID = needing("id");
const REFUSED = "FAILED_WITH_TERMINAL_ERROR";

describe("the schemas of Conductor's definitions", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    const secretKeys = async () => readSecretKeys("ab".repeat(32)) ?? [];
    door = await aConductorDoor(cleanup, { secretKeys });
  });

  const define = (name: string, more: object): Promise<void> =>
    door.json("POST", "/metadata/taskdefs", [
      { name, enforceSchema: true, retryDelaySeconds: 0, ...more },
    ]);
  const complete = async (name: string, outputData: object): Promise<void> =>
    door.update(await door.poll(name), "COMPLETED", { outputData });
  /** The status of the execution at its end, and those of its tasks. */
  const statuses = async (id: string): Promise<readonly string[]> => {
    const { status, tasks } = await door.ended(id);
    return [status, ...tasks.map((task) => task.status)];
  };
  const reasonOf = async (id: string): Promise<string> =>
    (await door.ended(id)).reasonForIncompletion ?? "";
  const child = (more: object): object => ({
    type: "SUB_WORKFLOW",
    subWorkflowParam: {
      name: "child",
      workflowDefinition: { name: "child", tasks: [aTask("nothing", { type: "NOOP" })], ...more },
    },
  });

  for (const [type, more] of Object.entries({
    SIMPLE: {},
    DYNAMIC: { name: "any", dynamicTaskNameParam: "to", inputParameters: { to: "in-DYNAMIC" } },
    HTTP: { inputParameters: { uri: "http://localhost/" } },
    INLINE: { inputParameters: { evaluatorType: "javascript", expression: "1" } },
    EVENT: { sink: "conductor" },
    HUMAN: {},
    SET_VARIABLE: {},
    SUB_WORKFLOW: child({}),
  })) {
    it(`fail a ${type} task whose input does not fit, without a retry or any work`, async () => {
      await define(`in-${type}`, { inputSchema: NEEDS_ID });

      const id = await door.start([aTask(`in-${type}`, { type, ...more })]);

      assert.deepEqual(await statuses(id), ["FAILED", REFUSED]);
      assert.match(await reasonOf(id), /Schema order:1 validation failed input\.id is required/);
      const { items } = await door.operations.jobList({ filter: {} });
      assert.equal(
        items.some(({ runId }) => runId === id),
        false,
      );
    });
  }

  it("check a branch of a dynamic fork by the definition that it brings along", async () => {
    const taskDefinition = { enforceSchema: true, inputSchema: NEEDS_ID };

    const id = await door.start(aDynamicFork([aTask("branch", { taskDefinition })]));

    assert.deepEqual(await statuses(id), ["FAILED", "COMPLETED", REFUSED, "CANCELED"]);
  });

  it("check the input of a retry and of a rerun", async () => {
    await define("again", { inputSchema: NEEDS_ID });
    const id = await door.start([aTask("again")]);
    await door.ended(id);
    const rerun = async (taskInput: object): Promise<unknown> => {
      const reRunFromTaskId = (await door.ended(id)).tasks.at(-1)?.taskId;
      return door.call("POST", `/workflow/${id}/rerun`, { reRunFromTaskId, taskInput });
    };

    await door.call("POST", `/workflow/${id}/retry`);
    assert.deepEqual(await statuses(id), ["FAILED", REFUSED, REFUSED]);
    await rerun({ other: 1 });
    assert.deepEqual(await statuses(id), ["FAILED", REFUSED, REFUSED]);
    await rerun({ id: 1 });
    await complete("again", {});

    assert.deepEqual(await statuses(id), ["COMPLETED", REFUSED, "COMPLETED"]);
  });

  for (const source of ["own", "registered"]) {
    it(`refuse a rerun whose workflowInput does not fit the workflow's ${source} schema`, async () => {
      const name = `rerun-${source}`;
      await door.json("POST", "/schema", { ...NEEDS_ID, name });
      const inputSchema = source === "own" ? NEEDS_ID : { name };
      const tasks = [aTask("nothing", { type: "NOOP" })];
      await door.json("POST", "/metadata/workflow", { name, tasks, inputSchema });
      const { text: id } = await door.call("POST", `/workflow/${name}`, { id: 1 });
      const first = await door.ended(id);
      const rerun = (body: object) => door.call("POST", `/workflow/${id}/rerun`, body);

      for (const reRunFromTaskId of [undefined, first.tasks[0]?.taskId]) {
        const { status, text } = await rerun({ reRunFromTaskId, workflowInput: { other: 2 } });
        assert.equal(status, 409);
        assert.match(text, /input\.id is required/);
      }

      assert.deepEqual(await door.ended(id), first);
      assert.equal((await rerun({ workflowInput: { id: 2 } })).status, 200);
      assert.partialDeepStrictEqual(await door.ended(id), {
        status: "COMPLETED",
        input: { id: 2 },
      });
    });

    it(`allow the members that a schedule adds to the input, in a strict ${source} schema`, async () => {
      const name = `strict-${source}`;
      const data = { properties: { id: {} }, additionalProperties: false };
      await door.json("POST", "/schema", { name, type: "JSON", data });
      const inputSchema = source === "own" ? { data } : { name };
      const tasks = [aTask("nothing", { type: "NOOP" })];
      await door.json("POST", "/metadata/workflow", { name, tasks, inputSchema });
      const startWorkflowRequest = { name, input: { id: 1 } };
      const cronExpression = "0 0 9 1 1 ?";
      await door.json("POST", "/scheduler/schedules", {
        name,
        cronExpression,
        startWorkflowRequest,
      });

      const { jobId } = await door.operations.scheduleRun(name);

      assert.deepEqual(await statuses(jobId), ["COMPLETED", "COMPLETED"]);
      assert.equal((await door.call("POST", `/workflow/${name}`, { _other: 1 })).status, 400);
    });
  }

  it("allow the member that a parent adds to the input of an inline sub-workflow", async () => {
    const inputSchema = { data: { properties: { id: {} }, additionalProperties: false } };

    const id = await door.start([
      aTask("sub", { ...child({ inputSchema }), inputParameters: { id: 1 } }),
    ]);

    assert.deepEqual(await statuses(id), ["COMPLETED", "COMPLETED"]);
  });

  it("do not judge a reference to a secret by the rules for its value", async () => {
    await door.text("PUT", "/secrets/pin", "1234");
    const data = { properties: { pin: { type: "string", maxLength: 4 } } };
    await define("unlock", { inputSchema: { ...NEEDS_ID, data } });

    await door.start([aTask("unlock", { inputParameters: { pin: "${workflow.secrets.pin}" } })]);

    assert.deepEqual((await door.poll("unlock")).inputData, { pin: "1234" });
  });

  type End = (id: string, name: string) => Promise<unknown>;
  const byReference: End = (id, name) => door.call("POST", `/tasks/${id}/${name}/COMPLETED`, {});
  const bySignal: End = (id) => door.call("POST", `/tasks/${id}/COMPLETED/signal`, {});
  const ends: Readonly<Record<string, readonly [more: object, end?: End]>> = {
    worker: [{}, (_id, name) => complete(name, {})],
    reference: [{}, byReference],
    update: [{ type: "HUMAN" }, byReference],
    signal: [{ type: "WAIT" }, bySignal],
    timer: [{ type: "WAIT", inputParameters: { until: "2020-01-01" } }],
    server: [{ type: "SET_VARIABLE" }],
    child: [child({})],
  };
  for (const [way, [more, end]] of Object.entries(ends)) {
    it(`fail a task that its ${way} completes with an output that does not fit`, async () => {
      const name = `out-${way}`;
      await define(name, { outputSchema: NEEDS_ID });
      const id = await door.start([aTask(name, more), aTask("next", { type: "NOOP" })]);

      await end?.(id, name);

      assert.deepEqual(await statuses(id), ["FAILED", REFUSED]);
      assert.match(await reasonOf(id), /output\.id is required/);
    });
  }

  it("let inputs and outputs pass that fit", async () => {
    await define("fits", { inputSchema: NEEDS_ID, outputSchema: NEEDS_ID });
    const tasks = [aTask("fits", { inputParameters: { id: 1 } })];
    const id = await door.start(tasks, { outputSchema: NEEDS_ID });

    await complete("fits", { id: 2 });

    assert.deepEqual(await statuses(id), ["COMPLETED", "COMPLETED"]);
  });

  it("apply to a task only with enforceSchema, and to a workflow unless that is false", async () => {
    const schemas = { inputSchema: NEEDS_ID, outputSchema: NEEDS_ID };
    await define("free", { ...schemas, enforceSchema: undefined });
    const id = await door.start([aTask("free")], { ...schemas, enforceSchema: false });

    await complete("free", {});

    assert.deepEqual(await statuses(id), ["COMPLETED", "COMPLETED"]);
    const workflowDef = { name: "strict", tasks: [aTask("free")], inputSchema: NEEDS_ID };
    assert.equal((await door.call("POST", "/workflow", { workflowDef })).status, 400);
  });

  for (const last of [
    { type: "NOOP" },
    { type: "TERMINATE", inputParameters: { terminationStatus: "COMPLETED" } },
  ]) {
    it(`fail a workflow whose output does not fit after a ${last.type}`, async () => {
      const id = await door.start([aTask("last", last)], { outputSchema: NEEDS_ID });

      assert.deepEqual(await statuses(id), ["FAILED", "COMPLETED"]);
      assert.match(await reasonOf(id), /output\.id is required/);
    });
  }

  it("check the input of an inline sub-workflow", async () => {
    const id = await door.start([aTask("sub", child({ inputSchema: NEEDS_ID }))]);

    assert.deepEqual(await statuses(id), ["FAILED", "FAILED"]);
    assert.match(await reasonOf(id), /input\.id is required/);
  });

  it("follow the registry to its latest version, unless they name one", async () => {
    const save = (member: string): Promise<void> =>
      door.json("POST", "/schema?newVersion=true", { ...needing(member), name: "moving" });
    await save("old");
    await define("latest", { inputSchema: { name: "moving" } });
    await define("pinned", { inputSchema: { name: "moving", version: 1 } });
    const tasks = [aTask("nothing", { type: "NOOP" })];
    await door.json("POST", "/metadata/workflow", {
      ...{ name: "follows", tasks, inputSchema: { name: "moving" } },
    });

    await save("new");

    assert.match(await reasonOf(await door.start([aTask("latest")])), /moving:2 .*input\.new /);
    assert.match(await reasonOf(await door.start([aTask("pinned")])), /moving:1 .*input\.old /);
    assert.equal((await door.call("POST", "/workflow/follows", { old: 1 })).status, 400);
    assert.equal((await door.call("POST", "/workflow/follows", { new: 1 })).status, 200);
    const { runId } = await door.operations.runStart({ workflow: "follows", input: "{}" });
    assert.match(await reasonOf(runId), /moving:2 .*input\.new /);
  });

  for (const [what, inputSchema, reason] of [
    ["of Avro", { ...NEEDS_ID, type: "AVRO" }, /Unsupported schema type AVRO/],
    ["of another registry", { name: "far", externalRef: "far" }, /externalRef/],
    ["that is broken", { ...NEEDS_ID, data: { $ref: "#/none" } }, /cannot be used/],
  ] as const) {
    it(`fail a task with a schema ${what}, which cannot be checked`, async () => {
      const taskDefinition = { enforceSchema: true, inputSchema };

      const id = await door.start([aTask("unchecked", { taskDefinition })]);

      assert.match(await reasonOf(id), reason);
    });
  }

  it("do not apply to a workflow that release 0.6 has stored without enforceSchema", async () => {
    const tasks = [aTask("nothing", { type: "NOOP" })];
    const sent = { name: "stored", tasks, inputSchema: NEEDS_ID, outputSchema: NEEDS_ID };
    const outlined = outlineWorkflow(ConductorWorkflow.parse(sent), sent);
    assert.equal(outlined.kind, "definition");
    await door.operations.workflowPut(outlined.definition);

    const { text: id } = await door.call("POST", "/workflow/stored", {});

    assert.deepEqual(await statuses(id), ["COMPLETED", "COMPLETED"]);
  });

  it("do not apply to an execution that release 0.6 has begun, nor to its children", async () => {
    await define("early", { outputSchema: NEEDS_ID });
    const tasks = [aTask("early"), aTask("sub", child({ outputSchema: NEEDS_ID }))];
    const id = await door.start(tasks, { outputSchema: NEEDS_ID });
    await asBegunBefore07(door, id);

    await complete("early", {});

    assert.deepEqual(await statuses(id), ["COMPLETED", "COMPLETED", "COMPLETED"]);
  });
});
