/** What the run of a durable function keeps in its state. Finished steps are only in its history. */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { KeyOnFailure } from "../../definitions/domain/program.ts";
import type { Retry } from "../../runs/domain/retry-plan.ts";
import type { UnresolvedStep } from "../../runs/domain/unresolved.ts";
import type { RecordHead } from "./history.ts";

/** The numbers of steps by which jobs, timers and child runs name their place. See `packStep`. */
export const FUNCTION_STEP = 0;
/** It is past the program's `finallyFrom`, so child runs that start here survive the cancellation of their ancestors. */
export const CLEAN_UP_STEP = 1;

/** Calls, sleeps, signals and approvals that one run waits for at a time. Each decision writes them. */
export const WAITS_MAX = 1_000;

export interface FunctionState {
  /** Grows when records are discarded, so that workers do not continue from a cached history. */
  epoch: number;
  /** The job that runs the function, while there is one. */
  job?: Activation | undefined;
  /** Of the latest such job. */
  jobId?: string | undefined;
  /** That of the latest job whose result had `isClean`, see docs/protocol.md. */
  cleanJobId?: string | undefined;
  /** The function must run if the server has added records since the revision at which it was suspended. */
  newsRevision: number;
  seenRevision: number;
  /** At that revision, its code had received each failure of a step, and went on. */
  hasCaught?: true | undefined;
  /** By the defaults of that code, a wait after a caught failure frees no ordered key. */
  keepsKeys?: true | undefined;
  /** By their place, see `packStep`. */
  waits: Record<number, Wait>;
  /** Child runs that go on when the function calls them again, as pairs of step name and run id. */
  continued?: (readonly [name: string, runId: string])[] | undefined;
  /** The same for jobs, with their idempotency keys. */
  continuedJobs?: (readonly [name: string, jobId: string, key?: string])[] | undefined;
  /** Decisions that hold when a retry makes the same request again. */
  decisions?: KeptDecision[] | undefined;
  /** From the retry of a run above it, until its parent continues it. */
  fromParent?: Pick<Retry, "decisions" | "hasOuterReaction" | "isPlain"> | undefined;
  /** Of the buffered signals, by name. See `ReceivedSignal`. */
  arrivals?: Record<string, number[]> | undefined;
  lastArrival?: number | undefined;
  /** The stop that the history tells of. */
  stop?: Outcome | undefined;
  /** How the run has ended, apart from its unresolved steps. */
  ended?: Outcome | undefined;
  /** Unresolved steps whose records are discarded. */
  carried?: UnresolvedStep[] | undefined;
  /** The run was reopened only to undo this step. */
  undoing?: string | undefined;
  /** The latest undo that has ended, and the problem that its worker reported. */
  lastUndo?: { readonly step: string; readonly problem?: string | undefined } | undefined;
  /** After the function failed or was stopped, its worker has tried each compensation that the code had reached. */
  hasCleanedUp?: true | undefined;
  /** While a restart waits for calls to end: what the history is that it discards. */
  restarted?: { readonly generation: number; readonly isKept: boolean } | undefined;
  /** Its history has resets. */
  isRepaired?: boolean | undefined;
  /** Why a value could not be published. */
  publishError?: JobError | undefined;
  /** One of its steps has waited for permits. */
  hasLimits?: boolean | undefined;
  /** Its parent has given it another input since its steps ran. */
  isOutdated?: boolean | undefined;
  /** While it is paused for a mismatch: when a worker next checks its code, and the interval before that. */
  probe?: { readonly dueMs: number; readonly intervalMs: number } | undefined;
  /** It follows the rules of `durable`, under which a stop waits for code that can clean up. */
  isDurable?: boolean | undefined;
  /** It was stopped, and is paused all the same, until such code comes. */
  isStopPaused?: boolean | undefined;
  /** How long the function may await something that is no step before it is suspended. */
  lingerMs?: number | undefined;
  pin?: Pin | undefined;
  /** The next records pin the run. `checkpointAppend` looks for this name in the text of the state. */
  awaitsPin?: true | undefined;
  /** The latest one. */
  move?: Move | undefined;
}

/** Where the jobs of a pinned run go. It has a queue because a later deployment can give the task another one. */
export interface Pin {
  readonly version: string;
  readonly queue: string;
}

/** A request to pin a run to another version, if that fits its history. */
export interface Move {
  readonly id: string;
  readonly to: Pin;
  readonly by: string;
  readonly isDryRun: boolean;
  /** The job that checks it. */
  jobId?: string | undefined;
  /** Absent: it is under way. */
  end?: { readonly refusal?: string | undefined } | undefined;
}

interface Outcome {
  readonly state: "succeeded" | "failed" | "cancelled";
  readonly error?: JobError | undefined;
}

interface KeptDecision {
  readonly name: string;
  /** Of its title, details and approvers. */
  readonly hash: string;
  readonly decision: NonNullable<RecordHead["decision"]>;
}

export interface Activation {
  readonly id: string;
  readonly step: number;
  /** Of the run, when the job was inserted. */
  readonly revision: number;
  /** The history was empty then. */
  readonly isFirst: boolean;
  /** It only checks whether the code fits the history. */
  readonly isProbe?: boolean | undefined;
  /** It was made for a worker that has time for a certain step. */
  readonly hasNextStep?: boolean | undefined;
  /** The run has cancelled the job, and disregards its outcome. */
  isStopping?: boolean;
}

export interface Wait extends Pick<
  RecordHead,
  | "name"
  | "kind"
  | "isUndoable"
  | "isIdempotent"
  | "isUndoneByKey"
  | "key"
  | "target"
  | "attempts"
  | "dueMs"
  | "waitsFor"
  | "approvers"
  | "title"
  | "details"
> {
  readonly sinceMs: number;
  readonly keyOnFailure?: KeyOnFailure | undefined;
  /** Of a step that sends to, asks or joins another run. */
  readonly outgoingId?: string | undefined;
  /** It continues an earlier job or child run. */
  readonly isAgain?: boolean | undefined;
  /** Its job or child run. */
  workId?: string | undefined;
}

export function waitsOf(state: FunctionState | undefined): (readonly [step: number, wait: Wait])[] {
  return Object.entries(state?.waits ?? {}).map(([step, wait]) => [Number(step), wait]);
}

/** The approval of this name, if it waits. */
export function waitingApproval(
  state: FunctionState | undefined,
  name: string,
): readonly [step: number, wait: Wait] | undefined {
  return waitsOf(state).find(([, wait]) => wait.kind === "approval" && wait.name === name);
}
