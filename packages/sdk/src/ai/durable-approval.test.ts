import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { generateText, isStepCount, streamText, type ToolApprovalConfiguration } from "ai";

import { aModel, anAgent, calling, toolsOf } from "../../test/agent-fixture.ts";
import { testFunction } from "../functions/testing/test-function.ts";
import type { WorkflowContext } from "../functions/workflow-context.ts";
import { durableApproval } from "./durable-approval.ts";
import { durableModel } from "./durable-model.ts";
import { durableTools } from "./durable-tools.ts";

type Rules = (
  ctx: WorkflowContext,
) => ToolApprovalConfiguration<ReturnType<typeof toolsOf>, unknown>;
const STATUSES = ["user-approval", { type: "user-approval" }, "denied", undefined] as const;
const FORMS: Record<string, Rules> = {
  "by tool": (ctx) => durableApproval(ctx, { work: ({ n }) => STATUSES[n] }),
  "for all tools": (ctx) =>
    durableApproval(ctx, ({ toolCall }) => STATUSES["abcd".indexOf(toolCall.toolCallId)]),
};

async function aRun(t: TestContext, way: string, rules: Rules) {
  const { model, requests } = await aModel(t, calling(["a", "b", "c", "d"]));
  const done: number[] = [];
  const agent = anAgent(async (ctx) => {
    const call = {
      model: durableModel(ctx, model),
      tools: durableTools(
        ctx,
        toolsOf((n) => done.push(n)),
      ),
      toolApproval: rules(ctx),
      stopWhen: isStepCount(5),
      prompt: "?",
    };
    return (way === "streamText" ? streamText(call) : await generateText(call)).text;
  });
  return { run: await testFunction(agent, null), done, requests };
}

for (const way of ["generateText", "streamText"]) {
  describe(`toolApproval of ${way}`, () => {
    for (const [form, rules] of Object.entries(FORMS)) {
      it(`waits for a person, with rules ${form}`, async (t) => {
        const { run, done, requests } = await aRun(t, way, rules);

        await run.reject("allow work a", "too much");
        await run.approve("allow work b");

        assert.deepEqual([await run.result(), done], ["All done.", [1, 3]]);
        assert.match(JSON.stringify(requests[1]), /too much/);
      });
    }

    it("passes a stop on", async (t) => {
      const { run, done, requests } = await aRun(t, way, (ctx) =>
        durableApproval(ctx, { work: "user-approval" }),
      );

      await run.cancel();

      assert.deepEqual([run.state, done, requests.length], ["cancelled", [], 1]);
      assert.deepEqual(run.unresolved, []);
    });

    it("fails the run if it is not wrapped", async (t) => {
      const { run, done } = await aRun(t, way, () => ({ work: "user-approval" }));

      assert.deepEqual([run.state, done], ["failed", []]);
      assert.match(run.error?.message ?? "", /durableApproval/);
    });
  });
}
