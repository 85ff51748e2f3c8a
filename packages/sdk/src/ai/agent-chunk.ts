/** What models and tools write to a stream. */
import type { StepContext } from "../functions/workflow-context.ts";
import type { StreamDefinition } from "../streams/stream.ts";

/** `step` is the name of the model call, or of the approval as `runs.approve` takes it. */
export type AgentChunk = { readonly step: string } & (
  | { readonly type: "text-delta" | "reasoning-delta"; readonly text: string }
  | {
      readonly type: "tool-call" | "approval-request";
      readonly toolCallId: string;
      readonly toolName: string;
      /** Only in a request for approval, and only up to 16,384 characters of JSON. */
      readonly input?: unknown;
    }
  | { readonly type: "approval-response"; readonly isApproved: boolean }
);

export type AgentStream = StreamDefinition | string;

/** As for the details of an approval, and far below the limit of a chunk. */
export const CHUNK_CHARACTERS_MAX = 16_384;
const PIECE = new RegExp(`.{1,${CHUNK_CHARACTERS_MAX}}`, "gsu");

/** Splits long text: some providers send a whole answer as one delta. */
export async function writeChunk(
  step: StepContext,
  stream: AgentStream,
  chunk: AgentChunk,
): Promise<void> {
  const writer = step.stream(stream);
  if (!("text" in chunk)) return writer.write(chunk);
  for (const text of chunk.text.match(PIECE) ?? []) await writer.write({ ...chunk, text });
}
