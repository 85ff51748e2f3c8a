/** Who can make a task reveal a secret. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { builtInTasks } from "@baton/tasks";

import type { Operations } from "../../src/app/operations.ts";
import type { Permission } from "../../src/base/scope.ts";
import { fillSecrets } from "../../src/base/secret-text.ts";
import { startExecution } from "../../src/compat/conductor/routes/executions.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const VALUE = "tangerine-value";
const INPUT = '"${secret.key}"';
const BUILT_IN = [...builtInTasks().map(({ name }) => name), "shell", "container"];
const DENIED = { code: "permission_denied", message: /built-in task/ };

describe("a secret", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    await engine.operations.secretPut({ name: "key", value: VALUE, tasks: [] });
  });

  const keyWith = async (...permissions: readonly Permission[]): Promise<Operations> =>
    engine.entrance.enterAs({ name: "partner", permissions: new Set(permissions) });

  it("is not created without its tasks, and keeps them with a new value", async () => {
    const { operations } = engine;
    const secret = { name: "new", value: VALUE };

    await assert.rejects(operations.secretPut(secret), { message: /--only-tasks.*--all-tasks/ });
    await operations.secretPut({ ...secret, tasks: ["charge"] });

    assert.deepEqual((await operations.secretPut(secret)).tasks, ["charge"]);
    assert.deepEqual((await operations.secretPut({ ...secret, tasksIfNew: [] })).tasks, ["charge"]);
  });

  for (const task of BUILT_IN) {
    it(`cannot be given to ${task} by a key that only submits`, async () => {
      const submitter = await keyWith("jobs:submit");

      for (const input of [INPUT, String.raw`"\u0024{secret.key}"`]) {
        const jobs = [{ task, input, fillSecrets: true }];
        await assert.rejects(submitter.submit(jobs), DENIED);
        await assert.rejects(submitter.submitGroup(jobs), DENIED);
      }
    });
  }

  it("cannot be named by the definition that such a key sends with a run", async () => {
    const starter = await keyWith("runs:start");
    const definition = { name: "own", steps: { read: { task: "jq", input: "${secret.key}" } } };

    await assert.rejects(starter.runStart({ definition, input: "null" }), {
      code: "permission_denied",
      message: /own definition refers to a secret/,
    });
  });

  it("does not reach a Conductor definition of such a key, by a template or as data", async () => {
    const { operations } = engine;
    const starter = await keyWith("runs:start", "tasks:read");
    const key = { key: "${workflow.secrets.key}" };
    await operations.taskPut({ name: "pay", origin: { name: "pay", inputTemplate: key } });
    const jq = { name: "pay", taskReferenceName: "read", type: "JSON_JQ_TRANSFORM" };
    const query = { queryExpression: ".key | ascii_upcase" };
    const child = {
      name: "child",
      version: 1,
      tasks: [{ ...jq, name: "other", inputParameters: { ...query, ...key } }],
    };
    const subWorkflowParam = { name: "child", workflowDefinition: "${workflow.input.child}" };
    const parent = { name: "child", taskReferenceName: "child", type: "SUB_WORKFLOW" };

    for (const task of [
      { ...jq, inputParameters: query },
      { ...parent, subWorkflowParam },
    ]) {
      const workflowDef = { name: "own", version: 1, tasks: [task] };
      const id = await startExecution(starter, { name: "own", workflowDef, input: { child } });
      await until(async () => (await operations.runGet(id)).finishedAt !== undefined);

      assert.match((await operations.runGet(id)).error?.message ?? "", /Cannot use a secret/);
    }
  });

  it("cannot be given to a built-in task by a schedule, subscription or webhook of such a key", async () => {
    const definer = await keyWith(
      "jobs:submit",
      "schedules:change",
      "app_events:change",
      "webhooks:change",
    );
    const job = { task: "jq", input: INPUT };
    const rule = { cron: "0 4 29 2 *" };
    const hook = { name: "hook", scheme: "github" as const, secrets: ["key"] };

    await assert.rejects(definer.schedulePut({ name: "reads", rule, job }), DENIED);
    await assert.rejects(definer.appSubscriptionPut({ event: "sold", ...job }), /built-in task/);
    await assert.rejects(definer.webhookPut({ ...hook, ...job }), {
      code: "permission_denied",
      message: /workflows:change/,
    });

    const own = { ...job, task: "refund" };
    await definer.schedulePut({ name: "refunds", rule, job: own });
    await definer.appSubscriptionPut({ event: "sold", ...own });
    await definer.webhookPut({ ...hook, ...own });
  });

  it("reaches your own task from such a key, and a built-in task from a worker's key", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "charge" }, { name: "echo" }] });
    const submitter = await keyWith("jobs:submit");
    const handler = await keyWith("jobs:submit", "workers:connect");

    await submitter.submit([{ task: "charge", input: INPUT, fillSecrets: true }]);
    await handler.submit([{ task: "echo", input: INPUT, fillSecrets: true }]);

    const inputs = [(await worker.job()).input, (await worker.job()).input];
    assert.deepEqual(inputs, [`"${VALUE}"`, `"${VALUE}"`]);
  });

  it("of a webhook or channel does not reach a task of that name", () => {
    const tasks = ["webhook:github", "channel:ops"];
    const secrets = new Map([["key", { value: VALUE, tasks }]]);

    const kinds = tasks.map((task) => fillSecrets(INPUT, secrets, { task }).kind);

    assert.deepEqual(kinds, ["refused", "refused"]);
    assert.equal(fillSecrets(INPUT, secrets, { channel: "ops" }).kind, "filled");
  });
});
