/**
 * The history of a durable function on the server: the types and limits of its records, and how they fold into steps. A record is one
 * change of one step. The rules of folding come from the SDK, so that servers and workers see the same steps. docs/protocol.md is the
 * specification.
 */
import {
  FAILURE,
  foldDoubt,
  foldRecord,
  HALT,
  isActionKind,
  isFinal,
  isMarker,
  planCompensations,
  SECOND_STOP,
  STOP,
  UNWIND,
  type PlannedUndo,
  type PlanRequest,
} from "@baton/sdk/internal";

import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { Approvers } from "../../definitions/domain/program.ts";
import { ReplayOrder } from "./replay-order.ts";

/** The limits of one history. A function that needs more continues as new. */
export const RECORDS_MAX = 50_000;
export const HISTORY_BYTES_MAX = 64 * 1024 * 1024;
export const TOO_LARGE = {
  code: "history_too_large",
  message: `The history of a function can have at most ${RECORDS_MAX} records and ${HISTORY_BYTES_MAX} bytes. Use continueAsNew, or child workflows.`,
};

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
  "reply",
  "publish",
  "send",
  "ask",
  "join",
] as const;
export type RecordKind = (typeof WORKER_KINDS)[number] | "stop";

export const WORKER_STATES = [
  "due",
  "running",
  "waiting",
  "succeeded",
  "failed",
  "cancelled",
] as const;
/** `due`: the step or its next attempt may start. `reset`: a repair has discarded the earlier records of the step. */
export type RecordState = (typeof WORKER_STATES)[number] | "skipped" | "reset";

export const RULES = ["durable", "strict", "lenient"] as const;

export {
  compensationOf,
  FAILURE,
  INPUT,
  isDone,
  isFinal,
  isInDoubt,
  isMarker,
  isUnsettled,
  owedCompensations,
  SECOND_STOP,
  STOP,
  UNWIND,
} from "@baton/sdk/internal";
/** The marker that keeps the output of a succeeded run with unresolved steps, because the run loses its output when it is reopened. */
export const OUTPUT = "(output)";
/** The markers that say how a run has ended. A repair discards them. It keeps the other markers, which say which code the run follows. */
export const MARKERS_OF_ENDS: ReadonlySet<string> = new Set([
  STOP,
  SECOND_STOP,
  UNWIND,
  HALT,
  FAILURE,
  OUTPUT,
]);

/** A record without its output. Absent fields keep the values of the step's earlier records. See `StepRecord` in proto. */
export interface RecordHeader {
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
  readonly codeVersion?: string | undefined;
  readonly rules?: (typeof RULES)[number] | undefined;
  readonly failsUnhandled?: boolean | undefined;
  readonly isIdempotent?: boolean | undefined;
  readonly isUndoneByKey?: boolean | undefined;
  readonly losers?: readonly string[] | undefined;
  readonly round?: number | undefined;
  readonly isInDoubt?: boolean | undefined;
  readonly isAdded?: boolean | undefined;
  readonly isCleanUp?: boolean | undefined;
  readonly arrival?: number | undefined;
  /** The arrivals of the signals that went back to the buffer with this record. */
  readonly returned?: readonly number[] | undefined;
  /** On a skipped compensation: an operator has decided that the effect of its step stays. */
  readonly isDismissed?: boolean | undefined;
  /** An operator has given the step's result. */
  readonly isDecided?: boolean | undefined;
  /** The idempotency key of the step's job. If it is absent, as with workers that send none, the key is the job's id. */
  readonly key?: string | undefined;
  /** The id of the step's job or child run. */
  readonly workId?: string | undefined;
  readonly dueMs?: number | undefined;
  readonly waitsFor?: string | undefined;
  /** On a grant of permits: a circuit breaker excuses a failure of this attempt. See `StepRecord` in proto. */
  readonly excusedWaitMs?: number | undefined;
  readonly approvers?: Approvers | undefined;
  readonly title?: string | undefined;
  /** JSON text. */
  readonly details?: string | undefined;
  readonly decision?:
    | { readonly isApproved: boolean; readonly by: string; readonly comment: string }
    | undefined;
  /** The step was cancelled with its run, and not as the loser of a race. A retry therefore repeats it. */
  readonly isAborted?: boolean | undefined;
}

export interface NewRecord extends RecordHeader {
  /** JSON text. */
  readonly output?: string | undefined;
}

export interface StepRecord extends NewRecord {
  readonly number: number;
  readonly atMs: number;
  /** The size of an output that was not read with the record. */
  readonly outputBytes?: number | undefined;
  /** The first characters of such an output, from which the decider tells its JSON type. */
  readonly outputStart?: string | undefined;
}

/** A step as its records leave it. `number` and `atMs` are those of the last one. */
export interface RecordedStep extends StepRecord {
  readonly startedMs: number;
  /** The name of the step whose final record is `after`. See `ReplayOrder`. */
  readonly afterName?: string | undefined;
}

/** Whether it is a step of the code that can have effects. */
export function isAction({ name, kind, compensates }: RecordHeader): boolean {
  return isActionKind(kind) && !compensates && !isMarker(name);
}

/** The resets of steps whose effects may stay, and to which the function has not come back. */
export function unreachedEffects(
  steps: ReadonlyMap<string, RecordHeader>,
  resets: ReadonlyMap<string, StepRecord>,
): readonly StepRecord[] {
  return [...resets.values()].filter((one) => one.isInDoubt === true && !steps.has(one.name));
}

/** The idempotency key that the handler of a called task has got. */
export function jobKeyOf({ kind, key, workId }: RecordHeader): string | undefined {
  return kind === "task" ? (key ?? workId) : undefined;
}

/** The latest reset of each step. */
export function resetsOf(records: readonly StepRecord[]): ReadonlyMap<string, StepRecord> {
  return new Map(records.flatMap((one) => (one.state === "reset" ? [[one.name, one]] : [])));
}

/** By the numbers of their last records. */
export function inOrder(steps: ReadonlyMap<string, RecordedStep>): readonly RecordedStep[] {
  return [...steps.values()].toSorted((a, b) => a.number - b.number);
}

/**
 * The steps that are kept ahead: an earlier repair has kept them, and has discarded the record that they followed. Their followers are
 * included. The `after` of such a step can be lower than the numbers of steps that precede it in the code, so it must not be used to decide
 * what the step depends on.
 */
export function stepsKeptAhead(
  steps: ReadonlyMap<string, RecordedStep>,
): ReadonlySet<RecordedStep> {
  // The numbers of the records that an unbroken chain of `after` connects to the start of the function.
  const inSequence = new Set([0]);
  const keptAhead = new Set<RecordedStep>();
  for (const step of inOrder(steps)) {
    if (isMarker(step.name) || step.state === "skipped" || inSequence.has(step.after ?? 0))
      inSequence.add(step.number);
    else keptAhead.add(step);
  }
  return keptAhead;
}

/** The recoveries and compensations that the worker must run when the code of a function has ended, in their order. */
export function planOf(
  records: readonly StepRecord[],
  request: PlanRequest,
): readonly PlannedUndo[] {
  const [resets, recorded] = [resetsOf(records), stepsOf(records)];
  const steps = new Map<string, StepRecord>([...resets, ...recorded]);
  // Steps are undone in the reverse order of the code. After a repair, that is not the order of their records.
  const order = new ReplayOrder(recorded);
  for (const step of recorded.values())
    steps.set(step.name, { ...step, number: order.endOf(step) });
  return planCompensations(steps, request);
}

/** The steps by name, in the order of their first records. */
export function stepsOf(records: readonly StepRecord[]): ReadonlyMap<string, RecordedStep> {
  const steps = new Map<string, RecordedStep>();
  const resets = new Map<string, StepRecord>();
  const ends = new Map(records.filter(isFinal).map(({ number, name }) => [number, name]));
  const merge = (record: StepRecord, before: RecordedStep | undefined): RecordedStep => {
    const { name, atMs, durationMs = 0, error } = record;
    const isInDoubt = foldDoubt(record, before, resets.get(name));
    if (before === undefined) {
      const { round } = resets.get(name) ?? {};
      const doubt = isInDoubt && { isInDoubt };
      const afterName = ends.get(record.after ?? 0);
      return { ...record, ...doubt, startedMs: atMs - durationMs, round, afterName };
    }
    const given = Object.fromEntries(Object.entries(record).filter(([, one]) => one !== undefined));
    // A final record replaces the error even if it has none. Otherwise a step that succeeds would show the error of an earlier attempt.
    return { ...before, ...given, isInDoubt, ...(isFinal(record) && { error }) };
  };
  for (const record of records) foldRecord({ steps, resets }, record, merge);
  return steps;
}

/**
 * Whether a worker's record must be dropped, because the history has a record of that step which the worker had not read. That happens when
 * a checkpoint is repeated after a lost response, or when the server has ended the step meanwhile. `checkpointed` would ignore a repeated
 * request too, but only while its wait is open. If the call has already ended, only this test keeps it from starting a second job. It also
 * keeps an attempt from being counted twice.
 */
export function isOvertaken(record: RecordHeader, unknown: RecordHeader): boolean {
  if (isFinal(unknown)) return true;
  // A step that has not ended can still be cancelled, and a later attempt is always new.
  if (record.state === "cancelled" || (unknown.attempts ?? 0) < (record.attempts ?? 0))
    return false;
  // Otherwise the only thing that can be new is the outcome of an attempt that is recorded as running.
  return unknown.state !== "running" || record.state === "running";
}

/** Whether a record is a random value, which code may use as a key. */
export function isValue({ kind }: Pick<RecordedStep, "kind">): boolean {
  return kind === "random" || kind === "uuid";
}
