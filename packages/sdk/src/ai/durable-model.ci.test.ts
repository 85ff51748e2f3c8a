import assert from "node:assert/strict";
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { describe, it } from "node:test";
import { inspect } from "node:util";

import { generateText, streamText, type LanguageModel } from "ai";
import { convertArrayToReadableStream, MockLanguageModelV4 } from "ai/test";

import { aModel, anAgent, ASK, calling } from "../../test/agent-fixture.ts";
import { testFunction } from "../functions/testing/test-function.ts";
import type { StepContext } from "../functions/workflow-context.ts";
import { durableModel } from "./durable-model.ts";
import type { ModelPart } from "./model-interface.ts";

const BREAKS: Record<string, (response: ServerResponse) => unknown> = {
  "ends early": (response) => response.end(),
  "loses its connection": (response) => response.destroy(),
  "has an error part": (response) => response.write('data: {"error":{"message":"busy"}}\n\n'),
  "has a part that is no JSON": (response) => response.write("data: {\n\n"),
};

describe("a durable model", () => {
  for (const [what, spoil] of Object.entries(BREAKS)) {
    it(`retries a stream that ${what}`, async (t) => {
      let count = 0;
      const { model } = await aModel(t, function* (_request, response) {
        yield "Half";
        if ((count += 1) === 1) spoil(response);
        else yield " and half";
      });
      const agent = anAgent(async (ctx) => {
        const durable = durableModel(ctx, model, { stream: "answer", name: "ask" });
        return (await generateText({ model: durable, prompt: "?" })).text;
      });

      const run = await testFunction(agent, null);

      assert.deepEqual([await run.result(), count], ["Half and half", 2]);
      assert.deepEqual(
        run.chunks("answer"),
        ["Half", " and half"].map((text) => ({ type: "text-delta", step: "ask", text })),
      );
    });
  }

  for (const [what, headers] of Object.entries({
    seconds: () => ({ "retry-after": "600" }),
    milliseconds: () => ({ "retry-after-ms": "600000" }),
    "a date": () => ({ "retry-after": new Date(Date.now() + 600_000).toUTCString() }),
  })) {
    it(`waits after a 429 with ${what}, and uses no attempt`, async (t) => {
      let count = 0;
      const { model } = await aModel(t, function* (_request, response) {
        if ((count += 1) <= 2) response.writeHead(429, headers()).end();
        else yield "Hi";
      });
      const agent = anAgent((ctx) =>
        ASK.generateText(durableModel(ctx, model, { maxAttempts: 1 })),
      );
      const run = await testFunction(agent, null);

      await run.skipTime("9m");
      assert.deepEqual([run.state, count], ["running", 1]);
      await run.skipTime("12m");
      assert.deepEqual([run.state, count], ["succeeded", 3]);
    });
  }

  it("reports the tokens of a call to the limits of its step", async (t) => {
    const usage = { inputTokens: { total: 70 }, outputTokens: { total: 30 } };
    const finishReason = { unified: "stop", raw: "stop" };
    const response = { content: [{ type: "text", text: "Hi" }], finishReason, usage, warnings: [] };
    const model = new MockLanguageModelV4({ doGenerate: response as never });
    const reported: number[] = [];
    const agent = anAgent((ctx) => {
      const step = ctx.step.bind(ctx);
      t.mock.method(ctx, "step", (name: string, code: (own: StepContext) => unknown) =>
        step(name, (own) => code({ ...own, reportUsage: (units) => void reported.push(units) })),
      );
      return ASK.generateText(durableModel(ctx, model));
    });

    const run = await testFunction(agent, null);

    assert.deepEqual([run.state, reported], ["succeeded", [100]]);
  });

  it("outlasts hours of 429, and warns each hour", async (t) => {
    let isLimited = true;
    const { model } = await aModel(t, function* (_request, response) {
      if (isLimited) response.writeHead(429).end();
      else yield "Hi";
    });
    const warnings = new Set<string>();
    const agent = anAgent((ctx) => {
      const step = ctx.step.bind(ctx);
      t.mock.method(
        ctx,
        "step",
        (name: string, code: (own: StepContext) => unknown, options: object) =>
          step(
            name,
            (own) => {
              const warn = t.mock.method(
                own.log,
                "warn",
                (text: string) => void warnings.add(text),
              );
              return Promise.resolve(code(own)).finally(() => warn.mock.restore());
            },
            options,
          ),
      );
      return ASK.generateText(durableModel(ctx, model, { maxAttempts: 1 }));
    });
    const run = await testFunction(agent, null);

    await run.skipTime("150m");
    assert.equal(run.state, "running");
    assert.deepEqual(
      [...warnings],
      [60, 120].map(
        (count) => `The model still answers 429 after ${count} attempts; check its quota.`,
      ),
    );
    isLimited = false;
    await run.skipTime("2m");
    assert.equal(run.state, "succeeded");
  });

  for (const [code, status] of Object.entries({ bad: 400, key: 401, insufficient_quota: 429 })) {
    it(`fails at once on ${status} with the code ${code}`, async (t) => {
      const { model, requests } = await aModel(t, (_request, response) => {
        response.writeHead(status).end(JSON.stringify({ error: { code, message: "No way." } }));
        return [];
      });

      const run = await testFunction(
        anAgent((ctx) => ASK.streamText(durableModel(ctx, model))),
        null,
      );

      assert.deepEqual([run.state, requests.length], ["failed", 1]);
      assert.match(run.error?.message ?? "", /No way/);
    });
  }

  it("aborts its request when the run is cancelled", async (t) => {
    const [begun, closed] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
    const { model } = await aModel(t, async function* (_request, response) {
      yield "Well";
      begun.resolve();
      closed.resolve(await once(response, "close"));
    });
    const agent = anAgent(async (ctx) => {
      await ctx.waitFor("go");
      // Beside a wait, the history is polled, and with it the stop.
      await Promise.all([ASK.streamText(durableModel(ctx, model)), ctx.sleep("z", "1d")]);
    });
    const run = await testFunction(agent, null);

    await Promise.all([run.signal("go"), begun.promise.then(() => run.cancel()), closed.promise]);

    assert.equal(run.state, "cancelled");
  });

  it("downloads a file as the library does, but not in replays", async (t) => {
    const { model, requests } = await aModel(t, calling());
    const download = t.mock.fn(async () => [{ data: Uint8Array.of(1), mediaType: "image/png" }]);
    const file = { type: "file", mediaType: "image", data: new URL("test:lamp") } as const;
    const messages = [{ role: "user" as const, content: [file] }];
    await generateText({ model, messages, experimental_download: download });
    const agent = anAgent(async (ctx) => {
      const { finalStep } = await generateText({
        model: durableModel(ctx, model, { download }),
        messages,
      });
      // The provider sends neither, and replays must agree on them.
      return [finalStep.response.id, finalStep.response.timestamp];
    });

    await (await testFunction(agent, null)).result();

    assert.deepEqual([download.mock.callCount(), requests[1]], [2, requests[0]]);
  });

  it("keeps reasoning, files, dates and provider metadata", async () => {
    const providerMetadata = { test: { signature: "s", $ai: "date" } };
    const usage = {
      inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
      outputTokens: { total: 2, text: 1, reasoning: 1 },
    };
    const parts: ModelPart[] = [
      { type: "response-metadata", id: "r", timestamp: new Date(5) },
      { type: "reasoning-start", id: "0" },
      { type: "text-start", id: "0", providerMetadata },
      { type: "reasoning-delta", id: "0", delta: "Hm" },
      { type: "text-delta", id: "0", delta: "Hi" },
      { type: "reasoning-delta", id: "0", delta: "", providerMetadata },
      { type: "reasoning-end", id: "0" },
      { type: "text-end", id: "0" },
      { type: "file", mediaType: "image/png", data: { type: "data", data: Uint8Array.of(0, 255) } },
      { type: "finish", finishReason: { unified: "stop", raw: "stop" }, usage, providerMetadata },
    ];
    const mock = new MockLanguageModelV4({
      doStream: async () => ({ stream: convertArrayToReadableStream(parts) }),
    });
    const view = async (model: LanguageModel): Promise<string> => {
      const step = await streamText({ model, prompt: "?" }).finalStep;
      const { id, timestamp } = step.response;
      return inspect([step.content, step.usage, step.providerMetadata, id, timestamp], {
        depth: null,
      });
    };

    const run = await testFunction(
      anAgent((ctx) => view(durableModel(ctx, mock))),
      null,
    );

    assert.equal(await run.result(), await view(mock));
  });
});
