/** Dynamic forks whose branches are more than one job each, on a real engine. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  type ConductorDoor,
  type PolledTask,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";

interface Task {
  readonly referenceTaskName: string;
  readonly status: string;
}

interface Execution {
  readonly status: string;
  readonly output: { readonly joined?: unknown; readonly done?: unknown };
  readonly tasks: readonly Task[];
}

const task = (type: string, reference: string, more: object = {}): object => ({
  ...{ name: reference, taskReferenceName: reference, type },
  ...more,
});

/** What is there in the end. */
async function found<Found>(find: () => Promise<Found | undefined>): Promise<Found> {
  const all: Found[] = [];
  await until(async () => {
    const one = await find();
    if (one !== undefined) all.push(one);
    return one !== undefined;
  });
  const [first] = all;
  assert.ok(first !== undefined);
  return first;
}

describe("a dynamic fork of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const start = async (tasks: readonly object[], inputs: object = {}): Promise<string> => {
    const fork = task("FORK_JOIN_DYNAMIC", "fork", {
      ...{ dynamicForkTasksParam: "tasks", dynamicForkTasksInputParamName: "inputs" },
      inputParameters: { tasks: "${workflow.input.tasks}", inputs: "${workflow.input.inputs}" },
    });
    const workflowDef = {
      ...{ name: "forks", version: 1, variables: { city: "Oslo" } },
      tasks: [fork, task("JOIN", "join")],
      outputParameters: { joined: "${join.output}", variables: "${workflow.variables}" },
    };
    const { status, text } = await door.call("POST", "/workflow", {
      ...{ name: "forks", workflowDef, input: { tasks, inputs, order: 7 } },
    });
    assert.equal(status, 200, text);
    return text;
  };
  const execution = (id: string): Promise<Execution> => door.json("GET", `/workflow/${id}`);
  const ended = (id: string): Promise<Execution> =>
    found(async () => {
      const one = await execution(id);
      return one.status === "RUNNING" ? undefined : one;
    });
  const work = async (type: string, outputData: object): Promise<PolledTask> => {
    const polled = await door.poll(type);
    const { taskId, workflowInstanceId } = polled;
    const result = { taskId, workflowInstanceId, status: "COMPLETED", outputData };
    assert.equal((await door.call("POST", "/tasks", result)).status, 200);
    return polled;
  };

  it("runs a SWITCH, and joins what the last task of its case gives", async () => {
    const id = await start(
      [
        task("SWITCH", "choose", {
          ...{ evaluatorType: "value-param", expression: "size" },
          decisionCases: {
            big: [task("SIMPLE", "truck", { inputParameters: { o: "${workflow.input.order}" } })],
          },
          defaultCase: [task("SIMPLE", "bike")],
        }),
      ],
      { choose: { size: "big" } },
    );

    assert.deepEqual((await work("truck", { km: 3 })).inputData, { o: 7 });

    const { status, output, tasks } = await ended(id);
    assert.deepEqual([status, output.joined], ["COMPLETED", { truck: { km: 3 } }]);
    assert.deepEqual(
      tasks.map(({ referenceTaskName }) => referenceTaskName),
      ["fork", "choose", "truck", "join"],
    );
  });

  it("waits for people and signals, who name the branch by its reference", async () => {
    const id = await start([
      task("HUMAN", "approve"),
      task("WAIT", "arrive"),
      task("NOOP", "rest"),
    ]);
    const path = (reference: string): string => `/tasks/${id}/${reference}/COMPLETED`;

    for (const reference of ["approve", "arrive"]) {
      await until(async () => {
        const { text } = await door.call("POST", path(reference), { by: reference });
        return text !== "";
      });
    }

    const { status, output } = await ended(id);
    assert.equal(status, "COMPLETED");
    assert.deepEqual(output.joined, { approve: { by: "approve" }, arrive: { by: "arrive" } });
  });

  it("sets variables of the workflow, and reads them", async () => {
    const id = await start([
      task("SET_VARIABLE", "move", { inputParameters: { next: "${workflow.variables.city}" } }),
    ]);

    const { output } = await ended(id);

    assert.deepEqual(output, { joined: {}, variables: { city: "Oslo", next: "Oslo" } });
  });

  it("repeats the tasks of a DO_WHILE", async () => {
    const id = await start([
      task("DO_WHILE", "twice", {
        loopCondition: "$.twice['iteration'] < 2",
        loopOver: [task("SIMPLE", "lap")],
      }),
    ]);

    await work("lap", { s: 50 });
    await work("lap", { s: 49 });

    const { output } = await ended(id);
    const laps = { 1: { lap: { s: 50 } }, 2: { lap: { s: 49 } }, iteration: 2 };
    assert.deepEqual(output.joined, { twice: laps });
  });

  it("runs workflows whose definitions come with the branches", async () => {
    const workflowDefinition = {
      ...{ name: "given", version: 1, outputParameters: { sum: "${add.output.sum}" } },
      tasks: [task("SIMPLE", "add", { inputParameters: { n: "${workflow.input.n}" } })],
    };
    const subWorkflowParam = { name: "given", version: 1, workflowDefinition };
    const id = await start([task("SUB_WORKFLOW", "inner", { subWorkflowParam })], {
      inner: { n: 4 },
    });

    assert.deepEqual((await work("add", { sum: 9 })).inputData, { n: 4 });

    assert.partialDeepStrictEqual((await ended(id)).output.joined, { inner: { sum: 9 } });
  });

  it("says what is wrong with a definition that came as data", async () => {
    const param = { name: "given", workflowDefinition: { name: "given", tasks: [] } };
    const id = await start([task("SUB_WORKFLOW", "inner", { subWorkflowParam: param })]);

    const { status, tasks } = await ended(id);

    assert.equal(status, "FAILED");
    assert.deepEqual(
      tasks.map(({ referenceTaskName, status: of }) => [referenceTaskName, of]),
      [
        ["fork", "COMPLETED"],
        ["inner", "FAILED"],
        ["join", "CANCELED"],
      ],
    );
  });

  it("names branches of one task or workflow as Conductor does", async () => {
    const fork = task("FORK_JOIN_DYNAMIC", "all", {
      inputParameters: { forkTaskName: "resize", forkTaskInputs: [{ w: 1 }, { w: 2 }] },
    });
    const workflowDef = { name: "sizes", version: 1, tasks: [fork, task("JOIN", "join")] };
    const { text: id } = await door.call("POST", "/workflow", { name: "sizes", workflowDef });

    await work("resize", { ok: 1 });
    await work("resize", { ok: 1 });

    const { output } = await ended(id);
    assert.deepEqual(Object.keys(output), ["_resize_0", "_resize_1"]);
  });
});

describe("the input of a dynamically forked task", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const complete = async (type: string, outputData: object = {}): Promise<PolledTask> => {
    const polled = await door.poll(type);
    const { taskId, workflowInstanceId } = polled;
    await door.call("POST", "/tasks", {
      ...{ taskId, workflowInstanceId, status: "COMPLETED", outputData },
    });
    return polled;
  };

  /** What the worker of a type gets when a task of an earlier step says what to fork. */
  const inputOf = async (type: string, forked: object, own: object = {}): Promise<object> => {
    const workflowDef = {
      ...{ name: "split", version: 1 },
      tasks: [
        task("SIMPLE", "upload"),
        task("SIMPLE", "plan"),
        task("FORK_JOIN_DYNAMIC", "fork", {
          ...{ dynamicForkTasksParam: "tasks", dynamicForkTasksInputParamName: "inputs" },
          inputParameters: { tasks: "${plan.output.tasks}", inputs: "${plan.output.inputs}" },
        }),
        task("JOIN", "join"),
      ],
    };
    await door.call("POST", "/workflow", { name: "split", workflowDef });
    await complete("upload", { file: { bucket: "films", size: 7 } });
    await complete("plan", { tasks: [forked], inputs: { part: own } });
    return (await complete(type)).inputData;
  };
  const references = {
    ...{ file: "${upload.output.file}", path: "s3://${upload.output.file.bucket}/1" },
    ...{ sizes: "${upload.output..size}", none: "${later.output.x}" },
  };
  const filled = {
    ...{ file: { bucket: "films", size: 7 }, path: "s3://films/1", sizes: [7], none: null },
  };

  it("names what tasks before the fork gave", async () => {
    const forked = task("SIMPLE", "part", { inputParameters: references });

    assert.deepEqual(await inputOf("part", forked), filled);
  });

  it("does so inside of a SWITCH, too", async () => {
    const forked = task("SWITCH", "part", {
      ...{ evaluatorType: "value-param", expression: "bucket" },
      inputParameters: { bucket: "${upload.output.file.bucket}" },
      decisionCases: { films: [task("SIMPLE", "encode", { inputParameters: references })] },
    });

    assert.deepEqual(await inputOf("encode", forked), filled);
  });

  it("has what came as data as it came", async () => {
    const own = { text: "costs ${upload.output.file.size}" };

    assert.deepEqual(await inputOf("part", task("SIMPLE", "part"), own), own);
  });
});

describe("a SUB_WORKFLOW of Conductor", () => {
  const cleanup = suiteCleanup();

  it("takes its definition from the input of the workflow", async () => {
    const door = await aConductorDoor(cleanup);
    const inner = task("SUB_WORKFLOW", "inner", {
      subWorkflowParam: { name: "given", workflowDefinition: "${workflow.input.plan}" },
    });
    const workflowDef = { name: "outer", version: 1, tasks: [inner] };
    const plan = { name: "given", tasks: [task("NOOP", "rest")], outputParameters: { done: true } };

    const request = { name: "outer", workflowDef, input: { plan } };
    const { text: id } = await door.call("POST", "/workflow", request);

    const { output } = await found(async () => {
      const one = await door.json<Execution>("GET", `/workflow/${id}`);
      return one.status === "COMPLETED" ? one : undefined;
    });
    assert.equal(output.done, true);
  });
});
