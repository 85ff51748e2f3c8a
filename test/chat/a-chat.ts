/** One conversation in memory, with a page and a scripted model. */
import type { TestContext } from "node:test";

import { durableChat, type ChatAgent, type ChatOptions } from "@baton/sdk/ai";
import { tool } from "ai";
import { z } from "zod";

import { MemoryChat } from "./memory-chat.ts";
import { openPage } from "./page.ts";
import { Provider, type Said } from "./providers.ts";

export type Options = ChatAgent & Partial<ChatOptions<unknown>>;

export const call = (name: string, input = {}): Said => ({
  calls: [{ id: "call_0", name, input }],
});
export const aTool = (
  execute: (input: unknown, options: { abortSignal?: AbortSignal }) => unknown,
  inputSchema = z.object({}),
) => tool({ inputSchema, execute: (input, options) => execute(input, options) });

/** The model says these things in turn, and then "Done." */
export async function aChat(t: TestContext, said: Said[], options: Options = {}) {
  const provider = await Provider.start();
  t.after(() => provider[Symbol.dispose]());
  provider.script = () => said.shift() ?? { text: "Done." };
  const version = (own: Options) =>
    durableChat({ name: "chat", model: provider.model("anthropic"), ...own });
  const site = new MemoryChat(version(options), { key: "7", context: { user: "ada" } });
  const open = (init?: Parameters<typeof openPage>[1]) =>
    openPage({ url: "http://baton.test", token: "run_0", fetch: site.fetch }, init);
  const prompt = () =>
    provider.requests.at(-1)?.items.map((item) => ("text" in item ? item.text : item.name));
  return { ...(await open()), provider, site, version, open, prompt };
}
