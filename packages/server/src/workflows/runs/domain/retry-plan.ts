/** What a retry does with the steps of a run. */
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
  /** Absent: the step has none, as a wait. */
  readonly idempotencyKey?: string | undefined;
  /** Its effect was undone, so it takes effect again. */
  readonly isNewKey: boolean;
  /** These two are of a step that needs a decision. */
  readonly danger?: Danger | undefined;
  readonly hasSucceeded?: boolean | undefined;
}

export interface RetryDecision {
  /** A name, or a prefix and `*`. */
  readonly step: string;
  readonly answer: Answer;
  /** JSON text, of a step in doubt that has happened. */
  readonly result?: string | undefined;
}

/** What every kind of repair can have. */
export interface RepairOptions {
  /** A run above or below it has reacted to the failure, which may have reversed its effects. */
  readonly hasOuterReaction?: boolean | undefined;
  readonly decisions?: readonly RetryDecision[] | undefined;
  /** It has no list of decisions, so its caller may be a released program that cannot answer. It then only warns of some dangers. */
  readonly isPlain?: boolean | undefined;
  /** Of a plain retry: the run has no parent, and its workers pause before new work that would pass a remaining effect. */
  readonly canPause?: boolean | undefined;
  /** The decisions are for many runs, so they count only where a plan asks. Otherwise they could mark a declined charge as paid. */
  readonly isBulk?: boolean | undefined;
  /** The repair is refused unless the run has accepted exactly this number of repairs. */
  readonly repairCount?: number | undefined;
  /** It lists undecided steps in place of a refusal. The caller discards the changes. */
  readonly isDryRun?: boolean | undefined;
}

export interface Retry extends RepairOptions {
  readonly kind: "retried";
}
