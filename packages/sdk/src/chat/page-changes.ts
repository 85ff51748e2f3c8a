/** Compares the messages of a page with the stored conversation. Each difference becomes a change of it, or an error. */
import type { UIMessage } from "ai";

import { BatonError } from "../base/errors.ts";
import { memberAt } from "../base/member-at.ts";
import type { Stored } from "./page-history.ts";
import { latestCalls, runsInPage, turnOf } from "./page-messages.ts";
import { answerIdOf, type Changes, type TurnEntry } from "./protocol.ts";

interface PageFacts {
  /** The messages before the question. */
  readonly shown: readonly UIMessage[];
  readonly questionId: string;
  /** The ids of all messages that the page is known to have had. Any other stored message may come from another tab. */
  readonly had: ReadonlySet<string>;
}

/** @throws BatonError conversation_changed */
export function changesOf(
  { runId, turns: all }: Stored,
  page: PageFacts,
): Changes & { readonly isBehind: boolean } {
  // Regenerate and edit discard the rest by themselves.
  const end = all.findIndex(({ question }) => question?.id === page.questionId);
  const turns = end < 0 ? all : all.slice(0, end);
  const shown = new Map(page.shown.map((message) => [message.id, message]));
  const kept = new Map<string, number>();
  const removed: string[] = [];
  let isBehind = false;
  for (const [index, turn] of turns.entries()) {
    let isQuestionRemoved = false;
    for (const [id, stored] of messagesOf(runId, turn)) {
      const own = shown.get(id);
      if (own !== undefined && isSame(own, stored)) kept.set(id, index);
      else if (own !== undefined && turn.before === undefined)
        throw changed(`The message ${id} differs from the stored one.`);
      else if (own !== undefined || page.had.has(id) || isQuestionRemoved) {
        removed.push(id);
        isQuestionRemoved = true;
      } else isBehind ||= stored?.role === "user";
    }
  }
  // This page has loaded answers without the transport, so the missing messages may have been removed instead of never seen.
  if (isBehind && page.shown.some((one) => turnOf(one) !== undefined && !page.had.has(one.id)))
    throw changed("The conversation has messages that the page does not show.");
  return { removed, added: addedIn([...shown.values()], kept, runId), isBehind };
}

/** Refuses an approval if the page shows another input than the stored one, which would run. @throws BatonError conversation_changed */
export function requireStoredInputs({ turns }: Stored, answer: UIMessage): void {
  const stored = latestCalls(turns.find((one) => one.answer?.id === answer.id)?.answer);
  for (const { approval, toolCallId, input } of latestCalls(answer)) {
    const call = stored.find((one) => one.toolCallId === toolCallId);
    if (
      approval?.approved === true &&
      call !== undefined &&
      sortedJson(call.input) !== sortedJson(input)
    )
      throw changed(`The input of the call ${toolCallId} differs from the stored one.`);
  }
}

/** @param kept by the id of a message, the index of its turn */
function addedIn(
  shown: readonly UIMessage[],
  kept: ReadonlyMap<string, number>,
  runId: string,
): Changes["added"] {
  const added: Changes["added"][number][] = [];
  let next: { readonly id: string; readonly index: number } | undefined;
  for (const message of shown.toReversed()) {
    const { id } = message;
    const index = kept.get(id);
    // The position of an answer is not checked, because answers to queued questions arrive out of order.
    if (turnOf(message)?.runId === runId) {
      if (index === undefined) throw changed(`The message ${id} is no longer in the conversation.`);
    } else if (index !== undefined) {
      if (next !== undefined && index > next.index) throw changed(`The message ${id} was moved.`);
      next = { id, index };
    } else if (contentOf(message).length > 0) added.push({ message, before: next?.id });
  }
  return added.toReversed();
}

/** By id. The answer of a running turn has its id before it is stored. */
function messagesOf(
  runId: string,
  { turn, state, question, answer }: TurnEntry,
): Map<string, UIMessage | undefined> {
  const messages = new Map<string, UIMessage | undefined>();
  for (const message of [question, answer])
    if (message !== undefined) messages.set(message.id, message);
  return state === "running" ? messages.set(answerIdOf(runId, turn), undefined) : messages;
}

/** Whether the page's message equals the stored one. An unfinished answer counts as equal, because one side may only be behind. */
function isSame(own: UIMessage, stored: UIMessage | undefined): boolean {
  if (stored === undefined || isUnfinished(own) || isUnfinished(stored)) return true;
  const [ours, theirs] = [contentOf(own), contentOf(stored)];
  return (
    own.role === stored.role &&
    ours.length === theirs.length &&
    ours.every((one, index) => one === theirs[index])
  );
}

function isUnfinished(message: UIMessage): boolean {
  const state = String(memberAt(message.metadata, "state"));
  return turnOf(message) !== undefined && !["done", "stopped", "failed"].includes(state);
}

/** The content of a message that a model would get. Pages are free to change the rest, such as metadata. */
function contentOf({ parts }: UIMessage): readonly string[] {
  return parts.flatMap((part) => {
    if (part.type === "text") return part.text.trim() === "" ? [] : part.text;
    if (part.type === "file") return part.url;
    if (!("toolCallId" in part)) return [];
    // A tool of the page can add its output after its turn was stopped.
    return runsInPage(part)
      ? part.toolCallId
      : sortedJson([part.toolCallId, part.approval?.approved, part.output]);
  });
}

/** A page's own storage may reorder members. */
function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_, one: unknown) =>
    typeof one === "object" && one !== null && !Array.isArray(one)
      ? Object.fromEntries(Object.entries(one).sort(([a], [b]) => (a < b ? -1 : 1)))
      : one,
  );
}

function changed(problem: string): BatonError {
  return new BatonError("conversation_changed", `${problem} Reload the page.`);
}
