/** What a worker and the process of an isolated attempt send each other. */
import type { LeasedJob } from "../../gen/baton/v1/worker.ts";
import type { LogLevel } from "../../jobs/views.ts";
import type { ConnectionOptions } from "../../transport/connection.ts";
import type { Ending, StopReason } from "../attempt.ts";
import type { ChunkBatch } from "../../streams/chunk-source.ts";
import type { Usage } from "../../jobs/limit-report.ts";

export interface RunMessage {
  readonly kind: "run";
  readonly job: LeasedJob;
  readonly namespace: string;
  readonly outlastsLease: boolean;
  /** Path of the module that defines the task. */
  readonly file: string;
  readonly loader: string | undefined;
  readonly resultBytesMax: number;
  /** For `ctx.enqueue`. Absent: the worker has gRPC credentials or enqueue middleware, which cannot be copied. */
  readonly connection: ConnectionOptions | undefined;
}

export type ToProcess =
  | RunMessage
  /** Answers `chunks`. */
  | {
      readonly kind: "room";
      readonly refusal?: { readonly code: string; readonly message: string };
    }
  /** Answers `checkpoint`. */
  | {
      readonly kind: "checkpoint";
      readonly ticket: number;
      readonly json?: string | undefined;
      readonly keySuffix?: string | undefined;
      readonly refusal?: { readonly code: string; readonly message: string };
    }
  | { readonly kind: "stop"; readonly reason: StopReason; readonly message: string };

export type Fields = Readonly<Record<string, unknown>> | undefined;

export type FromProcess =
  | { readonly kind: "chunks"; readonly batch: ChunkBatch }
  /** Saves `json`, or loads the checkpoint if that is absent. */
  | { readonly kind: "checkpoint"; readonly ticket: number; readonly json?: string | undefined }
  | { readonly kind: "progress"; readonly value: Buffer | undefined }
  | {
      readonly kind: "log";
      readonly level: LogLevel;
      readonly message: string;
      readonly fields: Fields;
    }
  | { readonly kind: "ended"; readonly ending: Ending; readonly usage?: Usage | undefined };

/** Keeps apart what a handler sends with `process.send` itself. */
export interface Envelope {
  readonly baton?: FromProcess;
}
