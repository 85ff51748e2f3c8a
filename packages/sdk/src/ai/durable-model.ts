/**
 * A model whose calls are steps. The library sees only recorded responses, live and in replay alike. From one step to the next it needs no
 * timer and no I/O, so it has always reacted before the runtime delivers the next record.
 */
import { randomUUID } from "node:crypto";

import {
  createDownload,
  gateway,
  wrapLanguageModel,
  type Experimental_DownloadFunction,
  type LanguageModel,
} from "ai";

import { trusted } from "../base/trusted.ts";
import type {
  FunctionStepOptions,
  StepContext,
  WorkflowContext,
} from "../functions/workflow-context.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { messageOf } from "../worker/job-error.ts";
import { writeChunk, type AgentChunk, type AgentStream } from "./agent-chunk.ts";
import { downloadFiles } from "./download-files.ts";
import { modelError } from "./model-error.ts";
import type { Model, ModelPart, ModelRequest, ModelResponse } from "./model-interface.ts";
import { collectResponse, partsOf } from "./response-parts.ts";
import { modelStepName, numbered } from "./step-names.ts";
import { fromTagged, toTagged } from "../base/tagged-json.ts";

export interface DurableModelOptions extends Omit<FunctionStepOptions<unknown>, "compensate"> {
  /** Gets an `AgentChunk` for each delta and tool call, also under `generateText`. */
  readonly stream?: AgentStream | undefined;
  /** Of its steps, which are then told apart only by their order. @default "model" and a hash of the last user message */
  readonly name?: string | undefined;
  /** In place of the library's `experimental_download`. It runs inside the step. @default createDownload() */
  readonly download?: Experimental_DownloadFunction | undefined;
}

/** For a look-ahead, whose made-up result the library cannot read. */
const EMPTY: ModelResponse = {
  content: [],
  warnings: [],
  finishReason: { unified: "stop", raw: undefined },
  usage: {
    inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
    outputTokens: { total: 0, text: 0, reasoning: 0 },
  },
};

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
  const { stream, name: ownName, download = createDownload(), ...stepOptions } = options;
  const provider = globalThis.AI_SDK_DEFAULT_PROVIDER ?? gateway;
  // This also adapts models of older specifications.
  const model = wrapLanguageModel({
    model: typeof given === "string" ? provider.languageModel(given) : given,
    middleware: [],
  });

  async function respond(request: ModelRequest, isStreamed: boolean): Promise<ModelResponse> {
    const name = numbered(ctx, ownName ?? modelStepName(ctx.run.id, request));
    const attempt = async (step: StepContext): Promise<unknown> => {
      const abortSignal = AbortSignal.any([step.signal, request.abortSignal ?? step.signal]);
      const onPart = (part: ModelPart): Promise<void> | undefined => {
        const chunk = chunkOf(name, part);
        return chunk && stream !== undefined ? writeChunk(step, stream, chunk) : undefined;
      };
      try {
        await downloadFiles(model, request.prompt, download, abortSignal);
        return recordOf(
          isStreamed
            ? await collectResponse(await model.doStream({ ...request, abortSignal }), onPart)
            : await model.doGenerate({ ...request, abortSignal }),
        );
      } catch (error) {
        if (request.abortSignal?.aborted) throw new Fatal(messageOf(error), { code: "aborted" });
        throw modelError(error, step.attempt);
      }
    };
    const recorded: unknown = await ctx.step(name, attempt, stepOptions);
    if (recorded === undefined)
      throw new Fatal(`Step ${name} was skipped, so the model has no response.`);
    return typeof recorded === "function" ? EMPTY : trusted(fromTagged(recorded));
  }

  return {
    specificationVersion: "v4",
    provider: model.provider,
    modelId: model.modelId,
    // Leaves all downloads to the step.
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
