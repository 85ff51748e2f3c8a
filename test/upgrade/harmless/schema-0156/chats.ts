import type * as Ai from "@baton/sdk/ai";
import type * as Browser from "@baton/sdk/browser";
import type * as Chat from "@baton/sdk/chat";
import type { ToolSet } from "ai";

import type { Script } from "../../../../examples/agent/scripted-model.ts";
import { aModel, calling, toolsOf } from "../../../../packages/sdk/test/agent-fixture.ts";
import { openPage } from "../../../chat/page.ts";
import { start } from "../functions.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

async function aChat(site: Site, script: Script, tools: ToolSet = {}) {
  const { durableChat } = await site.import<typeof Ai>("@baton/sdk/ai");
  const { chatToken, connectChat } = await site.import<typeof Chat>("@baton/sdk/chat");
  const { model, requests } = await aModel(site.t, script);
  await site.work({ workflows: [durableChat({ name: "chat", model, tools })] });
  const { token } = await chatToken(site.client, "chat", "visitor");
  const { page } = await openPage({ url: site.server.origin, token }, {}, connectChat);
  const lastPrompt = (role: string) =>
    requests
      .at(-1)
      ?.messages.filter((one) => one.role === role)
      .map(({ content }) => content);
  return { page, lastPrompt };
}

export const CHATS: HarmlessPrograms = {
  "a page keeps only its latest turn, and the model remembers the earlier ones": {
    rows: ["A chat ignores what its page removes"],
    outcome: ["one", "two", "three"],
    async run(site) {
      const { page, lastPrompt } = await aChat(site, () => ["Yes."]);
      for (const text of ["one", "two", "three"]) {
        await page.sendMessage({ text });
        page.messages = page.messages.slice(-2);
      }
      return lastPrompt("user");
    },
  },
  "a lookup tool throws, and the model gets its error and answers": {
    rows: ["A tool's error hides"],
    outcome: { shown: ["Where is it?", "One moment. [output-error] All done."], isTold: true },
    async run(site) {
      const tools = toolsOf(() => Promise.reject(new Error("No such order.")));
      const { page, lastPrompt } = await aChat(site, calling(["a"]), tools);
      await page.sendMessage({ text: "Where is it?" });
      return {
        shown: page.shown,
        isTold: JSON.stringify(lastPrompt("tool")).includes("No such order."),
      };
    },
  },
  "a page sends a run two tables of 50,000 rows": {
    rows: ["A run token's message", "A worker parses all messages"],
    outcome: 100_000,
    async run(site) {
      const { connectRun } = await site.import<typeof Browser>("@baton/sdk/browser");
      const id = await start(
        site,
        async (ctx) => [await ctx.waitFor("rows"), await ctx.waitFor("rows")].flat().length,
      );
      const { token } = await site.client.tokens.create(id, {
        messages: ["rows"],
        messageBytesMax: 2_000_000,
      });
      const page = connectRun({ url: site.server.origin, token });
      const payload = Array.from({ length: 50_000 }, (_, row) => ({ row, city: "Lisbon" }));
      await page.send({ name: "rows", payload });
      await page.send({ name: "rows", payload });
      return site.client.runs.handle(id).result();
    },
  },
};
