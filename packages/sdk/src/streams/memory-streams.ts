/** The streams of a test without a server. */
import type { JsonOf } from "../base/json-type.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { ChunkSource } from "./chunk-source.ts";
import { nameOf, type StreamDefinition } from "./stream.ts";

/** The chunks of a stream in order, as they arrive after JSON, and without those that a later attempt has voided. */
export type TestChunks = <Chunk = unknown>(
  stream: StreamDefinition<Chunk> | string,
) => readonly JsonOf<Chunk>[];

export class MemoryStreams {
  isUsed = false;
  /** By source. */
  readonly progress = new Map<string, unknown>();
  #chunks: { readonly source: string; readonly stream: string; readonly json: Buffer }[] = [];

  /** Begins an attempt of a source. */
  open(source: string): ChunkSource {
    this.#chunks = this.#chunks.filter((chunk) => chunk.source !== source);
    this.isUsed = true;
    this.progress.delete(source);
    return new ChunkSource(({ stream, chunks, progress }) => {
      for (const json of chunks) this.#chunks.push({ source, stream, json });
      if (progress !== undefined) this.progress.set(source, parseTrusted(progress, "progress"));
    });
  }

  readonly chunks: TestChunks = (stream) => {
    const name = nameOf(stream);
    return this.#chunks
      .filter((chunk) => chunk.stream === name)
      .map(({ json }) => parseTrusted<never>(json, "chunk"));
  };
}
