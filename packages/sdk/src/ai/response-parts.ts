/** Converts between the parts of a model's stream and the whole response, which is what a step records. */
import { BROKEN_OFF, requireFinished } from "./model-error.ts";
import type { ModelPart, ModelResponse, ModelStream } from "./model-interface.ts";

type Block = Extract<ModelResponse["content"][number], { type: "text" | "reasoning" }>;

/** @throws the content of an error part, or an Error if the stream ends early */
export async function collectResponse(
  source: ModelStream,
  onPart: (part: ModelPart) => Promise<void> | undefined,
): Promise<ModelResponse> {
  const content: ModelResponse["content"] = [];
  const warnings: ModelResponse["warnings"] = [];
  const response: NonNullable<ModelResponse["response"]> = { ...source.response };
  const open = { text: new Map<string, Block>(), reasoning: new Map<string, Block>() };
  let finish: Extract<ModelPart, { type: "finish" }> | undefined;
  for await (const part of source.stream) {
    switch (part.type) {
      case "text-start":
      case "text-delta":
      case "text-end":
      case "reasoning-start":
      case "reasoning-delta":
      case "reasoning-end": {
        const type = part.type.startsWith("text") ? "text" : "reasoning";
        const begun = part.type.endsWith("start") ? undefined : open[type].get(part.id);
        const block: Block = begun ?? { type, text: "" };
        if (begun === undefined) content.push(block);
        open[type].set(part.id, block);
        if ("delta" in part) block.text += part.delta;
        if (part.providerMetadata) block.providerMetadata = part.providerMetadata;
        if (part.type === "text-end") Object.assign(block, { citations: part.citations });
        break;
      }
      case "tool-result":
        if (part.preliminary !== true) content.push(part);
        break;
      case "tool-call":
      case "tool-approval-request":
      case "custom":
      case "file":
      case "reasoning-file":
      case "source":
        content.push(part);
        break;
      case "stream-start":
        warnings.push(...part.warnings);
        break;
      case "response-metadata":
        if (part.id) response.id = part.id;
        if (part.modelId) response.modelId = part.modelId;
        if (part.timestamp) response.timestamp = part.timestamp;
        break;
      case "finish":
        finish = part;
        break;
      case "error":
        throw part.error;
      case "tool-input-start":
      case "tool-input-delta":
      case "tool-input-end":
      case "ping":
      case "raw":
        break;
    }
    await onPart(part);
  }
  if (finish === undefined) throw new Error(BROKEN_OFF);
  requireFinished(finish.finishReason);
  const { type: _type, ...ending } = finish;
  return { ...ending, content, warnings, response };
}

/** Each block of text comes as one delta. */
export function* partsOf(whole: ModelResponse): Generator<ModelPart, undefined> {
  const { content, warnings, response, finishReason, usage, providerMetadata } = whole;
  yield { type: "stream-start", warnings };
  yield { type: "response-metadata", ...response };
  for (const [index, item] of content.entries()) {
    if (item.type === "text" || item.type === "reasoning") {
      const { type, text: delta, ...metadata } = item;
      const id = String(index);
      yield { type: `${type}-start`, id };
      yield { type: `${type}-delta`, id, delta };
      yield { ...metadata, type: `${type}-end`, id };
      continue;
    }
    if (item.type === "tool-call") {
      const { toolCallId: id, input: delta, ...call } = item;
      yield { ...call, type: "tool-input-start", id };
      yield { type: "tool-input-delta", id, delta };
      yield { type: "tool-input-end", id };
    }
    yield item;
  }
  yield { type: "finish", finishReason, usage, ...(providerMetadata && { providerMetadata }) };
}
