/** Reads the messages that a chat gets. A page can send anything. */
import type { UIMessage } from "ai";

import type { Answers, Changes, Claim, Decision, ToolOutput } from "./protocol.ts";

export interface Question {
  readonly question: UIMessage;
  readonly body?: unknown;
  readonly changes?: Changes | undefined;
}

export type Command =
  | ({ readonly kind: "question"; readonly runId?: unknown } & Question)
  | { readonly kind: "stop"; readonly turn: string }
  | ({ readonly kind: "answers" } & Answers)
  | { readonly kind: "invalid"; readonly problem: string };

type Fields = Readonly<Record<string, unknown>>;

/** Leaves room for the entries and records around a value: servers take 200 levels. */
const DEPTH_MAX = 100;
const ID_CHARACTERS_MAX = 200;
const CLAIM_CHARACTERS_MAX = 64 * 1024;
const ADDED_MAX = 1_000;

/** @param newId for a question that is plain text */
export function readCommand(payload: unknown, newId: string): Command {
  if (typeof payload === "string")
    return questionOf({ id: newId, role: "user", parts: [{ type: "text", text: payload }] });
  if (isTooDeep(payload)) return invalid(`A message can have at most ${DEPTH_MAX} levels.`);
  const fields = fieldsOf(payload);
  const { message, runId, body, stop, turn, claim, approvals = [], outputs = [] } = fields;
  if (message !== undefined) return questionOf(fieldsOf(message), { runId, body });
  if (typeof stop === "string") return { kind: "stop", turn: stop };
  if (typeof turn === "string" && isList(approvals, isDecision) && isList(outputs, isOutput))
    return {
      kind: "answers",
      turn,
      approvals,
      outputs,
      body,
      claim: isClaim(claim) ? claim : undefined,
    };
  if (fields["question"] !== undefined) return withChanges(fields);
  return invalid("A chat takes a text, { message }, { stop } or { turn, approvals, outputs }.");
}

export function isTooDeep(value: unknown, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return false;
  return depth === DEPTH_MAX || Object.values(value).some((one) => isTooDeep(one, depth + 1));
}

function withChanges({ question, runId, body, removed = [], added: given = [] }: Fields): Command {
  if (!isList(removed, isId) || !Array.isArray(given) || given.length > ADDED_MAX)
    return invalid(`removed must list ids, and added at most ${ADDED_MAX} messages.`);
  const added: Changes["added"][number][] = [];
  for (const { message, before } of given.map(fieldsOf)) {
    const read = addedOf(fieldsOf(message));
    if (read.kind !== "question") return read;
    added.push({ message: read.question, before: isId(before) ? before : undefined });
  }
  return questionOf(fieldsOf(question), { runId, body, changes: { removed, added } });
}

/** Reads a message that the page has added. Tool calls, results, approvals and instructions are refused: only the worker makes those. */
function addedOf(message: Fields): Command {
  const { role, parts } = message;
  if (role === "user") return questionOf(message);
  const own = [parts]
    .flat()
    .map(fieldsOf)
    .filter(({ type }) => !/^(?:step-start|reasoning|source-)/.test(typeOf(type)));
  if (role !== "assistant" || own.some(({ type }) => !/^(?:text$|data-)/.test(typeOf(type))))
    return invalid(
      "A page can add only messages of the user, and texts of the assistant. Remove system messages and tool calls.",
    );
  const read = questionOf({ ...message, role: "user", parts: own });
  return read.kind === "question" ? { ...read, question: { ...read.question, role } } : read;
}

/** `String` would throw for an object with a member `toString`. */
function typeOf(given: unknown): string {
  return typeof given === "string" ? given : "";
}

function questionOf(
  { id, role, parts, metadata }: Fields,
  rest: Omit<Question, "question"> & { readonly runId?: unknown } = {},
): Command {
  if (!isId(id) || role !== "user" || !Array.isArray(parts))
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
  return { kind: "question", question: { id, role, parts: own, metadata }, ...rest };
}

/** Copies only the known fields of a part, so that a page can set no provider options, and cannot refer to files at the provider. */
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

function isId(given: unknown): given is string {
  return typeof given === "string" && given !== "" && given.length <= ID_CHARACTERS_MAX;
}

/** A claim's size is limited, because the reply repeats its ids, and must fit into a record. */
function isClaim(given: unknown): given is Claim {
  const { by, calls } = fieldsOf(given);
  return (
    isId(by) &&
    isList(calls, (id) => typeof id === "string") &&
    JSON.stringify(calls).length <= CLAIM_CHARACTERS_MAX
  );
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
