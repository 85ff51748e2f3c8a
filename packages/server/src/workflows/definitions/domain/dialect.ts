/**
 * Dialects: the rules in which a workflow that was translated from another system differs from Baton's own.
 *
 * Workflows must not import the compatibility APIs, so those implement these interfaces. The decider of graphs asks the dialect wherever
 * the behaviour differs. Only Conductor's executions that run as translated steps get other answers than `NATIVE_RULES`: those that schema
 * 0075 (release 0.1.0) started, and the new ones for which `chooseDecider` picks the translated steps. All other executions have an
 * interpreter instead.
 */
import type { SpecProblem } from "../../../base/names.ts";
import type { JobSpec } from "../../../engine/jobs/domain/job-spec.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { Ended, RunEnd, RunFacts } from "../../runs/domain/decision.ts";
import type { WorkflowDefinition } from "./definition.ts";
import type { Interpreter } from "../../interpreters/domain/interpreter.ts";
import type { Computation, Program, Step } from "./program.ts";
import { StepProblem } from "./step-problem.ts";

export interface ComputationFacts {
  readonly nowMs: number;
  /** Fills in those of the step's `onDemand` templates that have these names. */
  readonly onDemand: (names: readonly string[]) => Readonly<Record<string, unknown>>;
}

/**
 * Implements the fields of a definition that only translations write. Any definition may contain them, so native programs get these too.
 */
export interface Extensions {
  /** For `compute`. @throws StepProblem */
  compute(name: Computation, input: unknown, facts: ComputationFacts): unknown;
  /** For `optionsFrom`. */
  jobOptions(filled: unknown): Partial<JobTarget>;
  /** For `attempts`: whether this error ends the step without a further attempt. */
  isFinalError(error: JobError, isOfChild: boolean): boolean;
  /** For `onFailureCompute`: the job that starts the failure workflow of a run that has ended, if there is one. */
  failureJob(
    program: Program,
    end: RunEnd,
    run: { readonly id: string; readonly depth: number },
  ): JobSpec | undefined;
}

export interface DialectRules {
  /** What other steps see of work that has ended. @returns JSON text */
  outputOf(ended: Ended, step: Step): string | undefined;
  /** The options of a job whose task has no definition. */
  taskDefaults(isBranch: boolean): Pick<JobSpec, "maxAttempts"> | undefined;
  /** Whether this error of one job makes the whole run time out. */
  isRunTimeout(error: JobError | undefined): boolean;
  /** Whether steps after a step that is `skipped` for any reason still wait for its dependencies. */
  isPassedOver(step: Step): boolean;
  /** A wait for a signal succeeds when its time is over. */
  readonly isTimeoutSuccess: boolean;
  readonly hasOutputWhenIgnored: boolean;
  /** See `TemplateOptions`. */
  readonly isAbsentNull: boolean;
  /** `each` fails with the code of its item, also if that was cancelled. */
  readonly hasErrorOfItem: boolean;
  /**
   * Retry starts child runs anew and repeats no step that has succeeded, reset keeps variables, and commands are refused only if they
   * cannot be carried out. The decider also uses this flag to recognise a translated workflow: its jobs get no derived idempotency keys, no
   * doubts are recorded for them, and its repairs ask no questions.
   */
  readonly isRepairPlain: boolean;
  /** A child workflow that is retried by hand continues its parent. */
  readonly isReopenedByChild: boolean;
}

export type Dialect = Extensions & DialectRules;

export type DialectFacts = RunFacts & { readonly dialect: Dialect };

export const NATIVE_RULES: DialectRules = {
  outputOf: ({ state, result }) => (state === "succeeded" ? result : undefined),
  taskDefaults: () => undefined,
  isRunTimeout: () => false,
  isPassedOver: () => false,
  isTimeoutSuccess: false,
  hasOutputWhenIgnored: false,
  isAbsentNull: false,
  hasErrorOfItem: false,
  isRepairPlain: false,
  isReopenedByChild: false,
};

/** A definition of another system that came as data while a run goes on. */
export type TranslatedChild =
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] }
  /** With `isBranch`, the child belongs to the run that forks, as an item of `each` does. */
  | {
      readonly kind: "workflow";
      readonly definition: WorkflowDefinition;
      readonly isBranch: boolean;
    };

/** What a compatibility API adds to workflows. */
export interface Translations {
  readonly interpreter?: Interpreter | undefined;
  /** For runs without the interpreter. */
  readonly dialectOf: (program: Program) => Dialect;
  readonly translateChild: (given: unknown) => TranslatedChild;
  /** The structure of what `translateChild` was given, without the values in it. */
  readonly outlineOf: (given: unknown) => unknown;
}

const NO_TRANSLATION = "This server cannot run workflows that were translated from another system.";

function refuseTranslation(): never {
  throw new StepProblem("invalid_workflow", NO_TRANSLATION);
}

const NATIVE_ONLY: Dialect = {
  ...NATIVE_RULES,
  compute: refuseTranslation,
  jobOptions: refuseTranslation,
  isFinalError: () => true,
  failureJob: () => undefined,
};

/** For servers without compatibility APIs. */
export const NO_TRANSLATIONS: Translations = {
  dialectOf: ({ dialect }) => (dialect === undefined ? NATIVE_ONLY : refuseTranslation()),
  translateChild: () => ({
    kind: "problems",
    problems: [{ field: "workflow", message: NO_TRANSLATION }],
  }),
  outlineOf: () => undefined,
};
