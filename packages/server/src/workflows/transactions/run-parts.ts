/** What the transactions about runs share. */
import type { AppError } from "../../base/errors.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { RunInput } from "../../engine/domain/job-target.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import type { JobOwners, OwnedJob } from "../../engine/transactions/job-owner.ts";
import type { Translations } from "../domain/dialect.ts";
import type { Inherited, RunDelay } from "../domain/run-state.ts";
import type { RunLimit } from "../store/run.ts";
import type { ApprovalLinks } from "./approval-links.ts";
import type { Programs } from "./programs.ts";
import type { ValueCache } from "./read-values.ts";

/** What runs need from the rest of the engine. */
export interface RunParts extends Translations {
  readonly owners: JobOwners;
  readonly programs: Programs;
  readonly values: ValueCache;
  readonly payloadBytesMax: number;
  readonly links: ApprovalLinks;
  /** Inserts jobs in a transaction. They reach their workers with its commit. */
  readonly insertJobs: (tx: Transaction, jobs: readonly OwnedJob[]) => Promise<Effects>;
  /**
   * For each run its input with the schema's defaults, or why it is refused: invalid_input, input_check_timed_out,
   * payload_too_large. All runs of one call share one time limit.
   *
   * @throws AppError resource_exhausted: too many slow checks of the namespace are waiting
   */
  readonly checkInputs: (
    namespaceId: number,
    runs: readonly RunInput[],
  ) => Promise<readonly (string | AppError)[]>;
}

/** A run that starts. */
export interface RunStart extends Inherited {
  readonly id: string;
  readonly namespaceId: number;
  readonly programId: number;
  readonly workflow: string;
  readonly workflowVersion: number | undefined;
  /** JSON text. */
  readonly input: string;
  readonly correlationId?: string | undefined;
  readonly limit?: RunLimit | undefined;
  /** The schedule whose tick starts it. */
  readonly scheduleId?: string | undefined;
  /** It exists at once and counts for its limit. Its steps and its timeout start later. */
  readonly delay?: RunDelay | undefined;
  readonly tags?: readonly string[] | undefined;
  /** How many runs led to it, one after another: see RUN_DEPTH_MAX. @default 0 */
  readonly depth?: number | undefined;
}
