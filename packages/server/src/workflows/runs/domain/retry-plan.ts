/**
 * The types of a repair's plan, which says what it will do with each step, and of the operator's answers to the plan's questions. The
 * feature `repair-rules` decides which steps need an answer.
 */
import type { Answer, Danger } from "@baton/sdk/internal";

export const REPAIR_KINDS = ["retry", "rerun", "skip"] as const;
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

/** What every kind of repair can have. */
export interface RepairOptions {
  /** A run above or below it has reacted to the failure, which may have reversed its effects. */
  readonly hasOuterReaction?: boolean | undefined;
  readonly decisions?: readonly RetryDecision[] | undefined;
  /** The decisions are for many runs, so they count only where a plan asks. Otherwise they could mark a declined charge as paid. */
  readonly isBulk?: boolean | undefined;
  /** The repair is refused unless the run has accepted exactly this number of repairs. */
  readonly repairCount?: number | undefined;
  /** The repair lists the steps that need a decision instead of refusing. The caller discards the changes. */
  readonly isDryRun?: boolean | undefined;
}

export interface Retry extends RepairOptions {
  readonly kind: "retried";
  /**
   * Set in the retry of a child graph if the parent has reset the step that started the child. All steps of the child then run again,
   * except the steps that an operator's decision keeps.
   */
  readonly isAll?: boolean | undefined;
  /** Only steps in a graph's `finally` have failed, but an answer repeats a step before them. All of `finally` then runs again afterwards. */
  readonly repeatsMainStep?: boolean | undefined;
}
