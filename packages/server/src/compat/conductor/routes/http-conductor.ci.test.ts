/** Conductor's API on a real engine, called as its clients do. */
import assert from "node:assert/strict";
import { hostname } from "node:os";
import { before, describe, it } from "node:test";
import type { FastifyInstance } from "fastify";
import { z } from "zod";

import { anEngine } from "../../../../test/an-engine.ts";
import { aConductorDoor, type ConductorDoor } from "../../../../test/compat/a-conductor-door.ts";
import { aDatabase } from "../../../../test/database.ts";
import { entranceTo } from "../../../../test/fake-operations.ts";
import { suiteCleanup, testCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { createHttpApp } from "../../../api/http/http.ts";
import type { Operations } from "../../../app/operations.ts";
import { COMPATIBILITY_APIS } from "../../apis.ts";
import { EventWorker } from "../event-worker.ts";

let app: FastifyInstance;
/** Another server on the same database. */
let other: FastifyInstance;

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

async function call(
  method: "GET" | "POST" | "PUT" | "DELETE",
  url: string,
  body?: object,
): Promise<Answer> {
  const response = await app.inject({ method, url: `/api${url}`, ...(body && { payload: body }) });
  const type = (response.headers["content-type"] ?? "").replace(/;.*/, "");
  return { status: response.statusCode, type, text: response.body };
}

async function json<Shape>(...given: Parameters<typeof call>): Promise<Shape> {
  const { status, text } = await call(...given);
  assert.equal(status, 200, text);
  return JSON.parse(text);
}

interface Task {
  readonly taskId: string;
  readonly referenceTaskName: string;
  readonly taskType: string;
  readonly status: string;
  readonly workflowInstanceId: string;
  readonly inputData: Readonly<Record<string, unknown>>;
  readonly outputData: Readonly<Record<string, unknown>>;
}

interface Execution {
  readonly status: string;
  readonly output: unknown;
  readonly reasonForIncompletion?: string;
  readonly tasks: readonly Task[];
}

/** At least one task. */
const pollMany = async (type: string, query: string): Promise<readonly Task[]> => {
  // One poll waits 5 s at most.
  for (let polls = 0; polls < 12; polls += 1) {
    const path = `/tasks/poll/batch/${type}?workerid=w&timeout=5000&${query}`;
    const tasks = await json<readonly Task[]>("GET", path);
    if (tasks.length > 0) return tasks;
  }
  throw new Error(`no task of ${type} came`);
};
const poll = async (type: string): Promise<Task> => {
  const [task] = await pollMany(type, "count=1");
  assert.ok(task !== undefined);
  return task;
};
const end = (task: Task, outputData: object = {}, more: object = {}): Promise<Answer> => {
  const { taskId, workflowInstanceId } = task;
  const result = { taskId, workflowInstanceId, status: "COMPLETED", outputData, ...more };
  return call("POST", "/tasks", result);
};
const execution = (id: string): Promise<Execution> => json("GET", `/workflow/${id}`);

async function run(tasks: readonly object[], input: object = {}, more: object = {}) {
  const workflowDef = { name: "inline", version: 1, tasks, ...more };
  const { status, text } = await call("POST", "/workflow", { name: "inline", workflowDef, input });
  assert.equal(status, 200, text);
  return text;
}

const simple = (reference: string, inputParameters: object = {}) => ({
  name: `do_${reference}`,
  taskReferenceName: reference,
  type: "SIMPLE",
  inputParameters,
});

describe("the door of Conductor", () => {
  const cleanup = suiteCleanup();
  before(async () => {
    const db = await aDatabase(cleanup);
    const server = async (name: string): Promise<FastifyInstance> => {
      const engine = await anEngine(db, cleanup, { name });
      const { entrance } = engine;
      const events = new EventWorker({ entrance, onError: () => undefined });
      engine.onEvents((namespace) => events.take(namespace));
      cleanup.after(() => events.stop());
      const made = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
      cleanup.after(() => made.close());
      return made;
    };
    app = await server("one");
    other = await server("other");
  });

  it("runs a registered workflow whose tasks a worker polls", async () => {
    const definition = {
      name: "order",
      version: 3,
      tasks: [
        simple("charge", { amount: "${workflow.input.amount}" }),
        simple("ship", { payment: "${charge.output.id}", note: "for ${workflow.input.amount}" }),
      ],
      outputParameters: { parcel: "${ship.output.parcel}" },
    };
    assert.equal((await call("POST", "/metadata/workflow", definition)).status, 200);
    const id = await call("POST", "/workflow/order", { amount: 5 });
    assert.equal(id.type, "text/plain");
    const charge = await poll("do_charge");
    assert.deepEqual(charge.inputData, { amount: 5 });
    assert.equal(charge.referenceTaskName, "charge");
    assert.equal(charge.workflowInstanceId, id.text);
    assert.deepEqual(await end(charge, { id: 7 }), {
      status: 200,
      type: "text/plain",
      text: charge.taskId,
    });
    const ship = await poll("do_ship");
    assert.deepEqual(ship.inputData, { payment: 7, note: "for 5" });
    await end(ship, { parcel: "p" });
    const { status, output, tasks } = await execution(id.text);
    assert.deepEqual([status, output], ["COMPLETED", { parcel: "p" }]);
    assert.deepEqual(
      tasks.map((task) => [task.taskId, task.status, task.outputData]),
      [
        [charge.taskId, "COMPLETED", { id: 7 }],
        [ship.taskId, "COMPLETED", { parcel: "p" }],
      ],
    );
  });

  it("answers an update with the worker's next task", async () => {
    const same = { ...simple("one"), name: "twice" };
    // The next task comes along if it is there within a moment, which takes longer on a busy machine.
    await until(async () => {
      const id = await run([same, { ...same, taskReferenceName: "two" }]);
      const update = ({ taskId }: Task): Promise<Answer> =>
        call("POST", "/tasks/update-v2", { taskId, workflowInstanceId: id, status: "COMPLETED" });
      const { status, text } = await update(await poll("twice"));
      const next: Task = status === 204 ? await poll("twice") : JSON.parse(text);
      assert.equal(next.referenceTaskName, "two");
      assert.equal((await update(next)).status, 204);
      assert.equal((await execution(id)).status, "COMPLETED");
      return status === 200;
    });
  });

  it("answers a poll without a task by 204, and a batch by an empty list", async () => {
    assert.equal((await call("GET", "/tasks/poll/idle")).status, 204);
    assert.deepEqual(await json("GET", "/tasks/poll/batch/idle?timeout=1"), []);
  });

  it("runs the branches of a fork at once, and joins their outputs", async () => {
    const id = await run([
      {
        ...{ name: "fork", taskReferenceName: "fork", type: "FORK_JOIN" },
        forkTasks: [[simple("left"), simple("left_next")], [simple("right")]],
      },
      { name: "join", taskReferenceName: "join", type: "JOIN", joinOn: ["left_next", "right"] },
      simple("after", { both: "${join.output}", right: "${join.output.right.n}" }),
    ]);
    const [left, right] = [await poll("do_left"), await poll("do_right")];
    await end(left);
    await end(right, { n: 2 });
    await end(await poll("do_left_next"), { n: 1 });
    const after = await poll("do_after");
    assert.deepEqual(after.inputData, { both: { left_next: { n: 1 }, right: { n: 2 } }, right: 2 });
    await end(after);
    const { status, tasks } = await execution(id);
    assert.equal(status, "COMPLETED");
    assert.deepEqual(
      tasks.map(({ referenceTaskName, taskType }) => `${referenceTaskName} ${taskType}`).sort(),
      [
        "after do_after",
        "fork FORK",
        "join JOIN",
        "left do_left",
        "left_next do_left_next",
        "right do_right",
      ],
    );
  });

  it("runs as many branches as its input names, and joins their outputs", async () => {
    const names = Array.from({ length: 1_000 }, (_, index) => `part${index}`);
    const fork = {
      ...{ name: "fork", taskReferenceName: "fork", type: "FORK_JOIN_DYNAMIC" },
      ...{ dynamicForkTasksParam: "tasks", dynamicForkTasksInputParamName: "inputs" },
      inputParameters: { tasks: "${workflow.input.tasks}", inputs: "${workflow.input.inputs}" },
    };
    const join = { name: "join", taskReferenceName: "join", type: "JOIN" };
    const input = {
      tasks: names.map((name) => ({ ...simple(name), name: "do_part" })),
      inputs: Object.fromEntries(names.map((name, n) => [name, { n }])),
    };
    const id = await run([fork, join], input);
    for (let left = names.length; left > 0;) {
      const tasks = await pollMany("do_part", "count=500");
      await Promise.all(tasks.map((task) => end(task, { n: task.inputData["n"] })));
      left -= tasks.length;
    }
    await until(async () => (await execution(id)).status !== "RUNNING");
    const { status, output, tasks } = await execution(id);
    assert.equal(status, "COMPLETED");
    assert.deepEqual(output, input.inputs);
    assert.deepEqual(tasks[0]?.inputData["forkedTasks"], names);
    assert.equal(tasks.length, names.length + 2);
  });

  it("goes on when an optional branch of a dynamic fork fails, and not when another one does", async () => {
    const fork = {
      ...{ name: "fork", taskReferenceName: "fork", type: "FORK_JOIN_DYNAMIC" },
      ...{ dynamicForkTasksParam: "tasks", dynamicForkTasksInputParamName: "inputs" },
      inputParameters: { tasks: "${workflow.input.tasks}", inputs: {} },
    };
    const join = { name: "join", taskReferenceName: "join", type: "JOIN" };
    const tasks = [{ ...simple("may_fail"), optional: true }, simple("must_work")];
    const failure = { status: "FAILED", reasonForIncompletion: "no luck" };
    const statuses = async (id: string): Promise<readonly string[]> => {
      const { status, tasks: all } = await execution(id);
      return [status, ...all.slice(1, 3).map((task) => task.status)];
    };

    const definitions = ["do_may_fail", "do_must_work"].map((name) => ({ name, retryCount: 0 }));
    await call("POST", "/metadata/taskdefs", definitions);
    const first = await run([fork, join], { tasks });
    await end(await poll("do_may_fail"), {}, failure);
    await end(await poll("do_must_work"), { n: 1 });
    assert.deepEqual(await statuses(first), ["COMPLETED", "COMPLETED_WITH_ERRORS", "COMPLETED"]);
    assert.deepEqual((await execution(first)).output, { must_work: { n: 1 } });

    const second = await run([fork, join], { tasks });
    await end(await poll("do_may_fail"), { n: 1 });
    await end(await poll("do_must_work"), {}, failure);
    assert.deepEqual(await statuses(second), ["FAILED", "COMPLETED", "FAILED"]);
  });

  it("chooses a case by an input, and repeats a loop by its count", async () => {
    const condition = "if ($.loop['iteration'] < $.times) { true; } else { false; }";
    const id = await run(
      [
        {
          ...{ name: "switch", taskReferenceName: "switch", type: "SWITCH" },
          ...{ evaluatorType: "value-param", expression: "kind" },
          inputParameters: { kind: "${workflow.input.kind}" },
          decisionCases: { big: [simple("big")], small: [simple("small")] },
        },
        {
          ...{ name: "loop", taskReferenceName: "loop", type: "DO_WHILE" },
          inputParameters: { times: "${workflow.input.times}" },
          loopCondition: condition,
          loopOver: [simple("again")],
        },
      ],
      { kind: "small", times: 2 },
    );
    await end(await poll("do_small"));
    for (const n of [1, 2]) await end(await poll("do_again"), { n });
    const { status, output, tasks } = await execution(id);
    assert.equal(status, "COMPLETED");
    // Without parameters it is the output of the last task.
    assert.deepEqual(output, { n: 2 });
    assert.deepEqual(
      tasks.filter(({ taskType }) => taskType === "do_again").map((task) => task.referenceTaskName),
      ["again__1", "again__2"],
    );
  });

  it("starts another workflow and goes on, and runs a definition inside of a task", async () => {
    const named = (type: string, reference: string, more: object) => ({
      ...{ name: reference, taskReferenceName: reference, type, ...more },
    });
    const started = { name: "other", tasks: [simple("of_other", { n: "${workflow.input.n}" })] };
    await call("POST", "/metadata/workflow", started);
    const workflowDefinition = {
      name: "inner",
      tasks: [named("SET_VARIABLE", "set", { inputParameters: { a: 1 } })],
      outputParameters: { doubled: ["${workflow.input.n}", "${workflow.input.n}"] },
    };
    const id = await run(
      [
        named("START_WORKFLOW", "start", {
          inputParameters: { startWorkflow: { name: "other", input: { n: 4 } } },
        }),
        named("SUB_WORKFLOW", "child", {
          inputParameters: { n: 3 },
          subWorkflowParam: { name: "inner", workflowDefinition },
        }),
      ],
      {},
      {
        outputParameters: { started: "${start.output.workflowId}", two: "${child.output.doubled}" },
      },
    );
    const ofOther = await poll("do_of_other");
    assert.deepEqual(ofOther.inputData, { n: 4 });
    await until(async () => (await execution(id)).status === "COMPLETED");
    const { output, tasks } = await execution(id);
    assert.deepEqual(output, { started: ofOther.workflowInstanceId, two: [3, 3] });
    assert.deepEqual(tasks[0]?.outputData, { workflowId: ofOther.workflowInstanceId });
    await end(ofOther);
  });

  it("gives tasks behind a loop the outputs of its iterations", async () => {
    const loop = { name: "loop", taskReferenceName: "loop", type: "DO_WHILE" };
    await run(
      [
        { ...loop, items: "${workflow.input.names}", loopOver: [simple("named")] },
        simple("behind", { first: "${loop.output.1.named.n}", all: "${loop.output}" }),
      ],
      { names: ["a", "b"] },
    );
    for (const n of [1, 2]) await end(await poll("do_named"), { n });
    const behind = await poll("do_behind");
    const all = { 1: { named: { n: 1 } }, 2: { named: { n: 2 } }, iteration: 2 };
    assert.deepEqual(behind.inputData, { first: 1, all: { ...all, loopItem: "b", loopIndex: 1 } });
    await end(behind);
  });

  it("keeps of each iteration only the tasks that ran", async () => {
    const choose = {
      ...{ name: "choose", taskReferenceName: "choose", type: "SWITCH" },
      ...{ evaluatorType: "value-param", expression: "turn" },
      inputParameters: { turn: "${turns.output.iteration}" },
      decisionCases: { 1: [simple("odd")] },
      defaultCase: [simple("even")],
    };
    const turns = {
      ...{ name: "turns", taskReferenceName: "turns", type: "DO_WHILE" },
      ...{ loopCondition: "$.turns['iteration'] < 2", loopOver: [choose] },
    };
    const outputParameters = { one: "${turns.output.1}", two: "${turns.output.2}" };
    const id = await run([turns], {}, { outputParameters });
    await end(await poll("do_odd"), { n: 1 });
    await end(await poll("do_even"), { n: 2 });
    const { status, output, tasks } = await execution(id);
    assert.equal(status, "COMPLETED");
    const kept = z.record(z.string(), z.record(z.string(), z.unknown())).parse(output);
    assert.deepEqual(Object.keys(kept["one"] ?? {}).toSorted(), ["choose", "odd"]);
    assert.deepEqual(Object.keys(kept["two"] ?? {}).toSorted(), ["choose", "even"]);
    assert.equal(tasks.length, 5);
  });

  it("fails a workflow whose task failed for good, runs its failure workflow, and retries it", async () => {
    await call("POST", "/metadata/workflow", { name: "undo", tasks: [simple("undo")] });
    const undo = { name: "undo", tasks: [simple("undo", { why: "${workflow.input.reason}" })] };
    assert.equal((await call("POST", "/metadata/workflow", undo)).status, 409);
    await call("POST", "/metadata/workflow?overwrite=true", undo);
    const id = await run(
      [{ ...simple("fragile"), retryCount: 0 }],
      {},
      { failureWorkflow: "undo" },
    );
    const failure = { status: "FAILED", reasonForIncompletion: "no money" };
    await end(await poll("do_fragile"), {}, failure);
    const failed = await execution(id);
    assert.equal(failed.status, "FAILED");
    assert.match(failed.reasonForIncompletion ?? "", /no money/);
    const undone = await poll("do_undo");
    assert.match(String(undone.inputData["why"]), /no money/);
    await end(undone);
    assert.equal((await call("POST", `/workflow/${id}/retry`)).status, 204);
    await end(await poll("do_fragile"));
    assert.equal((await execution(id)).status, "COMPLETED");
  });

  it("runs no more tasks at the same time than their definition allows", async () => {
    await call("POST", "/metadata/taskdefs", [{ name: "do_few", concurrentExecLimit: 2 }]);
    const few = (reference: string) => ({ ...simple(reference), name: "do_few" });
    const forkTasks = [[few("one")], [few("two")], [few("three")]];
    await run([
      { name: "fork", taskReferenceName: "fork", type: "FORK_JOIN", forkTasks },
      { name: "join", taskReferenceName: "join", type: "JOIN", joinOn: ["one", "two", "three"] },
    ]);
    const first = [...(await pollMany("do_few", "count=3"))];
    if (first.length === 1) first.push(...(await pollMany("do_few", "count=3")));
    assert.equal(first.length, 2);
    const path = "/tasks/poll/batch/do_few?workerid=w&timeout=1000&count=3";
    assert.deepEqual(await json("GET", path), []);
    for (const task of first) await end(task);
    assert.equal((await pollMany("do_few", "count=3")).length, 1);
  });

  it("gives the tasks of an execution to the domains that it names, by their priority", async () => {
    const tasks = [simple("near")];
    const start = async (more: object): Promise<string> => {
      const workflowDef = { name: "inline", tasks };
      return (await call("POST", "/workflow", { name: "inline", workflowDef, ...more })).text;
    };
    await start({ taskToDomain: { "*": "eu" } });
    const late = await start({ priority: 1 });
    const early = await start({ priority: 9 });
    const ofDomain = await pollMany("do_near", "domain=eu");
    assert.equal(ofDomain.length, 1);
    const others = [await poll("do_near"), await poll("do_near")];
    assert.deepEqual(
      others.map((task) => task.workflowInstanceId),
      [early, late],
    );
    assert.equal((await json<{ priority: number }>("GET", `/workflow/${early}`)).priority, 9);
  });

  it("refuses input that does not fit the schema which a workflow enforces", async () => {
    const data = { type: "object", required: ["amount"] };
    await call("POST", "/schema", { name: "paid", version: 1, type: "JSON", data });
    const definition = {
      ...{ name: "strict", tasks: [simple("any")], enforceSchema: true },
      inputSchema: { name: "paid", version: 1 },
    };
    assert.equal((await call("POST", "/metadata/workflow", definition)).status, 200);
    const refused = await call("POST", "/workflow/strict", { x: 1 });
    assert.equal(refused.status, 400, refused.text);
    assert.equal((await call("POST", "/workflow/strict", { amount: 1 })).status, 200);
  });

  it("finds executions and tasks", async () => {
    const definition = { name: "wanted", tasks: [simple("find")] };
    await call("POST", "/metadata/workflow", definition);
    const ids: string[] = [];
    for (const n of [1, 2]) ids.push((await call("POST", "/workflow/wanted", { n })).text);
    await end(await poll("do_find"), { tags: ["a", "b"] });
    await until(async () => (await execution(ids[0] ?? "")).status === "COMPLETED");
    interface Found {
      readonly totalHits: number;
      readonly results: readonly Readonly<Record<string, unknown>>[];
    }
    const search = (path: string, query: string): Promise<Found> =>
      json("GET", `${path}?sort=startTime:ASC&query=${encodeURIComponent(query)}`);
    const runs = await search("/workflow/search", "workflowType='wanted'");
    assert.deepEqual(
      runs.results.map(({ workflowId, input }) => [workflowId, input]),
      [
        [ids[0], "{n=1}"],
        [ids[1], "{n=2}"],
      ],
    );
    const done = await search("/tasks/search", "taskDefName='do_find' AND status=COMPLETED");
    assert.deepEqual([done.totalHits, done.results[0]?.["output"]], [1, "{tags=[a, b]}"]);
    assert.equal(done.results[0]?.["workflowType"], "wanted");
    const ofTask = await search("/workflow/search-by-tasks", `workflowId='${ids[1]}'`);
    assert.deepEqual(
      ofTask.results.map(({ workflowId }) => workflowId),
      [ids[1]],
    );
    const both = await json<{ readonly bulkErrorResults: object }>(
      "POST",
      "/workflow/bulk/search",
      [...[ids[0], "none"]],
    );
    assert.deepEqual(Object.keys(both.bulkErrorResults), ["none"]);
  });

  it("finds no task without a domain in a search for a domain", async () => {
    await run([simple("homeless")]);
    const count = async (query: string): Promise<number> => {
      const path = `/tasks/search?query=${encodeURIComponent(query)}`;
      return (await json<{ readonly totalHits: number }>("GET", path)).totalHits;
    };

    await until(async () => (await count("taskType=do_homeless AND unknown=1")) === 1);

    assert.equal(await count("taskType=do_homeless AND domain=eu"), 0);
  });

  it("restarts an execution with the latest definition", async () => {
    const definition = { name: "growing", version: 1, tasks: [simple("old")] };
    await call("POST", "/metadata/workflow", definition);
    const { text: id } = await call("POST", "/workflow/growing", {});
    await end(await poll("do_old"));
    await until(async () => (await execution(id)).status === "COMPLETED");
    const next = { ...definition, version: 2, tasks: [simple("newer"), simple("newest")] };
    await call("POST", "/metadata/workflow", next);
    await call("POST", `/workflow/${id}/restart?useLatestDefinitions=true`);
    await end(await poll("do_newer"));
    await end(await poll("do_newest"));
    await until(async () => (await execution(id)).status === "COMPLETED");
    assert.deepEqual(
      (await execution(id)).tasks.map((task) => task.referenceTaskName),
      [...["newer", "newest"]],
    );
  });

  it("waits for people, who end the task by its reference or by its id", async () => {
    const human = (reference: string) => ({
      ...{ name: reference, taskReferenceName: reference, type: "HUMAN" },
    });
    const id = await run([
      human("sign"),
      human("check"),
      simple("told", { by: "${sign.output.by}" }),
    ]);
    assert.equal((await call("POST", `/tasks/${id}/sign/COMPLETED`, { by: "Ada" })).status, 200);
    const check = (await execution(id)).tasks.find((task) => task.referenceTaskName === "check");
    assert.ok(check !== undefined);
    await end(check);
    const told = await poll("do_told");
    assert.deepEqual(told.inputData, { by: "Ada" });
    await end(told);
  });

  it("pauses, resumes, terminates and restarts an execution", async () => {
    const id = await run([simple("first"), simple("second")]);
    await call("PUT", `/workflow/${id}/pause`);
    await end(await poll("do_first"));
    assert.equal((await execution(id)).status, "PAUSED");
    await call("PUT", `/workflow/${id}/resume`);
    await poll("do_second");
    assert.equal((await call("DELETE", `/workflow/${id}?reason=enough`)).status, 200);
    const { status, reasonForIncompletion } = await execution(id);
    assert.deepEqual([status, reasonForIncompletion], ["TERMINATED", "enough"]);
    assert.equal((await call("POST", `/workflow/${id}/restart`)).status, 204);
    for (const type of ["do_first", "do_second"]) await end(await poll(type));
    assert.equal((await execution(id)).status, "COMPLETED");
    assert.equal((await call("DELETE", `/workflow/${id}`)).status, 409);
  });

  it("tries a task again as its definition says, and ignores what comes after its time", async () => {
    const definition = { name: "do_flaky", retryCount: 1, retryDelaySeconds: 0 };
    assert.equal((await call("POST", "/metadata/taskdefs", [definition])).status, 200);
    const id = await run([simple("flaky")]);
    const first = await poll("do_flaky");
    await end(first, {}, { status: "FAILED" });
    const second = await poll("do_flaky");
    assert.notEqual(second.taskId, first.taskId);
    assert.equal((await end(first, { late: true })).status, 200);
    await end(second, { late: false });
    const { tasks } = await execution(id);
    assert.deepEqual(tasks.at(-1)?.outputData, { late: false });
  });

  it("answers errors in Conductor's shape", async () => {
    const missing = await call("GET", "/workflow/none");
    assert.deepEqual([missing.status, missing.type], [404, "application/json"]);
    assert.deepEqual(JSON.parse(missing.text), {
      status: 404,
      code: "run_not_found",
      message: "No such workflow found by id: none",
      instance: hostname(),
      retryable: false,
    });
    for (const path of ["/integrations/provider", "/workflow/a/b/c"]) {
      const { status, text } = await call("GET", path);
      assert.deepEqual([path, status, JSON.parse(text).retryable], [path, 404, false]);
    }
    assert.equal((await call("POST", "/token", { keyId: "a", keySecret: "b" })).status, 404);
    const event = { name: "e", taskReferenceName: "e", type: "EVENT" };
    const refused = await call("POST", "/metadata/workflow", { name: "events", tasks: [event] });
    assert.equal(refused.status, 400);
    assert.match(refused.text, /e needs sink/);
  });

  it("takes an update on another server than the one that was polled", async () => {
    const id = await run([simple("far"), simple("near")]);
    const far = await poll("do_far");
    const result = { taskId: far.taskId, workflowInstanceId: id, status: "COMPLETED" };
    const payload = { ...result, outputData: { n: 1 } };
    const answer = await other.inject({ method: "POST", url: "/api/tasks", payload });
    assert.equal(answer.statusCode, 200);
    await end(await poll("do_near"));
    const { status, tasks } = await execution(id);
    assert.deepEqual([status, tasks[0]?.outputData], ["COMPLETED", { n: 1 }]);
  });

  it("gives a task to another worker when its own is silent for too long", async () => {
    const definition = {
      ...{ name: "do_silent", retryCount: 1, retryDelaySeconds: 0 },
      responseTimeoutSeconds: 5,
    };
    await call("POST", "/metadata/taskdefs", [definition]);
    const id = await run([simple("silent")]);
    const first = await poll("do_silent");
    const second = await poll("do_silent");
    assert.notEqual(second.taskId, first.taskId);
    await end(second);
    assert.equal((await execution(id)).status, "COMPLETED");
  });

  it("gives a task to the next poll when its own client has gone", async () => {
    const gone = new AbortController();
    const url = "/api/tasks/poll/batch/do_lonely?timeout=5000";
    const leaving = app.inject({ url, signal: gone.signal }).catch(() => undefined);
    await until(async () => {
      const data = await json<object[]>("GET", "/tasks/queue/polldata?taskType=do_lonely");
      return data.length === 1;
    });
    gone.abort();
    await leaving;
    const id = await run([simple("lonely")]);
    await end(await poll("do_lonely"));
    assert.equal((await execution(id)).status, "COMPLETED");
  });

  it("gives a task again after the time that its worker asks for", async () => {
    const id = await run([simple("later")]);
    const more = { status: "IN_PROGRESS", callbackAfterSeconds: 0.1 };
    await end(await poll("do_later"), { half: 1 }, more);
    const again = await poll("do_later");
    assert.deepEqual(again.outputData, { half: 1 });
    await end(again);
    assert.equal((await execution(id)).status, "COMPLETED");
  });

  it("ends a task that was put off by the id that its worker got first", async () => {
    const id = await run([simple("outside")]);
    const first = await poll("do_outside");
    await end(first, {}, { status: "IN_PROGRESS", callbackAfterSeconds: 600 });
    await end(first, { by: "a callback" });
    const { status, tasks } = await execution(id);
    assert.deepEqual([status, tasks[0]?.outputData], ["COMPLETED", { by: "a callback" }]);
  });

  it("ends a task by its reference before a worker has polled it", async () => {
    const id = await run([simple("unpolled")]);
    const ended = await call("POST", `/tasks/${id}/unpolled/COMPLETED/sync`, { n: 1 });
    assert.equal(ended.status, 200);
    const { status, output } = await execution(id);
    assert.deepEqual([status, output], ["COMPLETED", { n: 1 }]);
  });

  it("tells workers the iteration of a task in a loop, and keeps their names", async () => {
    const loopCondition = "$.loop['iteration'] < 2";
    const loop = { name: "loop", taskReferenceName: "loop", type: "DO_WHILE", loopCondition };
    await run([{ ...loop, loopOver: [simple("body")] }]);
    for (const expected of ["body__1", "body__2"]) {
      const task = await poll("do_body");
      assert.equal(task.referenceTaskName, expected);
      assert.equal(
        (await json<{ workerId: string }>("GET", `/tasks/${task.taskId}`)).workerId,
        "w",
      );
      await end(task);
    }
  });

  it("signals the task at which a workflow waits, also inside of another one", async () => {
    const wait = (reference: string) => ({ ...simple(reference), type: "WAIT" });
    const inner = { name: "inner", tasks: [wait("deep")] };
    const child = { ...simple("child"), type: "SUB_WORKFLOW" };
    const id = await run([
      wait("first"),
      { ...child, subWorkflowParam: { name: "inner", workflowDefinition: inner } },
    ]);
    assert.equal((await call("POST", `/tasks/${id}/COMPLETED/signal`, { n: 1 })).status, 200);
    await until(async () => {
      const url = `/tasks/${id}/COMPLETED/signal/sync?returnStrategy=TARGET_WORKFLOW`;
      return (await call("POST", url, { n: 2 })).status === 200;
    });
    await until(async () => (await execution(id)).status === "COMPLETED");
    const { tasks } = await execution(id);
    assert.deepEqual(tasks[0]?.outputData, { n: 1 });
    const found = await json<{ totalHits: number }>(
      "GET",
      `/workflow/${id}/tasks?status=COMPLETED`,
    );
    assert.equal(found.totalHits, 2);
  });

  it("tests a workflow without its workers", async () => {
    const workflowDef = {
      name: "tested",
      tasks: [simple("price"), simple("sum", { n: "${price.output.n}" })],
      outputParameters: { sum: "${sum.output.total}" },
    };
    const taskRefToMockOutput = {
      price: [{ output: { n: 2 } }],
      sum: [{ status: "COMPLETED", output: { total: "${4}" } }],
    };
    const request = { name: "tested", workflowDef, taskRefToMockOutput };
    const { status, output, tasks } = await json<Execution>("POST", "/workflow/test", request);
    assert.deepEqual([status, output], ["COMPLETED", { sum: "${4}" }]);
    assert.deepEqual(tasks[1]?.inputData, { n: 2 });
  });

  it("answers with the result of a workflow, or with how far it came", async () => {
    const definition = { name: "told", tasks: [{ ...simple("told"), type: "WAIT" }] };
    await call("POST", "/metadata/workflow", definition);
    const told = await json<Execution & { readonly workflowId: string }>(
      ...(["POST", "/workflow/execute/told/1", { name: "told", input: {} }] as const),
    );
    assert.equal(told.status, "RUNNING");
    await call("POST", `/tasks/${told.workflowId}/told/COMPLETED`, {});
    const query = "workflowType = told AND status IN (COMPLETED)";
    const found = await json<{ readonly totalHits: number }>(
      ...(["GET", `/workflow/search?query=${encodeURIComponent(query)}`] as const),
    );
    assert.equal(found.totalHits, 1);
    const bulk = await json<{ readonly bulkErrorResults: object }>(
      ...(["PUT", "/workflow/bulk/pause", [told.workflowId]] as const),
    );
    assert.deepEqual(Object.keys(bulk.bulkErrorResults), [told.workflowId]);
  });
});

describe("long lists of Conductor", () => {
  const cleanup = suiteCleanup();
  const RUN_COUNT = 12_000;
  let door: ConductorDoor;
  /** Lists one execution many times, with the versions from 12,000 down to 1. Starting so many would take too long. */
  let crowded: FastifyInstance;
  before(async () => {
    door = await aConductorDoor(cleanup);
    await door.start([simple("many")]);
    const [real] = (await door.operations.runList({})).items;
    assert.ok(real !== undefined);
    const runList: Operations["runList"] = async ({ cursor = "0", limit = 1 }) => {
      const from = Number(cursor);
      const items = Array.from({ length: limit }, (_, index) => ({
        ...real,
        workflowVersion: RUN_COUNT - from - index,
      }));
      return { items, nextCursor: from + limit < RUN_COUNT ? String(from + limit) : undefined };
    };
    const entrance = entranceTo({ ...door.operations, runList });
    crowded = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
    cleanup.after(() => crowded.close());
  });

  it("find executions that are older than the newest 10,000", async () => {
    const found = await crowded.inject("/api/workflow/search?size=0&query=version%3C4");
    const running = await crowded.inject("/api/workflow/running/inline");

    assert.deepEqual(found.json(), { totalHits: 3, results: [] });
    assert.equal(running.json<readonly string[]>().length, RUN_COUNT);
  });

  for (const [query, status] of [
    ["sort=startTime:DESC", 200],
    ["sort=startTime:ASC", 400],
    ["start=11500", 400],
  ] as const) {
    it(`answer ${status} to ${query} when too many executions match`, async () => {
      assert.equal((await crowded.inject(`/api/workflow/search?${query}`)).statusCode, status);
    });
  }

  it("show the queues of all task types", async () => {
    const names = Array.from({ length: 101 }, (_, index) => `type_${index}`);
    for (const name of names) await door.operations.taskPut({ name });

    for (const path of ["/tasks/queue/all", "/tasks/queue/all/verbose"]) {
      const shown = await door.json<object>("GET", path);
      assert.ok(names.every((name) => name in shown));
    }
  });
});

describe("an update of a waiting step", () => {
  for (const early of [{ outputData: { half: true } }, { status: "FAILED", extendLease: true }]) {
    it(`does not end it with ${JSON.stringify(early)}`, async (t) => {
      const door = await aConductorDoor(testCleanup(t));
      await door.operations.workflowPut({
        name: "pay",
        steps: { paid: { wait: { signal: "paid" } } },
      });
      const { runId } = await door.operations.runStart({ workflow: "pay", input: "{}" });
      const taskId = `${runId}.paid`;

      const { status } = await door.call("POST", "/tasks", { taskId, ...early });
      await door.call("POST", "/tasks", { taskId, status: "COMPLETED" });

      assert.deepEqual([status, (await door.ended(runId)).status], [200, "COMPLETED"]);
    });
  }
});

describe("the door of Conductor with access control", () => {
  const cleanup = suiteCleanup();

  it("gives SDKs a token for their key, and refuses calls without one", async () => {
    const keySecret = "baton_test_0123456789abcdef0123456789abcdef";
    const options = { access: { administratorKeys: [keySecret] } };
    const { entrance } = await anEngine(await aDatabase(cleanup), cleanup, options);
    const guarded = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
    cleanup.after(() => guarded.close());
    const ask = (secret: string) =>
      guarded.inject({
        method: "POST",
        url: "/api/token",
        payload: { keyId: "any", keySecret: secret },
      });
    const { token } = (await ask(keySecret)).json<{ readonly token: string }>();
    const url = "/api/metadata/workflow";
    const served = await guarded.inject({ url, headers: { "x-authorization": token } });
    assert.deepEqual([served.statusCode, served.json()], [200, []]);
    for (const refused of [await ask("wrong"), await guarded.inject({ url })]) {
      assert.equal(refused.statusCode, 401);
      assert.equal(refused.json<{ readonly error: string }>().error, "INVALID_TOKEN");
    }
  });
});
