/**
 * The input and the output of a decision. A decider gets a run's state, run events (`RunEvent`) and `RunFacts`. It answers with the new
 * state and the work to start or stop (`Decided`), or asks for values that it must read first (`Needs`). The transaction around it does all
 * I/O. Only the decider of graphs answers with `Needs`. Durable functions and interpreted runs get the same run events.
 *
 * Jobs, timers and child runs name their step with `packStep`, which includes the execution. So the late end of a job from before a retry
 * cannot complete the retried step.
 */
import type { Caller } from "../../../base/scope.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { FinalState, JobError } from "../../../engine/jobs/domain/job.ts";
import type { TranslatedLater } from "../../definitions/domain/program.ts";
import type { PlannedStep } from "./retry-plan.ts";
import type { ApprovalRequest, Repair, RunState, StepState } from "./run-state.ts";
import type { CheckedRecord, WakeUp } from "../../functions/domain/checked-record.ts";

/** Something that happened to a run. What belongs to an earlier execution of a step changes nothing. */
export type RunEvent =
  | { readonly kind: "started" }
  /** Work that was left for later is due. */
  | { readonly kind: "woken" }
  /** An earlier attempt to decide about the other run events threw this error. */
  | { readonly kind: "broken"; readonly error: JobError }
  /** The job or the child run of a step ended. */
  | {
      readonly kind: "ended";
      readonly step: number;
      readonly branch?: number | undefined;
      readonly state: FinalState;
      readonly jobId?: string | undefined;
      /** The job's last attempt; 0 if it never started. */
      readonly attempt?: number | undefined;
      /**
       * The job has started and not succeeded, so it may have had its effect. It is not in doubt if all its attempts ended with `Fatal`.
       */
      readonly isInDoubt?: boolean | undefined;
      /** The handler of a job has stated in its last attempt that it had no effect, and no earlier attempt has timed out. */
      readonly isRefused?: boolean | undefined;
      /** The job or its task has `idempotent: false`. */
      readonly isAtMostOnce?: boolean | undefined;
      /** For an at-most-once job that is in doubt: the error of its attempt. */
      readonly cause?: JobError | undefined;
      /** The job is dead, and the failure hook of its task will run. */
      readonly hasHook?: boolean | undefined;
      /** The child run has unresolved steps, but no unfinished compensations: it can be retried. */
      readonly hasOnlyDoubts?: boolean | undefined;
      /** The child run that ended. Absent: a job ended. */
      readonly childId?: string | undefined;
      /** JSON text. */
      readonly result?: string | undefined;
      readonly error?: JobError | undefined;
    }
  | { readonly kind: "due"; readonly step: number; readonly what: TimerKind }
  | {
      readonly kind: "signalled";
      readonly signal: string;
      readonly payload: unknown;
      /** The step that waits for it fails with this. */
      readonly error?: JobError | undefined;
      /** A second signal with the same id counts for nothing. */
      readonly id?: string | undefined;
      /** If an approval link sends the signal: the run's count of executions when the link was made. See `isLinkVoid`. */
      readonly executions?: number | undefined;
      /**
       * The execution of the step that the sender saw waiting. Any other execution refuses the signal, so a decision cannot answer a
       * later request.
       */
      readonly execution?: number | undefined;
      /** If the signal is a message: its position in the run's order of arrival, which was assigned when it was stored. */
      readonly arrival?: number | undefined;
      /** Who sends it. */
      readonly by?: Pick<Caller, "name" | "roles"> | undefined;
    }
  /** An item of `each` has taken the first buffered signal of this name. */
  | { readonly kind: "handed"; readonly signal: string }
  | { readonly kind: "resumed" }
  /** The worker of a durable function has sent records. */
  | {
      readonly kind: "checkpointed";
      readonly records: readonly CheckedRecord[];
      readonly wakeUp?: WakeUp;
    }
  | {
      readonly kind: "cancelled";
      readonly reason: string | undefined;
      /** The name of the caller. */
      readonly by?: string | undefined;
      /**
       * True: compensations and `finally` are stopped too. Absent: a person cancels this run without force, and a repeat counts as a second
       * cancel. False: the cancel can repeat without anyone insisting, as from a bulk call, a limit or a parent, so it never counts as one.
       */
      readonly isForced?: boolean | undefined;
    }
  /** @param isLatest with the latest versions of workflows */
  | { readonly kind: "restarted"; readonly isLatest?: boolean }
  /** The parent of a run that has ended retries it. */
  | { readonly kind: "continued" }
  /** Like `continued`, but with another input, so all steps of the run are reset. */
  | { readonly kind: "repeated" }
  /** An operator undoes or dismisses an unresolved step. A run that has ended is reopened for it, and ends again. */
  | { readonly kind: "resolved"; readonly name: string; readonly action: "undo" | "dismiss" }
  /** The parent of an item that has ended undoes it. */
  | { readonly kind: "undone" }
  | Command
  | Repair;

export type Ended = Extract<RunEvent, { readonly kind: "ended" }>;

/** A change that only the run's interpreter understands. It comes from the interpreter's own API. */
export interface Command {
  readonly kind: "commanded";
  readonly command: object;
}

/** A requested change of a run is not possible. */
export class RefusedChange extends Error {}

/** Only the approvers of a step may request this change. */
export class ForbiddenChange extends RefusedChange {}

/** A requested change has nothing to do. The caller writes nothing, and reports success. */
export class UnchangedRun extends Error {}

/**
 * `wait` ends a wait, and `wake` only makes the run decide again. `step_timeout` and `step_retry` belong to steps with `attempts`, a field
 * for translated workflows.
 */
export type TimerKind =
  | "wait"
  | "wake"
  | "branches"
  | "run_timeout"
  | "step_timeout"
  | "step_retry";

/** What one decision may do before it leaves the rest to the next. It makes at least one change, unless `changes` is used up. */
export interface Budget {
  /** Characters of the values that the decision reads and the templates that it fills in. */
  readonly characters: number;
  /** Changes of steps, and items of `each` that the decision starts. */
  readonly changes: number;
}

/** What a decision needs to know of a run beside its state. */
export interface RunFacts {
  readonly id: string;
  /** JSON text. Absent: it is large, and read like the values in rows. */
  readonly input: string | undefined;
  readonly correlationId?: string | undefined;
  readonly startedMs: number;
  readonly nowMs: number;
  readonly isPaused: boolean;
  /** The run waits for a permit of its limit, so no step starts. */
  readonly isWaiting: boolean;
  readonly payloadBytesMax: number;
  readonly budget: Budget;
  /** Ends a decision like its budget, for work that this does not count, such as comparisons of large values. */
  readonly isOutOfTime?: (() => boolean) | undefined;
  /** The child runs that had ended with unfinished compensations have finished them since. */
  readonly areChildrenUndone?: boolean | undefined;
  /** Whether a task has `idempotent: false`, as far as this server knows. */
  readonly isAtMostOnce?: ((task: string) => boolean) | undefined;
  /** The placeholder of the link by which people decide about an approval step. */
  readonly approvalUrl: (step: string, executions: number) => string;
}

/**
 * What is stored in separate rows: the list that a step goes through, its output, the variables that it replaced, an entry of the undo log,
 * or the signal that a wait has received.
 */
export type ValueKind = "list" | "output" | "replaced" | "undo" | "received";

export interface ValueRef {
  readonly step: number;
  /** `branches`: the outputs of all branches. */
  readonly what: ValueKind | "branches" | "input";
  readonly branch?: number | undefined;
  /** For `branches`: how many to read. An earlier execution of the step may have left more rows. */
  readonly branchCount?: number | undefined;
  /** Tells values apart that never change, so that they can be cached. */
  readonly version?: string | undefined;
}

/** A value from rows. `value` is absent if it was too large to be read. */
export interface KnownValue {
  readonly value?: unknown;
  readonly characters: number;
}

export type KnownValues = (ref: ValueRef) => KnownValue | undefined;

export function valueKey({ step, what, branch, branchCount }: ValueRef): string {
  return `${step} ${what} ${branch ?? branchCount ?? ""}`;
}

/** A value that gets a row of its own. */
export interface SavedValue extends ValueRef {
  readonly what: ValueKind;
  /** JSON text. */
  readonly value: string;
}

export interface StartedJob {
  /** @default a new one */
  readonly id?: string | undefined;
  /**
   * `id` is that of a finished job of this run, which goes on with its next attempt. If that job is still live, this one gets
   * the same key under a new id: recognise its end by `step`, not by `jobId`.
   */
  readonly isAgain?: boolean | undefined;
  /** Called if the job is withdrawn within its decision. */
  readonly onWithdrawn?: (() => void) | undefined;
  /** For its handler. @default its id */
  readonly idempotencyKey?: string | undefined;
  readonly step: number;
  readonly branch: number | undefined;
  readonly job: JobTarget;
  readonly delayMs: number | undefined;
}

export interface StartedChild {
  readonly step: number;
  readonly branch: number | undefined;
  readonly workflow:
    | { readonly name: string; readonly version: number | undefined }
    | { readonly programHash: string; readonly name?: string | undefined }
    | TranslatedLater;
  readonly queues?: Readonly<Record<string, string>> | undefined;
  readonly isDetached?: boolean | undefined;
  /** Settings that the child has instead of inheriting those of its parent. */
  readonly own?: Pick<RunState, "jobDefaults" | "given"> & {
    readonly correlationId?: string | undefined;
  };
  /** JSON text. */
  readonly input: string;
  readonly earlier?: EarlierChild | undefined;
  /** For the child of a graph's step: the step's idempotency key, and the id of its step address. */
  readonly keyed?: Pick<RunState, "key" | "placeId"> | undefined;
  /** A child with the same `keyed` may exist. Without `earlier`, it is repeated. */
  readonly mayExist?: boolean | undefined;
}

/** A child run that a step continues or undoes in place of starting one: by its id, or by the step that it belongs to. */
export type EarlierChild = ({ readonly childId: string } | { readonly step: number }) & {
  readonly order: "continued" | "repeated" | "undone";
  /** The child must exist. If false, there may have been none, and then a new one starts. */
  readonly isRequired: boolean;
};

export interface StartedTimer {
  readonly step: number;
  readonly what: TimerKind;
  readonly dueMs: number;
}

export interface AwaitedSignal {
  readonly step: number;
  readonly signal: string;
}

export interface StepChange {
  /** The number of the step in its program. */
  readonly step: number;
  readonly state: StepState;
  readonly execution: number;
  /** For a loop: its current iteration. */
  readonly iteration?: number | undefined;
  /** The failure of a job in doubt. It is recorded here because a retry continues that job, whose row then no longer shows the failure. */
  readonly failure?: { readonly jobId: string | undefined; readonly reason: string | undefined };
  /** The approver's decision, if this change ends an approval. */
  readonly decision?: ApprovalDecision | undefined;
}

export interface ApprovalDecision {
  readonly isApproved: boolean;
  /** The name of an identity, or `approval link`. */
  readonly by: string;
  readonly comment: string;
  /** What was asked. */
  readonly request?: ApprovalRequest | undefined;
}

export interface RunEnd {
  readonly state: "succeeded" | "failed" | "cancelled";
  /** JSON text. */
  readonly output: string | undefined;
  readonly error: JobError | undefined;
  /** The step whose error this is, or null if it is no step's. Absent: that is not known. */
  readonly failedStep?: FailedStep | null | undefined;
}

export interface FailedStep {
  readonly name: string;
  /** If the step has run a child: the child's id, or the execution that has started it (see `packStep`). */
  readonly child?: string | number | undefined;
}

export interface Decided {
  readonly kind: "decided";
  readonly state: RunState;
  readonly jobs: readonly StartedJob[];
  readonly runs: readonly StartedChild[];
  readonly timers: readonly StartedTimer[];
  readonly values: readonly SavedValue[];
  /** The executions of steps whose jobs and child runs must be cancelled. */
  readonly stopped: readonly number[];
  /** The changes of steps, in order, for the run's history. */
  readonly changes: readonly StepChange[];
  readonly end: RunEnd | undefined;
  /** For a retry: what it does with each step. */
  readonly plan?: readonly PlannedStep[] | undefined;
  /** The run must pause, because it has come to this held step. */
  readonly askedStep?: number | undefined;
  /** Signals that steps of a part have begun to wait for. */
  readonly awaited: readonly AwaitedSignal[];
  /** What it has used of its budget. */
  readonly spent: Budget;
}

/**
 * The decider needs values that are stored in rows. The caller reads the first one, and of the others those that are cheap, and decides
 * again.
 */
export interface Needs {
  readonly kind: "needs";
  readonly values: readonly ValueRef[];
}
