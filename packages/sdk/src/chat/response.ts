/** Follows the library's stream of one model call: what the page gets at once, and what is kept. */
import {
  toUIMessageChunk,
  type ModelMessage,
  type TextStreamPart,
  type ToolSet,
  type UIMessageChunk,
} from "ai";

import type { ChatAgent } from "./agent.ts";
import type { SeenCall } from "./plan-calls.ts";

type Delta = Extract<UIMessageChunk, { readonly type: "text-delta" | "reasoning-delta" }>;

export class Response {
  /** The chunks that were written, with the deltas of each text merged. */
  readonly chunks: UIMessageChunk[] = [];
  readonly calls: SeenCall[] = [];
  /** The inputs of the calls, as the provider has sent them. */
  readonly rawInputs: string[] = [];
  readonly #agent: ChatAgent;
  readonly #name: string;
  readonly #earlierIds: () => ReadonlySet<string>;
  /** By type and id. */
  readonly #deltas = new Map<string, Delta>();
  readonly #begun = new Set<string>();

  /** @param earlierIds of the calls in the conversation */
  constructor(agent: ChatAgent, name: string, earlierIds: () => ReadonlySet<string>) {
    [this.#agent, this.#name, this.#earlierIds] = [agent, name, earlierIds];
  }

  /** @returns its chunks for the page */
  take(part: TextStreamPart<ToolSet>): readonly UIMessageChunk[] {
    const chunks = this.#chunksOf(part);
    for (const chunk of chunks) this.#keep(chunk);
    return chunks;
  }

  /** What remains of a response that has not ended: its texts. Its reasoning lacks its signature, and its calls were not made. */
  get partial(): { readonly chunks: UIMessageChunk[]; readonly messages: ModelMessage[] } {
    const texts = this.chunks.flatMap((chunk) =>
      chunk.type === "text-delta" && chunk.delta.trim() !== "" ? chunk.delta : [],
    );
    const chunks = texts.flatMap((delta, index): UIMessageChunk[] => [
      { type: "text-start", id: String(index) },
      { type: "text-delta", id: String(index), delta },
      { type: "text-end", id: String(index) },
    ]);
    const content = texts.map((text) => ({ type: "text" as const, text }));
    return { chunks, messages: texts.length > 0 ? [{ role: "assistant", content }] : [] };
  }

  #chunksOf(part: TextStreamPart<ToolSet>): readonly UIMessageChunk[] {
    const { tools = {}, sendReasoning = true } = this.#agent;
    const convert = (own: TextStreamPart<ToolSet>): UIMessageChunk[] =>
      [toUIMessageChunk(own, { tools, sendReasoning, sendSources: true }) ?? []].flat();
    if (part.type === "tool-approval-request" || part.type === "tool-approval-response") {
      const call = this.calls.findLast((one) => one.part.toolCallId === part.toolCall.toolCallId);
      Object.assign(
        call ?? {},
        part.type === "tool-approval-request" ? { request: part } : { response: part },
      );
      return [];
    }
    if ("providerExecuted" in part && part.providerExecuted) {
      if (part.type === "tool-call")
        this.calls.push({ part, pageId: part.toolCallId, rawInput: this.rawInputs.shift() });
      return part.type === "tool-input-start" || part.type === "tool-output-denied"
        ? []
        : convert(part);
    }
    if (part.type === "tool-input-start") this.#begun.add(part.id);
    if (part.type === "tool-input-start" || part.type === "tool-input-delta")
      return this.#begun.has(part.id) ? convert({ ...part, id: this.#pageIdOf(part.id) }) : [];
    if (part.type !== "tool-call") return LEFT_OUT.has(part.type) ? [] : convert(part);
    const { toolCallId, toolName, dynamic = false } = part;
    const pageId = this.#pageIdOf(toolCallId);
    this.calls.push({ part, pageId, rawInput: this.rawInputs.shift() });
    // If the call's input was not streamed, a start chunk reserves its position among the texts.
    return this.#begun.delete(toolCallId)
      ? []
      : convert({ type: "tool-input-start", id: pageId, toolName, dynamic });
  }

  /** Makes a call's id unique for the page, because some providers restart their numbering in each response. */
  #pageIdOf(id: string): string {
    return this.#earlierIds().has(id) ? `${id} ${this.#name}` : id;
  }

  #keep(chunk: UIMessageChunk): void {
    if (chunk.type === "tool-input-delta") return;
    if (chunk.type === "text-start" || chunk.type === "reasoning-start")
      this.#deltas.delete(chunk.type.replace("start", "delta") + chunk.id);
    if (chunk.type !== "text-delta" && chunk.type !== "reasoning-delta")
      return void this.chunks.push(chunk);
    const earlier = this.#deltas.get(chunk.type + chunk.id);
    if (earlier !== undefined)
      return void Object.assign(earlier, chunk, { delta: earlier.delta + chunk.delta });
    const own = { ...chunk };
    this.#deltas.set(chunk.type + chunk.id, own);
    this.chunks.push(own);
  }
}

/** Parts that are not forwarded to the page, because the turn writes its own chunks for them. */
const LEFT_OUT: ReadonlySet<string> = new Set([
  ...["start", "start-step", "finish-step", "finish", "abort", "error"],
  ...["tool-error", "tool-output-denied"],
]);
