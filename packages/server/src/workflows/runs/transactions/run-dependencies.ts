/**
 * The types that all transactions about runs share: their dependencies, which workflows/module.ts supplies, a run that is to start, and a
 * run with the result of its decision, ready to be written.
 */
import type { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { RunInput } from "../../../engine/jobs/domain/job-target.ts";
import type { TaskDefinition } from "../../../engine/queues/domain/task-view.ts";
import type { Effects } from "../../../engine/jobs/transactions/effects.ts";
import type {
  JobOwners,
  OwnedJob,
  OwnedWork,
} from "../../../engine/jobs/transactions/job-owner.ts";
import type { Decided, RunEnd } from "../domain/decision.ts";
import type { Translations } from "../../definitions/domain/dialect.ts";
import type { Program } from "../../definitions/domain/program.ts";
import type { PlannedStep } from "../domain/retry-plan.ts";
import type { Inherited, RunDelay, RunState } from "../domain/run-state.ts";
import type { JournalChanges } from "../../interpreters/store/run-entry.ts";
import type { NewRun, RunLimit, RunRow } from "../store/run.ts";
import type { NewTimer } from "../store/timer.ts";
import type { ApprovalLinks } from "../../approvals/transactions/approval-links.ts";
import type { HistoryFeed } from "../../functions/transactions/history-feed.ts";
import type { Verdict } from "../../../engine/jobs/domain/verdict.ts";
import type { StoredSchema } from "../../interpreters/domain/interpreter.ts";
import type { Journals } from "../../interpreters/transactions/journals.ts";
import type { Programs } from "../../definitions/transactions/programs.ts";
import type { ValueCache } from "./read-values.ts";
import type { NewRecord } from "../../functions/domain/history.ts";
import type { Mapping } from "../../../engine/deployments/domain/templates.ts";

/** The variables that clients of a compatibility API have stored. */
export type ReadEnvironment = (
  db: Db,
  namespaceId: number,
) => Promise<readonly { readonly name: string; readonly value: unknown }[]>;

/** A schema that such a client has stored. Without a version, the latest one. */
export type ReadSchema = (
  db: Db,
  namespaceId: number,
  key: { readonly name: string; readonly version: number | undefined },
) => Promise<StoredSchema | undefined>;

/** What runs need from the rest of the engine. */
export interface RunDependencies extends Translations {
  readonly owners: JobOwners;
  readonly programs: Programs;
  readonly values: ValueCache;
  readonly journals: Journals;
  readonly feed: HistoryFeed;
  /** By `replyHint`, the replies that asks on this server wait for. A commit here fills them in, which saves a read. */
  readonly awaitedReplies: Map<string, string | undefined>;
  /** Wakes the loop that delivers pending app events. */
  readonly wakeDeliveries: () => void;
  /** A task's definition, as far as this server knows it. */
  readonly knownTask: (namespaceId: number, name: string) => TaskDefinition | undefined;
  /** Draws a new root run into the shares of versions. */
  readonly drawShares: (start: RunStart) => RunState["shares"];
  /** Whether a run of the namespace can belong to a version that is not current, as far as this server knows. */
  readonly hasOtherVersions: (namespaceId: number) => boolean;
  /** Finds or makes a lane, outside of the caller's transaction. @throws AppError resource_exhausted, unavailable */
  readonly ensureLane: (
    namespaceId: number,
    queue: string,
    task: string,
    isLimited: boolean,
    workerSelector: string,
  ) => Promise<{ readonly id: number }>;
  /** Makes the input of a run with another template. @returns undefined if its event is gone @throws AppError */
  readonly mapInput: (db: Db, mapping: Mapping, template: string) => Promise<string | undefined>;
  /** See `RunHost`. */
  readonly epoch?: number | undefined;
  readonly readEnvironment: ReadEnvironment;
  readonly readSchema: ReadSchema;
  /** See `RunHost.check`. Both are JSON text. */
  readonly checkValue: (
    namespaceId: number,
    given: { readonly schema: string; readonly input: string },
  ) => Promise<Verdict>;
  readonly payloadBytesMax: number;
  /** How long idempotency keys are kept. */
  readonly idempotencyMs: () => number;
  readonly links: ApprovalLinks;
  readonly insertJobs: OwnedWork["insertJobs"];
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
export interface RunStart extends Inherited, Pick<RunState, "given" | "uniqueKey" | "mapping"> {
  readonly id: string;
  readonly namespaceId: number;
  readonly programId: number;
  readonly workflow: string;
  readonly workflowVersion: number | undefined;
  /** JSON text. */
  readonly input: string;
  /** When the start was written to its outbox. Set if app events that were written later may have overtaken it; the run then gets those. */
  readonly eventsAfterMs?: number | undefined;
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

/** What the decisions of one transaction may still spend together. See `Budget`; `ms` counts the time in the decider. */
export interface BatchBudget {
  characters: number;
  changes: number;
  ms: number;
}

/** What one run's decisions do to the runs below it. */
export interface Children {
  readonly started: NewRun[];
  /** The run among `started` that takes over the unique key and the unread messages. */
  successorId?: string;
  /** Live runs that a step waits for again. */
  readonly adopted: {
    readonly id: string;
    readonly step: number;
    readonly branch: number | undefined;
  }[];
  readonly timers: NewTimer[];
}

/** `withdrawn` is only for durable functions: the steps whose jobs are cancelled unless an attempt has begun. */
export type Writes = Pick<
  Decided,
  "jobs" | "timers" | "values" | "stopped" | "changes" | "awaited"
> & { readonly withdrawn?: readonly number[] };

/** A run with what was decided about it. */
export interface DecidedRun {
  /** The plan of a retry, for its dry run. Absent: the run's decider cannot list the steps. */
  readonly plan?: readonly PlannedStep[] | undefined;
  readonly row: RunRow;
  /** The effects of what the decision has written about messages, such as hints for waiting asks. */
  readonly effects?: Effects | undefined;
  readonly program: Program;
  readonly decided: readonly Writes[];
  readonly children: Children;
  readonly interpreted?: {
    readonly journal: JournalChanges;
    readonly jobs: readonly OwnedJob[];
    readonly cancelledJobIds: readonly string[];
  };
  /** Of a durable function: what is appended to its history. */
  readonly records?: readonly NewRecord[];
  readonly isContinuedAsNew?: boolean;
  readonly state: RunState;
  /** `state` as `writeState` stores it. */
  readonly stateText: string;
  readonly end: RunEnd | undefined;
}
