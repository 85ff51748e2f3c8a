/** Asks a person before a tool runs, and tells the readers of a stream. */
import { StepFailed } from "../functions/step-failed.ts";
import type { FunctionApprovalOptions, WorkflowContext } from "../functions/workflow-context.ts";
import {
  CHUNK_CHARACTERS_MAX,
  writeChunk,
  type AgentChunk,
  type AgentStream,
} from "./agent-chunk.ts";
import { toTagged } from "./tagged-json.ts";

export interface ToolCall {
  /** Of its step. */
  readonly name: string;
  readonly toolName: string;
  readonly toolCallId: string;
  readonly input: unknown;
}

/** @returns the rejection or the timeout; undefined if the call is approved */
export async function askApproval(
  ctx: WorkflowContext,
  { name, input, ...call }: ToolCall,
  options: FunctionApprovalOptions,
  stream: AgentStream | undefined,
): Promise<StepFailed | undefined> {
  const step = `approve ${name}`;
  const tell = async (what: string, chunk: AgentChunk): Promise<void> => {
    if (stream !== undefined)
      await ctx.step(`${step} ${what}`, (own) => writeChunk(own, stream, chunk));
  };
  const details = toTagged(input ?? null);
  const isShort = JSON.stringify(details).length <= CHUNK_CHARACTERS_MAX;
  // The runtime commits the approval before it starts the step beside it, so a reader can decide at once.
  const [refusal] = await Promise.all([
    ctx
      .approval(step, { title: `Call ${call.toolName}?`, details, ...options })
      .then(() => undefined, refusalOf),
    tell("request", {
      type: "approval-request",
      step,
      ...call,
      ...(isShort && { input: details }),
    }),
  ]);
  await tell("response", { type: "approval-response", step, isApproved: refusal === undefined });
  return refusal;
}

function refusalOf(error: unknown): StepFailed {
  if (error instanceof StepFailed && ["rejected", "signal_timed_out"].includes(error.code))
    return error;
  throw error;
}
