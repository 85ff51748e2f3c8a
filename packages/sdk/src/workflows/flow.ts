/** The types of the workflow builder's steps: they know their inputs, and refer to the outputs of others. */
import type { JsonOf } from "../base/json-type.ts";
import type { Task } from "../jobs/task.ts";
import type { Duration } from "../time/duration.ts";
import type { Reference, ReferenceTo, Template } from "./reference.ts";
import type { Workflow } from "./typed-workflow.ts";
import type {
  Approvers,
  Compensation,
  StepBranchLimits,
  StepDefinition,
  StepJobOptions,
  StepOrder,
} from "./workflow-definition.ts";

/** A step that other steps can list in `needs`. */
export interface NamedStep {
  readonly name: string;
  /** succeeded, failed, ignored, skipped or blocked. */
  readonly state: Reference<string>;
}

/** A step whose output and error can be used in the inputs and conditions of other steps. */
export interface Step<Output = unknown>
  extends NamedStep, Undoable<Output, { readonly output: Reference<Output> }> {
  readonly output: Reference<Output>;
  /** The step's error, if it failed. */
  readonly error: Reference<{ readonly code: string; readonly message: string }>;
}

/** @typeParam Done what the compensation can refer to */
interface Undoable<Output, Done> {
  /**
   * Says what undoes the step when it has succeeded and the run then fails, is cancelled or times out. Returns the step.
   *
   * @example pay.compensate(refund, ({ output }) => ({ payment: output.payment }), { maxAttempts: 10 })
   * @throws BatonError invalid_argument: the step has a compensation already
   */
  compensate<Input>(
    undo: Task<Input> | Workflow<Input>,
    input: Template<NoInfer<Input>> | ((done: Done) => Template<NoInfer<Input>>),
    options?: StepJobOptions,
  ): Step<Output>;
  /** Sets the compensation as a definition. Use this form for a script, a jq filter, an HTTP request, or a task or workflow by name. */
  compensate(undo: Compensation | ((done: Done) => Compensation)): Step<Output>;
}

/** A step of `flow.each` or `flow.eachSteps`. Its compensation runs for each item, with the item's result as `output`. */
export type EachStep<Result, Item> = Undoable<
  readonly (Result | null)[],
  {
    readonly output: Reference<Result>;
    readonly item: Reference<Item>;
    readonly index: Reference<number>;
  }
> &
  Step<readonly (Result | null)[]>;

/** An expression, or a reference to a boolean. */
type Condition = string | ReferenceTo<boolean | null | undefined>;

type Needs = Readonly<Record<string, NamedStep>>;

/** When and whether a step runs. A step also waits for the steps that it refers to, even if `needs` does not list them. */
export interface StepOptions<Needed extends Needs = Needs> extends Omit<
  StepOrder,
  "delay" | "delayMs"
> {
  /** @example { needs: { pay, reserve } } */
  readonly needs?: Needed | undefined;
  /** The step is left out when this is false. @example text`${check.output.total} > 100` */
  readonly if?: Condition | undefined;
}

export interface TaskStepOptions<Needed extends Needs = Needs>
  extends StepOptions<Needed>, StepJobOptions, Pick<StepOrder, "delay" | "delayMs"> {}

/** An input, or a function that gets the steps of `needs`. */
type StepInput<Input, Needed extends Needs> =
  | Template<Input>
  | ((context: { readonly needs: Needed }) => Template<Input>);

/** Adds steps to a block: the workflow itself, or the body of a group, a loop, a case or an `eachSteps`. */
export interface Flow {
  /** Runs a job. Any part of the input may be a reference. The job options are those of `client.enqueue`. */
  task<Output = unknown>(
    name: string,
    task: string,
    input?: unknown,
    options?: TaskStepOptions,
  ): Step<Output>;
  task<Output>(name: string, task: Task<undefined, Output>): Step<JsonOf<Output>>;
  task<Input, Output, Needed extends Needs>(
    name: string,
    task: Task<Input, Output>,
    input: StepInput<NoInfer<Input>, NoInfer<Needed>>,
    options?: TaskStepOptions<Needed>,
  ): Step<JsonOf<Output>>;
  /** Computes its output by JavaScript, which sees `input`. Needs no worker of yours. */
  script<Output = unknown>(
    name: string,
    code: string,
    input?: unknown,
    options?: TaskStepOptions & Pick<StepDefinition, "largeIntegers">,
  ): Step<Output>;
  /** Applies a jq filter to `input`. Needs no worker of yours. */
  jq<Output = unknown>(
    name: string,
    filter: string,
    input?: unknown,
    options?: TaskStepOptions,
  ): Step<Output>;
  /** Sends an HTTP request, the input of the built-in task `http`. Needs no worker of yours. */
  http(
    name: string,
    request: Readonly<Record<string, unknown>>,
    options?: TaskStepOptions,
  ): Step<{ readonly status: number; readonly body: unknown }>;
  /** Runs a container; `container` is the input of the built-in task. Needs a worker that allows its image. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The caller states the type of the result.
  container<Result = unknown>(
    name: string,
    container: Readonly<Record<string, unknown>>,
    options?: TaskStepOptions,
  ): Step<{ readonly result: Result; readonly durationMs: number }>;
  /** Runs another workflow, and waits for its end. */
  workflow<Output = unknown>(
    name: string,
    workflow: string,
    input?: unknown,
    options?: StepOptions,
  ): Step<Output>;
  workflow<Input, Output, Needed extends Needs>(
    name: string,
    workflow: Workflow<Input, Output>,
    input: StepInput<NoInfer<Input>, NoInfer<Needed>>,
    options?: StepOptions<Needed>,
  ): Step<Output>;
  /**
   * Runs a job for each item of a list. The step's output is the list of the jobs' outputs, with null for each job that failed.
   *
   * @example flow.each("labels", order.items, printLabel, (item) => ({ sku: item.sku }))
   */
  each<Item, Input, Output>(
    name: string,
    items: ReferenceTo<readonly Item[]>,
    task: Task<Input, Output>,
    input: (item: Reference<Item>, index: Reference<number>) => Template<NoInfer<Input>>,
    options?: TaskStepOptions & StepBranchLimits,
  ): EachStep<JsonOf<Output>, Item>;
  /** Runs several steps for each item of a list. */
  eachSteps<Item>(
    name: string,
    items: ReferenceTo<readonly Item[]>,
    steps: (flow: Flow, item: Reference<Item>, index: Reference<number>) => void,
    options?: StepOptions & StepBranchLimits,
  ): EachStep<unknown, Item>;
  /** Groups steps, so that an option such as `optional` applies to them as a whole. */
  group(name: string, steps: (flow: Flow) => void, options?: StepOptions): Step;
  /**
   * Runs the steps of the case that matches the value of `on`. If no case matches, it runs the steps of `default`.
   *
   * @example flow.switch("carrier", order.country, { DE: (flow) => { … }, default: (flow) => { … } })
   */
  switch(
    name: string,
    on: ReferenceTo<string | number | boolean | null>,
    cases: Readonly<Record<string, (flow: Flow) => void>>,
    options?: StepOptions,
  ): Step;
  /**
   * Repeats steps while the condition that the `steps` function returns is true.
   *
   * @example flow.loop("poll", (flow) => text`${flow.task("ask", ask).output.isBusy}`)
   */
  loop(
    name: string,
    steps: (flow: Flow, iteration: Reference<number>) => Condition,
    options?: StepOptions & LoopOptions,
  ): Step;
  /** Waits for a duration, an instant or a signal. After a signal, the output is the signal's payload. */
  wait<Payload = unknown>(
    name: string,
    what: {
      readonly forMs?: number | undefined;
      readonly for?: Duration | undefined;
      readonly until?: Template<string> | undefined;
      readonly signal?: string | undefined;
    },
    options?: StepOptions,
  ): Step<Payload>;
  /** Waits until a person decides. */
  approval(
    name: string,
    limit?: {
      readonly timeoutMs?: number | undefined;
      readonly timeout?: Duration | undefined;
      readonly approvers?: Approvers | undefined;
      /** What approvers are shown, in the inbox and behind the link. */
      readonly title?: Template<string> | undefined;
      readonly details?: unknown;
    },
    options?: StepOptions,
  ): Step;
  /** Sets variables of the run, which later steps read as `variables`. */
  set(name: string, variables: Readonly<Record<string, unknown>>, options?: StepOptions): Step;
  /** Ends the run, even if other steps are still running. */
  end(
    name: string,
    how: {
      readonly state: "succeeded" | "failed" | "cancelled";
      readonly output?: unknown;
      readonly reason?: string | undefined;
    },
    options?: StepOptions,
  ): Step;
  /** Does nothing but give this output. */
  pass<Output>(name: string, output: Template<Output>, options?: StepOptions): Step<Output>;
}

export interface LoopOptions {
  /** @default 1,000 */
  readonly iterationsMax?: number | undefined;
  /** How many iterations keep their outputs. @default 1 */
  readonly keptMax?: number | undefined;
}
