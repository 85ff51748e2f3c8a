/**
 * The types of a repair's plan, which says what it will do with each step, and of the operator's answers to the plan's questions. The
 * feature `repair-rules` decides which steps need an answer.
 */
import type { Answer, Danger } from "@baton/sdk/internal";

export const REPAIR_KINDS = ["retry", "rerun", "skip", "restart"] as const;
export type RepairKind = (typeof REPAIR_KINDS)[number];

export const RETRY_ACTIONS = [
  /** The step runs again. */
  "run",
  /** Its compensation runs. */
  "compensate",
  /** It gets the signal, decision or value that it had. */
  "redeliver",
  /** The retry is refused without a decision about it. */
  "decide",
  /** An operator has said that it happened. */
  "keep",
] as const;

export interface PlannedStep {
  readonly step: string;
  readonly action: (typeof RETRY_ACTIONS)[number];
  /** Absent for a step without an idempotency key, such as a wait. */
  readonly idempotencyKey?: string | undefined;
  /** Its effect was undone, so it takes effect again. */
  readonly isNewKey: boolean;
  /** Only a step that needs a decision has `danger` and `hasSucceeded`. */
  readonly danger?: Danger | undefined;
  readonly hasSucceeded?: boolean | undefined;
}

export interface RetryDecision {
  /** A name, or a prefix and `*`. */
  readonly step: string;
  readonly answer: Answer;
  /** For a step in doubt that has taken effect: its result, as JSON text. */
  readonly result?: string | undefined;
}

/** An answer as one run carries it out. `step` is the name within that run, and never a pattern. */
export interface Instruction extends RetryDecision {
  readonly isNewKey?: boolean | undefined;
  /**
   * The step's child runs have instructions of their own. `entered`: if the step is reset, it goes on in the same children. `revisited`: a
   * child that has succeeded must repeat a step, so this step is reset.
   */
  readonly children?: "entered" | "revisited" | undefined;
  /** An effect in one of those children stands. */
  readonly isStanding?: boolean | undefined;
}

/** What every kind of repair can have. */
export interface RepairOptions {
  readonly decisions?: readonly RetryDecision[] | undefined;
  /** What the planner has derived from the decisions. A decider holds every effect for which it has no instruction. */
  readonly instructions?: readonly Instruction[] | undefined;
  /** The decisions are for many runs, so they count only where a plan asks. Otherwise they could mark a declined charge as paid. */
  readonly isBulk?: boolean | undefined;
  /** The repair is refused unless the run has accepted exactly this number of repairs. */
  readonly repairCount?: number | undefined;
  /** The repair is refused unless its questions are those of the plan that had this id. */
  readonly questionsId?: string | undefined;
}

export interface Retry extends RepairOptions {
  readonly kind: "retried";
  /** The parent has given this child run another input, so all of its steps are reset. */
  readonly isAll?: boolean | undefined;
  /** The run has paused itself with a question. The retry only answers that. */
  readonly isAnswer?: boolean | undefined;
}
