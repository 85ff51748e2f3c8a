import type * as Sdk from "@baton/sdk";
import type * as Ai from "@baton/sdk/ai";
import { generateText, isStepCount, registerTelemetry } from "ai";

import type { Script } from "../../../../examples/agent/scripted-model.ts";
import { aModel, calling, toolsOf } from "../../../../packages/sdk/test/agent-fixture.ts";
import { play, playAcrossDeployment, reach, start } from "../functions.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

/** An agent whose model calls the tool `work` once, and then answers. */
async function anAgent(site: Site, script: Script = calling(["a"])) {
  const { durableModel, durableTools } = await site.import<typeof Ai>("@baton/sdk/ai");
  const { model } = await aModel(site.t, script);
  return async (ctx: Sdk.WorkflowContext, { effect = "work", approval = false } = {}) => {
    const { text } = await generateText({
      model: durableModel(ctx, model, { maxAttempts: 1 }),
      tools: durableTools(
        ctx,
        toolsOf(() => site.effects.push(effect)),
        { steps: { work: { approval } } },
      ),
      prompt: "Hello",
      stopWhen: isStepCount(5),
      telemetry: { functionId: site.namespace },
    });
    return text;
  };
}

export const AGENTS: HarmlessPrograms = {
  "a deployment changes a tool between two turns of an agent": {
    rows: ["A replay of [an agent]"],
    outcome: "succeeded: work, new work",
    async run(site) {
      const ask = await anAgent(site);
      return playAcrossDeployment(site, {
        before: (ctx) => ask(ctx).then(() => ctx.waitFor("go")),
        async after(ctx) {
          await ask(ctx, { effect: "new work" });
          await ctx.waitFor("go");
          await ask(ctx, { effect: "new work" });
        },
      });
    },
  },
  "a call is approved by the name of its step after continueAsNew": {
    rows: ["The name of an agent's approval"],
    outcome: "succeeded: work",
    async run(site) {
      const ask = await anAgent(site);
      const id = await start(site, (ctx, input) =>
        input === "renewed" ? ask(ctx, { approval: true }) : ctx.continueAsNew("renewed"),
      );
      await site.client.runs.approve(id, await reach(site, id, "approve work a"));
      return site.endOfRun(id);
    },
  },
  "telemetry hears of each model call of an agent that is not replayed": {
    rows: ["Replays report an agent's calls"],
    outcome: "succeeded: model, work, model",
    async run(site) {
      registerTelemetry({
        onLanguageModelCallEnd({ functionId }: { functionId?: string | undefined }) {
          if (functionId === site.namespace) site.effects.push("model");
        },
      });
      const ask = await anAgent(site);
      return play(site, (ctx) => ask(ctx));
    },
  },
  "an agent waits out a 429 for a request that just fits into a minute's quota": {
    rows: ["A model's 429"],
    outcome: "succeeded: 429, 429",
    async run(site) {
      const message =
        "Rate limit reached on tokens per min (TPM): Limit 30000, Used 10, Requested 29999.";
      const ask = await anAgent(site, (_request, response) => {
        if (site.effects.length === 2) return ["Done."];
        site.effects.push("429");
        response.writeHead(429, { "retry-after": "1" });
        response.end(JSON.stringify({ error: { message, code: "rate_limit_exceeded" } }));
        return [];
      });
      return play(site, (ctx) => ask(ctx));
    },
  },
};
