/** Makes the AI SDK's option `toolApproval` wait. By itself, the AI SDK returns when a tool needs approval, which looks like success. */
import type { Telemetry, ToolApprovalStatus } from "ai";

import { trusted } from "../base/trusted.ts";
import { factsOf } from "../functions/context-facts.ts";
import type { ModelRequest, ModelResponse } from "./model-interface.ts";
import { registerOwnTelemetry } from "./telemetry.ts";
import type { FunctionApprovalOptions, WorkflowContext } from "../functions/workflow-context.ts";
import { Fatal } from "../jobs/control-errors.ts";
import type { AgentStream } from "./agent-chunk.ts";
import { freeName, pastOf } from "./past-rounds.ts";
import { numbered, toolStepName } from "./step-names.ts";
import { askApproval, originalOf, type ToolCall } from "./tool-approval.ts";
import { brief } from "../functions/core/needed-time.ts";

export interface DurableApprovalOptions extends FunctionApprovalOptions {
  /** Gets an `AgentChunk` when an approval is requested, and when it is decided. */
  readonly stream?: AgentStream | undefined;
}

type RuleFunction = (...given: unknown[]) => PromiseLike<ToolApprovalStatus>;
type Rule = ToolApprovalStatus | RuleFunction;

/**
 * Wraps the value of `toolApproval`, so that `user-approval` waits for `ctx.approval`. A rejection or a timeout denies the call.
 *
 * The result has the type of `rules`. So TypeScript checks the rules against the tools of the `streamText` or `generateText` call that uses them.
 *
 * @example toolApproval: durableApproval(ctx, { refund: "user-approval" }, { timeout: "1d" })
 */
export function durableApproval<const Rules extends object>(
  ctx: WorkflowContext,
  rules: Rules,
  { stream, ...options }: DurableApprovalOptions = {},
): Rules {
  async function decide(given: ToolApprovalStatus, call: ToolCall): Promise<ToolApprovalStatus> {
    const { type, reason } = typeof given === "object" ? given : { type: given, reason: undefined };
    // Every call takes a number, even if it needs no approval. Otherwise, with repeated ids, changed rules could give an approval to a
    // later call.
    const name = `allow ${toolStepName(call.toolName, call.toolCallId)}`;
    let step = freeName(ctx, name);
    const { steps: past, isOver = false } =
      pastOf(ctx)?.fateOf(call.toolName, call.toolCallId, "allow") ?? {};
    // A deployment that makes an earlier call valid or invalid shifts the numbers.
    const isTaken = (one: string): boolean => factsOf(ctx)?.replay.cursor.hasReached(one) === true;
    while (isTaken(step) || isTaken(`${step} in ${ctx.run.generation}`)) step = freeName(ctx, name);
    const { name: recorded = "" } = past?.get("allow") ?? {};
    if (recorded.startsWith(name)) step = recorded;
    if (past?.has("allow") !== true) {
      const hasPassed = past?.has("") === true || past?.has("approve") === true;
      if (hasPassed && (type === "denied" || type === "user-approval")) return "approved";
      if (type !== "user-approval") return given;
      if (isOver) return "denied";
    }
    const refusal = await askApproval(ctx, step, call, { title: reason, ...options }, stream);
    return refusal ? { type: "denied", reason: originalOf(refusal).message } : "approved";
  }
  const wrap =
    (toolName: string, rule: Rule) => async (input: unknown, call: Pick<ToolCall, "toolCallId">) =>
      decide(typeof rule === "function" ? await rule(input, call) : rule, {
        ...call,
        toolName,
        input,
      });

  if (typeof rules === "function") {
    const rule: RuleFunction = trusted(rules);
    return trusted(async (call: { readonly toolCall: ToolCall }) =>
      decide(await rule(call), call.toolCall),
    );
  }
  const entries = Object.entries<Rule>(trusted(rules));
  return trusted(
    Object.fromEntries(entries.map(([name, rule]) => [name, rule && wrap(name, rule)])),
  );
}

/** For each `ctx`, the ids of the provider's approval requests that have no answer yet. */
const providerRequests = new WeakMap<object, Set<string>>();
/** The `ctx` of each tool call, keyed by the call's input object. */
const contexts = new WeakMap<object, WorkflowContext>();

/**
 * Fails the run when the AI SDK requests an approval that nothing waits for. Only telemetry sees the request, and errors thrown there are
 * ignored. So this starts a failing step without awaiting it, which fails the run.
 */
const GUARD: Telemetry = {
  onStepEnd({ content }) {
    for (const part of content) {
      if (part.type !== "tool-approval-request" || part.isAutomatic) continue;
      const { toolName, toolCallId } = part.toolCall;
      const ctx = contexts.get(trusted(part.toolCall.input));
      const fail = brief(() => {
        throw new Fatal(
          `Nothing waits for the approval of ${toolName}. Write toolApproval: durableApproval(ctx, …).`,
        );
      });
      void ctx?.step(numbered(ctx, `allow ${toolStepName(toolName, toolCallId)}`), fail);
    }
  },
};

/** Fails the run if the library ends its call with a request to approve this input. */
export function guardApproval(ctx: WorkflowContext, input: unknown): void {
  if (typeof input === "object" && input !== null) contexts.set(input, ctx);
}

/** A tool of the provider can ask for approval too. Unless the function answers that or passes it on, its call only looks finished. */
export function guardProviderApprovals(
  ctx: object,
  { prompt }: ModelRequest,
  { content }: ModelResponse,
): void {
  const open = providerRequests.get(ctx) ?? new Set<string>();
  for (const message of open.size > 0 ? prompt : [])
    for (const part of message.role === "tool" ? message.content : [])
      if (part.type === "tool-approval-response") open.delete(part.approvalId);
  for (const part of content) if (part.type === "tool-approval-request") open.add(part.approvalId);
  if (open.size === 0 || providerRequests.has(ctx)) return;
  providerRequests.set(ctx, open);
  factsOf(ctx)?.resultChecks.push((result) => {
    const json = JSON.stringify(result) ?? "";
    const id = [...open].find((one) => !json.includes(one));
    if (id !== undefined)
      throw new Fatal(
        `Nothing has answered the provider's request for approval ${id}. Send a tool-approval-response, or use durableChat.`,
      );
  });
}

registerOwnTelemetry(GUARD);
