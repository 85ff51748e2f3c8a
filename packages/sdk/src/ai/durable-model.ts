/**
 * A model whose calls are steps. The library sees only recorded responses, live and in replay alike. From one step to the next it needs no
 * timer and no I/O, so it has always reacted before the runtime delivers the next record.
 */
import { randomUUID } from "node:crypto";

import type { Experimental_DownloadFunction, LanguageModel } from "ai";

import { memberAt } from "../base/member-at.ts";
import { trusted } from "../base/trusted.ts";
import type {
  FunctionStepOptions,
  StepContext,
  WorkflowContext,
} from "../functions/workflow-context.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { messageOf } from "../worker/job-error.ts";
import { writeChunk, type AgentChunk, type AgentStream } from "./agent-chunk.ts";
import { downloadFiles, downloadLinks, restoreBytes } from "./download-files.ts";
import { guardProviderApprovals } from "./durable-approval.ts";
import { describeModelCall, isReported, reportTokens } from "./gen-ai.ts";
import { modelError, statusOf } from "./model-error.ts";
import type { Model, ModelPart, ModelRequest, ModelResponse } from "./model-interface.ts";
import { collectResponse, partsOf } from "./response-parts.ts";
import { freeName, pastOf } from "./past-rounds.ts";
import { resolveModel } from "./resolve-model.ts";
import { withSignedReasoning } from "./signed-reasoning.ts";
import { modelStepName } from "./step-names.ts";
import { chunkTimeout, quietReplays } from "./telemetry.ts";
import { truePrompt } from "./true-prompt.ts";
import { startTimer } from "../base/timeout.ts";
import { blamers } from "../functions/step-failed.ts";
import { fromTagged, toTagged } from "../base/tagged-json.ts";

export interface DurableModelOptions extends Omit<FunctionStepOptions<unknown>, "compensate"> {
  /** Gets an `AgentChunk` for each delta and tool call, also under `generateText`. */
  readonly stream?: AgentStream | undefined;
  /** The name of the model's steps, which are then told apart only by their order. @default "model" and a hash of the last user message */
  readonly name?: string | undefined;
  /** In place of the library's `experimental_download`. It runs inside the step. @default createDownload() */
  readonly download?: Experimental_DownloadFunction | undefined;
}

/** About an hour, at the longest backoff. */
const WAITS_PER_WARNING = 60;

/** The step of each response, keyed by its timestamp object. The AI SDK's error for an unreadable output carries the same object. */
const stepsByTime = new WeakMap<object, string>();
blamers.push((error) => {
  const timestamp = memberAt(error, "response", "timestamp") ?? {};
  return error.name === "AI_NoObjectGeneratedError" ? stepsByTime.get(timestamp) : undefined;
});

/**
 * Wraps a model for `generateText`, `streamText` and agents in a durable function. Each call is a step that records only the response.
 * It rejects with `StepFailed` or `Cancelled`, which the library does not retry.
 *
 * @example await generateText({ model: durableModel(ctx, model, { stream: "answer" }), prompt });
 */
export function durableModel(
  ctx: WorkflowContext,
  given: LanguageModel,
  options: DurableModelOptions = {},
): Model {
  const { stream, name: ownName, download = downloadLinks, ...stepOptions } = options;
  const model = resolveModel(given);
  quietReplays();

  async function respond(request: ModelRequest, isStreamed: boolean): Promise<ModelResponse> {
    const chunkMs = chunkTimeout.getStore();
    const hasOtherSpan = isReported("chat");
    const name = freeName(ctx, ownName ?? modelStepName(ctx.run.id, request));
    const attempt = async (step: StepContext): Promise<unknown> => {
      const silence = new AbortController();
      const abortSignal = AbortSignal.any([
        step.signal,
        silence.signal,
        request.abortSignal ?? step.signal,
      ]);
      let cancelTimer: (() => void) | undefined;
      const onPart = (part: ModelPart): Promise<void> | undefined => {
        const chunk = chunkOf(name, part);
        cancelTimer?.();
        if (chunkMs !== undefined && (chunk ?? cancelTimer) !== undefined)
          cancelTimer = startTimer(chunkMs, () =>
            silence.abort(new Error(`The model has sent nothing for ${chunkMs} ms.`)),
          );
        return chunk && stream !== undefined ? writeChunk(step, stream, chunk) : undefined;
      };
      const call = async (own: ModelRequest): Promise<ModelResponse> =>
        isStreamed ? collectResponse(await model.doStream(own), onPart) : model.doGenerate(own);
      try {
        restoreBytes(request.prompt);
        await downloadFiles(model, request.prompt, download, abortSignal);
        const response = await withSignedReasoning(
          { ...request, prompt: truePrompt(ctx, request.prompt), abortSignal },
          call,
        );
        const { usage, finishReason } = response;
        reportTokens(step, usage?.inputTokens?.total, usage?.outputTokens?.total);
        describeModelCall(
          ctx.run.id,
          {
            ...{
              provider: model.provider,
              model: model.modelId,
              finishReason: finishReason.unified,
            },
            ...{ inputTokens: usage?.inputTokens?.total, outputTokens: usage?.outputTokens?.total },
          },
          hasOtherSpan,
        );
        return recordOf(response);
      } catch (error) {
        if (request.abortSignal?.aborted) throw new Fatal(messageOf(error), { code: "aborted" });
        if (statusOf(error) === 429 && step.attempt % WAITS_PER_WARNING === 0)
          step.log.warn(
            `The model still answers 429 after ${step.attempt} attempts; check its quota.`,
          );
        throw modelError(error, step.attempt);
      } finally {
        cancelTimer?.();
      }
    };
    const recorded: unknown = await ctx.step(name, attempt, stepOptions);
    if (recorded === undefined)
      throw new Fatal(`Step ${name} was skipped, so the model has no response.`);
    const response: ModelResponse = trusted(fromTagged(recorded));
    stepsByTime.set(response.response?.timestamp ?? {}, name);
    pastOf(ctx)?.delivered(name, response);
    guardProviderApprovals(ctx, request, response);
    return response;
  }

  return {
    specificationVersion: "v4",
    provider: model.provider,
    modelId: model.modelId,
    // Claims support for all URLs, so that the AI SDK downloads nothing, and downloads happen inside the step.
    supportedUrls: { "*/*": [/^/] },
    doGenerate: (request) => respond(request, stream !== undefined),
    doStream: (request) =>
      respond(request, true).then(
        (whole) => ({
          response: { headers: whole.response?.headers ?? {} },
          stream: new ReadableStream<ModelPart>({
            start(controller) {
              for (const part of partsOf(whole)) controller.enqueue(part);
              controller.close();
            },
          }),
        }),
        // After a rejection, `streamText` would resolve with the text that it has so far. An errored stream makes it reject.
        (error: unknown) => ({
          stream: new ReadableStream<ModelPart>({ start: (controller) => controller.error(error) }),
        }),
      ),
  };
}

/** Leaves out both HTTP bodies, which can repeat the conversation. Adds what the library would otherwise generate in each replay. */
function recordOf({ request: _request, response = {}, ...rest }: ModelResponse): unknown {
  if (rest.finishReason.unified === "error" || rest.finishReason.raw === "error")
    throw new Error(`The model ended with the finish reason ${rest.finishReason.raw ?? "error"}.`);
  const { id = randomUUID(), timestamp = new Date(), modelId } = response;
  const headers = { ...response.headers, "set-cookie": undefined };
  return toTagged({ ...rest, response: { id, timestamp, modelId, headers } });
}

function chunkOf(step: string, part: ModelPart): AgentChunk | undefined {
  if (part.type === "text-delta" || part.type === "reasoning-delta")
    return { type: part.type, step, text: part.delta };
  if (part.type !== "tool-call") return undefined;
  return { type: part.type, step, toolCallId: part.toolCallId, toolName: part.toolName };
}
