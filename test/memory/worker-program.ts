/** Functions that browsers send messages to. */
import { durable } from "@baton/sdk";
import { durableChat } from "@baton/sdk/ai";
import { MockLanguageModelV3 } from "ai/test";

export default [
  durableChat({ name: "chat", model: new MockLanguageModelV3(), maxAttempts: 1 }),
  durable({
    name: "collect",
    async run(count: number, ctx) {
      const kept: unknown[] = [];
      while (kept.length < count) kept.push((await ctx.receive("say")).payload);
      return kept.length;
    },
  }),
];
