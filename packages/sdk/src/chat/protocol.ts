/** What the function of a chat and its readers exchange. Nothing here needs Node or the library. See docs/chat-reference.md. */
import type { UIMessage, UIMessageChunk } from "ai";

import { memberAt } from "../base/member-at.ts";
import { trusted } from "../base/trusted.ts";

/** The name of all messages, so that they keep their order. */
export const SAY = "say";
/** The stream of `TurnEntry`. */
export const TURNS = "chat:turns";
/** The stream of `CallEntry`. Pages cannot read it. */
export const CALLS = "chat:calls";
/** Prefix of each turn's stream of `UIMessageChunk`. The turn's id follows it. */
export const TURN = "chat:turn:";

export type ChatCommand =
  | string
  | ({ readonly message: UIMessage } & Asking)
  | ({ readonly question: UIMessage } & Asking & Changes)
  | { readonly stop: string }
  | Answers;

interface Asking {
  /** The run of the latest answer that the sender has seen. */
  readonly runId?: string | undefined;
  readonly body?: unknown;
}

/** What a page has done to the messages before its question. */
export interface Changes {
  /** Ids of messages. */
  readonly removed: readonly string[];
  /** @param before the id of a question or of an added message; absent: the new question */
  readonly added: readonly { readonly message: UIMessage; readonly before?: string | undefined }[];
}

/** What a user gives to the calls of a turn. */
export interface Answers {
  readonly turn: string;
  readonly approvals?: readonly Decision[] | undefined;
  readonly outputs?: readonly ToolOutput[] | undefined;
  readonly body?: unknown;
  readonly claim?: Claim | undefined;
}

/** A page asks whether it may run these calls. */
export interface Claim {
  readonly by: string;
  readonly calls: readonly string[];
}

export interface ClaimReply {
  readonly granted: readonly string[];
  /** The ids of the calls that need no output any more. */
  readonly received: readonly string[];
  /** The outputs and decisions that pages have given in this wait. */
  readonly chunks: readonly UIMessageChunk[];
}

export interface Decision {
  readonly id: string;
  readonly approved: boolean;
  readonly reason?: string | undefined;
}

export interface ToolOutput {
  readonly toolCallId: string;
  readonly output?: unknown;
  readonly errorText?: string | undefined;
}

export interface ChatReply {
  readonly runId: string;
  readonly turn?: string | undefined;
  /** In the reply to a question: the turns that must end before its own. */
  readonly behind?: readonly string[] | undefined;
  /** In the reply to answers that leave a call open: the number of the wait in which the turn stays. */
  readonly waits?: number | undefined;
  readonly claim?: ClaimReply | undefined;
  readonly error?: { readonly code: string; readonly message: string } | undefined;
}

/** The metadata of an answer. */
export interface ChatMetadata {
  /** `waiting`: for an approval or a tool of the page. `retrying`: for the next attempt of the model. */
  readonly state: "running" | "retrying" | "waiting" | "done" | "stopped" | "failed";
  /** How often the turn has waited for the page. Each wait ends a response. */
  readonly waits: number;
  /** While it is retrying: the time of the next attempt. */
  readonly retryAt?: string;
  /** The ids of messages that the model no longer sees in full since this turn, because their content was refused. */
  readonly omitted?: readonly string[];
}

/** A change of a turn. Its later entries add to the earlier ones. */
export interface TurnEntry extends Pick<ChatMetadata, "state" | "waits"> {
  readonly turn: string;
  /** That turn, and all between it and this one, are discarded. */
  readonly replaces?: string | undefined;
  /** The turns whose questions, and those whose answers, the page has removed. */
  readonly removed?: Readonly<Record<"question" | "answer", readonly string[]>> | undefined;
  /** Set if the entry is only a message that the page has added: the turn before which it goes. */
  readonly before?: string | undefined;
  readonly question?: UIMessage | undefined;
  readonly answer?: UIMessage | undefined;
}

/** One attempt of a model call. */
export interface CallEntry {
  readonly turn: string;
  readonly step: string;
  readonly provider: string;
  readonly model: string;
  /** Only if they differ from those of the call before. */
  readonly instructions?: string | undefined;
  readonly inputTokens?: number | undefined;
  readonly outputTokens?: number | undefined;
  readonly finishReason?: string | undefined;
  readonly error?: string | undefined;
  readonly durationMs: number;
}

/** A part of the JSON of a value that exceeds the limit of a chunk. */
interface Piece {
  readonly type: "data-piece";
  readonly transient: true;
  readonly data: { readonly text: string; readonly index: number; readonly count: number };
}

/** Size of a piece. Even when it is escaped again and encrypted, it stays below the 1 MiB of a chunk. */
const PIECE_CHARACTERS = 100_000;

export function* piecesOf<Value>(value: Value): Generator<Value | Piece, undefined> {
  const json = JSON.stringify(value);
  const count = Math.ceil(json.length / PIECE_CHARACTERS);
  if (count === 1) return void (yield value);
  for (let index = 0; index < count; index += 1) {
    const text = json.slice(index * PIECE_CHARACTERS, (index + 1) * PIECE_CHARACTERS);
    yield { type: "data-piece", transient: true, data: { text, index, count } };
  }
}

/** Takes the chunks of a stream in their order, and gives each value when it is whole. */
export type Joiner<Value> = (source: string, chunk: unknown) => Value | undefined;

export function joinPieces<Value>(): Joiner<Value> {
  const begun = new Map<string, string>();
  return (source, chunk) => {
    if (!isPiece(chunk)) return trusted(chunk);
    const { text, index, count } = chunk.data;
    const json = (index === 0 ? "" : begun.get(source)) + text;
    if (index + 1 < count) return void begun.set(source, json);
    begun.delete(source);
    return trusted(JSON.parse(json));
  };
}

function isPiece(chunk: unknown): chunk is Piece {
  return memberAt(chunk, "type") === "data-piece";
}

/** The same chunk in a form for which `useChat` does not call `onToolCall`. */
export function withoutCallback(chunk: UIMessageChunk): readonly UIMessageChunk[] {
  if (chunk.type !== "tool-input-available") return [chunk];
  const { input, ...call } = chunk;
  const inputTextDelta = JSON.stringify(input ?? null);
  return [
    { ...call, type: "tool-input-start" },
    { type: "tool-input-delta", toolCallId: call.toolCallId, inputTextDelta },
  ];
}

export function answerIdOf(runId: string, turn: string): string {
  return `${runId}:${turn}`;
}

/** The turns that no later one has replaced, each with its latest entry. A repeated entry changes nothing. */
export function addEntry(turns: Map<string, TurnEntry>, entry: TurnEntry): void {
  const { turn, replaces, removed, before = "" } = entry;
  const ids = replaces !== undefined && turns.has(replaces) ? [...turns.keys()] : [];
  const end = ids.includes(turn) ? ids.indexOf(turn) : undefined;
  for (const id of ids.slice(ids.indexOf(replaces ?? ""), end)) turns.delete(id);
  for (const side of ["question", "answer"] as const)
    for (const id of removed?.[side] ?? []) {
      const old = turns.get(id);
      const rest = old && { ...old, [side]: undefined };
      if (rest?.question === undefined && rest?.answer === undefined) turns.delete(id);
      else turns.set(id, rest);
    }
  const all = turns.has(before) && !turns.has(turn) ? [...turns.values()] : [];
  turns.set(turn, { ...turns.get(turn), ...entry });
  for (const later of all.slice(all.findIndex((one) => one.turn === before))) {
    turns.delete(later.turn);
    turns.set(later.turn, later);
  }
}
