/** The library's option `toolApproval`. By itself it ends a call that needs a person, and the call looks finished. */
import {
  registerTelemetry,
  type Telemetry,
  type ToolApprovalConfiguration,
  type ToolApprovalStatus,
  type ToolSet,
} from "ai";

import { trusted } from "../base/trusted.ts";
import type { FunctionApprovalOptions, WorkflowContext } from "../functions/workflow-context.ts";
import { Fatal } from "../jobs/control-errors.ts";
import type { AgentStream } from "./agent-chunk.ts";
import { numbered, toolStepName } from "./step-names.ts";
import { askApproval, originalOf, type ToolCall } from "./tool-approval.ts";

export interface DurableApprovalOptions extends FunctionApprovalOptions {
  /** Gets an `AgentChunk` when an approval is requested, and when it is decided. */
  readonly stream?: AgentStream | undefined;
}

type Rule = ToolApprovalStatus | ((...given: unknown[]) => PromiseLike<ToolApprovalStatus>);

/**
 * Wraps the value of `toolApproval`, so that `user-approval` waits for `ctx.approval`. A rejection or a timeout denies the call.
 *
 * @example toolApproval: durableApproval(ctx, { refund: "user-approval" }, { timeout: "1d" })
 */
export function durableApproval<Tools extends ToolSet, Context>(
  ctx: WorkflowContext,
  rules: NoInfer<ToolApprovalConfiguration<Tools, Context>>,
  { stream, ...options }: DurableApprovalOptions = {},
): ToolApprovalConfiguration<Tools, Context> {
  async function decide(given: ToolApprovalStatus, call: ToolCall): Promise<ToolApprovalStatus> {
    const { type, reason } = typeof given === "object" ? given : { type: given, reason: undefined };
    // Every call counts: where ids repeat, changed rules must not pass an approval to a later call.
    const step = numbered(ctx, `allow ${toolStepName(call.toolName, call.toolCallId)}`);
    if (type !== "user-approval") return given;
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

  if (typeof rules === "function")
    return trusted(async (call: { readonly toolCall: ToolCall }) =>
      decide(await rules(trusted(call)), call.toolCall),
    );
  const entries = Object.entries<Rule>(trusted(rules));
  return trusted(
    Object.fromEntries(entries.map(([name, rule]) => [name, rule && wrap(name, rule)])),
  );
}

/** By the input of a tool call. */
const contexts = new WeakMap<object, WorkflowContext>();

/** Only telemetry sees the request, and the library ignores what it throws. A failed step that nothing awaits fails the run. */
const GUARD: Telemetry = {
  onStepEnd({ content }) {
    for (const part of content) {
      if (part.type !== "tool-approval-request" || part.isAutomatic) continue;
      const { toolName, toolCallId } = part.toolCall;
      const ctx = contexts.get(trusted(part.toolCall.input));
      void ctx?.step(numbered(ctx, `allow ${toolStepName(toolName, toolCallId)}`), () => {
        throw new Fatal(
          `Nothing waits for the approval of ${toolName}. Write toolApproval: durableApproval(ctx, …).`,
        );
      });
    }
  },
};

/** Fails the run if the library ends its call with a request to approve this input. */
export function guardApproval(ctx: WorkflowContext, input: unknown): void {
  if (typeof input === "object" && input !== null) contexts.set(input, ctx);
}

registerTelemetry(GUARD);
