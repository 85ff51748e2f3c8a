/** What people write: a workflow as JSON or YAML. `compile-workflow.ts` makes a program of it. */
import type { JobTarget } from "../../engine/domain/job-target.ts";
import type {
  Approvers,
  Computation,
  StepAttempts,
  StepCondition,
  SystemType,
  WorkflowLimit,
} from "./program.ts";

export interface WorkflowDefinition {
  readonly name: string;
  readonly description?: string | undefined;
  /** JSON Schema of the input. */
  readonly inputSchema?: unknown;
  readonly variables?: Readonly<Record<string, unknown>> | undefined;
  /** By name. A step starts when the steps that it needs or refers to have ended. */
  readonly steps: StepDefinitions;
  /** In place of steps: a worker runs the workflow as a durable function, in jobs of this task. */
  readonly function?: StepDefinition | undefined;
  /** Steps that run at the end, whatever happened. */
  readonly finally?: StepDefinitions | undefined;
  /** A template. Default: the output of the last step; of several, an object of them by name. */
  readonly output?: unknown;
  readonly timeoutMs?: number | undefined;
  /** The first failure stops all other steps. Default: what does not depend on the failed step runs. */
  readonly failFast?: boolean | undefined;
  /** The number of its runs that may run at the same time. A call that starts a run with a limit of its own replaces it. */
  readonly limit?: WorkflowLimit | undefined;
  /** Channels that are told when a run fails, and rules of notifications that hold for it, too. */
  readonly notify?: readonly string[] | undefined;
  /** A workflow that is started when a run fails. */
  readonly onFailure?: string | undefined;
  /**
   * Templates by name, with the names `run` and `error`: what that workflow gets beside the members of the failed run's input.
   * Default: its input has `runId`, `error` and `input`.
   */
  readonly onFailureInput?: Readonly<Record<string, unknown>> | undefined;
  /**
   * What is told of the failure to that workflow, which then also follows a run that one of its own steps cancelled. A job of
   * `EVENT_TASK` starts it, because it gets the whole execution. Only for workflows that were translated.
   */
  readonly onFailureCompute?: Computation | undefined;
  /** Steps follow the rules of this system where they differ from Baton's. Only for workflows that were translated. */
  readonly dialect?: "conductor" | undefined;
  /** The definition that this one was translated from, as it was sent. Runs show it, and failure workflows of Conductor are read from it. */
  readonly origin?: unknown;
}

export type StepDefinitions = Readonly<Record<string, StepDefinition>>;

/** Has exactly one member that says what the step does. */
export interface StepDefinition extends Partial<Omit<JobTarget, "task" | "input">> {
  /** One name or several. */
  readonly needs?: string | readonly string[] | undefined;
  /** Start when the first of `needs` has succeeded. Default: when all have ended. */
  readonly needsAny?: boolean | undefined;
  readonly when?: StepCondition | undefined;
  /** An expression; the step is left out when it is false. */
  readonly if?: string | undefined;
  readonly optional?: boolean | undefined;
  /** A job or a workflow that undoes the step if the run fails or is cancelled. */
  readonly compensate?: StepDefinition | undefined;
  /** A template: of a job or of a workflow. */
  readonly input?: unknown;
  readonly delayMs?: number | undefined;

  // What it does.
  /** A template: a job of this task. */
  readonly task?: string | undefined;
  /** JavaScript that computes the output; it sees `input`. */
  readonly script?: string | undefined;
  /** A jq filter that is applied to `input`. */
  readonly jq?: string | undefined;
  /** A request: the input of the built-in task `http`, as a template. */
  readonly http?: Readonly<Record<string, unknown>> | undefined;
  /** The input of the built-in task `container`, as a template. */
  readonly container?: Readonly<Record<string, unknown>> | undefined;
  readonly workflow?: string | undefined;
  /** Its latest version, unless this says another. */
  readonly workflowVersion?: number | undefined;
  /** A template of its version, known when the step starts. Only for workflows that were translated. */
  readonly workflowVersionFrom?: string | undefined;
  /** With `workflow`: its definition, which need not be registered. */
  readonly definition?: WorkflowDefinition | undefined;
  /** With `workflow`: a template of Conductor's definition, translated when the step starts. Only for translated workflows. */
  readonly definitionFrom?: unknown;
  /** With `workflow`: the step has succeeded when the workflow has started. Its output has the `runId`. */
  readonly detached?: boolean | undefined;
  /** Steps that belong together; with `each`, they run for each item. */
  readonly steps?: StepDefinitions | undefined;
  readonly switch?: unknown;
  readonly loop?:
    | {
        readonly items?: unknown;
        readonly while?: string | undefined;
        /** Default: 1,000. */
        readonly iterationsMax?: number | undefined;
        /** Default: 1. */
        readonly keptMax?: number | undefined;
        /**
         * A template of what is kept of each iteration. The output of the loop is then an object of these by the numbers of their
         * iterations, with `iteration`, the last number; of a loop over a list also with `loopItem` and `loopIndex`.
         */
        readonly outputs?: unknown;
      }
    | undefined;
  readonly wait?:
    | {
        readonly forMs?: number | undefined;
        readonly until?: string | undefined;
        readonly signal?: string | undefined;
      }
    | undefined;
  readonly approval?:
    | {
        readonly timeoutMs?: number | undefined;
        readonly approvers?: Approvers | undefined;
        /** Templates of what approvers are shown. */
        readonly title?: string | undefined;
        readonly details?: unknown;
      }
    | undefined;
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  /** In place of what `set` has: a template of all variables. Only for workflows that were translated. */
  readonly setFrom?: string | undefined;
  readonly end?:
    | {
        readonly state: "succeeded" | "failed" | "cancelled";
        readonly output?: unknown;
        readonly reason?: string | undefined;
      }
    | undefined;
  /** Does nothing but give this output, a template. */
  readonly pass?: unknown;
  /** With `pass`: what is made of it. Only for workflows that were translated. */
  readonly compute?: Computation | undefined;
  /**
   * With `compute`: templates by name, of which those are filled in that turn out to be needed. They can refer to steps that have
   * not run. Only for workflows that were translated.
   */
  readonly onDemand?: Readonly<Record<string, unknown>> | undefined;

  // What belongs to some of them.
  /** With `task`, `workflow` or `steps`: a template of a list; once for each item. */
  readonly each?: unknown;
  readonly parallelMax?: number | undefined;
  readonly failuresMax?: number | undefined;
  /** With `each`: an expression of `item`. A branch for which it is true may fail. Only for workflows that were translated. */
  readonly optionalIf?: string | undefined;
  /** With `task`: others see its result, or its error, as the output of this type of Conductor's tasks. Only for workflows that were translated. */
  readonly outputAs?: SystemType | undefined;
  /** With `wait` or `workflow`: retries and a time limit, as jobs have them. Only for workflows that were translated. */
  readonly attempts?: StepAttempts | undefined;
  /** With `workflow`: queues by task, in place of those that this run hands on. Only for workflows that were translated. */
  readonly queues?: Readonly<Record<string, string>> | undefined;
  /** With `each` and `task`: a template of Conductor's task, whose retries and timeouts the job gets. Only for workflows that were translated. */
  readonly optionsFrom?: string | undefined;
  /** Its failure stops only the steps behind it that have a `when`, and fails its block at the end. Only for workflows that were translated. */
  readonly permissive?: boolean | undefined;
  /** Of a switch: steps by the value of the case; `default` for all others. */
  readonly cases?: Readonly<Record<string, StepDefinitions>> | undefined;
}
