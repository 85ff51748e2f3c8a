/** A conversation, from the entries of the streams `chat:turns` and `chat:calls`. */
import {
  addEntry,
  type CallEntry,
  type ChatMetadata,
  type TurnEntry,
} from "../../../sdk/src/chat/protocol.ts";
import { type Fields, fieldsOf, type Part, partsOf, textOf } from "./message-parts.ts";

const STATES = ["running", "retrying", "waiting", "done", "stopped", "failed"] as const;
/** It becomes a part of a stream's name. */
const TURN_ID = /^[\w.:-]{1,100}$/;

/** A `TurnEntry` that was checked, without the contents of its files. */
export interface TurnChange extends Pick<
  TurnEntry,
  "turn" | "state" | "replaces" | "removed" | "before"
> {
  readonly question: readonly Part[] | undefined;
  readonly answer: readonly Part[] | undefined;
}

export interface Tokens {
  readonly input: number;
  readonly output: number;
}

export interface Instructions {
  readonly text: string;
  /** They have replaced others. */
  readonly isChanged: boolean;
}

export interface Turn {
  readonly id: string;
  /** From 1, with the replaced turns. */
  readonly number: number;
  readonly state: ChatMetadata["state"];
  readonly question: readonly Part[];
  readonly answer: readonly Part[];
  /** The number of the turn with which the page has discarded its answer. */
  readonly replacedBy: number | undefined;
  readonly calls: readonly CallEntry[];
  /** Those of its calls, in order. */
  readonly instructions: readonly Instructions[];
}

export function readTurnChange(fields: Fields): TurnChange | undefined {
  const turn = textOf(fields.turn) ?? "";
  const state = STATES.find((one) => one === fields.state);
  if (!TURN_ID.test(turn) || state === undefined) return undefined;
  const [question, answer] = [fields.question, fields.answer].map((message) =>
    message === undefined ? undefined : partsOf(message),
  );
  const ids = [fieldsOf(fields.removed).answer].flat().flatMap((id) => textOf(id) ?? []);
  const removed = ids.length > 0 ? { question: [], answer: ids } : undefined;
  return {
    turn,
    state,
    replaces: textOf(fields.replaces),
    removed,
    before: textOf(fields.before),
    question,
    answer,
  };
}

export function readCall(fields: Fields): CallEntry | undefined {
  const [turn, step] = [textOf(fields.turn), textOf(fields.step)];
  if (turn === undefined || step === undefined) return undefined;
  return {
    turn,
    step,
    provider: textOf(fields.provider) ?? "",
    model: textOf(fields.model) ?? "",
    instructions: textOf(fields.instructions),
    inputTokens: countOf(fields.inputTokens),
    outputTokens: countOf(fields.outputTokens),
    finishReason: textOf(fields.finishReason),
    error: textOf(fields.error),
    durationMs: countOf(fields.durationMs) ?? 0,
  };
}

/** All turns in the order of their beginning, replaced ones included. */
export function foldTurns(
  changes: readonly TurnChange[],
  calls: readonly CallEntry[],
): readonly Turn[] {
  const callsByTurn = Map.groupBy(calls, ({ turn }) => turn);
  const instructions = instructionsByTurn(calls);
  const turns = new Map<string, Turn>();
  const kept = new Map<string, TurnEntry>();
  for (const { turn: id, state, question, answer, ...change } of changes) {
    const earlier = turns.get(id);
    const number = earlier?.number ?? turns.size + 1;
    turns.set(id, {
      id,
      number,
      state,
      question: question ?? earlier?.question ?? [],
      answer: answer ?? earlier?.answer ?? [],
      replacedBy: earlier?.replacedBy,
      calls: callsByTurn.get(id) ?? [],
      instructions: instructions.get(id) ?? [],
    });
    const before = (change.replaces ?? change.removed) === undefined ? [] : [...kept.keys()];
    addEntry(kept, { turn: id, state, waits: 0, ...change });
    for (const other of before) {
      const turn = kept.has(other) ? undefined : turns.get(other);
      if (turn !== undefined) turns.set(other, { ...turn, replacedBy: number });
    }
  }
  return [...turns.values()];
}

/** A call names its instructions only if they differ from those of the call before. */
function instructionsByTurn(calls: readonly CallEntry[]): ReadonlyMap<string, Instructions[]> {
  const byTurn = new Map<string, Instructions[]>();
  let latest: string | undefined;
  for (const { turn, model, instructions: text = latest } of calls) {
    // Without a model, the call has failed before it had a prompt.
    if (text === undefined || model === "") continue;
    const own = byTurn.get(turn) ?? [];
    if (own.at(-1)?.text !== text) own.push({ text, isChanged: text !== (latest ?? text) });
    byTurn.set(turn, own);
    latest = text;
  }
  return byTurn;
}

/** @returns undefined if no call has reported any */
export function tokensOf(calls: readonly CallEntry[]): Tokens | undefined {
  if (calls.every((call) => (call.inputTokens ?? call.outputTokens) === undefined))
    return undefined;
  return {
    input: calls.reduce((sum, { inputTokens = 0 }) => sum + inputTokens, 0),
    output: calls.reduce((sum, { outputTokens = 0 }) => sum + outputTokens, 0),
  };
}

function countOf(value: unknown): number | undefined {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}
