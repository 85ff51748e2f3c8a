/** Whether the library's promises, streams and error handling fit the runtime. The plain library is the reference. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { generateText } from "ai";

import { aModel, anAgent, ASK, calling, toolsOf } from "../../test/agent-fixture.ts";
import { isFinal } from "../functions/core/fold-record.ts";
import type { ActivationEnd } from "../functions/execution.ts";
import { codeOf, newExecution } from "../functions/function-task.ts";
import { MemoryHistory } from "../functions/testing/memory-history.ts";
import { testFunction } from "../functions/testing/test-function.ts";
import { WORKFLOW, type Workflow } from "../workflows/typed-workflow.ts";
import { durableModel } from "./durable-model.ts";
import { durableTools, toolStep } from "./durable-tools.ts";

const quiet = (): void => undefined;
const log = { debug: quiet, info: quiet, warn: quiet, error: quiet };
const KILL = new Error("killed");

/** Each worker dies when it has committed one result, and loses all others. None gives the function time to go on by itself. */
async function runWithKills(agent: Workflow, server: MemoryHistory): Promise<ActivationEnd> {
  const code = codeOf(agent[WORKFLOW].function?.task);
  assert(code !== undefined);
  const execution = await newExecution(
    code,
    {
      ...{ runId: "run", worker: {}, resultBytesMax: 1_000_000 },
      ...{ log, logger: log, lingerMs: 0, signal: new AbortController().signal },
      isDraining: () => false,
      checkpoint: async (revision, records) => {
        const at = records.findIndex(({ record }) => isFinal(record));
        if (at < 0) return server.checkpoint(revision, records);
        await server.checkpoint(revision, records.slice(0, at + 1));
        throw KILL;
      },
    },
    { id: "run", generation: 1, input: null },
    { isOriginal: false },
  );
  return execution.activate().catch((error: unknown) => {
    if (error !== KILL) throw error;
    return runWithKills(agent, server);
  });
}

for (const [way, ask] of Object.entries(ASK)) {
  describe(`${way} in a durable function`, () => {
    it("has the plain transcript and repeats no recorded call, with a kill at every record", async (t) => {
      const odd = ["a~2", "(b", "c.compensate", "\n\u0000", "d".repeat(300)];
      // In a stream, the provider replaces an id that one response repeats with a random one.
      const again = ["a", way.includes("stream") ? "b" : "a"];
      const { model, requests } = await aModel(t, calling(["a", "b"], again, odd));
      const work = (n: number): unknown => {
        if (n === 1) throw new RangeError("too far");
        return n === 0 ? "text" : { at: new Date(n), bytes: Uint8Array.of(n) };
      };
      const plain = await ask(model, toolsOf(work));
      const plainRequests = requests.splice(0);
      const server = new MemoryHistory(0, () => assert.fail());
      const keys = new Set<string>();
      const repeated: string[] = [];
      const tools = toolsOf((n) => {
        const key = toolStep().idempotencyKey;
        keys.add(key);
        if (isFinal(server.history.steps.get(key.replace(/^run:\d+:/, "")))) repeated.push(key);
        return work(n);
      });
      // With a wait beside it, the run is suspended if the library needs a timer or I/O.
      const agent = anAgent((ctx) =>
        Promise.race([
          ask(
            durableModel(ctx, model),
            durableTools(ctx, tools, { steps: { work: { readOnly: true } } }),
          ),
          ctx.sleep("z", "1d"),
        ]),
      );

      const end = await runWithKills(agent, server);

      assert(end.kind === "returned", JSON.stringify(end));
      assert.deepEqual(end.value, plain);
      assert.deepEqual(requests, plainRequests);
      assert.deepEqual([keys.size, repeated], [9, []]);
    });

    it("does not swallow a stop that comes during a tool call", async (t) => {
      const { model, requests } = await aModel(t, calling(["a"]));
      const effect = t.mock.fn();
      const agent = anAgent(async (ctx) => {
        const tools = durableTools(ctx, toolsOf(effect), { steps: { work: { approval: true } } });
        await ask(durableModel(ctx, model), tools);
        await ctx.step("afterwards", effect);
      });
      const run = await testFunction(agent, null);

      await run.cancel();

      assert.deepEqual([run.state, requests.length, effect.mock.callCount()], ["cancelled", 1, 0]);
      assert.deepEqual(run.unresolved, []);
    });

    it("rejects if a later model call fails, and only the step retries", async (t) => {
      const { model, requests } = await aModel(t, (request, response) => {
        if (request.messages.length === 1) return calling(["a"])(request, response);
        response.writeHead(503).end();
        return [];
      });
      const agent = anAgent((ctx) =>
        ask(durableModel(ctx, model), durableTools(ctx, toolsOf(String))),
      );

      const run = await testFunction(agent, null);

      assert.deepEqual([run.state, requests.length], ["failed", 1 + 10]);
      assert.match(run.error?.message ?? "", /Service Unavailable/);
    });
  });
}

describe("parallel agents", () => {
  for (const order of ["abc", "acb", "bac", "bca", "cab", "cba"]) {
    it(`keep their answers if they end as ${order}, also after a deployment reorders them`, async (t) => {
      const ended = new Map(order.split("").map((name) => [name, Promise.withResolvers<void>()]));
      const { model, requests } = await aModel(t, async function* ({ messages }) {
        const name = String(messages[0]?.content);
        await ended.get(order.charAt(order.indexOf(name) - 1))?.promise;
        yield name.toUpperCase();
      });
      const agent = (prompts: readonly string[]) =>
        anAgent(async (ctx) => {
          const shared = durableModel(ctx, model);
          const answers = await Promise.all(
            prompts.map(async (prompt) => {
              const { text } = await generateText({ model: shared, prompt });
              ended.get(prompt)?.resolve();
              return text;
            }),
          );
          await ctx.waitFor("go");
          return answers;
        });
      const run = await testFunction(agent(["a", "b", "c"]), null);

      await run.deploy(agent(["c", "a", "b"]));
      await run.signal("go");

      assert.deepEqual([await run.result(), requests.length], [["C", "A", "B"], 3]);
    });
  }
});

it("a prompt can have the current time, and that of a named model can change freely", async (t) => {
  const { model, requests } = await aModel(t, calling());
  const agent = (now: Date) =>
    anAgent(async (ctx) => {
      const local = ["en-US", "de-DE"].map((locale) => now.toLocaleString(locale));
      const prompt = [now.toISOString(), now.toString(), now.toUTCString(), ...local].join(" or ");
      await generateText({ model: durableModel(ctx, model), prompt });
      await generateText({
        model: durableModel(ctx, model, { name: "ask" }),
        prompt: `${now.getTime()}`,
      });
      return ctx.waitFor("go");
    });
  const run = await testFunction(agent(new Date(0)), null);

  await run.deploy(agent(new Date("2030-10-20T17:18:19.123Z")));
  await run.signal("go");

  assert.deepEqual([run.state, requests.length], ["succeeded", 2]);
});

it("an agent's history grows linearly with its turns", async (t) => {
  const bytesOf = async (length: number): Promise<number> => {
    const { model } = await aModel(t, calling(...Array.from({ length }, () => ["a"])));
    const tools = toolsOf(() => "x".repeat(2_000));
    const agent = anAgent((ctx) =>
      ASK.generateText(durableModel(ctx, model), durableTools(ctx, tools)),
    );
    const run = await testFunction(agent, null);
    await run.result();
    return JSON.stringify(run.steps).length;
  };

  assert((await bytesOf(10)) <= 10 * (await bytesOf(1)));
});
