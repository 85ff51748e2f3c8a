/** The finished turns of a chat, as the model sees them. It is the input of the next generation. */
import { createHash } from "node:crypto";
import { deflateSync, inflateSync } from "node:zlib";

import type { ModelMessage, UIMessage, UIMessageChunk } from "ai";

import { parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import { fromTagged, toTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import type { Question } from "./commands.ts";
import {
  omissionsOf,
  TURNS_LEFT_OUT,
  withNotes,
  withoutLargeOutputs,
  type Omission,
} from "./omissions.ts";
import { answerIdOf, type Changes, type TurnEntry } from "./protocol.ts";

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

export interface QueuedTurn extends Question {
  readonly id: string;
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
  /** Absent for a turn that only the model sees. */
  readonly id?: string | undefined;
  readonly questionId?: string | undefined;
  readonly questionHash?: string | undefined;
  /** The question and all that has followed. */
  readonly messages: string;
  /** The beginning of the turn up to its last call with an effect: the number of its messages, and its chunks. */
  readonly effects?: { readonly count: number; readonly chunks: string } | undefined;
  /** The turn consists only of the message `questionId`, which the page has added. That message can have either role. */
  readonly isAdded?: boolean | undefined;
  /** What the model still sees of it after an omission. Its effects stay stored, for regenerate. */
  readonly cutTo?: "effects" | "nothing" | undefined;
}

/** Where a turn begins. */
export interface TurnStart {
  readonly replaces: string | undefined;
  readonly messages: ModelMessage[];
  readonly chunks: UIMessageChunk[];
}

/** Limit for caching parsed messages. A larger conversation is kept as text, and parsed again for each model call. */
const CACHED_BYTES_MAX = 4 * 1024 * 1024;

export class Conversation {
  notes: Notes;
  turnCount: number;
  #turns: PastTurn[];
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
    return this.#turns.flatMap((turn, index, all) => [
      ...(turn.cutTo !== undefined && all[index - 1]?.cutTo === undefined ? [TURNS_LEFT_OUT] : []),
      ...(turn.cutTo === "nothing" ? [] : this.#messagesOf(turn, isCached)),
    ]);
  }

  /** The index of the running turn. */
  get length(): number {
    return this.#turns.length;
  }

  /** A shallow copy, on which a change can be tried. */
  copy(): Conversation {
    const copy = new Conversation({});
    [copy.notes, copy.#turns] = [this.notes, [...this.#turns]];
    return copy;
  }

  /** The estimated memory of the parsed `messages`, apart from their characters. */
  get parsedBytes(): number {
    return this.#turns.reduce((sum, turn) => {
      if (turn.cutTo === "nothing") return sum;
      const bytes = this.#parsedBytes.get(turn) ?? parsedBytesOf(turn.messages);
      this.#parsedBytes.set(turn, bytes);
      return sum + bytes;
    }, 0);
  }

  /** @param questionId counts only the turns before this question, which a regenerate or an edit would keep */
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
      this.#turns.push(...this.#effectsOf(turn));
    if (again?.effects === undefined)
      return { replaces: first?.id, messages: [modelMessageOf(question)], chunks: [] };
    const messages = this.#messagesOf(again).slice(0, again.effects.count);
    return { replaces: again.id, messages, chunks: trusted(JSON.parse(again.effects.chunks)) };
  }

  add(turn: PastTurn): void {
    this.#turns.push(turn);
  }

  /** Removes messages. As in `begin`, the model keeps seeing calls that had effects. @param ids of messages */
  remove(runId: string, ids: readonly string[]): TurnEntry["removed"] {
    if (ids.length === 0) return undefined;
    const named = new Set<string | undefined>(ids);
    const removed: Record<"question" | "answer", string[]> = { question: [], answer: [] };
    this.#rewrite((turn) => {
      const { id = "", questionId, effects, isAdded = false } = turn;
      const losesQuestion = named.has(questionId);
      const losesAnswer = isAdded ? losesQuestion : named.has(answerIdOf(runId, id));
      if (id === "" || (!losesQuestion && !losesAnswer)) return [turn];
      if (losesQuestion) removed.question.push(id);
      if (losesAnswer) removed.answer.push(id);
      if (losesAnswer && (losesQuestion || questionId === undefined)) return this.#effectsOf(turn);
      const messages = this.#messagesOf(turn);
      if (losesAnswer) return [{ ...turn, messages: pack(messages.slice(0, effects?.count ?? 1)) }];
      const rest = effects && { count: effects.count - 1, chunks: "[]" };
      return [{ ...turn, questionId: undefined, messages: pack(messages.slice(1)), effects: rest }];
    });
    return removed;
  }

  /** @param turn the one that is about to begin @returns the entries for the history */
  insert(added: Changes["added"], turn: Pick<QueuedTurn, "id" | "question">): TurnEntry[] {
    const indexOf = (id: string): number =>
      this.#turns.findIndex(({ questionId }) => questionId === id);
    return added.flatMap(({ message, before = turn.question.id }, number) => {
      // The message is stored already. The page sends it again because it has missed the reply.
      if (indexOf(message.id) >= 0) return [];
      const index =
        [before, turn.question.id].map(indexOf).find((one) => one >= 0) ?? this.#turns.length;
      const [id, next] = [`${turn.id}.${number + 1}`, this.#turns[index]?.id ?? turn.id];
      const messages = pack([modelMessageOf(message)]);
      this.#turns.splice(index, 0, { id, questionId: message.id, messages, isAdded: true });
      const side = message.role === "user" ? { question: message } : { answer: message };
      return { turn: id, state: "done", waits: 0, before: next, ...side } as const;
    });
  }

  /** @param running the messages of the running turn */
  omissions(running: readonly ModelMessage[]): Omission[] {
    return omissionsOf(this.#eachTurn(running), this.#turns);
  }

  /** @returns what is left of the messages of the running turn */
  omit({ parts, turns, hidesEffects }: Omission, running: readonly ModelMessage[]): ModelMessage[] {
    const cut = new Set(turns);
    const placesIn = (index: number): Omission["parts"] => parts.filter(([turn]) => turn === index);
    this.#rewrite((turn, index) => {
      const places = placesIn(index);
      if (places.length === 0 && !cut.has(index)) return [turn];
      const messages = withNotes(this.#messagesOf(turn), places);
      const effects = turn.effects && {
        ...turn.effects,
        chunks: withoutLargeOutputs(turn.effects.chunks),
      };
      if (!cut.has(index)) return [{ ...turn, effects, messages: pack(messages) }];
      const cutTo = hidesEffects ? "nothing" : "effects";
      return [{ ...turn, effects, cutTo, messages: pack(messages.slice(0, effects?.count ?? 0)) }];
    });
    return withNotes(running, placesIn(this.#turns.length));
  }

  /** The ids of the page's messages that an omission affects. */
  idsIn({ parts, turns }: Omission, runId: string, running: Omit<PastTurn, "messages">): string[] {
    const places = [...parts, ...turns.flatMap((turn) => [[turn, 0] as const, [turn, 1] as const])];
    return places.flatMap(([index, message]) => {
      const { id, questionId, isAdded = false } = this.#turns[index] ?? running;
      if (id === undefined) return [];
      return (message === 0 || isAdded ? questionId : undefined) ?? answerIdOf(runId, id);
    });
  }

  /** Parses one turn at a time, because all of them together may not fit into the heap. */
  *#eachTurn(running: readonly ModelMessage[]): Generator<readonly ModelMessage[], undefined> {
    for (const turn of this.#turns) yield turn.cutTo === "nothing" ? [] : this.#messagesOf(turn);
    yield running;
  }

  /** Replaces each turn with the result of `change`, and drops the downloaded files whose links no longer appear. */
  #rewrite(change: (turn: PastTurn, index: number) => readonly PastTurn[]): void {
    const before = this.#turns;
    this.#turns = before.flatMap(change);
    const has = (turns: readonly PastTurn[], link: string): boolean =>
      turns.some(({ messages }) => messages.includes(link));
    const files = Object.entries(this.notes.files ?? {}).filter(
      ([link]) => has(this.#turns, link) || !has(before, link),
    );
    this.notes = { ...this.notes, files: Object.fromEntries(files) };
  }

  /** What the model keeps of a turn that the page no longer has. */
  #effectsOf(turn: PastTurn): PastTurn[] {
    if (turn.effects === undefined) return [];
    const { count } = turn.effects;
    return [
      {
        messages: pack(this.#messagesOf(turn).slice(0, count)),
        effects: { count, chunks: "[]" },
        cutTo: turn.cutTo,
      },
    ];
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

/** Does what `convertToModelMessages` does. It is a copy, so that an upgrade of the AI SDK cannot change the replay of past turns. */
function modelMessageOf({ role, parts }: UIMessage): ModelMessage {
  const content = parts.flatMap(
    (part): Extract<ModelMessage, { role: "user" }>["content"][number][] => {
      if (part.type === "text") return [{ type: "text", text: part.text }];
      if (part.type !== "file") return [];
      const { mediaType, filename, url } = part;
      return [{ type: "file", mediaType, data: url, ...(filename !== undefined && { filename }) }];
    },
  );
  return trusted({ role, content });
}
