/** The job that blocks an ordered key, and the commands that Baton suggests to an operator for unblocking the key. */
import type { JobState } from "../../jobs/domain/job.ts";
import { mayHaveWorked } from "../../jobs/domain/at-most-once.ts";
import type { SuggestedCommand } from "../../risks/domain/risk-list.ts";

/** The first job of an ordered key. Without a state and a task, it is deleted or does not exist yet. */
export interface Blocker {
  readonly jobId: string;
  readonly task: string | null;
  readonly state: JobState | null;
  readonly errorCode?: string | null;
  /** For a dead job, the run that its failure has reached. `runState` is null if that run was deleted. */
  readonly runId?: string | null;
  readonly runState?: string | null;
  readonly repairCount?: number;
  /** The app event whose quarantined delivery would make the job. */
  readonly event?: { readonly name: string; readonly id: string } | null;
}

/** The commands that unblock a job's keys: running it again, where that is possible, and skipping it. */
export function blockerRepairs({
  jobId,
  state,
  errorCode,
  runId,
  runState,
  repairCount,
  event,
}: Blocker):
  | readonly [again: SuggestedCommand, skip: SuggestedCommand]
  | readonly [skip: SuggestedCommand] {
  if (event) return eventRepairs(event.name, event.id);
  const skip = { summary: "Go on without it", name: "dlq skip", operands: [jobId] };
  // Only a skip is left if the job is gone, or if its run has neither failed nor been cancelled. A run refuses the redrive of a job whose
  // failure it has caught or undone.
  if (state === null || (runId && runState !== "failed" && runState !== "cancelled")) return [skip];
  const summary = mayHaveWorked(errorCode)
    ? "Only if you have checked that it had no effect, run it again"
    : "Once the cause is fixed, run it again";
  return [
    runId
      ? {
          summary,
          name: "runs retry",
          operands: [runId],
          flags: { "repair-count": repairCount?.toString() },
        }
      : { summary, name: "dlq redrive", operands: [jobId] },
    skip,
  ];
}

/** The commands for a key that a quarantined app event blocks. */
export function eventRepairs(
  name: string,
  id: string,
): readonly [SuggestedCommand, SuggestedCommand] {
  return [
    {
      summary: "Once the cause is fixed, deliver it",
      name: "app-events retry",
      operands: [name, id],
    },
    { summary: "Go on without it", name: "app-events dismiss", operands: [name, id] },
  ];
}
