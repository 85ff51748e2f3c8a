/** The finished turns of a chat, as the model sees them. It is the input of the next generation. */
import { createHash } from "node:crypto";
import { deflateSync, inflateSync } from "node:zlib";

import type { ModelMessage, UIMessage, UIMessageChunk } from "ai";

import { parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import { fromTagged, toTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";

export interface ChatInput<Context = unknown> {
  readonly key?: string | undefined;
  readonly context?: Context | undefined;
  /** An earlier history, which only the model sees. */
  readonly messages?: readonly ModelMessage[] | undefined;
}

export interface CarriedInput extends ChatInput {
  /** `Carried` as compressed JSON in base64, since the server copies it into each job. */
  readonly carried?: string | undefined;
  /** Turns that have got their ids, and have not begun. */
  readonly queued?: readonly QueuedTurn[] | undefined;
}

export interface QueuedTurn {
  readonly id: string;
  readonly question: UIMessage;
  readonly isStopped: boolean;
}

interface Carried extends Notes {
  readonly turns: readonly PastTurn[];
  readonly turnCount: number;
}

/** What the model calls of a conversation leave for later ones. */
export interface Notes {
  /** The hash of the latest instructions. */
  readonly instructions?: string | undefined;
  /** The provider has refused signed reasoning from before a change of the prompt. */
  readonly dropsReasoning?: boolean | undefined;
  /** By link: the media type and the base64 of a download. */
  readonly files?: Readonly<Record<string, readonly [type: string, data: string]>> | undefined;
}

/** Its contents are JSON texts, which only a model call has to parse. */
export interface PastTurn {
  /** Absent: only the model sees it. */
  readonly id?: string | undefined;
  readonly questionId?: string | undefined;
  readonly questionHash?: string | undefined;
  /** The question and all that has followed. */
  readonly messages: string;
  /** The beginning of the turn up to its last call with an effect: the number of its messages, and its chunks. */
  readonly effects?: { readonly count: number; readonly chunks: string } | undefined;
}

/** Where a turn begins. */
export interface TurnStart {
  readonly replaces: string | undefined;
  readonly messages: ModelMessage[];
  readonly chunks: UIMessageChunk[];
}

/** A conversation that takes more when parsed stays text between model calls. */
const CACHED_BYTES_MAX = 4 * 1024 * 1024;

export class Conversation {
  notes: Notes;
  turnCount: number;
  readonly #turns: PastTurn[];
  readonly #parsed = new WeakMap<PastTurn, readonly ModelMessage[]>();
  readonly #parsedBytes = new WeakMap<PastTurn, number>();

  constructor({ carried, messages = [] }: CarriedInput) {
    const json = carried === undefined ? "{}" : String(inflateSync(Buffer.from(carried, "base64")));
    const { turns, turnCount = 0, ...notes }: Partial<Carried> = trusted(JSON.parse(json));
    [this.notes, this.turnCount] = [notes, turnCount];
    this.#turns = [...(turns ?? (messages.length > 0 ? [{ messages: pack(messages) }] : []))];
  }

  get carried(): string {
    const carried: Carried = { ...this.notes, turns: this.#turns, turnCount: this.turnCount };
    return deflateSync(JSON.stringify(carried), { level: 1 }).toString("base64");
  }

  get messages(): ModelMessage[] {
    const isCached = this.parsedBytes <= CACHED_BYTES_MAX;
    return this.#turns.flatMap((turn) => this.#messagesOf(turn, isCached));
  }

  /** What `messages` would take beside its characters. */
  get parsedBytes(): number {
    return this.#turns.reduce((sum, turn) => {
      const bytes = this.#parsedBytes.get(turn) ?? parsedBytesOf(turn.messages);
      this.#parsedBytes.set(turn, bytes);
      return sum + bytes;
    }, 0);
  }

  /** @param questionId only what a turn with this question would leave */
  characters(questionId?: string): number {
    const end = this.#turns.findIndex(
      (turn) => questionId !== undefined && turn.questionId === questionId,
    );
    const turns = end < 0 ? this.#turns : this.#turns.slice(0, end);
    const files = Object.values(this.notes.files ?? {});
    return (
      turns.reduce(
        (sum, { messages, effects }) => sum + messages.length + (effects?.chunks.length ?? 0),
        0,
      ) + files.reduce((sum, [, data]) => sum + data.length, 0)
    );
  }

  /**
   * A known question is a regenerate, or with other parts an edit. Both discard the turns from there on, except their calls with
   * effects: a model that forgot those would repeat them.
   */
  begin(question: UIMessage): TurnStart {
    const index = this.#turns.findIndex(({ questionId }) => questionId === question.id);
    const [first, ...later] = index < 0 ? [] : this.#turns.splice(index);
    const again = first?.questionHash === hashOf(question.parts) ? first : undefined;
    for (const turn of again || !first ? later : [first, ...later])
      if (turn.effects !== undefined) {
        const { count } = turn.effects;
        this.#turns.push({
          messages: pack(this.#messagesOf(turn).slice(0, count)),
          effects: { count, chunks: "[]" },
        });
      }
    if (again?.effects === undefined)
      return { replaces: first?.id, messages: [modelMessageOf(question)], chunks: [] };
    const messages = this.#messagesOf(again).slice(0, again.effects.count);
    return { replaces: again.id, messages, chunks: trusted(JSON.parse(again.effects.chunks)) };
  }

  add(turn: PastTurn): void {
    this.#turns.push(turn);
  }

  #messagesOf(turn: PastTurn, isCached = false): readonly ModelMessage[] {
    const messages = this.#parsed.get(turn) ?? trusted(fromTagged(JSON.parse(turn.messages)));
    if (isCached) this.#parsed.set(turn, messages);
    return messages;
  }
}

export function pack(messages: readonly ModelMessage[]): string {
  return JSON.stringify(toTagged(messages));
}

export function hashOf(value: unknown): string {
  return createHash("sha256")
    .update(JSON.stringify(value ?? null))
    .digest("base64url")
    .slice(0, 22);
}

/** As `convertToModelMessages` makes it. A later release of the library must not change the past. */
function modelMessageOf({ parts }: UIMessage): ModelMessage {
  const content = parts.flatMap(
    (part): Extract<ModelMessage, { role: "user" }>["content"][number][] => {
      if (part.type === "text") return [{ type: "text", text: part.text }];
      if (part.type !== "file") return [];
      const { mediaType, filename, url } = part;
      return [{ type: "file", mediaType, data: url, ...(filename !== undefined && { filename }) }];
    },
  );
  return { role: "user", content: trusted(content) };
}
