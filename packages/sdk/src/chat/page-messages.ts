/** What the messages of a page say about their turns. */
import type { UIMessage } from "ai";

import { memberAt } from "../base/member-at.ts";
import type { Answers, Decision, ToolOutput } from "./protocol.ts";
import type { ResponseStart } from "./read-response.ts";

type ToolPart = Extract<UIMessage["parts"][number], { readonly toolCallId: string }>;

/** Undefined unless it is an answer of a chat, whose id is `<run>:<turn>`. */
export function turnOf({ id, role, metadata }: UIMessage): ResponseStart | undefined {
  const [runId = "", turn] = id.split(":");
  const waits: unknown = memberAt(metadata, "waits");
  const isAnswer = role === "assistant" && turn !== undefined && typeof waits === "number";
  return isAnswer ? { runId, turn, waits } : undefined;
}

/** For `sendAutomaticallyWhen`: the turn waits for the page, and has all its approvals and tool outputs. */
export function isAnswered({ messages }: { readonly messages: readonly UIMessage[] }): boolean {
  const last = messages.at(-1);
  return (
    isWaiting(last) &&
    latestCalls(last).every(
      ({ state }) => state !== "approval-requested" && state !== "input-available",
    )
  );
}

export function isWaiting(message: UIMessage | undefined): boolean {
  return memberAt(message?.metadata, "state") === "waiting";
}

export function answersIn(message: UIMessage): Omit<Answers, "turn"> {
  const calls = latestCalls(message);
  return {
    approvals: calls.flatMap(({ state, approval }): Decision[] =>
      state === "approval-responded"
        ? [{ id: approval.id, approved: approval.approved, reason: approval.reason }]
        : [],
    ),
    outputs: calls.flatMap(({ state, toolCallId, output, errorText, toolMetadata }): ToolOutput[] =>
      toolMetadata?.["runsInPage"] === true &&
      (state === "output-available" || state === "output-error")
        ? [{ toolCallId, output, errorText }]
        : [],
    ),
  };
}

function latestCalls(message: UIMessage | undefined): readonly ToolPart[] {
  const parts = message?.parts ?? [];
  return parts
    .slice(parts.findLastIndex(({ type }) => type === "step-start") + 1)
    .filter((part) => "toolCallId" in part)
    .filter(
      ({ providerExecuted, approval }) => providerExecuted !== true || approval !== undefined,
    );
}
