/**
 * All in which the runs of graphs, of durable functions and of another system's workflows differ. Locks, timers, children and writes
 * are the same for all. `choose-decider.ts` says which decider a run has.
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
    happenings: readonly RunEvent[],
    budget: BatchBudget,
  ): Promise<Omit<DecidedRun, "stateText">>;
  /** For a run that ends without a decision. @returns undefined if it has no effects to account for */
  breakOff(
    tx: Transaction,
    dependencies: RunDependencies,
    run: LockedRun,
    error: JobError,
  ): Promise<Pick<DecidedRun, "state" | "end"> | undefined>;
  /** Whether a run that is retried by hand continues its parent, and may repeat superseded work. */
  reopensParent(dependencies: RunDependencies, program: Program): boolean;
  /** The steps that may have live work, as by `packStep`. Absent: only the jobs and child runs tell. */
  openSteps?(state: RunState): readonly number[];
  /** A reset of the parent's step applies to all steps of the run, whatever its input. */
  readonly isResetWithParent: boolean;
  /** It records all in a journal, so it also hears of a pause, and of a child whose retry has failed at once. */
  readonly hasJournal: boolean;
  /** To messages. */
  readonly canReply?: true;
}

/** What views, guards and approvals ask about the steps of a run. */
export interface StepReader {
  /** Where workers run the code of a run: its steps and its code versions, from one read of its history. */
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

  /** How a repair refers to a step. @throws AppError step_not_found, unless only the decision can tell */
  placeOf(program: Program, name: string): { readonly step: number; readonly name?: string };
  /** The reverse, for a stored command, whose `reason` may be that name. */
  commandedStep(
    program: Program,
    step: number | null,
    reason: string | undefined,
  ): Pick<RunHistoryEntryView, "step" | "reason">;
  /** Whether the program tells what follows a step, and so which approvals a repair affects. */
  readonly isOrderKnown: boolean;
  /** The steps whose child runs a repair affects. */
  parentSteps(program: Program, isAffected: (step: number) => boolean): readonly number[];

  /** What a new link to an approval has as `executions`. @throws AppError step_not_found */
  linkExecutions(program: Program, state: Partial<RunState>, name: string): number;
  /** @returns undefined if the link is for an earlier request */
  askedByLink(db: Db, run: LockedRun, link: Approval): Promise<LinkedRequest | undefined>;
  /** @returns undefined if it has been decided meanwhile */
  askedAt(row: ApprovalRow, program: Program | undefined): ListedRequest | undefined;
}

export type LockedRun = Pick<DecidedRun, "row" | "program">;

/** Live or finished. */
export interface StoredRun {
  readonly row: RunFullRow;
  readonly program: Program;
}

interface ExecutionQuery extends PageOptions {
  readonly name: string;
  readonly limit: number;
  /** Reads the steps of the run, in turn with others if its history is large. */
  readonly readSteps: () => Promise<readonly StepView[]>;
}

/** `attempts` are those that no job has. Only a step that has succeeded has an `output`. */
type OwnDetails = Pick<StepDetailsView, "attempts" | "output">;
type LinkedRequest = Pick<ApprovalView, "approvers" | "title" | "details" | "isWaiting">;
type ListedRequest = Omit<ApprovalListView["items"][number], "runId" | "workflow" | "mayDecide">;

/** Of a step, as it is shown. */
export const SHOWN_ATTEMPTS_MAX = 100;

/** @throws AppError step_not_found */
export function requireStep(number: number | undefined, name: string): number {
  if (number !== undefined && number >= 0) return number;
  throw new AppError("step_not_found", `The run has no step ${JSON.stringify(name)}.`, { name });
}

/** What each run gets when the budget of its batch is used up, so that small runs never wait for large ones. */
export const RUN_BUDGET_MIN = { characters: 256 * 1024, changes: 100, ms: 10 };

export interface VersionedSteps {
  readonly steps: readonly StepView[];
  readonly codeVersions: readonly string[];
}
