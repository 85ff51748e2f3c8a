/** An agent on a real server: commands, step limits and large values. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { createWorker, durable } from "@baton/sdk";
import { durableApproval, durableModel, durableTools } from "@baton/sdk/ai";
import { isStepCount, streamText } from "ai";

import { aModel, calling, toolsOf } from "../../packages/sdk/test/agent-fixture.ts";
import { aSite } from "../a-site.ts";
import { aStage } from "../stage.ts";

test("an agent repeats no finished call after a failure, a cancel and retries", async (t) => {
  const stage = aStage(t);
  const [begun, aborted] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
  let count = 0;
  const { model, requests } = await aModel(t, async function* (request, response) {
    count += 1;
    if (count === 2) response.writeHead(400).end();
    else if (count === 3) {
      yield "Well";
      begun.resolve();
      aborted.resolve(await once(response, "close"));
    } else yield* calling(["a", "b"])(request, response);
  });
  const large = "x".repeat(1_500_000);
  const work = t.mock.fn(() => large);
  const agent = durable({
    name: "agent",
    run: async (prompt: string, ctx) =>
      streamText({
        model: durableModel(ctx, model, { stream: "answer", limit: { name: "model", count: 1 } }),
        tools: durableTools(ctx, toolsOf(work), {
          steps: { work: { readOnly: true, limit: { count: 1 } } },
        }),
        toolApproval: durableApproval(
          ctx,
          { work: ({ n }) => (n === 1 ? "user-approval" : undefined) },
          { stream: "answer", details: '"'.repeat(20_000) },
        ),
        stopWhen: isStepCount(5),
        prompt,
      }).text,
  });
  const { client, address } = await aSite(stage);
  const worker = createWorker({ address, workflows: [agent] });
  stage.after(() => worker.stop());
  await worker.start();

  const { id } = await client.runs.start(agent, "?");
  for await (const event of client.streams.read({ runId: id }, "answer")) {
    if (JSON.stringify(event).includes("approval-request"))
      await client.runs.approve(id, "allow work b");
  }
  await assert.rejects(client.runs.handle(id).result(), /Bad Request/);
  await client.runs.retry(id);
  await begun.promise;
  await client.runs.cancel(id);
  await aborted.promise;
  await assert.rejects(client.runs.handle(id).result(), /cancel/i);
  await client.runs.retry(id);

  assert.equal(await client.runs.handle(id).result(), "All done.");
  assert.deepEqual([count, work.mock.callCount()], [4, 2]);
  assert.equal(requests[3]?.messages.filter(({ content }) => content === large).length, 2);
});
