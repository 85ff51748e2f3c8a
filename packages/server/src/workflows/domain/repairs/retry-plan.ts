/** What a retry does with the steps of a run. */

export const RETRY_ACTIONS = [
  /** The step runs again. */
  "run",
  /** Its compensation runs. */
  "compensate",
  /** It gets the signal, decision or value that it had. */
  "redeliver",
] as const;

export interface PlannedStep {
  readonly step: string;
  readonly action: (typeof RETRY_ACTIONS)[number];
  /** Absent: the step has none, as a wait. */
  readonly idempotencyKey?: string | undefined;
  /** Its effect was undone, so it takes effect again. */
  readonly isNewKey: boolean;
}
