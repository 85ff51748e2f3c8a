/**
 * What to leave out of a prompt that the provider refuses. Its error does not say reliably what is wrong: an empty balance can have the
 * status of a broken image. So a turn tries omissions, the mildest first, and keeps one only when the provider has answered with it.
 */
import type { ModelMessage, ToolResultPart } from "ai";

import { MAY_HAVE_EFFECT } from "../ai/true-prompt.ts";
import { toTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";

type Part = Exclude<ModelMessage["content"], string>[number];
/** Indexes. The running turn follows the finished ones. */
export type Place = readonly [turn: number, message: number, part: number];

export interface Omission {
  /** Parts that are each replaced by a note. */
  readonly parts: readonly Place[];
  /** Turns that are cut off after their last call with an effect. */
  readonly turns: readonly number[];
  /** Whether those turns also lose their calls with effects. */
  readonly hidesEffects: boolean;
}

interface TurnFacts {
  readonly cutTo?: string | undefined;
  readonly isAdded?: boolean | undefined;
}

interface Suspect {
  readonly place: Place;
  readonly characters: number;
  readonly isFile: boolean;
}

const LEFT_OUT = "[Left out, because it was refused or is too large.]";
export const TURNS_LEFT_OUT: ModelMessage = {
  role: "user",
  content:
    "[Messages are left out here. Their tool calls may have taken effect, so check that before you repeat one.]",
};
/** A part counts as large above this size. Replacing a shorter part with a note saves little. */
const LARGE_CHARACTERS = 2_000;
/** How many parts are tried one by one. This keeps the omissions of one call below 20. */
const SINGLES_MAX = 5;

/**
 * @param turns the messages of each, the running one last. Its question is never left out, since the answer would be to nothing.
 * @param facts of the finished ones
 */
export function omissionsOf(
  turns: Iterable<readonly ModelMessage[]>,
  facts: readonly TurnFacts[],
): Omission[] {
  const { accepted, fresh, finished, lastAnswered } = survey(turns, facts);
  const all = [...accepted, ...fresh].sort((a, b) => b.characters - a.characters);
  const total = all.reduce((sum, { characters }) => sum + characters, 0);
  const isLarge = ({ isFile, characters }: Suspect): boolean =>
    isFile || characters > LARGE_CHARACTERS;
  const large = all.filter(isLarge);
  const largest = large.filter(({ characters }) => characters > total / 10);
  const old = finished.filter((turn) => turn < lastAnswered && facts[turn]?.cutTo === undefined);
  const omissions = [
    omission(fresh.filter(({ isFile }) => isFile)),
    omission(largest.slice(0, 1)),
    omission(largest),
    omission(all.filter(({ isFile }) => isFile)),
    // Old content is tried before the fresh parts. Otherwise a full context window would hide each new result from the model.
    omission(accepted.filter(isLarge)),
    omission([], firstHalf(old)),
    omission([], old),
    omission(large),
    ...fresh.slice(-SINGLES_MAX).map((one) => omission([one])),
    omission(fresh),
    omission(
      [],
      finished.filter((turn) => turn === lastAnswered),
    ),
    omission(large, finished),
    omission(large, firstHalf(finished), true),
    omission(large, finished, true),
    omission([...new Set([...large, ...fresh])], finished, true),
  ].filter((one) => one.parts.length + one.turns.length > 0);
  return [...new Map(omissions.map((one) => [JSON.stringify(one), one])).values()];
}

/** Keeps the number of messages, and each call with its result. @param places all in the turn of these messages */
export function withNotes(
  messages: readonly ModelMessage[],
  places: readonly Place[],
): ModelMessage[] {
  const named = new Set(places.map(([, message, part]) => `${message} ${part}`));
  return messages.map((message, index) => {
    const parts = partsOf(message);
    const content = parts.map((part, own) =>
      named.has(`${index} ${own}`) ? (noteFor(part) ?? part) : part,
    );
    return content.every((part, own) => part === parts[own])
      ? message
      : trusted({ ...message, content });
  });
}

/** An omission of all parts of a turn's question. */
export function questionOmission(turn: number, question: ModelMessage): Omission {
  return omission(partsOf(question).map((_, part) => ({ place: [turn, 0, part] })));
}

/** Replaces large outputs in the chunks that are kept for regenerate. Omitted outputs would otherwise still fill up the conversation. */
export function withoutLargeOutputs(chunksJson: string): string {
  const chunks: { readonly output?: unknown }[] = trusted(JSON.parse(chunksJson));
  return JSON.stringify(
    chunks.map((chunk) =>
      JSON.stringify(chunk.output ?? null).length > SHOWN_CHARACTERS_MAX
        ? { ...chunk, output: LEFT_OUT }
        : chunk,
    ),
  );
}

const SHOWN_CHARACTERS_MAX = 1024 * 1024;

interface Survey {
  /** The parts up to the model's last response, and those since. */
  readonly accepted: readonly Suspect[];
  readonly fresh: readonly Suspect[];
  /** The finished turns of which the model sees something. */
  readonly finished: readonly number[];
  readonly lastAnswered: number;
}

function survey(turns: Iterable<readonly ModelMessage[]>, facts: readonly TurnFacts[]): Survey {
  const suspects: Suspect[] = [];
  const seen: number[] = [];
  let [turn, lastAnswered, acceptedCount] = [-1, -1, 0];
  for (const messages of turns) {
    turn += 1;
    if (messages.length > 0) seen.push(turn);
    for (const [index, message] of messages.entries()) {
      for (const [own, part] of partsOf(message).entries()) {
        if (noteFor(part) === undefined) continue;
        const characters = JSON.stringify(toTagged(part)).length;
        suspects.push({ place: [turn, index, own], characters, isFile: hasFile(part) });
      }
      // A text that the page has added does not show that the provider accepts what stands before it.
      if (message.role === "assistant" && facts[turn]?.isAdded !== true)
        [lastAnswered, acceptedCount] = [turn, suspects.length];
    }
  }
  const isNoQuestion = ({ place }: Suspect): boolean => place[0] < turn || place[1] > 0;
  return {
    accepted: suspects.slice(0, acceptedCount).filter(isNoQuestion),
    fresh: suspects.slice(acceptedCount).filter(isNoQuestion),
    finished: seen.filter((one) => one < turn),
    lastAnswered,
  };
}

function omission(
  suspects: readonly Pick<Suspect, "place">[],
  turns: readonly number[] = [],
  hidesEffects = false,
): Omission {
  return {
    parts: suspects.map(({ place }) => place),
    turns,
    hidesEffects: hidesEffects && turns.length > 0,
  };
}

function firstHalf(turns: readonly number[]): readonly number[] {
  return turns.slice(0, Math.ceil(turns.length / 2));
}

function partsOf({ role, content }: ModelMessage): readonly Part[] {
  if (typeof content !== "string") return content;
  return role === "system" ? [] : [{ type: "text", text: content }];
}

function hasFile(part: Part): boolean {
  if (part.type !== "tool-result") return "mediaType" in part || "image" in part;
  return part.output.type === "content" && part.output.value.some((one) => !("text" in one));
}

/** The note that replaces a part. Undefined if the part can only be omitted with its whole turn, as signed reasoning or a tool call. */
function noteFor(part: Part): Part | undefined {
  if (part.type === "tool-result") return { ...part, output: noteForOutput(part.output) };
  return part.type === "text" || hasFile(part) ? { type: "text", text: LEFT_OUT } : undefined;
}

function noteForOutput({ type }: ToolResultPart["output"]): ToolResultPart["output"] {
  if (type === "execution-denied") return { type, reason: `The call was denied. ${LEFT_OUT}` };
  return type.startsWith("error")
    ? { type: "error-text", value: `The call has failed. ${MAY_HAVE_EFFECT} ${LEFT_OUT}` }
    : { type: "text", value: `The tool has run. Its result: ${LEFT_OUT}` };
}
