/**
 * What one attempt of a handler or step writes to streams: checked, masked, buffered, and sent one batch at a time.
 * After a refusal nothing more is accepted, so a stream never has a gap.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { PROGRESS_INTERVAL_MS } from "../base/limits.ts";
import { Redactor, type RedactedValue } from "../base/redactor.ts";
import { invalidInput, validate, type Validation } from "../base/schema.ts";
import { ChunkMask } from "./chunk-mask.ts";
import { nameOf, type StreamDefinition, type StreamWriter } from "./stream.ts";

export interface ChunkBatch {
  /** "" without chunks. */
  readonly stream: string;
  /** JSON. */
  readonly chunks: Buffer[];
  readonly progress: Buffer | undefined;
}

/** Resolves when the batch is stored, or of no use any more. Rejects when it is refused. Tests store it at once. */
export type SendBatch = (batch: ChunkBatch) => Promise<void> | void;

const CHUNK_BYTES_MAX = 1024 * 1024;
/** A larger chunk is a batch of its own. */
const BATCH_BYTES = 128 * 1024;
/** Beyond this, `write` waits. */
const ROOM_BYTES = 512 * 1024;
/** Hard limit of the buffer. Only writes that are not awaited can reach it. */
const BUFFER_BYTES_MAX = 64 * 1024 * 1024;
/** About the memory of a chunk beside its JSON. */
const CHUNK_BYTES = 64;

const HAS_ROOM = Promise.resolve();
const ignore = (): void => undefined;

export class ChunkSource {
  readonly #send: SendBatch;
  readonly #awaitLast: (sent: Promise<void>) => Promise<void>;
  readonly #redactor: Redactor | undefined;
  /** These two are by stream. */
  readonly #masks = new Map<string, ChunkMask>();
  readonly #queues = new Map<string, Buffer[]>();
  readonly #pipes = new Set<Promise<void>>();
  #bytes = 0;
  #room: PromiseWithResolvers<void> | undefined;
  /** The latest write that waits for an asynchronous schema, or behind one. */
  #checked: Promise<void> | undefined;
  #sending: Promise<void> | undefined;
  #progress: Buffer | undefined;
  #progressTimer: NodeJS.Timeout | undefined;
  /** A batch is sent even without chunks. */
  #isDue = false;
  #isClosed = false;
  #failure: { readonly error: unknown } | undefined;

  /** @param awaitLast wraps the wait for the last batches */
  constructor(
    send: SendBatch,
    secrets: readonly RedactedValue[] = [],
    awaitLast = (sent: Promise<void>): Promise<void> => sent,
  ) {
    this.#awaitLast = awaitLast;
    this.#send = send;
    this.#redactor = secrets.length > 0 ? new Redactor(secrets) : undefined;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends a batch now. The first one voids the chunks of earlier attempts. */
  announce(): void {
    this.#isDue = true;
    this.#sending ??= this.#sendAll();
  }

  /** @throws BatonError invalid_argument */
  writer<Chunk>(stream: StreamDefinition<Chunk> | string): StreamWriter<Chunk> {
    const name = nameOf(stream);
    const schema = typeof stream === "string" ? undefined : stream.schema;
    const write = (value: Chunk): Promise<void> =>
      this.#write(() =>
        this.#check(name, schema ? validate(schema, value) : { kind: "valid", value }),
      );
    const copy: StreamWriter<Chunk>["pipe"] = async (values) => {
      for await (const value of values) {
        await write(value);
        if (this.#isClosed) return;
      }
    };
    const pipe: typeof copy = (values) => {
      const piped: Promise<void> = copy(values)
        .catch((error: unknown) => {
          // The attempt already fails with this error, or is over. An unhandled rejection must not end the process as well.
          if (this.#isClosed || this.#failure !== undefined) piped.catch(ignore);
          throw error;
        })
        .finally(() => this.#pipes.delete(piped));
      this.#pipes.add(piped);
      return piped;
    };
    return { write, pipe };
  }

  /** Takes the batch of another process. Resolves when there is room. */
  forward({ stream, chunks }: ChunkBatch): Promise<void> {
    return this.#write(() => chunks.forEach((chunk) => this.#mask(stream, String(chunk))));
  }

  /** The latest value wins. */
  progress(value: Buffer): void {
    if (this.#isClosed) return;
    this.#progress = value;
    this.#progressTimer ??= setTimeout(() => {
      this.#progressTimer = undefined;
      if (this.#progress !== undefined) this.announce();
    }, PROGRESS_INTERVAL_MS).unref();
  }

  /** Closes it after the code has returned, and its pipes have ended. @throws the first refusal */
  async finish(): Promise<void> {
    while (this.#pipes.size > 0 && this.#failure === undefined)
      await Promise.all(this.#pipes).catch((error: unknown) => this.#fail(error));
    await this.#checked;
    await this.close();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Takes nothing more, and resolves when all is sent. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#progressTimer);
    for (const mask of this.#masks.values()) mask.flush();
    if (this.#progress !== undefined) this.announce();
    if (this.#sending !== undefined) await this.#awaitLast(this.#sending);
  }

  #write(add: () => void): Promise<void> {
    // Resolves in the next turn of the event loop, or a loop that only writes would block the worker.
    if (this.#isClosed) return nextTurn();
    try {
      if (this.#bytes > BUFFER_BYTES_MAX) {
        const message = `more than ${BUFFER_BYTES_MAX} bytes of chunks wait for the server; await write()`;
        throw new BatonError("resource_exhausted", message);
      }
      if (this.#failure === undefined) add();
    } catch (error) {
      this.#fail(error);
    }
    if (this.#bytes <= ROOM_BYTES && (this.#checked ?? this.#failure) === undefined)
      return HAS_ROOM;
    const room = this.#awaitRoom();
    room.catch(ignore);
    return room;
  }

  async #awaitRoom(): Promise<void> {
    if (this.#checked !== undefined) await this.#checked;
    if (this.#bytes > ROOM_BYTES && this.#failure === undefined)
      await (this.#room ??= Promise.withResolvers()).promise;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #check(name: string, answer: Validation | Promise<Validation>): void {
    const json =
      answer instanceof Promise ? answer.then((one) => encode(name, one)) : encode(name, answer);
    if (typeof json === "string" && this.#checked === undefined) return this.#mask(name, json);
    this.#checked = Promise.all([Promise.resolve(json), this.#checked])
      .then(([text]) => (this.#failure || this.#isClosed ? undefined : this.#mask(name, text)))
      .catch((error: unknown) => this.#fail(error));
  }

  #mask(name: string, json: string): void {
    if (this.#redactor === undefined) return this.#queue(name, json);
    const mask =
      this.#masks.get(name) ?? new ChunkMask(this.#redactor, (text) => this.#queue(name, text));
    this.#masks.set(name, mask);
    mask.add(json);
  }

  #queue(name: string, json: string): void {
    const chunk = Buffer.from(json);
    const queue = this.#queues.get(name) ?? [];
    this.#queues.set(name, queue);
    queue.push(chunk);
    this.#bytes += chunk.length + CHUNK_BYTES;
    this.#sending ??= this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    // Writes that follow at once share the batch.
    await Promise.resolve();
    try {
      while (this.#isDue || this.#queues.size > 0) {
        const sent = this.#send(this.#takeBatch());
        if (sent !== undefined) await sent;
      }
      this.#sending = undefined;
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Takes the next batch from the streams in round-robin order. */
  #takeBatch(): ChunkBatch {
    const [stream = ""] = this.#queues.keys();
    const queue = this.#queues.get(stream) ?? [];
    let [count, bytes] = [0, 0];
    for (const { length } of queue) {
      if (count > 0 && bytes + length > BATCH_BYTES) break;
      count += 1;
      bytes += length + CHUNK_BYTES;
    }
    const batch = { stream, chunks: queue.splice(0, count), progress: this.#progress };
    this.#queues.delete(stream);
    if (queue.length > 0) this.#queues.set(stream, queue);
    this.#progress = undefined;
    this.#isDue = false;
    this.#bytes -= bytes;
    if (this.#bytes <= ROOM_BYTES) this.#wakeWriters();
    return batch;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wakeWriters();
  }

  #wakeWriters(): void {
    this.#room?.resolve();
    this.#room = undefined;
  }
}

/** @throws BatonError invalid_argument, payload_too_large */
function encode(stream: string, validation: Validation): string {
  if (validation.kind === "invalid") {
    const issues = invalidInput(stream, validation).message.replaceAll(/(^|; )input\b/g, "$1chunk");
    throw new BatonError("invalid_argument", `stream "${stream}": ${issues}`, { stream });
  }
  const json = jsonText("chunk", validation.value);
  const bytes = Buffer.byteLength(json);
  if (bytes <= CHUNK_BYTES_MAX) return json;
  const message = `a chunk of stream "${stream}" must be at most ${CHUNK_BYTES_MAX} bytes of JSON, got ${bytes}; split it`;
  throw new BatonError("payload_too_large", message, { bytes, bytesMax: CHUNK_BYTES_MAX });
}
