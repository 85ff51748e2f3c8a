/** A workflow definition, as written in JSON or YAML. docs/workflow-reference.md explains each field. */
import type { CancelOn, SignalOn } from "../app-events/declarations.ts";
import type { OptionsAt } from "../jobs/enqueue-options.ts";
import type { WhenFull } from "../jobs/task-limit.ts";
import type { Duration, Durations } from "../time/duration.ts";

export interface WorkflowDefinition extends Durations<"timeout" | "retention" | "failedRetention"> {
  readonly name: string;
  readonly description?: string | undefined;
  /** JSON Schema of the input. */
  readonly inputSchema?: unknown;
  /** Only a client that has run the input's validator can start a run. `workflow()` sets it. */
  readonly needsValidator?: boolean | undefined;
  /** The initial values of the run's variables. */
  readonly variables?: Readonly<Record<string, unknown>> | undefined;
  /** By name. A step starts when the steps that it needs or refers to have ended. */
  readonly steps: StepDefinitions;
  /** Set for a durable function, which has no steps: the task whose jobs run the function. */
  readonly function?: (StepJobOptions & { readonly task?: string | undefined }) | undefined;
  /** Steps that run at the end, whatever happened. */
  readonly finally?: StepDefinitions | undefined;
  /** A template. @default the output of the last step; if there are several last steps, an object of their outputs by name */
  readonly output?: unknown;
  readonly timeoutMs?: number | undefined;
  /** Deletes a run this long after its end, unless the server's retention deletes it earlier. */
  readonly retentionMs?: number | undefined;
  /** The retention of a failed run. Without it, the run stays until it is repaired or dismissed. */
  readonly failedRetentionMs?: number | undefined;
  /** The first failure stops all other steps. @default false: what does not depend on the failed step runs */
  readonly failFast?: boolean | undefined;
  /** Limits how many runs may run at the same time. If a run is started with its own limit, that limit applies instead. */
  readonly limit?: WorkflowLimit | undefined;
  /** Names of channels to notify when a run fails, or of notification rules that then also apply to this workflow. */
  readonly notify?: readonly string[] | undefined;
  /** A workflow that is started when a run fails. */
  readonly onFailure?: string | undefined;
  /** For a durable function: a run stays on the code version that began it, until it is moved. @default false */
  readonly pin?: boolean | undefined;
  /** App events that cancel its runs. */
  readonly cancelOn?: readonly CancelOn[] | undefined;
  /** App events that signal its runs. */
  readonly signalOn?: readonly SignalOn[] | undefined;
}

export interface WorkflowLimit {
  readonly count: number;
  /** A template such as `${input.customer}`: runs with one value share the count. @default all runs do */
  readonly key?: string | undefined;
  /** What happens when a new run exceeds the limit. `drop` cancels the new run, and `replace` cancels the others. @default "wait" */
  readonly whenFull?: WhenFull | undefined;
}

export type StepDefinitions = Readonly<Record<string, StepDefinition>>;

/** Options of the job of a step. */
export interface StepJobOptions extends OptionsAt<"call"> {}

/** When and whether a step runs. */
export interface StepOrder extends Durations<"delay"> {
  /** Start when the first of `needs` has succeeded. @default when all have ended */
  readonly needsAny?: boolean | undefined;
  /** The step runs if none of the steps before it failed, if all of them ended, or if one failed. @default "succeeded" */
  readonly when?: "succeeded" | "ended" | "failed" | undefined;
  /** Its failure does not fail the run. */
  readonly optional?: boolean | undefined;
  /**
   * Applies when a dead job of the step or of its child run blocks an ordered key. `release` frees the key at once, and `keep` blocks it
   * until the run succeeds. @default "release" for an optional step
   */
  readonly keyOnFailure?: "release" | "keep" | undefined;
  /** How long the step's job is delayed after the step has become ready to run. */
  readonly delayMs?: number | undefined;
}

/** Limits for a step that runs once for each item of a list. Each item is a branch. */
export interface StepBranchLimits {
  /** Branches that run at the same time. @default all */
  readonly parallelMax?: number | undefined;
  /** Branches that may fail without failing the step. @default 0 */
  readonly failuresMax?: number | undefined;
}

/** What undoes a step. Has exactly one of `task`, `script`, `jq`, `http`, `container` and `workflow`; its templates can read the step's output. */
export interface Compensation
  extends
    StepJobOptions,
    Pick<
      StepDefinition,
      | "task"
      | "script"
      | "largeIntegers"
      | "jq"
      | "http"
      | "container"
      | "workflow"
      | "workflowVersion"
      | "input"
    > {}

/** Has exactly one member that says what the step does: task, workflow, steps, switch, loop, wait, approval, set, end or pass. */
export interface StepDefinition extends StepJobOptions, StepOrder, StepBranchLimits {
  readonly needs?: string | readonly string[] | undefined;
  /** An expression; the step is left out when it is false. */
  readonly if?: string | undefined;
  /** A template for the input of the job or the child run. */
  readonly input?: unknown;
  readonly task?: string | undefined;
  /** JavaScript that computes the output; it sees `input`. */
  readonly script?: string | undefined;
  /** How a `script` sees integers beyond 2^53. Without it, reading one fails the step. */
  readonly largeIntegers?: "bigint" | "round" | undefined;
  /** A jq filter that is applied to `input`. */
  readonly jq?: string | undefined;
  /** A request: the input of the built-in task `http`, as a template. */
  readonly http?: Readonly<Record<string, unknown>> | undefined;
  /** The input of the built-in task `container`, as a template. */
  readonly container?: Readonly<Record<string, unknown>> | undefined;
  readonly workflow?: string | undefined;
  /** @default the latest version */
  readonly workflowVersion?: number | undefined;
  /** With `workflow`: the step does not wait for the child run to end. @default false */
  readonly detached?: boolean | undefined;
  /** Steps that belong together; with `each`, they run for each item. */
  readonly steps?: StepDefinitions | undefined;
  readonly switch?: unknown;
  /** With `switch`: the steps for each value. The case `default` matches all other values. */
  readonly cases?: Readonly<Record<string, StepDefinitions>> | undefined;
  readonly loop?:
    | {
        readonly items?: unknown;
        readonly while?: string | undefined;
        /** @default 1,000 */
        readonly iterationsMax?: number | undefined;
        /** How many iterations keep their outputs. @default 1 */
        readonly keptMax?: number | undefined;
      }
    | undefined;
  readonly wait?:
    | {
        readonly forMs?: number | undefined;
        readonly for?: Duration | undefined;
        readonly until?: string | undefined;
        readonly signal?: string | undefined;
      }
    | undefined;
  readonly approval?:
    | {
        readonly timeoutMs?: number | undefined;
        readonly timeout?: Duration | undefined;
        readonly approvers?: Approvers | undefined;
        /** Templates of what approvers are shown. */
        readonly title?: string | undefined;
        readonly details?: unknown;
      }
    | undefined;
  /** Variables of the run. */
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  readonly end?:
    | {
        readonly state: "succeeded" | "failed" | "cancelled";
        readonly output?: unknown;
        readonly reason?: string | undefined;
      }
    | undefined;
  /** Does nothing but give this output, a template. */
  readonly pass?: unknown;
  /** A template that gives a list. The step's `task`, `workflow` or `steps` runs once for each item. */
  readonly each?: unknown;
  /** Runs when the step has succeeded and the run then fails, is cancelled or times out. */
  readonly compensate?: Compensation | undefined;
}

/** Who may decide about an approval: identities with one of these names or one of these roles. */
export interface Approvers {
  readonly names?: readonly string[] | undefined;
  readonly roles?: readonly string[] | undefined;
}
