/** Reads the messages that a chat gets. A page can send anything. */
import type { UIMessage } from "ai";

import type { Answers, Decision, ToolOutput } from "./protocol.ts";

export type Command =
  | { readonly kind: "question"; readonly question: UIMessage; readonly runId?: unknown }
  | { readonly kind: "stop"; readonly turn: string }
  | ({ readonly kind: "answers" } & Answers)
  | { readonly kind: "invalid"; readonly problem: string };

type Fields = Readonly<Record<string, unknown>>;

/** Leaves room for the entries and records around a value: servers take 200 levels. */
const DEPTH_MAX = 100;
const ID_CHARACTERS_MAX = 200;

/** @param newId for a question that is plain text */
export function readCommand(payload: unknown, newId: string): Command {
  if (typeof payload === "string")
    return questionOf({ id: newId, role: "user", parts: [{ type: "text", text: payload }] });
  if (isTooDeep(payload)) return invalid(`A message can have at most ${DEPTH_MAX} levels.`);
  const { message, runId, stop, turn, approvals = [], outputs = [] } = fieldsOf(payload);
  if (message !== undefined) return questionOf(fieldsOf(message), runId);
  if (typeof stop === "string") return { kind: "stop", turn: stop };
  if (typeof turn === "string" && isList(approvals, isDecision) && isList(outputs, isOutput))
    return { kind: "answers", turn, approvals, outputs };
  return invalid("A chat takes a text, { message }, { stop } or { turn, approvals, outputs }.");
}

export function isTooDeep(value: unknown, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return false;
  return depth === DEPTH_MAX || Object.values(value).some((one) => isTooDeep(one, depth + 1));
}

function questionOf({ id, role, parts, metadata }: Fields, runId?: unknown): Command {
  if (
    typeof id !== "string" ||
    id === "" ||
    id.length > ID_CHARACTERS_MAX ||
    role !== "user" ||
    !Array.isArray(parts)
  )
    return invalid('A message needs an id, the role "user" and parts.');
  const own = parts.map((part) => partOf(fieldsOf(part)));
  if (!own.every((part) => part !== undefined))
    return invalid(
      "A part must be text, data, or a file with a media type and a URL of data, http or https.",
    );
  if (
    !own.some((part) => part.type === "file" || (part.type === "text" && part.text.trim() !== ""))
  )
    return invalid("A message needs a text or a file.");
  return { kind: "question", question: { id, role, parts: own, metadata }, runId };
}

/** Without options for the provider, and without references to the files that it has. */
function partOf({
  type,
  text,
  mediaType,
  url,
  filename,
  data,
}: Fields): UIMessage["parts"][number] | undefined {
  if (type === "text" && typeof text === "string") return { type, text };
  if (typeof type === "string" && type.startsWith("data-"))
    return { type: `data-${type.slice(5)}`, data };
  if (type !== "file" || typeof mediaType !== "string" || typeof url !== "string") return undefined;
  const file = { type, mediaType, url, ...(typeof filename === "string" && { filename }) } as const;
  return /^(?:data:[^,]*;base64,|https?:\/\/)/.test(url) ? file : undefined;
}

function isDecision(given: unknown): given is Decision {
  const { id, approved, reason = "" } = fieldsOf(given);
  return typeof id === "string" && typeof approved === "boolean" && typeof reason === "string";
}

function isOutput(given: unknown): given is ToolOutput {
  const { toolCallId, errorText = "" } = fieldsOf(given);
  return typeof toolCallId === "string" && typeof errorText === "string";
}

function isList<Item>(given: unknown, isItem: (one: unknown) => one is Item): given is Item[] {
  return Array.isArray(given) && given.every(isItem);
}

function fieldsOf(given: unknown): Fields {
  return typeof given === "object" && given !== null ? { ...given } : {};
}

function invalid(problem: string): Command {
  return { kind: "invalid", problem };
}
