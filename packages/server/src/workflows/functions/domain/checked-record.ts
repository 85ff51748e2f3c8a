/** A record from a worker's checkpoint, after `checkRecord` has validated it, with what it asks the server to do. */
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { HandlerReport } from "../../../engine/limits/domain/limit-report.ts";
import type { Breaker, JobRate } from "../../../engine/limits/domain/limit-view.ts";
import type { NewRecord, RecordHeader } from "./history.ts";
import type { KeyOnFailure } from "../../definitions/domain/program.ts";
import type { Outgoing } from "../../runs/domain/message.ts";

export interface CheckedRecord {
  readonly record: NewRecord;
  readonly request?: Request | undefined;
  /** The limits whose permits the step asks for. */
  readonly limits?: readonly StepLimit[] | undefined;
  /** The attempt only gives its permits back. See `PermitRelease` in proto. */
  readonly release?: PermitRelease | undefined;
  /** Signals that the function has received and not read. They go back to the buffer. */
  readonly returned?: readonly ReceivedSignal[] | undefined;
  /** The key for the handler of a called task. */
  readonly idempotencyKey?: string | undefined;
  readonly warning?: string | undefined;
  /** On a cancelled call: its job goes on if an attempt has begun. */
  readonly sparesBegun?: boolean | undefined;
}

export interface StepLimit {
  readonly name?: string | undefined;
  readonly key?: string | undefined;
  readonly count?: number | undefined;
  readonly rate?: JobRate | undefined;
  readonly permits?: number | undefined;
  readonly breaker?: Breaker | undefined;
  /** The step's own, for the breaker. */
  readonly maxAttempts?: number | undefined;
}

/** What an ended attempt tells the limits of its step. */
export interface PermitRelease extends HandlerReport {
  /** The delay of a `RateLimited`, or 0. */
  readonly closesMs: number;
  readonly hasSucceeded?: boolean | undefined;
  readonly failure?: JobError | undefined;
}

export interface ReceivedSignal {
  readonly name: string;
  readonly payload: unknown;
  /** The signal's position in the order of arrival: a Unix time that is made unique within the run. Absent or 0 sorts before all others. */
  readonly arrival?: number | undefined;
}

/** See `WakeUp` in proto. */
export interface WakeUp {
  readonly jobId: string;
  readonly awaitedMs: number;
}

/** What the server does for a step that waits. */
export interface Request extends Pick<RecordHeader, "target" | "approvers" | "title" | "details"> {
  readonly outgoing?: Outgoing | undefined;
  readonly job?: JobTarget | undefined;
  readonly delayMs?: number | undefined;
  readonly keyOnFailure?: KeyOnFailure | undefined;
  readonly waitsFor?: string | undefined;
  readonly run?:
    | {
        readonly workflow: { readonly name: string; readonly version: number | undefined };
        /** JSON text. */
        readonly input: string;
      }
    | undefined;
  readonly forMs?: number | undefined;
  readonly untilMs?: number | undefined;
}
