/** What the comparison with the real server cannot tell: where Conductor gets stuck, and what only Baton has. */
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
import { until } from "../../../../test/until.ts";
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";
import { sql } from "../../../db/sql.ts";
import { readSecretKeys } from "../../../engine/secrets/domain/sealed-secret.ts";

const typed = (type: string, name: string, more: object = {}) => aTask(name, { type, ...more });
const once = (name: string, more: object = {}) => aTask(name, { retryCount: 0, ...more });
const fork = (branches: readonly (readonly object[])[], joinOn: readonly string[]) => [
  typed("FORK_JOIN", "fork", { forkTasks: branches }),
  typed("JOIN", "join", { joinOn }),
];
const loop = (name: string, count: number, loopOver: readonly object[]) =>
  typed("DO_WHILE", name, { loopCondition: `$.${name}.iteration < ${count}`, loopOver });
const choice = (tasks: readonly object[]) =>
  typed("SWITCH", "choice", {
    ...{ evaluatorType: "value-param", expression: "by", inputParameters: { by: "a" } },
    decisionCases: { a: tasks, b: [aTask("never")] },
  });
const child = (name: string, tasks: readonly object[], more: object = {}) =>
  typed("SUB_WORKFLOW", name, {
    subWorkflowParam: { name, workflowDefinition: { name, tasks } },
    ...more,
  });

describe("Conductor's executions", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  let other: ConductorDoor;
  before(async () => {
    const secretKeys = async () => readSecretKeys("ab".repeat(32)) ?? [];
    door = await aConductorDoor(cleanup, { secretKeys });
    other = await aConductorDoor(cleanup, { secretKeys, db: door.db, name: "other" });
  });

  const read = (id: string) => door.json<Execution>("GET", `/workflow/${id}`);
  /** Completes the next task of each type in turn. `-name` fails it. @returns their references */
  const work = async (...names: readonly string[]): Promise<readonly string[]> => {
    const references: string[] = [];
    for (const name of names) {
      const task = await door.poll(name.replace(/^-/, ""));
      await door.update(task, name.startsWith("-") ? "FAILED" : "COMPLETED", {
        outputData: { name },
      });
      references.push(task.referenceTaskName);
    }
    return references;
  };
  const rerun = async (id: string, reference: string): Promise<void> => {
    const task = (await door.ended(id)).tasks.find((one) => one.referenceTaskName === reference);
    const { status, text } = await door.call("POST", `/workflow/${id}/rerun`, {
      reRunFromTaskId: task?.taskId,
    });
    assert.equal(status, 200, text);
  };
  /** The references of an execution that must complete. */
  const completed = async (id: string): Promise<readonly string[]> => {
    const { status, tasks } = await door.ended(id);
    assert.equal(status, "COMPLETED");
    return tasks.map(({ referenceTaskName }) => referenceTaskName);
  };

  it("keep a parallel branch that has completed when another one is rerun", async () => {
    const id = await door.start([...fork([[once("a1")], [once("a2")]], ["a1", "a2"]), once("a3")]);
    await work("a2", "-a1");

    await rerun(id, "a1");

    await work("a1", "a3");
    assert.deepEqual(await completed(id), ["fork", "a1", "a2", "join", "a3"]);
  });

  it("take the case of a switch from the selectedCase of an object", async () => {
    const inputParameters = { by: { selectedCase: "a", score: 3 } };

    const id = await door.start([{ ...choice([typed("NOOP", "chosen")]), inputParameters }]);

    const { tasks } = await read(id);
    assert.deepEqual(tasks[0]?.outputData, {
      score: 3,
      selectedCase: "a",
      evaluationResult: ["a"],
    });
    assert.equal(tasks[1]?.referenceTaskName, "chosen");
  });

  it("can be resumed while they run", async () => {
    const id = await door.start([typed("HUMAN", "waiting")]);

    await door.json("PUT", `/workflow/${id}/resume`);

    assert.equal((await read(id)).status, "RUNNING");
  });

  it("keep the other branches of a dynamic fork when one is rerun", async () => {
    const id = await door.start(aDynamicFork([once("b1"), once("b2"), once("b3")]));
    await work("b2", "-b1");

    await rerun(id, "b1");

    await work("b3", "b1");
    assert.deepEqual(Object.keys((await door.ended(id)).output ?? {}), ["b1", "b2", "b3"]);
  });

  it("run what follows a JOIN again after a rerun in its fork", async () => {
    const id = await door.start([...fork([[once("c1"), once("c2")]], ["c2"]), once("c3")]);
    await work("c1", "c2", "c3");

    await rerun(id, "c2");

    await work("c2", "c3");
    assert.deepEqual(await completed(id), ["fork", "c1", "join", "c2", "c3"]);
  });

  it("go on from the iteration that is rerun", async () => {
    const id = await door.start([loop("loop", 3, [once("d")])]);
    await work("d", "d", "d");

    await rerun(id, "d__2");

    assert.deepEqual(await work("d", "d"), ["d__2", "d__3"]);
    assert.deepEqual(await completed(id), ["loop", "d__1", "d__2", "d__3"]);
  });

  for (const [reference, tasks] of [
    ["choice", [choice([once("e")])]],
    ["fork", fork([[once("e")]], ["e"])],
  ] as const) {
    it(`run the tasks of a ${reference} again that is rerun`, async () => {
      const id = await door.start(tasks);
      await work("e");
      const first = await completed(id);

      await rerun(id, reference);

      await work("e");
      assert.deepEqual(await completed(id), first);
    });
  }

  it("refuse a new workflow input in the rerun of a native workflow from a task", async () => {
    const definition = { name: "native", steps: { only: { pass: 1 } } };
    const started = await door.call("POST", "/v1/runs", { definition });
    const { runId }: { runId: string } = JSON.parse(started.text);
    const [task] = (await door.ended(runId)).tasks;

    const { status, text } = await door.call("POST", `/workflow/${runId}/rerun`, {
      reRunFromTaskId: task?.taskId ?? "only",
      workflowInput: { n: 2 },
    });

    assert.notEqual(status, 200);
    assert.match(text, /from a task with a new workflowInput/);
  });

  it("refuse only a new correlation id in the rerun of a native workflow from a task", async () => {
    const definition = { name: "native", steps: { only: { pass: 1 } } };
    const started = await door.call("POST", "/v1/runs", { definition, correlationId: "old" });
    const { runId }: { runId: string } = JSON.parse(started.text);
    const [task] = (await door.ended(runId)).tasks;
    const answerTo = async (correlationId: string) => {
      const request = { reRunFromTaskId: task?.taskId ?? "only", correlationId };
      return (await door.call("POST", `/workflow/${runId}/rerun`, request)).text;
    };

    assert.match(await answerTo("new"), /from a task with a new correlationId/);
    assert.doesNotMatch(await answerTo("old"), /correlationId/);
  });

  it("refuse a rerun from a SWITCH with a task input, which it would ignore", async () => {
    const id = await door.start([choice([once("chosen")])]);
    await work("chosen");
    const task = (await door.ended(id)).tasks.find((one) => one.referenceTaskName === "choice");

    const { status, text } = await door.call("POST", `/workflow/${id}/rerun`, {
      reRunFromTaskId: task?.taskId,
      taskInput: { by: "b" },
    });

    assert.notEqual(status, 200);
    assert.match(text, /Cannot rerun choice with a new task input/);
    assert.equal((await read(id)).status, "COMPLETED");
  });

  for (const [place, tasks, runs] of [
    ["case", [choice([once("left"), once("f")])], 1],
    ["branch", fork([[once("left"), once("f")]], ["left", "f"]), 1],
    ["loop", [loop("loop", 2, [once("left"), once("f")])], 2],
  ] as const) {
    it(`go on after a skipped task at the beginning of a ${place}`, async () => {
      const id = await door.start([once("gate"), ...tasks], {
        outputParameters: { of: "${left.output.n}" },
      });

      await door.json("PUT", `/workflow/${id}/skiptask/left`, { taskOutput: { n: 1 } });

      await work("gate", ...Array.from({ length: runs }, () => "f"));
      assert.deepEqual((await door.ended(id)).output, { of: 1 });
    });
  }

  it("do not wait in a JOIN for a task of a case that was not chosen", async () => {
    const id = await door.start(fork([[choice([once("g")])]], ["g", "never"]));

    await work("g");

    assert.deepEqual((await door.ended(id)).output, { g: { name: "g" } });
  });

  it("run a loop in a loop", async () => {
    const id = await door.start([loop("outer", 2, [loop("inner", 2, [once("h")])])]);

    assert.deepEqual(await work("h", "h", "h", "h"), ["h__1", "h__2", "h__1", "h__2"]);
    assert.equal((await completed(id)).length, 7);
  });

  it("run a loop of many iterations without work in several decisions", async () => {
    const id = await door.start([loop("loop", 3_000, [typed("NOOP", "nothing")])], {
      outputParameters: { count: "${loop.output.iteration}" },
    });

    assert.deepEqual((await door.ended(id)).output, { count: 3_000 });
  });

  it("fail again when a child that had completed is restarted and fails", async () => {
    const id = await door.start([child("sub", [once("i")])]);
    await work("i");
    const [sub] = (await door.ended(id)).tasks;

    await door.call("POST", `/workflow/${sub?.subWorkflowId}/restart`);

    assert.equal((await read(id)).status, "RUNNING");
    await work("-i");
    assert.equal((await door.ended(id)).status, "FAILED");
  });

  /** Fails in its fork while its child runs. Its failure workflow has the same name. */
  const aFailedParent = async (name: string, beside: object = once(`${name}-other`)) => {
    await door.json("POST", "/metadata/workflow", { name, tasks: [typed("NOOP", "undo")] });
    const branches = [[beside], [child("sub", [once(`${name}-inner`)])]];
    const id = await door.start(fork(branches, [`${name}-other`, "sub"]), {
      failureWorkflow: name,
    });
    const childId = (await door.poll(`${name}-inner`)).workflowInstanceId;
    const failures = async () =>
      (await door.operations.runList({ filter: { workflow: name } })).items.length;
    return { id, childId, failures };
  };

  for (const how of ["retry", "restart", "rerun"]) {
    it(`start their failure workflow once for a failure, also after a ${how} of a child`, async () => {
      const { id, childId, failures } = await aFailedParent(how);
      await work(`-${how}-other`);
      const { output } = await door.ended(id);
      await door.ended(childId);

      const { status } = await door.call("POST", `/workflow/${childId}/${how}`, {});

      assert.ok(status < 300);
      assert.deepEqual([(await door.ended(id)).output, await failures()], [output, 1]);
      await door.call("POST", `/workflow/${id}/retry`);
      await work(`-${how}-other`);
      await door.ended(id);
      assert.equal(await failures(), 2);
    });
  }

  it("start their failure workflow again when a child that was retried fails again", async () => {
    const { id, childId, failures } = await aFailedParent("again", typed("NOOP", "again-other"));
    await door.json("POST", `/tasks/${childId}/again-inner/FAILED/sync`, {});
    await door.ended(id);

    await door.call("POST", `/workflow/${childId}/retry`);
    await work("-again-inner");

    await door.ended(id);
    assert.equal(await failures(), 2);
  });

  it("show the versions that their sub-workflows have got", async () => {
    for (const version of [1, 2])
      await door.json("POST", "/metadata/workflow", { name: "shown", version, tasks: [once("v")] });
    const sub = typed("SUB_WORKFLOW", "sub", { subWorkflowParam: { name: "shown" } });

    const shown = await read(await door.start([choice([sub])]));

    const pinned = { subWorkflowParam: { name: "shown", version: 2 } };
    assert.partialDeepStrictEqual(shown, {
      tasks: [{ workflowTask: pinned }],
      workflowDefinition: { tasks: [{ decisionCases: { a: [pinned] } }] },
    });
  });

  it("name the input and the entry of a dynamic fork that is invalid", async () => {
    const id = await door.start(aDynamicFork([once("fine"), { name: "x", type: "SIMPLE" }]));

    assert.match(
      JSON.stringify(await door.ended(id)),
      /Input 'tasks' is invalid\. tasks\[1\]\.taskReferenceName/,
    );
  });

  it("stay as they are when a child is retried that a rerun has replaced", async () => {
    const id = await door.start([child("replaced", [once("k")])]);
    await work("-k");
    const [first] = (await door.ended(id)).tasks;
    await rerun(id, "replaced");
    await work("-k");
    const { tasks } = await door.ended(id);

    await door.call("POST", `/workflow/${first?.subWorkflowId}/retry`);

    assert.partialDeepStrictEqual(await read(id), { status: "FAILED", tasks });
  });

  it("wait for a SUB_WORKFLOW that is rerun before their TERMINATE", async () => {
    const inputParameters = { terminationStatus: "COMPLETED" };
    const end = typed("TERMINATE", "end", { inputParameters });
    const id = await door.start([child("early", [once("l")]), end]);
    await work("l");

    await rerun(id, "early");

    assert.equal((await read(id)).status, "RUNNING");
    await work("-l");
    assert.equal((await door.ended(id)).status, "FAILED");
  });

  it("give each branch of a dynamic fork its own CPEWF_TASK_ID", async () => {
    const inputParameters = { key: "pay-${CPEWF_TASK_ID}" };
    await door.start(aDynamicFork(["m1", "m2"].map((name) => once(name, { inputParameters }))));

    for (const { taskId, inputData } of [await door.poll("m1"), await door.poll("m2")])
      assert.deepEqual(inputData, { key: `pay-${taskId}` });
  });

  it("keep the versions that their sub-workflows had at the start, until a restart with the latest", async () => {
    const register = (name: string, version: number, tasks: readonly object[]) =>
      door.json("POST", "/metadata/workflow", {
        name,
        version,
        tasks,
        ownerEmail: "a@example.com",
      });
    const sub = typed("SUB_WORKFLOW", "sub", { subWorkflowParam: { name: "versioned" } });
    const versionIn = async (id: string) =>
      (await door.ended(id)).tasks[1]?.inputData["subWorkflowVersion"];
    await register("versioned", 1, [typed("NOOP", "old")]);
    await register("pinning", 1, [once("n"), sub]);
    const id = (await door.call("POST", "/workflow/pinning", {})).text;
    await register("versioned", 2, [typed("NOOP", "new")]);
    const versions: unknown[] = [];

    for (const isLatest of [false, true, false]) {
      await work("n");
      versions.push(await versionIn(id));
      await door.call("POST", `/workflow/${id}/restart?useLatestDefinitions=${isLatest}`);
    }

    assert.deepEqual(versions, [1, 1, 2]);
  });

  it("accept a log for a task that a restart has removed", async () => {
    const id = await door.start([once("o")]);
    await work("o");
    const [removed] = (await door.ended(id)).tasks;
    await door.call("POST", `/workflow/${id}/restart`);

    await door.text("POST", `/tasks/${removed?.taskId}/log`, "late");

    assert.equal(
      (await door.call("GET", `/tasks/${(await door.poll("o")).taskId}/log`)).status,
      204,
    );
  });

  it("are rerun after a skip of a DO_WHILE", async () => {
    const id = await door.start([once("p1"), loop("left_out", 2, [once("never")]), once("p2")]);
    await door.call("PUT", `/workflow/${id}/skiptask/left_out`, {});
    await work("-p1");

    await rerun(id, "p1");

    await work("p1", "p2");
    await completed(id);
  });

  for (const optional of [false, true]) {
    it(`have their new input when a child ends within its rerun, optional: ${optional}`, async () => {
      const inner = [typed("NOOP", "nothing")];
      const id = await door.start([child("quick", inner, { optional })], {
        outputParameters: { n: "${workflow.input.n}" },
      });
      const [sub] = (await door.ended(id)).tasks;
      const [task] = (await read(sub?.subWorkflowId ?? "")).tasks;
      const request = { reRunFromTaskId: task?.taskId, workflowInput: { n: 2 } };

      await door.call("POST", `/workflow/${id}/rerun`, request);

      assert.deepEqual((await door.ended(id)).output, { n: 2 });
    });
  }

  it("start once among many calls with FAIL_ON_RUNNING, and again after their end", async () => {
    const key = { idempotencyKey: "nightly", idempotencyStrategy: "FAIL_ON_RUNNING" };
    const request = { name: "keyed", workflowDef: { name: "keyed", tasks: [once("r")] }, ...key };
    const ids = new Set<string>();

    for (const n of [1, 1, 2]) {
      const starts = [door, other, door, other].map((server) =>
        server.call("POST", "/workflow", { ...request, input: { n } }),
      );
      const answers = (await Promise.all(starts)).toSorted((a, b) => a.status - b.status);
      assert.deepEqual(
        answers.map(({ status }) => status),
        [200, 409, 409, 409],
      );
      ids.add(answers[0]?.text ?? "");
      await work("r");
      await completed(answers[0]?.text ?? "");
    }

    assert.equal(ids.size, 3);
  });

  it("fail when a child that had completed fails within its rerun", async () => {
    const end = typed("TERMINATE", "end", { inputParameters: { terminationStatus: "FAILED" } });
    const tasks = [{ ...choice([end]), inputParameters: { by: "${workflow.input.by}" } }];
    const id = await door.start([child("brief", tasks)]);
    await completed(id);
    const [sub] = (await read(id)).tasks;

    await door.call("POST", `/workflow/${sub?.subWorkflowId}/rerun`, {
      workflowInput: { by: "a" },
    });

    assert.partialDeepStrictEqual(await read(id), {
      status: "FAILED",
      tasks: [{ status: "FAILED" }],
    });
  });

  it("are decided in turn by two servers, each of which remembers them", async () => {
    const id = await door.start([
      loop("loop", 6, [once("j", { inputParameters: { last: "${j.output.n}" } })]),
    ]);
    const seen: unknown[] = [];

    for (const [n, server] of [door, other, other, door, other, door].entries()) {
      const task = await server.poll("j");
      seen.push(task.inputData["last"]);
      await server.update(task, "COMPLETED", { outputData: { n } });
    }

    assert.deepEqual(seen, [null, 0, 1, 2, 3, 4]);
    await completed(id);
  });

  it("offer a task that was put off at once after a reset of callbacks, with its output so far", async () => {
    const id = await door.start([once("later")]);
    const first = await door.poll("later");
    await door.update(first, "IN_PROGRESS", { callbackAfterSeconds: 600, outputData: { n: 1 } });

    await other.call("POST", `/workflow/${id}/resetcallbacks`);

    const again = await door.poll("later");
    const expected = { taskId: first.taskId, pollCount: 2, outputData: { n: 1 } };
    assert.partialDeepStrictEqual(again, expected);
    await door.update(again, "COMPLETED");
    await completed(id);
  });

  it("start one child in a rerun from an attempt of a SUB_WORKFLOW that a later one has replaced", async () => {
    const id = await door.start([child("twice", [once("inner")])]);
    await work("-inner");
    await door.ended(id);
    await door.call("POST", `/workflow/${id}/retry`);
    await work("-inner");

    await rerun(id, "twice");

    await work("inner");
    assert.deepEqual(await completed(id), ["twice"]);
  });

  it("read payloads that are too large to stay in memory", async () => {
    const large = "x".repeat(100_000);
    await door.start([
      once("k1"),
      once("k2"),
      once("k3", { inputParameters: { text: "${k1.output.text}" } }),
    ]);

    await door.update(await door.poll("k1"), "COMPLETED", { outputData: { text: large } });
    await work("k2");

    assert.equal((await other.poll("k3")).inputData["text"], large);
  });

  it("keep the result of a job whose decision could not be written, for a retry", async () => {
    const id = await door.start([once("l1"), once("l2")]);
    const task = await door.poll("l1");
    await door.db.query(
      sql`create function refuse() returns trigger language plpgsql as $$ begin raise 'refused'; end $$`,
    );
    await door.db.query(sql`
      create trigger refuses before insert or update on baton.run_entry
         for each row when (new.output like '%refused%') execute function refuse()`);

    await door.update(task, "COMPLETED", { outputData: { text: "refused" } });

    assert.equal((await door.ended(id)).status, "FAILED");
    await door.db.query(sql`drop trigger refuses on baton.run_entry`);
    await door.call("POST", `/workflow/${id}/retry`);
    await work("l2");
    assert.deepEqual(await completed(id), ["l1", "l2"]);
  });

  it("give secrets to the tasks of definitions that name them, also in a child, and not to text that does", async () => {
    await door.text("PUT", "/secrets/bank", "open-sesame");
    const passed = {
      key: "${workflow.input.key}",
      text: "${workflow.input.text}",
      native: "${workflow.input.native}",
    };
    const inputParameters = { ...passed, key: "${workflow.secrets.bank}" };
    const input = { text: "${workflow.secrets.bank}", native: "${secret.bank}" };
    const workflowDef = {
      name: "pay",
      tasks: [child("sub", [once("m", { inputParameters: passed })], { inputParameters })],
    };

    const { text: id } = await door.call("POST", "/workflow", { name: "pay", workflowDef, input });

    const task = await door.poll("m");
    assert.deepEqual(task.inputData, { ...input, key: "open-sesame" });
    const shown = [
      (await read(task.workflowInstanceId)).tasks[0]?.inputData,
      (await read(id)).tasks[0]?.inputData["workflowInput"],
    ];
    assert.deepEqual(
      shown,
      [1, 2].map(() => ({ ...input, key: input.text })),
    );
  });

  it("see the variables that were stored for them, and none of the server's", async () => {
    await door.text("PUT", "/environment/region", '{"name":"eu"}');
    const names = ["workflow.env.region.name", "workflow.env.PATH", "PATH"];

    const id = await door.start([typed("NOOP", "nothing")], {
      outputParameters: { seen: names.map((name) => `\${${name}}`) },
    });

    assert.deepEqual((await door.ended(id)).output, { seen: ["eu", null, null] });
  });

  it("retry after the back-off, with jitter", async () => {
    const backoff = {
      retryLogic: "EXPONENTIAL_BACKOFF",
      retryDelaySeconds: 100,
      maxRetryDelaySeconds: 300,
    };
    await door.json("POST", "/metadata/taskdefs", [
      { name: "n", ...backoff, backoffJitterMs: 50_000 },
    ]);
    const id = await door.start([aTask("n")]);
    const jitters: number[] = [];

    for (const seconds of [100, 200, 300]) {
      await door.call("POST", `/tasks/${id}/n/FAILED`, {});
      const task = (await read(id)).tasks.at(-1) ?? assert.fail();
      assert.partialDeepStrictEqual(task, { status: "SCHEDULED", callbackAfterSeconds: seconds });
      const { runAt, createdAt } = await door.operations.jobGet(await door.jobOf(task));
      jitters.push(Number(runAt) - Number(createdAt) - seconds * 1_000);
    }

    assert.ok(
      jitters.every((ms) => ms > -1_000 && ms < 51_000) && jitters.some((ms) => ms > 10),
      jitters.join(),
    );
  });

  it("keep the log and the output so far of a WAIT, also a line after its end", async () => {
    const id = await door.start([typed("WAIT", "wait")]);
    const { taskId } = (await read(id)).tasks[0] ?? assert.fail();

    await door.call("POST", `/tasks/${id}/wait/IN_PROGRESS`, { a: 1 });
    await door.text("POST", `/tasks/${taskId}/log`, "first");
    await door.call("POST", `/tasks/${id}/wait/COMPLETED`, { b: 2 });
    await door.text("POST", `/tasks/${taskId}/log`, "last");

    assert.deepEqual((await door.ended(id)).output, { a: 1, b: 2 });
    const lines = await door.json<{ log: string }[]>("GET", `/tasks/${taskId}/log`);
    assert.deepEqual(
      lines.map(({ log }) => log),
      ["first", "last"],
    );
  });

  it("take mocks for the iterations of a loop and for a child in a test", async () => {
    const workflowDef = {
      ...{
        name: "tested",
        outputParameters: {
          first: "${loop.output.1.o.n}",
          last: "${o.output.n}",
          child: "${sub.output.n}",
        },
      },
      tasks: [loop("loop", 2, [aTask("o")]), child("sub", [aTask("p")])],
    };
    const mocks = {
      o__1: [{ status: "FAILED" }, { output: { n: 1 } }],
      o__2: [{ output: { n: 2 } }],
    };
    const subWorkflowTestRequest = { sub: { taskRefToMockOutput: { p: [{ output: { n: 3 } }] } } };

    const { output } = await door.json<Execution>("POST", "/workflow/test", {
      workflowDef,
      taskRefToMockOutput: mocks,
      subWorkflowTestRequest,
    });

    assert.deepEqual(output, { first: 1, last: 2, child: 3 });
  });

  it("follow Baton's own signals, skips, redrives and reruns, and show their steps", async () => {
    const { operations } = door;
    const id = await door.start([typed("WAIT", "wait"), once("q1"), once("q2"), once("q3")]);
    const states = async () => (await operations.runGet(id)).steps.map(({ state }) => state).join();

    await operations.runSignal(id, { name: "wait", payload: "{}" });
    await work("-q1");
    assert.equal(await states(), "succeeded,failed,pending,pending");
    await operations.runSkip(id, "q1");
    const failed = await door.poll("q2");
    await door.update(failed, "FAILED");
    await operations.redrive(await door.jobOf(failed));
    await work("q2");
    await operations.runRerun(id, "q2", '{"again":"${workflow.workflowType}"}');

    const again = await door.poll("q2");
    assert.deepEqual(
      [again.inputData, await states()],
      [{ again: "inline" }, "succeeded,skipped,running,pending"],
    );
    await door.update(again, "COMPLETED");
    await work("q3");
    await completed(id);
  });

  it("are hidden from the workers of another namespace", async () => {
    const id = await door.start([once("r")]);
    const jobId = await door.jobOf(await door.poll("r"));
    await (await door.entrance.enterAs(LOCAL_ADMINISTRATOR, "elsewhere")).taskPut({ name: "r" });
    const stranger = await door.entrance.enterAs(LOCAL_ADMINISTRATOR, "elsewhere");

    assert.equal(await stranger.entryPlace({ runId: id, number: 1 }, jobId), undefined);
  });

  it("leave no entries when they are removed", async () => {
    const id = await door.start([typed("NOOP", "nothing")]);
    await until(async () => (await door.call("DELETE", `/workflow/${id}/remove`)).status === 200);

    assert.deepEqual(
      await door.db.query(sql`select from baton.run_entry where run_id = ${id}`),
      [],
    );
  });
});
