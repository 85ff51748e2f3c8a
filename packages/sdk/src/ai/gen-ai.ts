/** OpenTelemetry's attributes for the steps of models and tools. */
import { describeSpan, spanAttribute } from "../base/tracing.ts";
import type { StepContext } from "../functions/workflow-context.ts";

interface ModelCallFacts {
  /** As the library names it, such as `openai.chat`. */
  readonly provider: string;
  readonly model: string;
  readonly inputTokens?: number | undefined;
  readonly outputTokens?: number | undefined;
  readonly finishReason?: string | undefined;
  readonly error?: string | undefined;
}

/** Maps the AI SDK's provider names, by prefix, to those of the semantic conventions where they differ. */
const PROVIDERS = [
  [/^(?:google[.-]?)?vertex/i, "gcp.vertex_ai"],
  [/^google\b/, "gcp.gemini"],
  [/^(?:amazon-)?bedrock\b/, "aws.bedrock"],
  [/^azure\b/, "azure.ai.openai"],
  [/^mistral\b/, "mistral_ai"],
  [/^xai\b/, "x_ai"],
] as const;

/** Whether an integration of the library, such as `@ai-sdk/otel`, has a span for the call that the library is making here. */
export function isReported(operation: "chat" | "execute_tool"): boolean {
  return spanAttribute("gen_ai.operation.name") === operation;
}

export function describeToolCall(toolName: string, toolCallId: string): void {
  describeSpan({
    "gen_ai.operation.name": "execute_tool",
    "gen_ai.tool.name": toolName,
    "gen_ai.tool.call.id": toolCallId,
  });
}

/** @param hasOtherSpan another integration reports this call; a second report would make collectors count its tokens twice */
export function describeModelCall(
  runId: string,
  facts: ModelCallFacts,
  hasOtherSpan: boolean,
): void {
  describeSpan({ "gen_ai.conversation.id": runId });
  if (hasOtherSpan) return;
  describeSpan({
    "gen_ai.operation.name": "chat",
    "gen_ai.provider.name":
      PROVIDERS.find(([name]) => name.test(facts.provider))?.[1] ?? facts.provider.split(".")[0],
    "gen_ai.request.model": facts.model,
    "gen_ai.usage.input_tokens": facts.inputTokens,
    "gen_ai.usage.output_tokens": facts.outputTokens,
    "gen_ai.response.finish_reasons":
      facts.finishReason === undefined ? undefined : [facts.finishReason],
    "error.type": facts.error === undefined ? undefined : "_OTHER",
  });
}

/** Settles the step's weighted rates with the tokens of a model call. If the provider has not counted them, the estimate stands. */
export function reportTokens(
  step: StepContext,
  inputTokens: number | undefined,
  outputTokens: number | undefined,
): void {
  const tokens = (inputTokens ?? 0) + (outputTokens ?? 0);
  if (tokens > 0) step.reportUsage(tokens);
}
