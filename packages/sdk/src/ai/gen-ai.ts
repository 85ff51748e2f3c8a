/** OpenTelemetry's attributes for the span of a model's step. */
import { describeSpan } from "../base/tracing.ts";

interface ModelCallFacts {
  /** As the library names it, such as `openai.chat`. */
  readonly provider: string;
  readonly model: string;
  readonly inputTokens?: number | undefined;
  readonly outputTokens?: number | undefined;
  readonly finishReason?: string | undefined;
  readonly error?: string | undefined;
}

export function describeModelCall(runId: string, facts: ModelCallFacts): void {
  describeSpan({
    "gen_ai.operation.name": "chat",
    "gen_ai.conversation.id": runId,
    "gen_ai.provider.name": facts.provider.split(".")[0],
    "gen_ai.request.model": facts.model,
    "gen_ai.usage.input_tokens": facts.inputTokens,
    "gen_ai.usage.output_tokens": facts.outputTokens,
    "gen_ai.response.finish_reasons":
      facts.finishReason === undefined ? undefined : [facts.finishReason],
    "error.type": facts.error === undefined ? undefined : "_OTHER",
  });
}
