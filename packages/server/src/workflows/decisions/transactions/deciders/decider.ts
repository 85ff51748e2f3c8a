/**
 * The interface for everything in which graphs, durable functions and interpreted runs differ. Locks, timers, children and writes are the
 * same for all three. Decisions, views, the guards of repairs and approvals ask a run's decider, so that none of them has to test for the
 * kind of run. `choose-decider.ts` says which decider a run has.
 */
import { AppError } from "../../../../base/errors.ts";
import type { Page } from "../../../../base/page.ts";
import type { PageOptions } from "../../../../base/pages.ts";
import type { Database, Db } from "../../../../db/db.ts";
import type { Transaction } from "../../../../db/transaction.ts";
import type { JobError } from "../../../../engine/jobs/domain/job.ts";
import type { Approval } from "../../../approvals/domain/approval-link.ts";
import type { ApprovalListView } from "../../../approvals/domain/approval-view.ts";
import type { RunEvent } from "../../../runs/domain/decision.ts";
import type { Program } from "../../../definitions/domain/program.ts";
import type {
  RunHistoryEntryView,
  StepDetailsView,
  StepExecutionView,
} from "../../../runs/domain/run-history.ts";
import type { RunState } from "../../../runs/domain/run-state.ts";
import type { ApprovalView, StepView } from "../../../runs/domain/run-view.ts";
import type { RunFullRow } from "../../../runs/store/run-read.ts";
import type { ApprovalRow } from "../../../approvals/store/waiting-approval.ts";
import type {
  BatchBudget,
  DecidedRun,
  RunDependencies,
} from "../../../runs/transactions/run-dependencies.ts";

export interface Decider extends StepReader {
  /**
   * Decides what follows from ends of work, timers, signals and repairs.
   *
   * @param budget is reduced by what the run spends
   * @throws RefusedChange, UnchangedRun
   */
  decide(
    tx: Transaction,
    dependencies: RunDependencies,
    run: LockedRun,
    events: readonly RunEvent[],
    budget: BatchBudget,
  ): Promise<Omit<DecidedRun, "stateText">>;
  /**
   * Lists the unresolved steps of a run that fails without a decision, so that an operator learns which effects may remain.
   *
   * @returns undefined if the run has no effects to account for
   */
  breakOff(
    tx: Transaction,
    dependencies: RunDependencies,
    run: LockedRun,
    error: JobError,
  ): Promise<Pick<DecidedRun, "state" | "end"> | undefined>;
  /** Whether a run that is retried by hand continues its parent, and may repeat superseded work. */
  reopensParent(dependencies: RunDependencies, program: Program): boolean;
  /** The step executions that may have live work, packed by `packStep`. If absent, the caller looks up the run's jobs and children. */
  openSteps?(state: RunState): readonly number[];
  /** Whether the run has a journal. Such a run also decides at a pause, and when the retry of a child has failed at once. */
  readonly hasJournal: boolean;
  /** Whether the run can reply to a message. */
  readonly canReply?: true;
}

/** What views, guards and approvals ask about the steps of a run. */
export interface StepReader {
  /** Only for functions: the run's steps and the code versions that have run them, from one read of its history. */
  readonly stepsWithVersions?: (db: Db, run: StoredRun) => Promise<VersionedSteps>;
  steps(db: Db, run: StoredRun): Promise<readonly StepView[]>;
  /** @param index of the step among `steps` */
  stepDetails(db: Db, row: RunFullRow, step: StepView, index: number): Promise<OwnDetails>;
  /** Every iteration, branch and repetition of a step, oldest first. @throws AppError step_not_found */
  executions(
    reads: Database,
    run: StoredRun,
    query: ExecutionQuery,
  ): Promise<Page<StepExecutionView>>;
  /** Failures and decisions, oldest first: at least the latest `count`. */
  incidents(db: Db, run: StoredRun, count: number): Promise<readonly RunHistoryEntryView[]>;
  /** Names the step of a job or a child run. */
  workNames(steps: readonly StepView[]): (id: string, packed: number) => string;

  /**
   * Converts a step's name into the form in which a repair refers to it.
   *
   * @throws AppError step_not_found, except for functions, whose steps are known only when the decision reads the history
   */
  placeOf(program: Program, name: string): { readonly step: number; readonly name?: string };
  /** The reverse of `placeOf`, for showing a stored command. For a function, the stored `reason` contains the name of the step. */
  commandedStep(
    program: Program,
    step: number | null,
    reason: string | undefined,
  ): Pick<RunHistoryEntryView, "step" | "reason">;
  /** Whether the program shows which steps follow a step, and so which approvals a repair affects. */
  readonly isOrderKnown: boolean;
  /** The steps whose child runs a repair affects. */
  parentSteps(program: Program, isAffected: (step: number) => boolean): readonly number[];

  /** The `executions` of a new approval link, which tie the link to one request. @throws AppError step_not_found */
  linkExecutions(program: Program, state: Partial<RunState>, name: string): number;
  /** What the approval of a link asks. @returns undefined if the link is for an earlier request */
  askedByLink(db: Db, run: LockedRun, link: Approval): Promise<LinkedRequest | undefined>;
  /** What a listed approval asks. @returns undefined if it has been decided meanwhile */
  askedAt(row: ApprovalRow, program: Program | undefined): ListedRequest | undefined;
}

export type LockedRun = Pick<DecidedRun, "row" | "program">;

/** A run that is read for a view. It may be live or finished. */
export interface StoredRun {
  readonly row: RunFullRow;
  readonly program: Program;
}

interface ExecutionQuery extends PageOptions {
  readonly name: string;
  readonly limit: number;
  /** Reads the steps of the run. Large histories queue for this, to bound the server's memory. */
  readonly readSteps: () => Promise<readonly StepView[]>;
}

/** `attempts` lists only the attempts that belong to no job. Only a step that has succeeded has an `output`. */
type OwnDetails = Pick<StepDetailsView, "attempts" | "output">;
type LinkedRequest = Pick<ApprovalView, "approvers" | "title" | "details" | "isWaiting">;
type ListedRequest = Omit<ApprovalListView["items"][number], "runId" | "workflow" | "mayDecide">;

/** The most attempts that the details of one step show. */
export const SHOWN_ATTEMPTS_MAX = 100;

/** @throws AppError step_not_found */
export function requireStep(number: number | undefined, name: string): number {
  if (number !== undefined && number >= 0) return number;
  throw new AppError("step_not_found", `The run has no step ${JSON.stringify(name)}.`, { name });
}

/** What each run gets when the budget of its batch is used up, so that a small run behind a large one still makes progress. */
export const RUN_BUDGET_MIN = { characters: 256 * 1024, changes: 100, ms: 10 };

export interface VersionedSteps {
  readonly steps: readonly StepView[];
  readonly codeVersions: readonly string[];
}
