/** One response for `useChat`: the chunks of a turn until it ends, or next waits for the page. */
import type { UIMessageChunk } from "ai";

import { BatonError } from "../base/errors.ts";
import { trusted } from "../base/trusted.ts";
import type { Http } from "../web/http.ts";
import { readLive } from "../web/live-stream.ts";
import type { ResponseStart } from "./page-messages.ts";
import type { PageTools } from "./page-tools.ts";
import { joinPieces, TURN, withoutCallback, type ChatMetadata } from "./protocol.ts";

interface ResponseOptions {
  /** The page also needs what came before. */
  readonly isReplay: boolean;
  readonly signal: AbortSignal | undefined;
  readonly tools: PageTools;
  /** Called when the page gets the first chunk of the answer. */
  readonly onStart: () => void;
}

export function readResponse(
  http: Http,
  start: ResponseStart,
  { isReplay, signal, tools, onStart }: ResponseOptions,
): ReadableStream<UIMessageChunk> {
  const cancel = new AbortController();
  signal?.addEventListener("abort", () => cancel.abort());
  const response = responseOf(chunksOf(http, start, cancel.signal), start.waits, isReplay);
  const chunks = tools.guard(start.turn, response, cancel.signal);
  return new ReadableStream({
    async pull(controller) {
      const { value } = await chunks.next();
      if (value?.type === "start") onStart();
      if (value === undefined) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => {
      cancel.abort();
      void chunks.return(undefined);
    },
  });
}

async function* responseOf(
  chunks: AsyncIterable<UIMessageChunk>,
  passedWaits: number,
  isReplay: boolean,
): AsyncGenerator<UIMessageChunk, undefined> {
  let isPast = passedWaits > 0;
  for await (const chunk of chunks) {
    const { state, waits = 0 }: Partial<ChatMetadata> = trusted(
      (chunk.type === "finish" && chunk.messageMetadata) || {},
    );
    if (state === "waiting" && waits <= passedWaits) isPast = waits < passedWaits;
    else if (!isPast || chunk.type === "finish" || chunk.type === "error") {
      yield chunk;
      if (chunk.type === "finish" || chunk.type === "error") return;
    } else if (isReplay) yield* withoutCallback(chunk);
  }
}

async function* chunksOf(
  http: Http,
  { runId, turn }: ResponseStart,
  signal: AbortSignal,
): AsyncGenerator<UIMessageChunk, undefined> {
  const join = joinPieces<UIMessageChunk>();
  const withoutRepeats = repeatFilter();
  for await (const event of readLive(http, TURN + turn, { runId, signal, isRationed: true })) {
    if (event.kind === "end")
      throw new BatonError("conversation_ended", `The conversation has ended as ${event.state}.`);
    const chunk = event.kind === "chunk" ? join(event.source, event.value) : undefined;
    if (chunk !== undefined) yield* withoutRepeats(chunk);
  }
}

/**
 * After a worker is lost, its step writes again. This filter drops repeated chunks and unrecorded responses, so the page runs no tool
 * twice.
 */
function repeatFilter(): (chunk: UIMessageChunk) => readonly UIMessageChunk[] {
  const called = new Set<string>();
  let [index, count, isInStep] = [0, 0, false];
  return (chunk) => {
    const { type } = chunk;
    index = type === "start" ? 1 : index + 1;
    if (index <= count) return [];
    count = index;
    if (type === "tool-input-available" && chunk.providerExecuted !== true) {
      if (called.has(chunk.toolCallId)) return [];
      called.add(chunk.toolCallId);
    }
    const isUnrecorded =
      isInStep && (type === "start-step" || type === "finish" || type === "error");
    if (type === "start-step" || type === "finish-step") isInStep = type === "start-step";
    if (!isUnrecorded) return [chunk];
    return type === "start-step" ? [{ type: "reset-step" }] : [{ type: "reset-step" }, chunk];
  };
}
