/**
 * What the run of a durable function keeps in its row: its current job, its waits, and what a repair carries over. Finished steps are only
 * in the history, so most decisions need not read that.
 */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { KeyOnFailure } from "../../definitions/domain/program.ts";
import type { UnresolvedStep } from "../../runs/domain/unresolved.ts";
import type { RecordHeader } from "./history.ts";

/**
 * The step number in the address of the function's own jobs and of its ordinary waits. Each address adds a counter to it, see `packStep`.
 */
export const FUNCTION_STEP = 0;
/**
 * The step number in the addresses of clean-up and compensations. It is past the program's `finallyFrom`, so child runs that start here
 * survive the cancellation of their ancestors.
 */
export const CLEAN_UP_STEP = 1;

/** How many waits a run can have at a time. They are bounded because each decision writes all of them. */
export const WAITS_MAX = 1_000;

export interface FunctionState {
  /** Grows when records are discarded, so that workers do not continue from a cached history. */
  epoch: number;
  /** The job that runs the function, while there is one. */
  job?: Activation | undefined;
  /** The id of the latest activation, also after its end. Undefined if this generation has had none. */
  jobId?: string | undefined;
  /** The id of the latest activation whose result had `isClean`: it has left no step unrecorded. See docs/protocol.md. */
  cleanJobId?: string | undefined;
  /** The latest revision at which the server has added a record that the function must react to. */
  newsRevision: number;
  /** The revision at which the function was suspended. It must run when `newsRevision` is higher, so 0 forces another activation. */
  seenRevision: number;
  /** At `seenRevision`, steps had failed, and the code had received each failure and gone on. */
  hasCaught?: true | undefined;
  /** A wait after a caught failure frees no ordered key. Absent in a run that has waited since release 0.5 without its `/v2` imports. */
  keepsKeys?: true | undefined;
  /** The open waits, by step address (see `packStep`). */
  waits: Record<number, Wait>;
  /** The child runs that go on when the function calls them again after a repair, instead of starting a second time. */
  continued?: (readonly [name: string, runId: string])[] | undefined;
  /** The jobs that go on when the function calls them again or recovers them, with their idempotency keys. */
  continuedJobs?: (readonly [name: string, jobId: string, key?: string])[] | undefined;
  /** The decisions of discarded approvals. Each applies again if the function makes the same request after the repair. */
  decisions?: KeptDecision[] | undefined;
  /** The step about which the run has paused itself. `isHeld`: the code has come to it. Otherwise the code does not come back to it. */
  asked?: { readonly step: string; readonly isHeld: boolean } | undefined;
  /** The generation with which the latest restart began. A later generation has continued one whose records are archived. */
  firstGeneration?: number | undefined;
  /** For a child that has continued as new: the fingerprint of the input that its parent gave it. */
  firstInput?: string | undefined;
  /** The arrivals of the buffered signals, by name, in the order of `RunState.signals`. See `ReceivedSignal`. */
  arrivals?: Record<string, number[]> | undefined;
  lastArrival?: number | undefined;
  /** The outcome for which the marker `(stop)` was recorded. */
  stop?: Outcome | undefined;
  /** How the run has ended, apart from its unresolved steps. */
  ended?: Outcome | undefined;
  /** The unresolved steps of earlier generations, whose records are archived. */
  carried?: UnresolvedStep[] | undefined;
  /** The steps with the reason `not_run` that an operator has dismissed. They have no records that could say so. */
  dismissed?: string[] | undefined;
  /** The run was reopened only to undo this step. */
  undoing?: string | undefined;
  /** The latest undo that has ended, and the problem that its worker reported. */
  lastUndo?: { readonly step: string; readonly problem?: string | undefined } | undefined;
  /** After the function failed or was stopped, its worker has tried each compensation that the code had reached. */
  hasCleanedUp?: true | undefined;
  /** While a restart waits for calls to end: the generation that it discards, and whether that had succeeded. */
  restarted?: { readonly generation: number; readonly isKept: boolean } | undefined;
  /** The run was repaired, so its history can have resets, and its end must be checked for effects that were left behind. */
  isRepaired?: boolean | undefined;
  /** Why a value could not be published. */
  publishError?: JobError | undefined;
  /** A step of the run has waited for permits, so the run may be in the queues of limits. */
  hasLimits?: boolean | undefined;
  /** The parent has given the run another input since its steps ran, so a repair cannot keep their results. */
  isOutdated?: boolean | undefined;
  /** While the run is paused for a mismatch: when the next probe is due, and the interval before it. */
  probe?: { readonly dueMs: number; readonly intervalMs: number } | undefined;
  /** The run follows the rules of `durable`. Absent in a stored run of the older form, until a worker has adopted it. */
  isDurable?: boolean | undefined;
  /** `durable` has refused this stored run of the older form, and has not adopted it since. */
  needsOlderForm?: true | undefined;
  /** The run was stopped, and is nevertheless paused, because it waits for code that can clean up. */
  isStopPaused?: boolean | undefined;
  /** How long the function may await something that is no step before it is suspended. */
  lingerMs?: number | undefined;
  pin?: Pin | undefined;
  /**
   * The next checkpoint with records pins the run. `checkpointAppend` searches the text of the state for this name, so do not rename it.
   */
  awaitsPin?: true | undefined;
  /** The latest move to another code version. */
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
  /** Absent while the check is under way. An end without a refusal means that the code fits. */
  end?: { readonly refusal?: string | undefined } | undefined;
}

interface Outcome {
  readonly state: "succeeded" | "failed" | "cancelled";
  readonly error?: JobError | undefined;
}

interface KeptDecision {
  readonly name: string;
  /** The hash of the request's title, details and approvers. */
  readonly hash: string;
  readonly decision: NonNullable<RecordHeader["decision"]>;
}

/** A job that runs the function. */
export interface Activation {
  readonly id: string;
  readonly step: number;
  /** The revision of the run when the job was inserted. */
  readonly revision: number;
  /** The history was empty when the job was inserted. */
  readonly isFirst: boolean;
  /** The job is a probe: it starts no step, and only checks whether the code fits the history. */
  readonly isProbe?: boolean | undefined;
  /** The job goes only to a worker that has time for a step which did not fit before the previous worker's deadline. */
  readonly hasNextStep?: boolean | undefined;
  /** The run has cancelled the job, and disregards its outcome. */
  isStopping?: boolean;
}

/** A step whose next record the server adds: a call, sleep, signal, approval or message, or a step that waits for a retry or permits. */
export interface Wait extends Pick<
  RecordHeader,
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
  /** The id of the request of a step that sends to, asks or joins another run. */
  readonly outgoingId?: string | undefined;
  /** The wait continues an earlier job or child run. */
  readonly isAgain?: boolean | undefined;
  /** The id of its job or child run. */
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
