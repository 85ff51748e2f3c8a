/** Providers sign reasoning together with the instructions, tools and messages before it, and refuse it after any change. */
import { trusted } from "../base/trusted.ts";
import { messageOf } from "../worker/job-error.ts";
import { statusOf } from "./model-error.ts";
import type { ModelRequest } from "./model-interface.ts";

interface Memory {
  /** An earlier call has been refused. */
  readonly isDropping?: boolean | undefined;
  readonly onDrop?: () => void;
}

/** Calls the model. If signed reasoning is refused, asks Anthropic to drop the mismatched blocks, and then tries without any reasoning. */
export async function withSignedReasoning<Answer>(
  request: ModelRequest,
  call: (request: ModelRequest) => PromiseLike<Answer>,
  { isDropping = false, onDrop }: Memory = {},
): Promise<Answer> {
  const reasoning = request.prompt
    .flatMap(({ role, content }) => (role === "assistant" ? content : []))
    .filter(({ type }) => type === "reasoning");
  if (reasoning.length === 0) return call(request);
  const dropping = reasoning.some(({ providerOptions }) => providerOptions?.["anthropic"])
    ? [withDropBlock(request)]
    : [];
  const forms = [
    ...(isDropping && dropping.length > 0 ? [] : [request]),
    ...dropping,
    withoutReasoning(request),
  ];
  let refusal: unknown;
  for (const form of forms) {
    try {
      const answer = await call(form);
      if (form === dropping[0]) onDrop?.();
      return answer;
    } catch (error) {
      if (
        statusOf(error) !== 400 ||
        !/thinking|reasoning|signature|encrypted/i.test(messageOf(error))
      )
        throw error;
      refusal ??= error;
    }
  }
  throw refusal;
}

function withDropBlock(request: ModelRequest): ModelRequest {
  const { anthropic, ...others } = request.providerOptions ?? {};
  const given: object = trusted(anthropic?.["thinking"] ?? {});
  const thinking = {
    ...given,
    blockBinding: { prefixMismatchBehavior: "drop_block" },
  };
  return { ...request, providerOptions: { ...others, anthropic: { ...anthropic, thinking } } };
}

function withoutReasoning(request: ModelRequest): ModelRequest {
  const prompt = request.prompt.map((message) =>
    message.role === "assistant"
      ? { ...message, content: message.content.filter(({ type }) => type !== "reasoning") }
      : message,
  );
  return { ...request, prompt: prompt.filter(({ content }) => content.length > 0) };
}
