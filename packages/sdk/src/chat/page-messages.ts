/** What the messages of a page say about their turns. */
import type { UIMessage } from "ai";

import { memberAt } from "../base/member-at.ts";
import type { Decision, ToolOutput } from "./protocol.ts";

export interface ResponseStart {
  readonly runId: string;
  readonly turn: string;
  /** The waits of the turn that are over. */
  readonly waits: number;
}

type ToolPart = Extract<UIMessage["parts"][number], { readonly toolCallId: string }>;

/** Undefined unless it is an answer of a chat, whose id is `<run>:<turn>`. */
export function turnOf({ id, role, metadata }: UIMessage): ResponseStart | undefined {
  const [runId = "", turn] = id.split(":");
  const waits: unknown = memberAt(metadata, "waits");
  const isAnswer = role === "assistant" && turn !== undefined && typeof waits === "number";
  return isAnswer ? { runId, turn, waits } : undefined;
}

/** For `sendAutomaticallyWhen`: the turn waits for the page, which has a new tool output or has decided all approvals. */
export function isAnswered({ messages }: { readonly messages: readonly UIMessage[] }): boolean {
  const last = messages.at(-1);
  if (last === undefined || !isWaiting(last)) return false;
  const { approvals, outputs } = answersIn(last);
  // A tool output is sent at once, because a reload would lose it.
  if (outputs.length > 0) return true;
  const [calls, received] = [latestCalls(last), receivedOf(last)];
  if (calls.some(({ state }) => state === "approval-requested")) return false;
  return (
    approvals.length > 0 ||
    calls.every(
      ({ state, toolCallId }) => state !== "input-available" || received.includes(toolCallId),
    )
  );
}

/** The ids of the approvals and calls whose answers the chat has already. The transport notes them in the metadata. */
export function receivedOf({ metadata }: UIMessage): readonly unknown[] {
  return [memberAt(metadata, "received") ?? []].flat();
}

export function runsInPage(call: object): boolean {
  return memberAt(call, "toolMetadata", "runsInPage") === true;
}

export function isWaiting(message: UIMessage | undefined): boolean {
  return memberAt(message?.metadata, "state") === "waiting";
}

/** The approvals and tool outputs in a message that the chat has not received yet. */
export function answersIn(message: UIMessage): { approvals: Decision[]; outputs: ToolOutput[] } {
  const [calls, received] = [latestCalls(message), receivedOf(message)];
  return {
    approvals: calls.flatMap(({ state, approval }): Decision[] =>
      state === "approval-responded" && !received.includes(approval.id)
        ? [{ id: approval.id, approved: approval.approved, reason: approval.reason }]
        : [],
    ),
    outputs: calls
      .filter(runsInPage)
      .flatMap(({ state, toolCallId, output, errorText }): ToolOutput[] =>
        (state === "output-available" || state === "output-error") && !received.includes(toolCallId)
          ? [{ toolCallId, output, errorText }]
          : [],
      ),
  };
}

export function latestCalls(message: UIMessage | undefined): readonly ToolPart[] {
  const parts = message?.parts ?? [];
  return parts
    .slice(parts.findLastIndex(({ type }) => type === "step-start") + 1)
    .filter((part) => "toolCallId" in part)
    .filter(
      (part) => part.providerExecuted !== true || part.approval !== undefined || runsInPage(part),
    );
}
