/** What the reader of a stream receives. */

export interface StreamChunk<Value = unknown> {
  readonly kind: "chunk";
  /** From 1. A reader resumes after it. */
  readonly position: number;
  /** The step or job that has written it. */
  readonly source: string;
  readonly value: Value;
}

/** A new attempt has begun: the chunks of its source from the position `from` on are void. */
export interface StreamReset {
  readonly kind: "reset";
  readonly position: number;
  readonly source: string;
  readonly from: number;
}

/** The stream's job or run has ended in this state. */
export interface StreamEnd {
  readonly kind: "end";
  readonly state: string;
}

export type StreamEvent<Value = unknown> = StreamChunk<Value> | StreamReset | StreamEnd;
