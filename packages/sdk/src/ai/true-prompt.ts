/**
 * Corrects a prompt from the history. After a change of the tools or of `stopWhen`, a replay can rebuild messages that omit calls that ran.
 */
import { memberAt } from "../base/member-at.ts";
import { fromTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import type { StepFailed } from "../functions/step-failed.ts";
import type { ModelRequest } from "./model-interface.ts";
import { pastOf, type PastCall, type Round } from "./past-rounds.ts";
import { originalOf } from "./tool-approval.ts";

type Message = ModelRequest["prompt"][number];
type Result = Extract<
  Extract<Message, { role: "tool" }>["content"][number],
  { type: "tool-result" }
>;

export const NOT_RUN = "The call was not run.";
/** Added to the error of a call in doubt. After a plain failure, the model would call the tool again, under a new idempotency key. */
export const MAY_HAVE_EFFECT = "It may have taken effect, so check that before you repeat it.";

/** By `ctx`, the calls in doubt. Their errors tell them apart where ids repeat. */
const doubts = new WeakMap<object, { readonly toolCallId: string; readonly error: string }[]>();

/** Notes a call in doubt, for a warning in later prompts. The error itself must stay as earlier releases have shown it to the function. */
export function noteDoubt(ctx: object, toolCallId: string, failure: StepFailed): void {
  if (pastOf(ctx)?.replay.history.isInDoubt(failure.step) === true)
    doubts.set(ctx, [
      ...(doubts.get(ctx) ?? []),
      { toolCallId, error: originalOf(failure).message },
    ]);
}

export function truePrompt(ctx: object, given: ModelRequest["prompt"]): ModelRequest["prompt"] {
  const [prompt, own] = [withLeftOutCalls(ctx, given), doubts.get(ctx)];
  if (own === undefined) return prompt;
  const warned = (part: Result): Result => {
    const { output, toolCallId } = part;
    return output.type === "error-text" &&
      own.some((one) => one.toolCallId === toolCallId && output.value.endsWith(one.error))
      ? { ...part, output: { ...output, value: `${output.value}\n${MAY_HAVE_EFFECT}` } }
      : part;
  };
  return prompt.map((message) =>
    message.role === "tool"
      ? {
          ...message,
          content: message.content.map((part) =>
            part.type === "tool-result" ? warned(part) : part,
          ),
        }
      : message,
  );
}

/** The prompt with the calls that have run, and that the library has left out in this replay. */
function withLeftOutCalls(ctx: object, prompt: ModelRequest["prompt"]): ModelRequest["prompt"] {
  const past = pastOf(ctx);
  if (past === undefined || past.rounds.length === 0) return prompt;
  const isLeftOut = (name: string): boolean => !past.replay.cursor.hasReached(name);
  const rounds = [...past.rounds];
  const mend = (message: Message): Message[] => {
    if (message.role !== "tool") return [message];
    const callOf = ({ calls }: Round, part: Message["content"][number]): PastCall | undefined =>
      calls.find((one) => one.part.toolCallId === memberAt(part, "toolCallId"));
    const index = rounds.findLastIndex((one) => message.content.some((part) => callOf(one, part)));
    const [round] = index < 0 ? [] : rounds.splice(index, 1);
    if (round === undefined) return [message];
    const content = message.content.map((part) => {
      const call = callOf(round, part);
      if (call === undefined || part.type !== "tool-result") return part;
      const step = call.step ?? (part.output.type.startsWith("error") ? call.repaired : undefined);
      return step && isLeftOut(step.name) ? { ...part, output: resultOf(call).output } : part;
    });
    const messages: Message[] = [{ ...message, content }];
    for (let { next } = round; next?.state === "succeeded" && isLeftOut(next.name);) {
      const later = past.roundOf(next);
      messages.push(...messagesOf(later));
      ({ next } = later);
    }
    return messages;
  };
  // Rounds are matched from the end, because call ids can repeat, and programs drop the oldest messages.
  return prompt.toReversed().map(mend).toReversed().flat();
}

function messagesOf({ response, calls }: Round): Message[] {
  const content = response.content.flatMap(({ providerMetadata: providerOptions, ...part }) => {
    if (part.type === "text" || part.type === "reasoning")
      return { type: part.type, text: part.text, providerOptions };
    return part.type === "tool-call" && part.providerExecuted !== true
      ? { ...part, input: inputOf(part.input), providerOptions }
      : [];
  });
  const results = calls.length > 0 ? [{ role: "tool" as const, content: calls.map(resultOf) }] : [];
  return content.length > 0 ? [{ role: "assistant", content: trusted(content) }, ...results] : [];
}

function resultOf({ part: { toolCallId, toolName }, step, repaired }: PastCall): Result {
  const { state, output, error } = step ?? repaired ?? {};
  const result = { type: "tool-result", toolCallId, toolName } as const;
  if (state !== "succeeded")
    return { ...result, output: { type: "error-text", value: error?.message ?? NOT_RUN } };
  const value: unknown = JSON.parse(
    JSON.stringify(fromTagged(JSON.parse(String(output ?? "null")))),
  );
  return {
    ...result,
    output:
      typeof value === "string" ? { type: "text", value } : { type: "json", value: trusted(value) },
  };
}

function inputOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return {};
  }
}
