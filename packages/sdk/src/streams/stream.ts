/** Typed streams of chunks, which handlers and steps write while they run. See docs/streams.md. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { refuse } from "../base/errors.ts";
import type { JsonOf } from "../base/json-type.ts";
import { isStandardSchema } from "../base/schema.ts";
import { shown } from "../base/shown.ts";
import type { StreamEvent } from "../portable/stream-events.ts";

/** The name of a stream, and the type of its chunks. */
export interface StreamDefinition<Chunk = unknown> {
  readonly name: string;
  /** Checks each chunk that is written. What it returns is stored. */
  readonly schema?: StandardSchemaV1<unknown, Chunk> | undefined;
  /** Only a type: it is never set. */
  readonly chunk?: Chunk;
}

/** Chunks commit before the result of their attempt. One that is refused fails the attempt, even if its error is caught. */
export interface StreamWriter<Chunk = unknown> {
  /**
   * Appends a JSON value of at most 1 MiB. Resolves when the buffer has room, and need not be awaited. After the end of the attempt it
   * does nothing.
   */
  readonly write: (value: Chunk) => Promise<void>;
  /** Writes all values, and stops reading them when the attempt ends. */
  readonly pipe: (values: AsyncIterable<Chunk> | Iterable<Chunk>) => Promise<void>;
}

export type OpenStream = <Chunk = unknown>(
  stream: StreamDefinition<Chunk> | string,
) => StreamWriter<Chunk>;

export interface ReadStreamOptions {
  /** The position of the last event that was read. @default 0 */
  readonly after?: number | undefined;
  /** Ends the events quietly. */
  readonly signal?: AbortSignal | undefined;
  /** False: only what is stored now. @default true: up to the end of the job or run */
  readonly follow?: boolean | undefined;
}

export type ReadStream = <Chunk = unknown>(
  stream: StreamDefinition<Chunk> | string,
  options?: ReadStreamOptions,
) => AsyncIterable<StreamEvent<JsonOf<Chunk>>>;

const NAME = /^[A-Za-z0-9][\w.:/-]{0,127}$/;

/**
 * Defines a stream. Each job or run has its own of this name.
 *
 * @example
 * const answer = stream<string>("answer");
 * @throws BatonError invalid_argument
 */
export function stream<Chunk = unknown>(
  name: string,
  schema?: StandardSchemaV1<unknown, Chunk>,
): StreamDefinition<Chunk> {
  if (schema === undefined) return { name: nameOf(name) };
  if (isStandardSchema(schema)) return { name: nameOf(name), schema };
  return refuse(`the schema of a stream must be a Standard Schema, got ${shown(schema)}`);
}

/** @throws BatonError invalid_argument */
export function nameOf(given: StreamDefinition | string): string {
  const name = typeof given === "string" ? given : given?.name;
  if (typeof name === "string" && NAME.test(name)) return name;
  return refuse(
    `stream must be 1 to 128 letters, digits or _ - . : / and begin with a letter or digit, got ${shown(name ?? given)}`,
  );
}
