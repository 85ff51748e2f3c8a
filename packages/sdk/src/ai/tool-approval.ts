/** Asks a person before a tool runs, and tells the readers of a stream. */
import { createHash } from "node:crypto";

import { factsOf } from "../functions/context-facts.ts";
import { asCleanUp } from "../functions/program.ts";
import { controlOf } from "../jobs/control-errors.ts";
import { originalMessageOf, StepFailed } from "../functions/step-failed.ts";
import type { FunctionApprovalOptions, WorkflowContext } from "../functions/workflow-context.ts";
import {
  CHUNK_CHARACTERS_MAX,
  writeChunk,
  type AgentChunk,
  type AgentStream,
} from "./agent-chunk.ts";
import { toTagged } from "../base/tagged-json.ts";
import { brief } from "../functions/core/needed-time.ts";

const BEGINNING_CHARACTERS = 4_000;

export interface ToolCall {
  readonly toolName: string;
  readonly toolCallId: string;
  readonly input: unknown;
}

/** @returns the rejection or the timeout; undefined if the call is approved */
export async function askApproval(
  ctx: WorkflowContext,
  name: string,
  { toolName, toolCallId, input }: ToolCall,
  options: FunctionApprovalOptions,
  stream: AgentStream | undefined,
): Promise<StepFailed | undefined> {
  const step = uniqueInRun(ctx, name);
  const tell = async (what: string, chunk: AgentChunk): Promise<void> => {
    if (stream !== undefined)
      await ctx.step(
        `${step} ${what}`,
        brief((own) => writeChunk(own, stream, chunk)),
      );
  };
  // On a cancel, writes a rejection to the stream, so that a page removes its approval buttons.
  const withdraw = async (error: unknown): Promise<never> => {
    const { history, isReplaying = false } = factsOf(ctx)?.replay ?? {};
    const isNew = !isReplaying || history?.steps.has(`${step} response`) === true;
    if (stream !== undefined && controlOf(error)?.kind === "cancelled" && isNew)
      await asCleanUp(() =>
        tell("response", { type: "approval-response", step, isApproved: false }),
      );
    throw error;
  };
  const json = toTagged(input ?? null);
  const isShort = JSON.stringify(json).length <= CHUNK_CHARACTERS_MAX;
  const { title = `Call ${toolName}?`, details: whole = json } = options;
  const details = detailsOf(title, whole, `${step} details`);
  if (details !== whole)
    await ctx.step(
      `${step} details`,
      brief(() => whole),
    );
  // The runtime commits the approval before it starts the step beside it, so a reader can decide at once.
  const [refusal] = await Promise.all([
    ctx
      .approval(step, { ...options, title, details })
      .then(() => undefined, refusalOf)
      .catch(withdraw),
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

/**
 * Adds the generation to the name, because call ids can repeat in the next generation, where an old button must not decide the new call. A
 * name that an earlier release has recorded without the generation is kept.
 */
function uniqueInRun(ctx: WorkflowContext, name: string): string {
  const { steps, resets } = factsOf(ctx)?.replay.history ?? {};
  const isRecorded = [name, `${name} details`].some(
    (one) => steps?.has(one) === true || resets?.has(one) === true,
  );
  return ctx.run.generation === 1 || isRecorded ? name : `${name} in ${ctx.run.generation}`;
}

/**
 * Replaces details that are too long with their beginning, their hash and the name of the step that has them. Because of the hash, an
 * approval stays valid in a retry only for the same content.
 *
 * @returns `whole` itself if it fits
 */
export function detailsOf(title: string, whole: unknown, step: string): unknown {
  const text = JSON.stringify(whole);
  if (title.length + text.length <= CHUNK_CHARACTERS_MAX) return whole;
  return {
    note: `Too long to show. All ${text.length} characters are in the result of the step "${step}".`,
    beginning: text.slice(0, BEGINNING_CHARACTERS).toWellFormed(),
    sha256: createHash("sha256").update(text).digest("hex"),
  };
}

/** The model reads the error as the tool has thrown it. */
export function originalOf(cause: StepFailed): Error {
  const message = originalMessageOf(cause);
  return Object.assign(new Error(message, { cause }), { name: cause.code });
}

function refusalOf(error: unknown): StepFailed {
  if (error instanceof StepFailed && ["rejected", "signal_timed_out"].includes(error.code))
    return error;
  throw error;
}
