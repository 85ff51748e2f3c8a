/** What the stages of the admission share. */
import type { Debounce } from "../../jobs/domain/job-spec.ts";
import type { Submitter } from "../../limits/domain/when-full.ts";
import type { IdempotencyClaim } from "../store/job-enqueue.ts";
import type { NewJob } from "../store/job-insert.ts";

/** A checked job with its keys, before the admission has decided about it. */
export interface Candidate<Job extends NewJob = NewJob> extends Submitter {
  readonly job: Job;
  readonly idempotency?: Omit<IdempotencyClaim, "jobId"> | undefined;
  /** Its key includes the task. */
  readonly debounce?: Debounce | undefined;
  /** @default "return_existing" */
  readonly onConflict?: "return_existing" | "reject" | undefined;
}

/** Why admission has not accepted a new job. */
export type AdmissionRefusal =
  /** Without an id when the holder is unknown, or not for the caller to see. */
  | {
      readonly kind: "idempotency_conflict" | "unique_conflict";
      readonly jobId?: string;
      readonly isStopping?: boolean;
    }
  | { readonly kind: "limit_reached"; readonly message: string };

export type AdmissionVerdict =
  | { readonly kind: "accepted"; readonly state: string }
  | {
      readonly kind: "duplicate";
      readonly jobId: string;
      readonly state: string | undefined;
    }
  | AdmissionRefusal;

/** The verdicts so far, by the ids of the new jobs. Each stage adds those that it decides. */
export type Verdicts = Map<string, AdmissionVerdict>;

export function isAdmissionRefusal(verdict: AdmissionVerdict): verdict is AdmissionRefusal {
  return verdict.kind !== "accepted" && verdict.kind !== "duplicate";
}

export function undecided<One extends Candidate>(
  candidates: readonly One[],
  verdicts: Verdicts,
): readonly One[] {
  return verdicts.size === 0 ? candidates : candidates.filter(({ job }) => !verdicts.has(job.id));
}

export function jobsOf<Job extends NewJob>(candidates: readonly Candidate<Job>[]): readonly Job[] {
  return candidates.map(({ job }) => job);
}

/** @returns undefined for a job that was not inserted */
export function stateOf(verdict: AdmissionVerdict | undefined): string | undefined {
  return verdict?.kind === "accepted" ? verdict.state : undefined;
}
