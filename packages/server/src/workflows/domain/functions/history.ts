/** The history of a durable function: records of changes of its steps. docs/protocol.md is the specification. */
import type { JobError } from "../../../engine/domain/job.ts";
import type { Approvers } from "../program.ts";

/** The limits of one history. A function that needs more continues as new. */
export const RECORDS_MAX = 50_000;
export const HISTORY_BYTES_MAX = 64 * 1024 * 1024;

/** The kinds that workers record. */
export const WORKER_KINDS = [
  "step",
  "task",
  "workflow",
  "sleep",
  "signal",
  "approval",
  "race",
  "now",
  "random",
  "uuid",
  "failure",
] as const;
export type RecordKind = (typeof WORKER_KINDS)[number] | "stop";

export const WORKER_STATES = ["running", "waiting", "succeeded", "failed", "cancelled"] as const;
/** `due`: the next attempt may start. `reset`: a repair has discarded the earlier records of the step. */
export type RecordState = (typeof WORKER_STATES)[number] | "due" | "skipped" | "reset";

/** The name of the record that tells a function of its cancellation or timeout. */
export const STOP = "(stop)";

/** A record without its output. Absent fields keep the values of the step's earlier records. See `StepRecord` in proto. */
export interface RecordHead {
  readonly name: string;
  readonly kind: RecordKind;
  readonly state: RecordState;
  readonly after?: number | undefined;
  readonly target?: string | undefined;
  readonly attempts?: number | undefined;
  readonly durationMs?: number | undefined;
  readonly error?: JobError | undefined;
  readonly isUndoable?: boolean | undefined;
  readonly compensates?: string | undefined;
  readonly round?: number | undefined;
  /** Its job or child run. */
  readonly workId?: string | undefined;
  readonly dueMs?: number | undefined;
  readonly approvers?: Approvers | undefined;
  readonly title?: string | undefined;
  /** JSON text. */
  readonly details?: string | undefined;
  readonly decision?:
    | { readonly isApproved: boolean; readonly by: string; readonly comment: string }
    | undefined;
  /** It was cancelled with its run, not as the loser of a race. */
  readonly isAborted?: boolean | undefined;
}

export interface NewRecord extends RecordHead {
  /** JSON text. */
  readonly output?: string | undefined;
}

export interface StepRecord extends NewRecord {
  readonly number: number;
  readonly atMs: number;
}

/** A step as its records leave it. `number` and `atMs` are those of the last one. */
export interface RecordedStep extends StepRecord {
  readonly startedMs: number;
}

export function isFinal({ state }: Pick<RecordHead, "state">): boolean {
  return (
    state === "succeeded" || state === "failed" || state === "cancelled" || state === "skipped"
  );
}

/** The steps by name, in the order of their first records. The first final record of a step counts. */
export function stepsOf(records: readonly StepRecord[]): ReadonlyMap<string, RecordedStep> {
  const steps = new Map<string, RecordedStep>();
  const rounds = new Map<string, number | undefined>();
  for (const record of records) {
    const { name, atMs, durationMs = 0, error } = record;
    const before = steps.get(name);
    if (record.state === "reset") {
      steps.delete(name);
      rounds.set(name, record.round);
    } else if (before === undefined) {
      steps.set(name, { ...record, startedMs: atMs - durationMs, round: rounds.get(name) });
    } else if (!isFinal(before)) {
      steps.set(name, { ...before, ...record, ...(isFinal(record) && { error }) });
    }
  }
  return steps;
}

/** Whether a record repeats or contradicts one that its worker did not know when it sent it. */
export function isOvertaken(record: RecordHead, unknown: RecordHead): boolean {
  if (isFinal(unknown)) return true;
  if (record.state === "cancelled" || (unknown.attempts ?? 0) < (record.attempts ?? 0))
    return false;
  return unknown.state !== "running" || record.state === "running";
}
