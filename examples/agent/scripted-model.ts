/** A model on loopback that speaks OpenAI's Chat Completions API, and says what a script tells it to. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { json } from "node:stream/consumers";

import { z } from "zod";

const ChatRequest = z.looseObject({
  stream: z.boolean().optional(),
  messages: z.array(z.looseObject({ role: z.string(), content: z.unknown() })),
});
export type ChatRequest = z.infer<typeof ChatRequest>;

/** Text, or a tool call. */
export type Delta = string | { readonly id: string; readonly tool: string; readonly input: object };
/** To fail, a script ends `response` itself. */
export type Script = (
  request: ChatRequest,
  response: ServerResponse,
) => Iterable<Delta> | AsyncIterable<Delta>;

export interface ScriptedModel extends Disposable {
  readonly url: string;
}

export async function startScriptedModel(script: Script): Promise<ScriptedModel> {
  const server = createServer((request, response) => {
    answer(script, request, response).catch(() => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = z.object({ port: z.number() }).parse(server.address());
  return {
    url: `http://127.0.0.1:${port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

async function answer(
  script: Script,
  incoming: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const request = ChatRequest.parse(await json(incoming));
  const send = (choice: object): void => {
    if (request.stream) response.write(`data: ${JSON.stringify({ choices: [choice] })}\n\n`);
  };
  response.setHeader("content-type", request.stream ? "text/event-stream" : "application/json");
  const calls: object[] = [];
  let content = "";
  for await (const delta of script(request, response)) {
    if (response.destroyed) return;
    if (typeof delta === "string") {
      content += delta;
      send({ delta: { content: delta } });
    } else {
      const target = { name: delta.tool, arguments: JSON.stringify(delta.input) };
      calls.push({ index: calls.length, id: delta.id, type: "function", function: target });
      send({ delta: { tool_calls: calls.slice(-1) } });
    }
  }
  if (response.writableEnded || response.destroyed) return;
  const end = { finish_reason: calls.length > 0 ? "tool_calls" : "stop" };
  send({ ...end, delta: {} });
  const choices = [{ ...end, message: { role: "assistant", content, tool_calls: calls } }];
  response.end(request.stream ? "data: [DONE]\n\n" : JSON.stringify({ choices }));
}
