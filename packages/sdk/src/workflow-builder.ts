/** Workflows in TypeScript: steps know the types of their inputs, and refer to the outputs of others. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { BatonError } from "./errors.ts";
import { parseTrusted } from "./from-wire.ts";
import type { JsonOf } from "./json-type.ts";
import { conditionText, referenceTo } from "./reference.ts";
import type { Reference, ReferenceTo, Template } from "./reference.ts";
import { jsonSchemaOf } from "./schema.ts";
import type { Task } from "./task.ts";
import type {
  StepBranchLimits,
  StepDefinition,
  StepJobOptions,
  StepOrder,
  WorkflowDefinition,
} from "./workflow-definition.ts";
import { jsonText } from "./workflow-message.ts";

/** Marks workflows, so that they are known even across two copies of this package. */
const WORKFLOW: unique symbol = Symbol.for("@baton/sdk workflow");

/**
 * A workflow that `workflow()` has made: a definition that knows the types of its input and its output.
 *
 * @typeParam Input  what runs are started with
 * @typeParam Output what they give
 */
export interface Workflow<in Input = never, out Output = unknown> extends WorkflowDefinition {
  readonly [WORKFLOW]: {
    readonly schema: StandardSchemaV1 | undefined;
    /** For the compiler only. */
    readonly takes?: (input: Input) => void;
    readonly gives?: Output;
  };
}

/** A step, for `needs`. */
export interface NamedStep {
  readonly name: string;
  /** succeeded, failed, ignored, skipped or blocked. */
  readonly state: Reference<string>;
}

/** A step with its output, for inputs and conditions of others. */
export interface Step<Output = unknown> extends NamedStep {
  readonly output: Reference<Output>;
  /** Of a step that failed. */
  readonly error: Reference<{ readonly code: string; readonly message: string }>;
}

type Needs = Readonly<Record<string, NamedStep>>;

/** When and whether a step runs. Steps that it refers to are needed without being named. */
export interface StepOptions<Needed extends Needs = Needs> extends Omit<StepOrder, "delayMs"> {
  /** @example { needs: { pay, reserve } } */
  readonly needs?: Needed | undefined;
  /** The step is left out when this is false. @example text`${check.output.total} > 100` */
  readonly if?: string | undefined;
}

export interface TaskStepOptions<Needed extends Needs = Needs>
  extends StepOptions<Needed>, StepJobOptions, Pick<StepOrder, "delayMs"> {}

/** An input, or a function that gets the steps of `needs`. */
type StepInput<Input, Needed extends Needs> =
  | Template<Input>
  | ((context: { readonly needs: Needed }) => Template<Input>);

/** The steps of a block. */
export interface Flow {
  /** Runs a job. The input may have references in place of any part; `options` come as for `client.enqueue`. */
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
    options?: TaskStepOptions,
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
   * Runs a job for each item of a list. Its output is the list of theirs, with null for those that failed.
   *
   * @example flow.each("labels", order.items, printLabel, (item) => ({ sku: item.sku }))
   */
  each<Item, Input, Output>(
    name: string,
    items: ReferenceTo<readonly Item[]>,
    task: Task<Input, Output>,
    input: (item: Reference<Item>, index: Reference<number>) => Template<NoInfer<Input>>,
    options?: TaskStepOptions & StepBranchLimits,
  ): Step<readonly (JsonOf<Output> | null)[]>;
  /** Runs several steps for each item of a list. */
  eachSteps<Item>(
    name: string,
    items: ReferenceTo<readonly Item[]>,
    steps: (flow: Flow, item: Reference<Item>, index: Reference<number>) => void,
    options?: StepOptions & StepBranchLimits,
  ): Step<readonly unknown[]>;
  /** Steps that belong together, such as those that are optional together. */
  group(name: string, steps: (flow: Flow) => void, options?: StepOptions): Step;
  /**
   * Runs the steps of the case that has the value of `on`, otherwise those of `default`.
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
   * Repeats steps while the condition that they return is true.
   *
   * @example flow.loop("poll", (flow) => text`${flow.task("ask", ask).output.isBusy}`)
   */
  loop(
    name: string,
    steps: (flow: Flow, iteration: Reference<number>) => string,
    options?: StepOptions & LoopOptions,
  ): Step;
  /** Waits for a time, an instant or a signal. The output is what came with the signal. */
  wait<Payload = unknown>(
    name: string,
    what: {
      readonly forMs?: number | undefined;
      readonly until?: Template<string> | undefined;
      readonly signal?: string | undefined;
    },
    options?: StepOptions,
  ): Step<Payload>;
  /** Waits until a person decides. */
  approval(
    name: string,
    limit?: { readonly timeoutMs?: number | undefined },
    options?: StepOptions,
  ): Step;
  /** Sets variables of the run, which later steps read as `variables`. */
  set(name: string, variables: Readonly<Record<string, unknown>>, options?: StepOptions): Step;
  /** Ends the run, whatever else runs. */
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
  /** Iterations whose outputs the step keeps. @default 1 */
  readonly keptMax?: number | undefined;
}

/** What steps can refer to beside each other. */
export interface RunContext<Input> {
  readonly input: Reference<Input>;
  readonly variables: Reference<unknown>;
  readonly run: Reference<{ readonly id: string; readonly startedAt: string }>;
}

interface WorkflowSettings extends Omit<
  WorkflowDefinition,
  "steps" | "finally" | "output" | "inputSchema"
> {
  /** Steps that run at the end, whatever happened. */
  readonly finally?: ((flow: Flow) => void) | undefined;
}

export interface SchemaWorkflowOptions<
  Schema extends StandardSchemaV1,
  Output,
> extends WorkflowSettings {
  /** Any Standard Schema v1 validator. */
  readonly input: Schema;
  /** Adds the steps. What it returns is the output of the runs. */
  readonly steps: (
    flow: Flow,
    context: RunContext<JsonOf<StandardSchemaV1.InferInput<Schema>>>,
  ) => ReferenceTo<Output> | void;
}

export interface PlainWorkflowOptions<Input, Output> extends WorkflowSettings {
  readonly input?: undefined;
  /** Adds the steps. What it returns is the output of the runs. @default the output of the last step */
  readonly steps: (flow: Flow, context: RunContext<Input>) => ReferenceTo<Output> | void;
}

/**
 * Defines a workflow.
 *
 * @example
 * export const order = workflow({
 *   name: "order",
 *   steps(flow, { input }: RunContext<{ id: string }>) {
 *     const check = flow.task("check", checkOrder, { id: input.id });
 *     return flow.task("pay", charge, { amount: check.output.total }).output;
 *   },
 * });
 * @throws BatonError invalid_argument: two steps with one name, or something that is no JSON
 */
export function workflow<Schema extends StandardSchemaV1, Output = unknown>(
  options: SchemaWorkflowOptions<Schema, Output>,
): Workflow<StandardSchemaV1.InferInput<Schema>, Output>;
export function workflow<Input = unknown, Output = unknown>(
  options: PlainWorkflowOptions<Input, Output>,
): Workflow<Input, Output>;
export function workflow(options: LooseOptions): Workflow {
  const { steps: addSteps, finally: addLast, input: schema, ...settings } = options;
  const names = new Set<string>();
  const steps = new StepList(names);
  const context = {
    input: referenceTo("input"),
    variables: referenceTo("variables"),
    run: referenceTo("run"),
  };
  const output: unknown = Reflect.apply(addSteps, undefined, [steps, context]);
  const last = new StepList(names);
  addLast?.(last);
  const definition = {
    ...settings,
    ...(schema !== undefined && { inputSchema: jsonSchemaOf(schema) }),
    steps: steps.definitions,
    ...(addLast !== undefined && { finally: last.definitions }),
    output,
  };
  // References become texts.
  const plain = parseTrusted<WorkflowDefinition>(jsonText("workflow", definition), "workflow");
  return Object.freeze({ ...plain, [WORKFLOW]: { schema } });
}

/** Tells whether a value was made by {@link workflow}. */
export function isWorkflow(value: unknown): value is Workflow {
  return typeof value === "object" && value !== null && WORKFLOW in value;
}

/** The validator of its input. */
export function schemaOf(made: Workflow): StandardSchemaV1 | undefined {
  return made[WORKFLOW].schema;
}

interface LooseOptions extends WorkflowSettings {
  readonly input?: StandardSchemaV1 | undefined;
  /** Each workflow has another type of input. */
  readonly steps: (...parameters: never[]) => unknown;
}

/** What the methods below return: their types come from {@link Flow}. */
interface UntypedStep extends Omit<Step, "output"> {
  readonly output: never;
}

class StepList implements Flow {
  readonly definitions: Record<string, StepDefinition> = {};
  /** Of the whole workflow. */
  readonly #names: Set<string>;

  constructor(names: Set<string>) {
    this.#names = names;
  }

  task(name: string, task: Task | string, input?: unknown, options?: StepOptions): UntypedStep {
    const taskName = typeof task === "string" ? task : task.name;
    return this.#add(name, { task: taskName, input: inputOf(input, options) }, options);
  }

  script(name: string, code: string, input?: unknown, options?: StepOptions): UntypedStep {
    return this.#add(name, { script: code, input }, options);
  }

  jq(name: string, filter: string, input?: unknown, options?: StepOptions): UntypedStep {
    return this.#add(name, { jq: filter, input }, options);
  }

  http(
    name: string,
    request: Readonly<Record<string, unknown>>,
    options?: StepOptions,
  ): UntypedStep {
    return this.#add(name, { http: request }, options);
  }

  workflow(
    name: string,
    called: Workflow | string,
    input?: unknown,
    options?: StepOptions,
  ): UntypedStep {
    const workflowName = typeof called === "string" ? called : called.name;
    return this.#add(name, { workflow: workflowName, input: inputOf(input, options) }, options);
  }

  each(
    name: string,
    items: unknown,
    task: Task,
    input: (item: Reference<never>, index: Reference<number>) => unknown,
    options?: StepOptions,
  ): UntypedStep {
    const filled = input(referenceTo<never>("item"), referenceTo("index"));
    return this.#add(name, { each: items, task: task.name, input: filled }, options);
  }

  eachSteps(
    name: string,
    items: unknown,
    steps: (flow: Flow, item: Reference<never>, index: Reference<number>) => void,
    options?: StepOptions,
  ): UntypedStep {
    const inner = this.#block((flow) =>
      steps(flow, referenceTo<never>("item"), referenceTo("index")),
    );
    return this.#add(name, { each: items, steps: inner }, options);
  }

  group(name: string, steps: (flow: Flow) => void, options?: StepOptions): UntypedStep {
    return this.#add(name, { steps: this.#block(steps) }, options);
  }

  switch(
    name: string,
    on: unknown,
    cases: Readonly<Record<string, (flow: Flow) => void>>,
    options?: StepOptions,
  ): UntypedStep {
    const blocks = Object.entries(cases).map(([label, add]) => [label, this.#block(add)] as const);
    return this.#add(name, { switch: on, cases: Object.fromEntries(blocks) }, options);
  }

  loop(
    name: string,
    steps: (flow: Flow, iteration: Reference<number>) => string,
    { iterationsMax, keptMax, ...options }: StepOptions & LoopOptions = {},
  ): UntypedStep {
    let condition = "";
    const inner = this.#block((flow) => {
      condition = steps(flow, referenceTo(`${name}.iteration`));
    });
    const loop = { while: conditionText(condition), iterationsMax, keptMax };
    return this.#add(name, { loop, steps: inner }, options);
  }

  wait(name: string, what: object, options?: StepOptions): UntypedStep {
    return this.#add(name, { wait: what }, options);
  }

  approval(name: string, limit: object = {}, options?: StepOptions): UntypedStep {
    return this.#add(name, { approval: limit }, options);
  }

  set(
    name: string,
    variables: Readonly<Record<string, unknown>>,
    options?: StepOptions,
  ): UntypedStep {
    return this.#add(name, { set: variables }, options);
  }

  end(name: string, how: NonNullable<StepDefinition["end"]>, options?: StepOptions): UntypedStep {
    return this.#add(name, { end: how }, options);
  }

  pass(name: string, output: unknown, options?: StepOptions): UntypedStep {
    return this.#add(name, { pass: output ?? null }, options);
  }

  #block(add: (flow: Flow) => void): Readonly<Record<string, StepDefinition>> {
    const block = new StepList(this.#names);
    add(block);
    return block.definitions;
  }

  #add(
    name: string,
    what: StepDefinition,
    { needs, if: condition, ...options }: StepOptions = {},
  ): UntypedStep {
    if (this.#names.has(name)) {
      throw new BatonError(
        "invalid_argument",
        `two steps have the name "${name}"; step names must be unique`,
        { step: name },
      );
    }
    this.#names.add(name);
    this.definitions[name] = {
      ...what,
      ...(needs !== undefined && { needs: Object.values(needs).map((step) => step.name) }),
      ...(condition !== undefined && { if: conditionText(condition) }),
      ...options,
    };
    return {
      name,
      output: referenceTo<never>(`${name}.output`),
      state: referenceTo(`${name}.state`),
      error: referenceTo(`${name}.error`),
    };
  }
}

function inputOf(input: unknown, { needs = {} }: StepOptions = {}): unknown {
  return typeof input === "function" ? Reflect.apply(input, undefined, [{ needs }]) : input;
}
