/** The history of a durable function: records of changes of its steps. docs/protocol.md is the specification. */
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
/** A marker, as those above. */
export const OUTPUT = "(output)";
/** A repair discards these. The others tell which code a run follows. */
export const MARKERS_OF_ENDS: ReadonlySet<string> = new Set([
  STOP,
  SECOND_STOP,
  UNWIND,
  HALT,
  FAILURE,
  OUTPUT,
]);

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
  readonly codeVersion?: string | undefined;
  readonly rules?: (typeof RULES)[number] | undefined;
  readonly isIdempotent?: boolean | undefined;
  readonly isUndoneByKey?: boolean | undefined;
  readonly losers?: readonly string[] | undefined;
  readonly round?: number | undefined;
  readonly isInDoubt?: boolean | undefined;
  readonly isAdded?: boolean | undefined;
  readonly isCleanUp?: boolean | undefined;
  readonly arrival?: number | undefined;
  /** The arrivals of the signals that went back to the buffer with it. */
  readonly returned?: readonly number[] | undefined;
  /** Of a skipped compensation: the effect of its step stays. */
  readonly isDismissed?: boolean | undefined;
  /** An operator has given its result. */
  readonly isDecided?: boolean | undefined;
  /** That of its job. Absent: the id of the job, as with workers that send none. */
  readonly key?: string | undefined;
  /** Its job or child run. */
  readonly workId?: string | undefined;
  readonly dueMs?: number | undefined;
  readonly waitsFor?: string | undefined;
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
  /** Of an output that was too large to be read with it. */
  readonly outputBytes?: number | undefined;
  /** The first characters of such an output, from which the decider tells its JSON type. */
  readonly outputStart?: string | undefined;
}

/** A step as its records leave it. `number` and `atMs` are those of the last one. */
export interface RecordedStep extends StepRecord {
  readonly startedMs: number;
  /** See `ReplayOrder`. */
  readonly afterName?: string | undefined;
}

/** Whether it is a step of the code that can have effects. */
export function isAction({ name, kind, compensates }: RecordHead): boolean {
  return isActionKind(kind) && !compensates && !isMarker(name);
}

/** The resets of steps whose effects may stay, and to which the function has not come back. */
export function unreachedEffects(
  steps: ReadonlyMap<string, RecordHead>,
  resets: ReadonlyMap<string, StepRecord>,
): readonly StepRecord[] {
  return [...resets.values()].filter((one) => one.isInDoubt === true && !steps.has(one.name));
}

/** The idempotency key that the handler of a called task has got. */
export function jobKeyOf({ kind, key, workId }: RecordHead): string | undefined {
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
 * The steps that an earlier repair has kept behind one that ran again, and their followers. Their `after` can be lower than the numbers
 * of steps that precede them in the code.
 */
export function stepsKeptAhead(
  steps: ReadonlyMap<string, RecordedStep>,
): ReadonlySet<RecordedStep> {
  const placed = new Set([0]);
  const keptAhead = new Set<RecordedStep>();
  for (const step of inOrder(steps)) {
    if (isMarker(step.name) || step.state === "skipped" || placed.has(step.after ?? 0))
      placed.add(step.number);
    else keptAhead.add(step);
  }
  return keptAhead;
}

/** What the worker of a function that has ended must run. */
export function planOf(
  records: readonly StepRecord[],
  request: PlanRequest,
): readonly PlannedUndo[] {
  const [resets, recorded] = [resetsOf(records), stepsOf(records)];
  const steps = new Map<string, StepRecord>([...resets, ...recorded]);
  // They are undone in the order of the code, not of their records.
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
    return { ...before, ...given, isInDoubt, ...(isFinal(record) && { error }) };
  };
  for (const record of records) foldRecord({ steps, resets }, record, merge);
  return steps;
}

/** Whether a record repeats or contradicts one that its worker did not know when it sent it. */
export function isOvertaken(record: RecordHead, unknown: RecordHead): boolean {
  if (isFinal(unknown)) return true;
  if (record.state === "cancelled" || (unknown.attempts ?? 0) < (record.attempts ?? 0))
    return false;
  return unknown.state !== "running" || record.state === "running";
}
