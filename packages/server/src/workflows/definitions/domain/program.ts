/**
 * The program: what a run executes. It is compiled once from a definition, stored as JSON, and never changed.
 *
 * All steps are in one list, and the steps of a block directly follow the block. So a step is a number, and a block is a range. Runs,
 * jobs and timers refer to steps by these numbers. Stored programs outlive releases, so a member must keep its meaning, also when it is
 * absent.
 */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { RetryPolicy } from "../../../engine/jobs/domain/retry.ts";
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";

/** When a step runs after the steps that it needs have ended. */
export const STEP_CONDITIONS = ["succeeded", "ended", "failed"] as const;
/**
 * - `succeeded`: none of them failed.
 * - `ended`: always.
 * - `failed`: at least one of them failed.
 */
export type StepCondition = (typeof STEP_CONDITIONS)[number];

export interface Program {
  /**
   * The release whose behaviour runs of this program follow, named by its schema number: 75, 200, 201, 202, or absent for 121. With 75, a template
   * member that refers to an absent field is null, and `inputSchema` only checks runs that a caller starts.
   */
  readonly rules?: number | undefined;
  readonly steps: readonly Step[];
  /** Steps from this number on are those of `finally`, and then the compensations. */
  readonly finallyFrom: number;
  /** JSON Schema that the input must fit. */
  readonly inputSchema?: unknown;
  /** Its steps rely on a validator that does more than `inputSchema`, and that only the author's code can run. */
  readonly needsValidator?: boolean | undefined;
  /** Of a part: the `inputSchema` of the workflow around it, which says which fields of `input` are optional. */
  readonly outerInputSchema?: unknown;
  /** Variables at the start. */
  readonly variables?: Readonly<Record<string, unknown>> | undefined;
  /** A template of the run's output. */
  readonly output: unknown;
  /** The definition has no `output`. */
  readonly isOutputDefault?: boolean | undefined;
  /** Steps whose outputs the run's output refers to. */
  readonly outputReads: readonly number[];
  readonly timeoutMs?: number | undefined;
  /** The first failure stops all other steps. */
  readonly isFailFast?: boolean | undefined;
  /** How many of its runs may run at the same time. See `WorkflowDefinition`. */
  readonly limit?: WorkflowLimit | undefined;
  /** The workflow that is started when a run fails. */
  readonly onFailure?: string | undefined;
  readonly retentionMs?: number | undefined;
  readonly failedRetentionMs?: number | undefined;
  /** See `WorkflowDefinition`. */
  readonly onFailureInput?: Readonly<Record<string, unknown>> | undefined;
  /** See `WorkflowDefinition`. */
  readonly onFailureCompute?: Computation | undefined;
  /** See `WorkflowDefinition`. */
  readonly dialect?: "conductor" | undefined;
  /** See `WorkflowDefinition`. */
  readonly origin?: unknown;
  /** The program is a part: it runs for each item of another program's `each`. Its templates use the members of its input as names. */
  readonly isPart?: boolean | undefined;
  /** It is a durable function, and its only step describes the job that runs it. */
  readonly isFunction?: boolean | undefined;
  /** Of a function: a run stays on the code version that began it. */
  readonly isPinned?: boolean | undefined;
  /** The program is a part, and the workflow around it has compensations somewhere. */
  readonly isInSaga?: boolean | undefined;
  /** The entries of `cancelOn` and `signalOn`. Absent: there are none. */
  readonly eventRules?: readonly EventRule[] | undefined;
}

/** An entry of `signalOn`, or of `cancelOn` if it has no signal. */
export interface EventRule {
  readonly event: string;
  readonly key: string;
  readonly runKey: string;
  readonly filter?: string | undefined;
  readonly signal?: string | undefined;
}

/** The `Program.rules` of newly compiled programs. It is hashed too, so a new program never shares the row of one with older behaviour. */
export const RULES = 202;
export const RULES_OF_0075 = 75;

/** Programs that were stored up to release 0.5 read a `wait.until` without an offset in the server's time zone. Newer ones fail the step. */
export function readsLocalTimes({ rules = 0 }: Program): boolean {
  return rules <= 200;
}

/** Whether a missing field in a condition, in a switch or inside of a longer text fails the step. Older programs read it as null. */
export function requiresFields({ rules = 0 }: Program): boolean {
  return rules >= 202;
}

/** The input schema that applies when a parent, a schedule or a restart starts a run. Programs of schema 0075 check no such start. */
export function impliedSchemaOf(program: Program | undefined): unknown {
  return program?.rules === RULES_OF_0075 ? undefined : program?.inputSchema;
}

export interface WorkflowLimit {
  readonly count: number;
  /** A template of the run's input: runs with one value share the count. Default: all runs do. */
  readonly key?: string | undefined;
  /** Default: `wait`. */
  readonly whenFull?: WhenFull | undefined;
}

export interface Step {
  readonly name: string;
  readonly action: StepAction;
  /** The steps of its block that it names, reads, or reads a step of. Programs of schema 0075 have only these; see `step-order.ts`. */
  readonly needs?: readonly number[] | undefined;
  /** The steps that the definition lists in `needs`, in any block. Absent: the member `needs` gives the same order. */
  readonly named?: readonly number[] | undefined;
  /** The step that it undoes. */
  readonly compensates?: number | undefined;
  /** Default: `succeeded`. */
  readonly when?: StepCondition | undefined;
  /** It starts when the first step that it needs has succeeded, not when all have ended. */
  readonly needsAny?: boolean | undefined;
  /** An expression; the step is left out when it is false. */
  readonly if?: string | undefined;
  /** Its failure does not fail the run, and the steps behind it run. */
  readonly isOptional?: boolean | undefined;
  readonly keyOnFailure?: KeyOnFailure | undefined;
  /** See `StepDefinition`. */
  readonly outputAs?: SystemType | undefined;
  /** See `StepDefinition`. */
  readonly attempts?: StepAttempts | undefined;
  /** See `StepDefinition`. */
  readonly isPermissive?: boolean | undefined;
  /** The block that it is in; absent: the run itself. */
  readonly block?: number | undefined;
  /** The case of its block, which is a switch. */
  readonly case?: string | undefined;
  /** Steps whose outputs it refers to. */
  readonly reads?: readonly number[] | undefined;
  /** Steps whose outputs it refers to only `onDemand`: it does not wait for them. */
  readonly mayRead?: readonly number[] | undefined;
}

/** What the failure of a step does with the ordered keys that its dead job blocks. See workflows/limits/transactions/dead-tickets.ts. */
export const KEY_ON_FAILURE = ["release", "keep"] as const;
export type KeyOnFailure = (typeof KEY_ON_FAILURE)[number];

/** How often a step that is no job is tried, and for how long. It comes from `attempts`, a field for translated Conductor workflows. */
export interface StepAttempts {
  readonly count: number;
  readonly retry: RetryPolicy;
  /** Of each attempt; 0: no limit. */
  readonly timeoutMs: number;
}

export type StepAction =
  | JobAction
  | RunAction
  | EachAction
  | BlockAction
  | WaitAction
  | InstantAction;

/** Runs a job. */
export interface JobAction {
  readonly kind: "job";
  /** `task` and `input` are templates. */
  readonly job: JobTarget;
  /** See `StepDefinition`. */
  readonly optionsFrom?: string | undefined;
  /** Time from the moment when the step could run until its job may start. */
  readonly delayMs?: number | undefined;
}

/** A workflow of Conductor that is known when the step starts, and translated then. */
export interface TranslatedLater {
  /** In a program, a template of it. */
  readonly conductor: unknown;
}

/** Runs a workflow, and waits for its end. */
export interface RunAction {
  readonly kind: "run";
  /** A template of its name, or the hash of a program that is part of this one. */
  readonly workflow:
    | {
        readonly name: string;
        /** A text is a template; without a value, it is the latest version. */
        readonly version?: number | string | undefined;
      }
    | { readonly programHash: string; readonly name?: string | undefined }
    | TranslatedLater;
  readonly input: unknown;
  /** See `StepDefinition`. */
  readonly queues?: Readonly<Record<string, string>> | undefined;
  /** Nothing waits for its end. */
  readonly isDetached?: boolean | undefined;
  /** It is a part whose steps have compensations. */
  readonly isUndoable?: boolean | undefined;
}

/** Runs a job or a workflow for each item of a list. */
export interface EachAction {
  readonly kind: "each";
  /** A template of the list. In the templates of `action`, `item` and `index` are the item and its index. */
  readonly items: unknown;
  readonly action: JobAction | RunAction;
  /** Branches that run at the same time. */
  readonly parallelMax?: number | undefined;
  /** Branches that may fail without failing the step. */
  readonly failuresMax?: number | undefined;
  /** An expression of `item`: the failure of a branch for which it is true does not count. */
  readonly optionalIf?: string | undefined;
}

/** Contains the steps that name it as their block. */
export type BlockAction =
  | { readonly kind: "group" }
  /** Runs the steps of the case that `on`, a template, names, else those of the case `default`. */
  | { readonly kind: "switch"; readonly on: unknown; readonly cases: readonly string[] }
  /** Repeats its steps. */
  | {
      readonly kind: "loop";
      /** A template of a list: one iteration for each item. */
      readonly items?: unknown;
      /** An expression that is evaluated after each iteration; the loop ends when it is false. */
      readonly while?: string | undefined;
      readonly iterationsMax: number;
      /** How many of the last iterations its output has. */
      readonly keptMax: number;
      /** See `WorkflowDefinition`. */
      readonly outputs?: unknown;
    };

/** Waits for a time or for a signal. */
export interface WaitAction {
  readonly kind: "wait";
  readonly forMs?: number | undefined;
  /** A template of an instant. */
  readonly until?: string | undefined;
  /** The name of the signal. With a time as well, the step fails when the signal does not come in time. */
  readonly signal?: string | undefined;
  /** People decide: the signal comes by a link. */
  readonly isApproval?: boolean | undefined;
  readonly approvers?: Approvers | undefined;
  /** Templates of what approvers are shown. */
  readonly request?: { readonly title?: string | undefined; readonly details?: unknown };
}

/** Who may decide about an approval: identities with one of these names or one of these roles. */
export interface Approvers {
  readonly names?: readonly string[] | undefined;
  readonly roles?: readonly string[] | undefined;
}

/** The action of an approval step; undefined for other steps. */
export function approvalOf({ action }: Step): WaitAction | undefined {
  return action.kind === "wait" && action.isApproval === true ? action : undefined;
}

/** The workflow that a step or its items run. */
export function childOf({ action }: Step): RunAction["workflow"] | undefined {
  const work = action.kind === "each" ? action.action : action;
  return work.kind === "run" ? work.workflow : undefined;
}

/** An action that needs no job and no wait: the step ends in the same decision that starts it. */
export type InstantAction =
  /** Sets variables of the run; `variables` is a template. */
  | { readonly kind: "set"; readonly variables: unknown }
  /** Ends the run, whatever else runs. */
  | {
      readonly kind: "end";
      readonly state: "succeeded" | "failed" | "cancelled";
      readonly output?: unknown;
      /** A template. */
      readonly reason?: string | undefined;
    }
  /** Gives its output, a template, or what is computed from it. */
  | {
      readonly kind: "pass";
      readonly output?: unknown;
      readonly compute?: Computation;
      /** See `StepDefinition`. */
      readonly onDemand?: Readonly<Record<string, unknown>>;
    };

/** See `compat/conductor/legacy/computations.ts`. */
export const COMPUTATION_NAMES = [
  "conductor_fork",
  "conductor_join",
  "conductor_exclusive_join",
  "conductor_failure",
  "conductor_status",
  "conductor_wait",
  "json_path",
] as const;
export type Computation = (typeof COMPUTATION_NAMES)[number];

/** Types of tasks that Conductor runs itself. See `compat/conductor/domain/system-output.ts`. */
export const SYSTEM_TYPES = [
  "HTTP",
  "INLINE",
  "LAMBDA",
  "JSON_JQ_TRANSFORM",
  "EXCLUSIVE_JOIN",
  "EVENT",
] as const;
export type SystemType = (typeof SYSTEM_TYPES)[number];

export function isBlock(action: StepAction): action is BlockAction {
  return action.kind === "group" || action.kind === "switch" || action.kind === "loop";
}

/** Whether only the run itself can store the output of this step, because no job and no child run has it. */
export function isOutputKept({ action }: Step): boolean {
  return action.kind === "wait" || (action.kind === "run" && action.isDetached === true);
}

/** The most steps that a program can have. It is below `STEP_NUMBERS`, the range that {@link packStep} has for step numbers. */
export const PROGRAM_STEPS_MAX = 10_000;
/**
 * The highest execution number that {@link packStep} fits into an `integer` column. A step in a loop has one execution for each
 * iteration.
 */
export const EXECUTIONS_MAX = 2 ** 31 / STEP_NUMBERS - 1;

/**
 * One execution of a step, as its jobs, timers and child runs name it. It is their fence: after a step was retried or repeated, the late
 * end of a job from an earlier execution changes nothing. Otherwise that old result would complete the new execution.
 */
export interface StepRef {
  /** The number of the step in its program. */
  readonly step: number;
  /** Counts the executions of all steps of the run, from 1 on. */
  readonly execution: number;
}

/** A reference as one integer, for columns. */
export function packStep({ step, execution }: StepRef): number {
  return execution * STEP_NUMBERS + step;
}

export function unpackStep(packed: number): StepRef {
  return { step: packed % STEP_NUMBERS, execution: Math.floor(packed / STEP_NUMBERS) };
}

/** The event rules that a live run of a function has taken from newly deployed code. They replace those of its program. */
export interface TakenRules {
  readonly rules: readonly EventRule[];
  /**
   * Set if a template made the run's input from an event or a tick, which `from` identifies. `keys` has the run's key for each rule,
   * computed with the template of the code that brought the rule. They count only while the run still has the input from that event or
   * tick.
   */
  readonly mapped?:
    | { readonly from: string; readonly keys: readonly (string | null)[] }
    | undefined;
}

/** The step that shows the job of the function itself. No step of a function can have this name. */
export const FUNCTION_NAME = "(function)";

/**
 * The condition of every step of an outline: a program whose steps exist only for display, while an interpreter or a function decides. Stored
 * outlines are recognised by this text, so never change it.
 */
export const OUTLINE_CONDITION = '"This workflow needs a newer server."';

export function isOutline({
  steps,
  dialect,
}: Pick<Program, "dialect"> & { readonly steps: readonly Pick<Step, "if">[] }): boolean {
  return dialect !== undefined && steps[0]?.if === OUTLINE_CONDITION;
}
