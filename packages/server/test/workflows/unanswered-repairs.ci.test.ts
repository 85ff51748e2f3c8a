/** A graph has charged, has failed to ship, and has refunded. No interface may ship that order without an operator's answers. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { before, describe, it, type TestContext } from "node:test";

import { Fatal, task } from "@baton/sdk";
import { Client as McpClient } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";

import { runCli } from "../cli.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { testCleanup } from "../suite.ts";

const REFUSAL = /could repeat or lose an effect\. charge: .* refund: /;
const BATON = join(import.meta.dirname, "../../src/cli/baton.ts");

interface Order {
  readonly runId: string;
  /** The dead job of `ship`. */
  readonly jobId: string;
}

describe("the repair of a refunded order without answers", () => {
  const baton = new TestedBaton();
  let [effects, isDown] = [new Array<string>(), true];
  const act = task({
    name: "act",
    run: (what: string) => {
      if (what === "ship" && isDown) throw new Fatal("The carrier is down.");
      effects.push(what);
    },
  });
  before(async () => {
    await baton.worker({ tasks: [act] });
    await baton.client.workflows.put({
      name: "order",
      steps: {
        charge: { task: "act", input: "charge" },
        ship: { task: "act", input: "ship", needs: ["charge"] },
        refund: { task: "act", input: "refund", needs: ["ship"], when: "failed" },
      },
    });
  });

  async function aRefundedOrder(): Promise<Order> {
    [effects, isDown] = [[], true];
    const { id: runId } = await baton.client.runs.start("order", null);
    const { steps } = await baton.client.runs.wait(runId);
    isDown = false;
    return { runId, jobId: steps.find(({ name }) => name === "ship")?.jobId ?? "" };
  }

  /** An accepted repair makes the run live before its call returns, so the wait would see a shipment. */
  async function assertNotShipped({ runId }: Order): Promise<void> {
    const { state } = await baton.client.runs.wait(runId);
    assert.deepEqual([state, effects], ["failed", ["charge", "refund"]]);
  }

  const sdk = (call: Promise<void>) => call.then(() => "accepted", String);

  async function cli(t: TestContext, ...words: string[]): Promise<string> {
    const args = [...words, "--address", baton.server.address];
    const { exitCode, stderr } = await runCli(testCleanup(t), args);
    assert.notEqual(exitCode, 0);
    return stderr;
  }

  async function rest(path: string, body: object = {}): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${baton.server.httpPort}/api/v1/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    assert.equal(response.status, 409);
    return response.text();
  }

  /** Each returns the refusal that its caller sees. */
  const REPAIRS: Record<string, (order: Order, t: TestContext) => Promise<string>> = {
    "the SDK's retry": ({ runId }) => sdk(baton.client.runs.retry(runId)),
    "the SDK's skip": ({ runId }) => sdk(baton.client.runs.skip(runId, "ship")),
    "the SDK's redrive": ({ jobId }) => sdk(baton.client.redrive(jobId)),
    "baton runs retry": ({ runId }, t) => cli(t, "runs", "retry", runId),
    "baton dlq redrive": ({ jobId }, t) => cli(t, "dlq", "redrive", jobId),
    "the REST retry": ({ runId }) => rest(`runs/${runId}/retry`),
    "the REST retry with requireDecisions: false": ({ runId }) =>
      rest(`runs/${runId}/retry`, { requireDecisions: false }),
    "the REST redrive": ({ jobId }) => rest(`jobs/${jobId}/redrive`),
    "the REST redrive with requireDecisions: false": ({ jobId }) =>
      rest(`jobs/${jobId}/redrive`, { requireDecisions: false }),
    "a bulk retry": async ({ runId }) => {
      const changes = await baton.client.runs.changeMany("retry", { workflow: "order" });
      return changes.find((one) => one.runId === runId)?.refusal ?? "accepted";
    },
  };
  for (const [name, repair] of Object.entries(REPAIRS))
    it(`is refused in ${name}`, async (t) => {
      const order = await aRefundedOrder();

      assert.match(await repair(order, t), REFUSAL);

      await assertNotShipped(order);
    });

  it("is left out of a bulk redrive", async () => {
    const { client } = baton;
    const order = await aRefundedOrder();

    const { redrivenCount } = await client.redriveMany({ task: "act" });
    await client.bulkChanges.wait((await client.bulkChanges.redrive({ task: "act" })).id);

    assert.deepEqual([redrivenCount, (await client.getJob(order.jobId)).state], [0, "dead"]);
    await assertNotShipped(order);
  });

  it("is refused in MCP, whose dry run says why", async (t) => {
    const order = await aRefundedOrder();
    const mcp = new McpClient({ name: "test", version: "1" });
    t.after(() => mcp.close());
    const args = ["--conditions=source", BATON, "mcp", "--allow-changes"];
    const env = { BATON_ADDRESS: baton.server.address };
    await mcp.connect(new StdioClientTransport({ command: process.execPath, args, env }));
    const call = async (name: string, input: Record<string, unknown>): Promise<string> => {
      const [content] = (await mcp.callTool({ name, arguments: input })).content;
      return content?.type === "text" ? content.text : "";
    };

    const plan = await call("plan_change", { action: "redrive_jobs", ids: [order.jobId] });
    const outcome = await call("apply_change", { planId: /"planId":"(.*?)"/.exec(plan)?.[1] });

    assert.match(plan, new RegExp(`"runId":"${order.runId}".*"refusal":".*${REFUSAL.source}`));
    assert.match(outcome, new RegExp(`"changed":\\[\\],"failed":.*${REFUSAL.source}`));
    await assertNotShipped(order);
  });
});
