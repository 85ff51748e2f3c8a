/** The appends of one worker's stream, and their acknowledgements. */
import type * as wire from "@baton/sdk/contract";

import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import { PROGRESS_BYTES_MAX } from "../../../base/limits.ts";
import { checkName, checkText } from "../../../base/names.ts";
import { refuse } from "../../../base/pages.ts";
import { weightOf, type Append, type AppendAck } from "../../../streams/domain/stream.ts";
import type { CheckpointStreamParts } from "./checkpoint-stream.ts";
import { PendingWrites } from "./pending-writes.ts";

/** Twice the SDK's limit for a chunk, because encryption makes a value larger. The limit for progress is doubled for the same reason. */
const APPEND_BYTES_MAX = 2 * 1024 * 1024;
const STEP_CHARACTERS_MAX = 200;

export interface AppendStreamParts extends CheckpointStreamParts {
  readonly operations: Pick<Operations, "checkpointWrite" | "streamWrite">;
}

export class AppendStream {
  readonly #parts: AppendStreamParts;
  readonly #pending = new PendingWrites();
  #acks: wire.StreamAck[] = [];

  constructor(parts: AppendStreamParts) {
    this.#parts = parts;
  }

  /** Resolves when there is room for the next message. */
  async take(messages: readonly wire.StreamAppend[]): Promise<void> {
    const { operations, connection, fail } = this.#parts;
    const own: Append[] = [];
    for (const message of messages) {
      const redact = connection.hearChunks(message);
      try {
        if (redact === undefined) this.#answer(message.writer, { isStale: true });
        else own.push(appendFromMessage(message, redact));
      } catch (error) {
        if (!(error instanceof AppError)) throw error;
        this.#answer(message.writer, { refusal: error });
      }
    }
    const bytes = own.reduce(
      (sum, one) => sum + weightOf(one.chunks) + (one.progress?.length ?? 0),
      0,
    );
    const acks = await operations.streamWrite(own);
    const answers = acks.map((written, index) =>
      written.then((ack) => this.#answer(own[index]?.writer ?? 0, ack), fail),
    );
    await this.#pending.add(answers, bytes);
  }

  /** Acknowledges an append. The acknowledgements of one commit are collected, and sent as one message. */
  #answer(writer: number, { isStale, refusal: error }: AppendAck): void {
    const refusal = error && { code: error.code, message: error.message, stack: "" };
    if (this.#acks.push({ writer, isStale: isStale === true, refusal }) > 1) return;
    queueMicrotask(() => {
      const acks = this.#acks.splice(0);
      this.#parts.sink.send({ $case: "streamAcks", value: { acks } }, acks.length);
    });
  }
}

/** @throws AppError invalid_argument, malformed_json, payload_too_large */
function appendFromMessage(message: wire.StreamAppend, redact: (json: string) => string): Append {
  const { jobId, attempt, writer, sequence, step, stream, chunks, progress } = message;
  if (writer < 1 || sequence < 1)
    throw new AppError("invalid_argument", "writer and sequence must be at least 1");
  if (chunks.length > 0 || stream !== "") refuse(checkName("stream", stream));
  if (step !== "") refuse(checkText("step", step, STEP_CHARACTERS_MAX));
  if (chunks.reduce((sum, { length }) => sum + length, 0) > APPEND_BYTES_MAX)
    throw new AppError("payload_too_large", `An append has at most ${APPEND_BYTES_MAX} bytes.`);
  const textOf = (what: string, bytes: Uint8Array, bytesMax: number): string => {
    const json = parseJsonText(bytes, { bytesMax });
    if (json.kind === "invalid") throw new AppError(json.code, `Invalid ${what}: ${json.message}`);
    // A line break in valid JSON is always white space, so it can be replaced. It would end a line of a server-sent event.
    return redact(json.text.replaceAll(/[\n\r]/g, " "));
  };
  return {
    jobId,
    attempt,
    writer,
    sequence,
    step,
    stream,
    chunks: chunks.map((chunk) => textOf("chunk", chunk, APPEND_BYTES_MAX)),
    progress: progress && textOf("progress", progress, 2 * PROGRESS_BYTES_MAX),
  };
}
