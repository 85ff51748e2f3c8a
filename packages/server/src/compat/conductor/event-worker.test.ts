/** Event handlers on a real engine. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aConductorDoor, type ConductorDoor } from "../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../engine/jobs/domain/new-job.ts";

const HUMAN = { name: "ask", taskReferenceName: "ask", type: "HUMAN" };

interface Found {
  readonly results: readonly { readonly workflowId: string; readonly status: string }[];
}

describe("event handlers of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
    await door.operations.taskPut({ name: EVENT_TASK });
    await door.json("POST", "/metadata/workflow", { name: "react", version: 1, tasks: [HUMAN] });
  });

  const publish = async (event: string, payload: object): Promise<string> => {
    const input = JSON.stringify({ ...payload, event_produced: event });
    const spec = { task: EVENT_TASK, queue: SYSTEM_QUEUE, input };
    const [submitted] = await door.operations.submit([spec]);
    const jobId = submitted?.jobId ?? "";
    await until(async () => (await door.operations.jobGet(jobId)).state === "succeeded");
    return jobId;
  };
  const started = (correlationId: string): Promise<Found> => {
    const query = encodeURIComponent(`workflowType = react AND correlationId = ${correlationId}`);
    return door.json("GET", `/workflow/search?query=${query}`);
  };

  it("starts a workflow with what the event brings, and completes a task of another", async () => {
    const start = {
      name: "react",
      correlationId: "c-${id}",
      input: { id: "${id}", all: ["${a.b}"] },
    };
    await door.json("POST", "/event", {
      ...{ name: "start", event: "conductor:order:paid", active: true },
      actions: [{ action: "start_workflow", start_workflow: start }],
    });
    await publish("conductor:order:paid", { id: 7, a: { b: true } });
    const { results } = await started("c-7");
    const [first] = results;
    const run = await door.json<{ readonly input: Readonly<Record<string, unknown>> }>(
      "GET",
      `/workflow/${first?.workflowId}`,
    );
    assert.deepEqual([run.input["id"], run.input["all"]], [7, [true]]);
    assert.equal(run.input["conductor.event.name"], "conductor:order:paid");

    const end = { workflowId: "${which}", taskRefName: "ask", output: { ok: "${ok}" } };
    await door.json("POST", "/event", {
      ...{ name: "end", event: "conductor:order:answered", active: true },
      actions: [{ action: "complete_task", complete_task: end }],
    });
    await publish("conductor:order:answered", { which: first?.workflowId, ok: "yes" });
    await until(async () => (await started("c-7")).results[0]?.status === "COMPLETED");
  });

  const handle = (event: string, actions: readonly object[], more: object = {}) =>
    door.json("POST", "/event", { name: event, event, active: true, actions, ...more });

  it("fills in null for a reference with an invalid JSONPath", async () => {
    const start_workflow = { name: "react", correlationId: "path", input: { n: "${card[?(}" } };
    await handle("conductor:card:read", [{ action: "start_workflow", start_workflow }]);

    await publish("conductor:card:read", { card: { number: 4111 } });

    const id = (await started("path")).results[0]?.workflowId;
    assert.partialDeepStrictEqual(await door.json("GET", `/workflow/${id}`), {
      input: { n: null },
    });
  });

  for (const [where, own, domain] of [
    ["the handler", { taskToDomain: { ship: "own" } }, "own"],
    ["the event", {}, "inherited"],
  ] as const) {
    it(`starts a workflow in the domains of ${where}`, async () => {
      const [event, correlationId] = [`conductor:ship:${domain}`, domain];
      const start_workflow = { name: "react", correlationId, ...own };
      await handle(event, [{ action: "start_workflow", start_workflow }]);

      await publish(event, { taskToDomain: { ship: "inherited" } });

      const id = (await started(correlationId)).results[0]?.workflowId;
      const expected = { event, taskToDomain: { ship: domain } };
      assert.partialDeepStrictEqual(await door.json("GET", `/workflow/${id}`), expected);
    });
  }

  it("fails a task by its reference, from JSON in a string, after actions that cannot be done", async () => {
    const [event, workflowId] = ["conductor:bank:refused", await door.start([HUMAN])];
    const fail_task = { workflowId, taskRefName: "ask", reasonForIncompletion: "${body.why}" };
    const actions = [
      { action: "start_workflow", start_workflow: { name: "missing" } },
      { action: "update_workflow_variables", update_workflow_variables: { workflowId } },
      {
        action: "fail_task",
        fail_task: { ...fail_task, output: { n: 1 } },
        expandInlineJSON: true,
      },
    ];
    await handle(event, actions, { evaluatorType: "value-param", condition: "isFinal" });

    await publish(event, { body: '{"why": "too early"}', isFinal: false });
    const jobId = await publish(event, { body: '{"why": "no funds"}', isFinal: true });

    const [task] = (await door.ended(workflowId)).tasks;
    assert.partialDeepStrictEqual(task, {
      ...{ status: "FAILED", reasonForIncompletion: "no funds" },
      outputData: { n: 1, workflowId, taskRefName: "ask", "conductor.event.name": event },
    });
    assert.equal((await door.operations.logList({ jobId })).items.length, 2);
  });

  it("hears of EVENT tasks", async () => {
    await door.json("POST", "/event", {
      ...{ name: "hear", event: "conductor:shop:sold", active: true },
      actions: [
        {
          action: "start_workflow",
          start_workflow: { name: "react", correlationId: "${workflowInstanceId}" },
        },
      ],
    });
    const tasks = [
      {
        ...{ name: "sold", taskReferenceName: "sold", type: "EVENT", sink: "conductor" },
        inputParameters: { item: "${workflow.input.item}" },
      },
    ];
    const workflowDef = { name: "shop", version: 1, tasks };
    const request = { name: "shop", workflowDef, input: { item: 3 } };
    const { text: id } = await door.call("POST", "/workflow", request);
    await until(async () => (await started(id)).results.length === 1);
    const shop = async () =>
      door.json<{
        readonly status: string;
        readonly tasks: readonly { readonly outputData: Readonly<Record<string, unknown>> }[];
      }>("GET", `/workflow/${id}`);
    await until(async () => (await shop()).status === "COMPLETED");
    const { item, event_produced: event } = (await shop()).tasks[0]?.outputData ?? {};
    assert.deepEqual([item, event], [3, "conductor:shop:sold"]);
  });

  it("leaves out handlers that are not active, and logs what cannot be done", async () => {
    const handler = {
      ...{ name: "broken", event: "conductor:order:lost" },
      actions: [{ action: "start_workflow", start_workflow: { name: "missing" } }],
    };
    await door.json("POST", "/event", handler);
    const quiet = await publish("conductor:order:lost", {});
    assert.deepEqual((await door.operations.logList({ jobId: quiet })).items, []);
    await door.json("PUT", "/event", { ...handler, active: true });
    const jobId = await publish("conductor:order:lost", {});
    const [line] = (await door.operations.logList({ jobId })).items;
    assert.match(line?.message ?? "", /^Event handler broken: Workflow "?missing"? not found/);
  });

  it("keeps handlers by name, and lists those of an event", async () => {
    const handler = {
      ...{ name: "kept", event: "conductor:order:kept", active: false },
      actions: [{ action: "start_workflow", start_workflow: { name: "react" } }],
    };
    await door.json("POST", "/event", handler);
    assert.equal((await door.call("POST", "/event", handler)).status, 409);
    assert.deepEqual(await door.json("GET", "/event/conductor:order:kept"), []);
    const all = await door.json<readonly { readonly name: string }[]>(
      "GET",
      "/event/conductor:order:kept?activeOnly=false",
    );
    assert.deepEqual(
      all.map(({ name }) => name),
      ["kept"],
    );
    await door.json("DELETE", "/event/kept");
    assert.equal((await door.call("DELETE", "/event/kept")).status, 404);
    assert.equal((await door.call("PUT", "/event", handler)).status, 404);
  });

  it("accepts a handler of a source that Baton does not have", async () => {
    const actions = [{ action: "start_workflow", start_workflow: { name: "react" } }];

    await door.json("POST", "/event", { name: "other", event: "sqs:a", active: true, actions });

    assert.partialDeepStrictEqual(await door.json("GET", "/event/sqs:a"), [{ name: "other" }]);
  });

  for (const [problem, sent] of [
    ["no actions", { name: "bad", event: "conductor:a:b", actions: [] }],
    [
      "an action without its object",
      { name: "bad", event: "conductor:a:b", actions: [{ action: "start_workflow" }] },
    ],
  ] as const) {
    it(`refuses a handler with ${problem}`, async () => {
      assert.equal((await door.call("POST", "/event", sent)).status, 400);
    });
  }
});
