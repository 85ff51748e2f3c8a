/** Over generated responses and pairs of versions: no deployment runs a call of a finished turn, or hides one from the model. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { it } from "node:test";

import { generateText, isStepCount, tool, type ModelMessage, type ToolSet } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { z } from "zod";

import { anAgent } from "../../test/agent-fixture.ts";
import { testFunction } from "../functions/testing/test-function.ts";
import type { WorkflowContext } from "../functions/workflow-context.ts";
import { durable } from "../workflows/durable.ts";
import { durableApproval } from "./durable-approval.ts";
import { durableModel } from "./durable-model.ts";
import { durableTools } from "./durable-tools.ts";
import type { ModelResponse } from "./model-interface.ts";

const CASES = Number(
  process.env["BATON_TEST_CASES"] || (process.env["BATON_TEST_SIZE"] === "full" ? 600 : 50),
);
const CHOICES = {
  repair: ["none", "none", "mail", "post"],
  schema: ["strict", "loose"],
  post: ["absent", "inactive", "active"],
  approval: ["none", "none", "step", "user-approval", "denied"],
  rounds: ["1", "2", "9", "9"],
} as const;
type Version = Record<string, string>;

const aCall = (toolName: string, toolCallId: string, n: unknown) =>
  ({ type: "tool-call", toolName, toolCallId, input: JSON.stringify({ n }) }) as const;

/** @param rounds by question */
const modelOf = (rounds: Record<string, ModelResponse["content"][]>) =>
  new MockLanguageModelV4({
    async doGenerate({ prompt }) {
      const start = prompt.findLastIndex(({ role }) => role === "user");
      const own = rounds[Object(prompt[start]?.content[0]).text]?.[(prompt.length - 1 - start) / 2];
      return {
        content: own ?? [{ type: "text", text: "ok" }],
        warnings: [],
        finishReason: { unified: "stop", raw: "stop" },
        usage: Object({ inputTokens: {}, outputTokens: {} }),
      };
    },
  });

async function converse(
  ctx: WorkflowContext,
  model: MockLanguageModelV4,
  sent: number[],
  { repair = "", schema, post, approval, rounds }: Version,
) {
  const inputSchema = z.object({ n: schema === "loose" ? z.coerce.number() : z.number() });
  const mail = tool({ inputSchema, execute: ({ n }) => (sent.push(n), `sent ${n}.`) });
  const own: ToolSet = { mail, tip: mail, ...(post !== "absent" && { post: mail }) };
  const tools = durableTools(ctx, own, { steps: { mail: { approval: approval === "step" } } });
  const rule = approval === "denied" || approval === "user-approval" ? approval : "approved";
  for (const messages: ModelMessage[] = []; ;) {
    messages.push({ role: "user", content: await ctx.waitFor<string>("say") });
    const { responseMessages } = await generateText({
      ...{
        model: durableModel(ctx, model),
        tools,
        messages,
        stopWhen: isStepCount(Number(rounds)),
      },
      activeTools: post === "active" ? ["mail", "tip", "post"] : ["mail", "tip"],
      toolApproval: durableApproval(ctx, { mail: rule }),
      repairToolCall: async ({ toolCall }) =>
        repair === "none" ? null : { ...toolCall, toolName: repair },
    });
    messages.push(...responseMessages);
  }
}

it(
  "no deployment runs or hides a call of a finished turn",
  { timeout: 60_000 + CASES * 1_000 },
  async () => {
    const faults: string[] = [];
    for (let number = 0; number < CASES; number += 1) {
      let [drawn, n] = [0, 0];
      const draw = (count: number) =>
        createHash("sha256")
          .update(`${process.env["BATON_TEST_SEED"] ?? 1} ${number} ${(drawn += 1)}`)
          .digest()
          .readUInt32BE() % count;
      const pick = (all: readonly string[]) => all[draw(all.length)] ?? "";
      const aVersion = (old: Version = {}): Version =>
        Object.fromEntries(
          Object.entries(CHOICES).map(([name, all]) => [
            name,
            (draw(2) === 0 ? old[name] : undefined) ?? pick(all),
          ]),
        );
      const [idsRepeat, before] = [draw(2) === 0, aVersion()];
      const after = draw(6) === 0 ? before : aVersion(before);
      const first = Array.from({ length: 1 + draw(3) }, () =>
        Array.from({ length: 1 + draw(2) }, (_, index) => {
          n += 1;
          return aCall(
            pick(["mail", "mail", "Mail", "post"]),
            `call_${idsRepeat ? index : n}`,
            draw(4) === 0 ? String(n) : n,
          );
        }),
      );
      const model = modelOf({ first, again: [[aCall("tip", "call_0", 99)]] });
      const sent: number[] = [];
      const code = (version: Version) =>
        durable({
          name: "chat",
          run: (_: null, ctx: WorkflowContext) => converse(ctx, model, sent, version),
        });
      const run = await testFunction(code(before), null);
      await run.signal("say", "first");
      const open = () =>
        run.steps.find(({ name, state }) => state === "waiting" && name.startsWith("a"))?.name;
      for (let name = open(); name !== undefined; name = open())
        await (draw(3) === 0 ? run.reject(name) : run.approve(name));
      const earlier = sent.splice(0);

      await run.deploy(code(after));
      await run.signal("say", "again");

      const prompt = JSON.stringify(model.doGenerateCalls.at(-1)?.prompt);
      const hidden = earlier.filter((one) => !prompt.includes(`sent ${one}.`));
      const isRight =
        run.state === "paused"
          ? sent.length === 0 && after !== before
          : String(sent) === "99" && hidden.length === 0;
      const steps = run.steps.map(({ name }) => name).join();
      const calls = first.map((round) =>
        round.map((one) => `${one.toolName} ${one.toolCallId} ${one.input}`).join(),
      );
      if (!isRight)
        faults.push(
          JSON.stringify({
            number,
            before,
            after,
            calls,
            earlier,
            sent,
            hidden,
            state: run.state,
            steps,
          }),
        );
    }

    assert.equal(
      faults.length,
      0,
      `${faults.length} cases, such as:\n${faults.slice(0, 8).join("\n")}`,
    );
  },
);

it("the model is told that a failed tool with a declared effect is in doubt", async () => {
  const model = modelOf({ go: [[aCall("pay", "a", 1), aCall("look", "b", 2)]] });
  const pay = tool({
    inputSchema: z.object({}),
    execute: (): Promise<string> => Promise.reject(new Error("504")),
  });
  const steps = {
    pay: { idempotent: true, maxAttempts: 1 },
    look: { readOnly: true, maxAttempts: 1 },
  };
  const agent = anAgent(async (ctx) => {
    const tools = durableTools(ctx, { pay, look: pay }, { steps });
    await generateText({
      model: durableModel(ctx, model),
      tools,
      prompt: "go",
      stopWhen: isStepCount(2),
    });
  });

  await testFunction(agent, null);

  const results = [model.doGenerateCalls[1]?.prompt.at(-1)?.content].flat();
  assert.deepEqual(
    results.map((one) => JSON.stringify(one).includes("may have taken effect")),
    [true, false],
  );
});
