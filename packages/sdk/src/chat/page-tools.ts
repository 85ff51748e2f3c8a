/** Lets one page run each call of a tool without `execute`: the first that claims it from the chat. */
import type { UIMessageChunk } from "ai";

import { memberAt } from "../base/member-at.ts";
import { refuse } from "../base/errors.ts";
import { newId } from "../web/request-text.ts";
import { runsInPage } from "./page-messages.ts";
import { withoutCallback, type Answers, type ChatReply, type ClaimReply } from "./protocol.ts";

type Call = Extract<UIMessageChunk, { readonly type: "tool-input-available" }>;

export class PageTools {
  readonly #ask: (answers: Answers) => Promise<ChatReply>;
  /**
   * The id under which this page claims calls. It changes only after a hand-over, so if a response is aborted earlier, the next one keeps
   * the claim.
   */
  #claimant: string | undefined;

  constructor(ask: (answers: Answers) => Promise<ChatReply>) {
    this.#ask = ask;
  }

  async claim(turn: string, calls: readonly string[]): Promise<ClaimReply> {
    const by = (this.#claimant ??= newId());
    const { claim } = await this.#ask({ turn, claim: { by, calls } });
    // Without an answer, another page may run the same calls.
    if (claim === undefined)
      refuse(`The chat has refused the claim of ${calls.length} tool calls.`);
    return by === this.#claimant ? claim : this.claim(turn, calls);
  }

  /** Holds calls back until their turn waits. `useChat` sends no output while it reads a response, so a reload would lose it. */
  async *guard(
    turn: string,
    chunks: AsyncIterable<UIMessageChunk>,
    signal: AbortSignal,
  ): AsyncGenerator<UIMessageChunk, undefined> {
    const held = new Map<string, Call>();
    for await (const chunk of chunks) {
      if (chunk.type === "tool-input-available" && runsInPage(chunk)) {
        held.set(chunk.toolCallId, chunk);
        yield* withoutCallback(chunk);
        continue;
      }
      if (held.size > 0 && memberAt(chunk, "messageMetadata", "state") === "waiting")
        yield* this.#handOver(turn, held, signal);
      if (chunk.type === "tool-output-available" || chunk.type === "tool-output-error")
        held.delete(chunk.toolCallId);
      yield chunk;
    }
  }

  async *#handOver(
    turn: string,
    held: ReadonlyMap<string, Call>,
    signal: AbortSignal,
  ): AsyncGenerator<UIMessageChunk, undefined> {
    if (signal.aborted) return;
    const { granted, received, chunks } = await this.claim(turn, [...held.keys()]);
    if (signal.aborted) return;
    this.#claimant = undefined;
    // Only this flag makes `useChat` show a call as open, so that a person can answer it, without calling `onToolCall`.
    for (const [id, call] of held)
      yield granted.includes(id) ? call : { ...call, providerExecuted: true };
    yield* chunks;
    if (received.length > 0) yield { type: "message-metadata", messageMetadata: { received } };
  }
}
