/** Conductor's status listeners on a server process, with a URL as the listener. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import { aServer } from "../../../../test/server-process.ts";
import { aStage } from "../../../../test/stage.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { aReceiver, type Receiver } from "../notifications/a-receiver.ts";
import { until } from "../until.ts";

interface ListenedServer {
  readonly workflows: Receiver;
  readonly tasks: Receiver;
  /** A POST if it has a body. @param path below `/api` */
  readonly call: (path: string, body?: object) => Promise<string>;
  /** Only the workflow "heard" enables the listener. @returns its id */
  readonly start: (name: string, task: object, input?: object) => Promise<string>;
}

async function aListenedServer(t: TestContext): Promise<ListenedServer> {
  const stage = aStage(t);
  const [workflows, tasks] = [await aReceiver(stage), await aReceiver(stage)];
  const environment = {
    BATON_CONDUCTOR_WORKFLOW_LISTENER: workflows.url,
    BATON_CONDUCTOR_TASK_LISTENER: tasks.url,
    BATON_CONDUCTOR_TASK_STATUSES: "SCHEDULED,COMPLETED",
    BATON_CONDUCTOR_LISTENER_HEADER: "Authorization: Bearer abc",
  };
  const connection = await aDatabaseConnection(stage);
  const { origin } = await aServer(stage, databaseUrl(connection), { environment });
  const call = async (path: string, body?: object): Promise<string> => {
    const request = { method: "POST", headers: { "content-type": "application/json" } };
    const init = body && { ...request, body: JSON.stringify(body) };
    return (await fetch(`${origin}/api${path}`, init)).text();
  };
  const start = (name: string, task: object, input: object = {}): Promise<string> => {
    const one = { name: "pay", taskReferenceName: "pay", ...task };
    const workflowDef = { name, tasks: [one], workflowStatusListenerEnabled: name === "heard" };
    return call("/workflow", { name, workflowDef, input });
  };
  return { workflows, tasks, call, start };
}

it("posts the changes of workflows and tasks until the listeners accept them", async (t) => {
  const { workflows, tasks, call, start } = await aListenedServer(t);
  workflows.answer(503);
  const input = { order: 7, note: "${secret.key}" };

  const workflowId = await start("heard", { inputParameters: { n: 1 } }, input);
  const scheduled = await tasks.next();
  await call("/tasks/poll/batch/pay?timeout=5000");
  await call(`/tasks/${workflowId}/pay/COMPLETED`, { paid: true });
  const refused = await workflows.next();
  workflows.answer(200);
  const [accepted, completed] = [await workflows.next(), await tasks.next()];

  assert.deepEqual(accepted, refused);
  assert.equal(accepted.headers["authorization"], "Bearer abc");
  assert.partialDeepStrictEqual(JSON.parse(accepted.body), {
    ...{ workflowId, workflowType: "heard", status: "COMPLETED" },
    ...{ input: "{order=7, note=${secret.key}}", output: "{paid=true}" },
  });
  const task = { workflowId, referenceTaskName: "pay", workflowTaskType: "SIMPLE", input: "{n=1}" };
  assert.partialDeepStrictEqual(
    [scheduled, completed].map(({ body }): unknown => JSON.parse(body)),
    [
      { ...task, status: "SCHEDULED" },
      { ...task, status: "COMPLETED", output: "{paid=true}" },
    ],
  );
});

it("posts nothing that users have made up", async (t) => {
  const { workflows, call, start } = await aListenedServer(t);
  const input = { event: "COMPLETED", execution: { workflowId: "made up" } };
  const job = { task: "conductor-status", queue: "system", input };
  const hasEnded = async (id: string) =>
    !(await call(`/workflow/${id}/status`)).includes("RUNNING");

  const submitted = await call("/v1/jobs", job);
  const definition = { name: "native", steps: { tell: { ...job, maxAttempts: 1 } } };
  const { runId }: { runId: string } = JSON.parse(await call("/v1/runs", { definition }));
  const event = await start("quiet", { type: "EVENT", sink: "conductor", inputParameters: input });
  await until(async () => (await hasEnded(runId)) && hasEnded(event));

  assert.match(await call(`/v1/runs/${runId}`), /Workflows cannot use the task/);
  assert.match(submitted, /only servers create its jobs/);
  assert.partialDeepStrictEqual(JSON.parse((await workflows.next()).body), { workflowId: event });
});
