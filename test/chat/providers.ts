/** Servers on loopback for the real packages of Anthropic and OpenAI. They enforce the rules that those providers document. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { json } from "node:stream/consumers";

import { createAnthropic } from "@ai-sdk/anthropic";
import { createOpenAI } from "@ai-sdk/openai";
import type { LanguageModel } from "ai";
import { z } from "zod";

export const PROVIDERS = ["anthropic", "openai"] as const;
export type ProviderName = (typeof PROVIDERS)[number];

/** A request's messages, whichever provider has got them. */
export type Item =
  | { kind: "user" | "text"; text: string }
  | { kind: "call"; id: string; name: string; input: Record<string, unknown> }
  | { kind: "result"; id: string; text: string };

export interface Asked {
  readonly body: Record<string, unknown>;
  readonly items: readonly Item[];
  /** The JSON schemas of the tools. */
  readonly tools: Readonly<Record<string, string>>;
}

export interface Said {
  readonly status?: number;
  readonly headers?: Record<string, string>;
  readonly text?: string;
  readonly calls?: readonly { id: string; name: string; input: object }[];
  /** After the text, the connection closes, or stays open without a word. */
  readonly breaks?: "close" | "hang" | undefined;
}

type Event = { type: string } & Record<string, unknown>;

const Blocks = z.array(z.record(z.string(), z.any()));
const digest = (value: unknown) => createHash("sha256").update(JSON.stringify(value)).digest("hex");
const words = (text = "") => text.match(/\S+ ?/g) ?? [];

export class Provider implements Disposable {
  readonly requests: Asked[] = [];
  /** Requests that break a rule, other than those for signatures. */
  readonly faults: string[] = [];
  script: (asked: Asked) => Said = () => ({ text: "Hello." });
  readonly #server = createServer((request, response) => {
    json(request).then(
      (body) =>
        this.#answer(request.url ?? "", z.record(z.string(), z.any()).parse(body), response),
      () => response.destroy(),
    );
  });

  static async start(): Promise<Provider> {
    const provider = new Provider();
    await once(provider.#server.listen(0, "127.0.0.1"), "listening");
    return provider;
  }

  get url(): string {
    return `http://127.0.0.1:${z.object({ port: z.number() }).parse(this.#server.address()).port}`;
  }

  model(name: ProviderName): LanguageModel {
    const options = { apiKey: "none", baseURL: this.url };
    return name === "openai"
      ? createOpenAI(options)("gpt-5")
      : createAnthropic(options)("claude-sonnet-5-5");
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }

  #answer(path: string, body: Record<string, unknown>, response: ServerResponse): void {
    const isAnthropic = path.endsWith("/messages");
    const refuse = (status: number, message: string, headers = {}) =>
      void response
        .writeHead(status, { "content-type": "application/json", ...headers })
        .end(JSON.stringify({ type: "error", error: { type: "error", message } }));
    if (isAnthropic && hasStaleThinking(body))
      return refuse(400, "The thinking block is bound to a different conversation.");
    const tools = Blocks.parse(body["tools"] ?? []).map((tool) => [
      tool["name"],
      JSON.stringify(tool["input_schema"] ?? tool["parameters"]),
    ]);
    const asked = {
      body,
      items: (isAnthropic ? anthropicItems : openAiItems)(body),
      tools: Object.fromEntries(tools),
    };
    const unanswered = unansweredCall(asked.items);
    if (unanswered !== undefined) {
      this.faults.push(`no result for the call ${unanswered}`);
      return refuse(400, "Each tool call needs a result.");
    }
    this.requests.push(asked);
    const said = this.script(asked);
    if (said.status !== undefined)
      return refuse(said.status, `status ${said.status}`, said.headers);
    response.writeHead(200, { "content-type": "text/event-stream" });
    for (const event of (isAnthropic ? anthropicEvents : openAiEvents)(said, body))
      response.write(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`);
    if (said.breaks !== "hang") response.end();
  }
}

function unansweredCall(items: readonly Item[]): string | undefined {
  const open = new Set<string>();
  for (const item of items) {
    if (item.kind === "user" && open.size > 0) break;
    if (item.kind === "call") open.add(item.id);
    if (item.kind === "result" && !open.delete(item.id)) return `${item.id}, which was not made`;
  }
  return [...open][0];
}

function signatureOf(body: Record<string, unknown>, end?: number): string {
  return digest([body["system"], body["tools"], Blocks.parse(body["messages"]).slice(0, end)]);
}

function hasStaleThinking(body: Record<string, unknown>): boolean {
  if (JSON.stringify(body["thinking"] ?? {}).includes("drop_block")) return false;
  return Blocks.parse(body["messages"]).some(({ content }, index) =>
    Blocks.parse(content).some(
      (block) => block["type"] === "thinking" && block["signature"] !== signatureOf(body, index),
    ),
  );
}

function anthropicItems(body: Record<string, unknown>): Item[] {
  return Blocks.parse(body["messages"]).flatMap(({ role, content }) =>
    Blocks.parse(content).flatMap(
      ({ type, text, id, name, input, tool_use_id, content: result }): Item[] => {
        if (type === "text") return [{ kind: role === "user" ? "user" : "text", text }];
        if (type === "tool_use") return [{ kind: "call", id, name, input }];
        return type === "tool_result"
          ? [{ kind: "result", id: tool_use_id, text: String(result) }]
          : [];
      },
    ),
  );
}

function openAiItems(body: Record<string, unknown>): Item[] {
  return Blocks.parse(body["input"]).flatMap(
    ({ type, role, content, call_id: id, name, ...rest }): Item[] => {
      if (type === "function_call")
        return [{ kind: "call", id, name, input: JSON.parse(rest["arguments"]) }];
      if (type === "function_call_output") return [{ kind: "result", id, text: rest["output"] }];
      if (role !== "user" && role !== "assistant") return [];
      const parts = typeof content === "string" ? [{ text: content }] : Blocks.parse(content);
      return parts.flatMap(({ text }) =>
        text === undefined ? [] : { kind: role === "user" ? "user" : "text", text },
      );
    },
  );
}

function* anthropicEvents(
  { text, calls = [], breaks }: Said,
  body: Record<string, unknown>,
): Generator<Event> {
  let index = -1;
  const block = (content_block: object, deltas: readonly object[]): Event[] => [
    { type: "content_block_start", index: (index += 1), content_block },
    ...deltas.map((delta) => ({ type: "content_block_delta", index, delta })),
    { type: "content_block_stop", index },
  ];
  yield {
    type: "message_start",
    message: { id: "msg", model: body["model"], usage: { input_tokens: 11 } },
  };
  yield* block({ type: "thinking", thinking: "" }, [
    { type: "thinking_delta", thinking: "Let me see." },
    { type: "signature_delta", signature: signatureOf(body) },
  ]);
  const deltas = words(text).map((word) => ({ type: "text_delta", text: word }));
  if (text !== undefined)
    yield* block({ type: "text", text: "" }, deltas).slice(0, breaks ? -1 : undefined);
  if (breaks !== undefined) return;
  for (const { id, name, input } of calls)
    yield* block({ type: "tool_use", id, name, input: {} }, [
      { type: "input_json_delta", partial_json: JSON.stringify(input) },
    ]);
  const stop_reason = calls.length > 0 ? "tool_use" : "end_turn";
  yield { type: "message_delta", delta: { stop_reason }, usage: { output_tokens: 7 } };
  yield { type: "message_stop" };
}

function* openAiEvents(
  { text, calls = [], breaks }: Said,
  body: Record<string, unknown>,
): Generator<Event> {
  const place = digest(body["input"]).slice(0, 8);
  let output_index = -1;
  const item = (
    fields: { type: string } & Record<string, unknown>,
    type = "",
    deltas: readonly string[] = [],
  ): Event[] => {
    const id = `${fields.type}_${place}_${(output_index += 1)}`;
    return [
      { type: "response.output_item.added", output_index, item: { ...fields, id } },
      ...deltas.map((delta) => ({ type, item_id: id, output_index, delta })),
      {
        type: "response.output_item.done",
        output_index,
        item: { ...fields, id, status: "completed" },
      },
    ];
  };
  yield { type: "response.created", response: { id: "resp", created_at: 1, model: body["model"] } };
  yield* item({ type: "reasoning", encrypted_content: `secret ${place}` });
  if (text !== undefined)
    yield* item({ type: "message" }, "response.output_text.delta", words(text)).slice(
      0,
      breaks ? -1 : undefined,
    );
  if (breaks !== undefined) return;
  for (const { id: call_id, name, input } of calls) {
    const written = JSON.stringify(input);
    yield* item(
      { type: "function_call", call_id, name, arguments: written },
      "response.function_call_arguments.delta",
      [written],
    );
  }
  yield { type: "response.completed", response: { usage: { input_tokens: 11, output_tokens: 7 } } };
}
