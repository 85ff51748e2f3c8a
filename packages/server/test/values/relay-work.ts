/** Work that passes its input on through every kind of payload, and notes what it has seen. */
import { durable, task } from "@baton/sdk";

export const seen: unknown[] = [];

export const echo = task({
  name: "pass-on",
  maxAttempts: 1,
  run: (input: unknown, ctx) => {
    // Chunks and results are JSON, which has no bytes.
    const json = Buffer.isBuffer(input) ? input.toString("base64") : input;
    if (JSON.stringify(json).length < 100_000) void ctx.stream("inputs").write(json);
    seen.push(input);
    return json;
  },
});

export const GRAPH = {
  name: "graph",
  steps: {
    first: { task: echo.name, input: "${input}" },
    second: { task: echo.name, input: "${first.output}" },
  },
  output: "${second.output}",
};

export const mirror = durable({
  name: "mirror",
  async run(input: unknown, ctx) {
    const { payload, reply } = await ctx.receive("show");
    await ctx.publish("shown", payload);
    await reply(payload);
    return input;
  },
});

export const asking = durable({
  name: "asking",
  async run(input: unknown, ctx) {
    const to = { workflow: mirror, key: ctx.run.id };
    const reply = await ctx.ask(
      "ask",
      { ...to, start: { input } },
      { name: "show", payload: input },
    );
    return [reply, await ctx.join("join", to)];
  },
});

export const relay = durable({
  name: "relay",
  async run(input: unknown, ctx): Promise<unknown> {
    if (ctx.run.generation === 1) return ctx.continueAsNew(input);
    const stepped = await ctx.step("step", () => input);
    const called = await ctx.call("task", echo, stepped);
    const ofChild = await ctx.call("child", { workflow: GRAPH.name }, called);
    return [ofChild, await ctx.waitFor("more")];
  },
});

export const WORK = { tasks: [echo], workflows: [relay, mirror, asking] };
