/** What workers append to streams, and what readers get. docs/streams.md has the rules. */
import { Type } from "typebox";

import { resource, type View } from "../../base/schema.ts";
import type { AttemptRef, JobError } from "../../engine/jobs/domain/job.ts";

/** Of one owner. They are listed without pages. */
export const STREAMS_MAX = 10_000;
/** Stops a handler that writes in an endless loop before it fills the disk. */
export const STREAM_BYTES_MAX = 2 ** 30;

export type StreamOwner = { readonly runId: string } | { readonly jobId: string };

export function idOf(owner: StreamOwner): string {
  return "runId" in owner ? owner.runId : owner.jobId;
}

/** See `StreamAppend` in proto. */
export interface Append extends AttemptRef {
  readonly writer: number;
  readonly sequence: number;
  readonly step: string;
  readonly stream: string;
  /** JSON texts without line breaks. */
  readonly chunks: readonly string[];
  readonly progress: string | undefined;
}

export interface AppendAck {
  readonly isStale?: true;
  readonly refusal?: JobError;
}

/** Consecutive chunks of one source, or a reset. */
export interface StreamEntry {
  /** Of the first chunk, or of the reset. */
  readonly position: number;
  readonly source: string;
  readonly chunks: readonly string[];
  readonly resetFrom?: number | undefined;
}

export interface StreamPage {
  readonly entries: readonly StreamEntry[];
  /** The final state of the owner. */
  readonly endState?: string | undefined;
  readonly isLast: boolean;
}

export interface StreamQuery {
  readonly owner: StreamOwner;
  readonly name: string;
  /** @default 0 */
  readonly after?: number | undefined;
  /** False: only what is stored now. @default true */
  readonly follow?: boolean | undefined;
}

export const StreamInfo = resource(
  {
    name: Type.String(),
    position: Type.Integer({ description: "Of its latest event." }),
    bytes: Type.Integer({ description: "Of all its chunks, void ones included." }),
  },
  { $id: "StreamInfo" },
);
export type StreamInfoView = View<typeof StreamInfo>;

/** About the memory that chunks take. */
export function weightOf(chunks: readonly string[]): number {
  return chunks.reduce((sum, { length }) => sum + length + 16, 128);
}
