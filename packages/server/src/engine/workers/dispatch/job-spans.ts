/** Reports the stages of a job to a tracer. See telemetry/tracing.ts. */
import type { JobSpec } from "../../jobs/domain/job-spec.ts";
import type { Outcome } from "../../jobs/domain/job.ts";
import type { LeasedAttempt, JobDelivery } from "./worker-session.ts";

export interface JobSpans {
  /** Submits jobs inside of a span. They continue its trace on any worker. */
  submit<Result>(
    specs: readonly JobSpec[],
    work: (specs: readonly JobSpec[]) => Promise<Result>,
  ): Promise<Result>;
  /**
   * Starts a run inside of a span, to which its jobs belong.
   *
   * @param given the caller's span
   */
  startRun<Result>(
    workflow: string,
    given: string | undefined,
    work: (traceParent: string) => Promise<Result>,
  ): Promise<Result>;
  /** Jobs go to a worker. */
  leased(jobs: readonly JobDelivery[], worker: string): void;
  /** The outcome of an attempt is durable. @param tookMs since it was reported */
  ended(leased: LeasedAttempt, outcome: Outcome, tookMs: number): void;
}
