/** Asks a person before a tool runs, and tells the readers of a stream. */
import { createHash } from "node:crypto";

import { StepFailed } from "../functions/step-failed.ts";
import type { FunctionApprovalOptions, WorkflowContext } from "../functions/workflow-context.ts";
import {
  CHUNK_CHARACTERS_MAX,
  writeChunk,
  type AgentChunk,
  type AgentStream,
} from "./agent-chunk.ts";
import { toTagged } from "../base/tagged-json.ts";

const BEGINNING_CHARACTERS = 4_000;

export interface ToolCall {
  readonly toolName: string;
  readonly toolCallId: string;
  readonly input: unknown;
}

/** @returns the rejection or the timeout; undefined if the call is approved */
export async function askApproval(
  ctx: WorkflowContext,
  step: string,
  { toolName, toolCallId, input }: ToolCall,
  options: FunctionApprovalOptions,
  stream: AgentStream | undefined,
): Promise<StepFailed | undefined> {
  const tell = async (what: string, chunk: AgentChunk): Promise<void> => {
    if (stream !== undefined)
      await ctx.step(`${step} ${what}`, (own) => writeChunk(own, stream, chunk));
  };
  const json = toTagged(input ?? null);
  const isShort = JSON.stringify(json).length <= CHUNK_CHARACTERS_MAX;
  const { title = `Call ${toolName}?`, details: whole = json } = options;
  const fits = title.length + JSON.stringify(whole).length <= CHUNK_CHARACTERS_MAX;
  const details = fits ? whole : await storeDetails(ctx, `${step} details`, whole);
  // The runtime commits the approval before it starts the step beside it, so a reader can decide at once.
  const [refusal] = await Promise.all([
    ctx.approval(step, { ...options, title, details }).then(() => undefined, refusalOf),
    tell("request", {
      type: "approval-request",
      step,
      toolName,
      toolCallId,
      ...(isShort && { input: json }),
    }),
  ]);
  await tell("response", { type: "approval-response", step, isApproved: refusal === undefined });
  return refusal;
}

/** @returns details that point to the step. By their hash, an approval holds in a retry only for the same content. */
async function storeDetails(ctx: WorkflowContext, step: string, whole: unknown): Promise<object> {
  await ctx.step(step, () => whole);
  const text = JSON.stringify(whole);
  return {
    note: `Too long to show. All ${text.length} characters are in the result of the step "${step}".`,
    beginning: text.slice(0, BEGINNING_CHARACTERS).toWellFormed(),
    sha256: createHash("sha256").update(text).digest("hex"),
  };
}

/** The model reads the error as the tool has thrown it. */
export function originalOf(cause: StepFailed): Error {
  const message = cause.message.replace(`Step ${cause.step} failed: `, "");
  return Object.assign(new Error(message, { cause }), { name: cause.code });
}

function refusalOf(error: unknown): StepFailed {
  if (error instanceof StepFailed && ["rejected", "signal_timed_out"].includes(error.code))
    return error;
  throw error;
}
