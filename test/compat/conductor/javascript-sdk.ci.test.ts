/** Conductor's official SDK for JavaScript, as its users use it. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  ConductorWorkflow,
  doWhileTask,
  forkTask,
  humanTask,
  joinTask,
  noopLogger,
  OrkesClients,
  setVariableTask,
  simpleTask,
  subWorkflowTask,
  switchTask,
  taskDefinition,
  TaskHandler,
  terminateTask,
  waitTaskDuration,
  type Task,
  type WorkflowRun,
} from "@io-orkes/conductor-javascript";

import { suiteCleanup } from "../../../packages/server/test/suite.ts";
import { aConductorServer } from "./a-conductor-server.ts";

describe("Conductor's SDK for JavaScript", () => {
  const cleanup = suiteCleanup();
  let clients: OrkesClients;

  before(async () => {
    const serverUrl = await aConductorServer(cleanup);
    clients = await OrkesClients.from({ serverUrl, disableHttp2: true, logger: noopLogger });
    const handler = new TaskHandler({
      client: clients.getClient(),
      scanForDecorated: false,
      logger: noopLogger,
      workers: [
        {
          taskDefName: "greet",
          execute: async ({ inputData }: Task) => ({
            status: "COMPLETED",
            outputData: { result: `Hello ${String(inputData?.["name"])}` },
          }),
        },
        {
          taskDefName: "flaky",
          execute: async ({ retryCount }: Task) => ({
            status: retryCount === 0 ? "FAILED" : "COMPLETED",
            outputData: { retryCount },
          }),
        },
      ],
    });
    await handler.startWorkers();
    cleanup.after(() => handler.stopWorkers());
  });

  const workflow = (name: string): ConductorWorkflow =>
    new ConductorWorkflow(clients.getWorkflowClient(), name);
  const run = async (one: ConductorWorkflow, input: object = {}): Promise<WorkflowRun> => {
    await one.register(true);
    return one.execute({ ...input });
  };
  const greet = (reference: string, name: string) => simpleTask(reference, "greet", { name });

  it("runs a workflow with a worker, and gets its output", async () => {
    const greetings = workflow("greetings")
      .add(greet("greet_ref", "${workflow.input.name}"))
      .outputParameters({ result: "${greet_ref.output.result}" });
    const { status, output } = await run(greetings, { name: "Ada" });
    assert.deepEqual([status, output], ["COMPLETED", { result: "Hello Ada" }]);
    const parent = workflow("parent").add(subWorkflowTask("child", "greetings", 1));
    const { output: ofChild } = await run(parent);
    assert.equal(ofChild?.["result"], "Hello null");
  });

  it("tries a task again as its definition says", async () => {
    const metadata = clients.getMetadataClient();
    await metadata.registerTask(
      taskDefinition({ name: "flaky", retryCount: 1, retryDelaySeconds: 0 }),
    );
    assert.equal((await metadata.getTask("flaky")).retryCount, 1);
    const { output } = await run(workflow("retries").add(simpleTask("once_more", "flaky", {})));
    assert.deepEqual(output, { retryCount: 1 });
  });

  it("runs forks, switches and loops", async () => {
    const forks = workflow("forks")
      .add(forkTask("fork", [greet("left", "left"), greet("next", "next")]))
      .add(joinTask("join", ["next"]));
    // The output is that of the task that was scheduled last, and the JOIN is scheduled with its fork.
    assert.deepEqual((await run(forks)).output, { result: "Hello next" });

    const cases = { big: [setVariableTask("big", { size: 9 })] };
    const other = [setVariableTask("other", { size: 1 })];
    const switches = workflow("switches")
      .add(switchTask("choose", "${workflow.input.kind}", cases, other))
      .outputParameters({ size: "${workflow.variables.size}" });
    assert.deepEqual((await run(switches, { kind: "big" })).output, { size: 9 });

    const condition = "if ($.loop['iteration'] < 3) { true; } else { false; }";
    const loops = workflow("loops")
      .add(doWhileTask("loop", condition, [greet("each", "${loop.output.iteration}")]))
      .outputParameters({ last: "${each.output.result}" });
    assert.deepEqual((await run(loops)).output, { last: "Hello 3" });
  });

  it("waits, for a time and for people, and ends early", async () => {
    const executor = clients.getWorkflowClient();
    const signed = workflow("signed")
      .add(waitTaskDuration("rest", "1 seconds"))
      .add(humanTask("sign"));
    await signed.register(true);
    const id = await signed.startWorkflow({});
    let pending = await executor.getWorkflow(id, true);
    while (pending.tasks?.length !== 2) pending = await executor.getWorkflow(id, true);
    await executor.updateTaskByRefName("sign", id, "COMPLETED", { by: "Ada" });
    const { status, output } = await executor.getWorkflow(id, true);
    assert.deepEqual([status, output], ["COMPLETED", { by: "Ada" }]);
    const early = await run(workflow("early").add(terminateTask("end", "FAILED", "no stock")));
    assert.equal(early.status, "FAILED");
  });

  it("steers executions, and finds them", async () => {
    const executor = clients.getWorkflowClient();
    const waiting = workflow("steered").add(humanTask("sign"));
    await waiting.register(true);
    const id = await waiting.startWorkflow({});
    await executor.pause(id);
    assert.equal((await executor.getWorkflow(id, false)).status, "PAUSED");
    await executor.resume(id);
    await executor.terminate(id, "enough");
    const { status, reasonForIncompletion } = await executor.getWorkflow(id, false);
    assert.deepEqual([status, reasonForIncompletion], ["TERMINATED", "enough"]);
    const { totalHits } = await executor.search(0, 10, "workflowType = steered", "*");
    assert.equal(totalHits, 1);
    await assert.rejects(executor.getWorkflow("none", true), /No such workflow/);
  });
});
