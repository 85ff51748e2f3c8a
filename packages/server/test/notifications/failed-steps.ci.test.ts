/** The step that a message about a failed run names. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { durable, Fatal, task, type WorkflowContext, type WorkflowDefinition } from "@baton/sdk";

import type { NotificationMessage } from "../../src/notifications/domain/notification.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aReceiver, type Receiver } from "./a-receiver.ts";

describe("a message about a failed run", () => {
  const baton = new TestedBaton();
  // The text of a provider, which looks like Baton's own.
  const decline = () => Promise.reject(new Fatal("Step 3 of 3-D Secure failed: declined"));
  const charge = task({ name: "charge", run: decline });
  const aFunction = (name: string, run: (ctx: WorkflowContext) => Promise<unknown>) =>
    durable({ name, run: (_: null, ctx) => run(ctx) });
  const workflows = [
    aFunction("step", (ctx) => ctx.step("pay", decline)),
    aFunction("caller", (ctx) => ctx.call("child", { workflow: "graph" }, null)),
    aFunction("own-error", (ctx) => ctx.step("pay", decline).catch(decline)),
  ];
  const pay = { task: "charge", input: null };
  const graphs: readonly WorkflowDefinition[] = [
    { name: "graph", steps: { pay } },
    { name: "group", steps: { checkout: { steps: { pay } } } },
    { name: "fail-fast", failFast: true, steps: { checkout: { steps: { pay } } } },
    { name: "parent", steps: { child: { workflow: "step", input: null } } },
  ];
  let receiver: Receiver;
  before(async () => {
    receiver = await aReceiver(baton.cleanup);
    await baton.client.channels.apply({
      channels: [
        { name: "ops", kind: "webhook", url: receiver.url, secret: `whsec_${"A".repeat(32)}` },
      ],
      rules: [{ name: "failures", events: ["run_failed"], channels: ["ops"] }],
    });
    await baton.worker({ tasks: [charge], workflows });
    for (const graph of graphs) await baton.client.workflows.put(graph);
  });

  async function aFailedRun(workflow: string): Promise<string> {
    const { id } = await baton.client.runs.start(workflow, null);
    await baton.client.runs.wait(id);
    return id;
  }

  /** Moves the clock past the grouping window, and waits for the message about this run. */
  async function namedStep(id: string): Promise<string | undefined> {
    for (;;) {
      let body: string | undefined;
      void receiver.next().then((request) => (body = request.body));
      await until(async () => {
        await baton.server.skipTime(60_000);
        return body !== undefined;
      });
      const { runs }: NotificationMessage = JSON.parse(body ?? "").data;
      const run = runs?.find((one) => one.id === id);
      if (run !== undefined) return run.step;
    }
  }

  for (const workflow of ["graph", "group", "fail-fast", "parent", "step", "caller"])
    it(`names the innermost step of the workflow ${workflow}, whatever its error says`, async () => {
      assert.equal(await namedStep(await aFailedRun(workflow)), "pay");
    });

  it("names no step if the function has thrown an error of its own", async () => {
    assert.equal(await namedStep(await aFailedRun("own-error")), undefined);
  });

  it("finds the step in the error of a run that an older release has ended", async () => {
    const id = await aFailedRun("graph");
    await baton.pool.query(
      `update baton.run_finished set state = (state::jsonb - 'failure')::json, error = $2 where id = $1`,
      [id, { code: "declined", message: "Step checkout failed: Step pay failed: declined" }],
    );

    assert.equal(await namedStep(id), "pay");
  });
});
