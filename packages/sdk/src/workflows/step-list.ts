/** The `flow` of the workflow builder: each method adds the definition of a step. */
import { inspect, types } from "node:util";

import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import { TemplateCheck } from "../base/template-check.ts";
import { isTask, type Task } from "../jobs/task.ts";
import type { Flow, LoopOptions, Step, StepOptions } from "./flow.ts";
import { isReference, referenceTo, type Reference } from "./reference.ts";
import type { StepDefinition, StepDefinitions } from "./workflow-definition.ts";

/** A task or a workflow, or its name. */
type Named = { readonly name: string } | string;

/** What the methods below return: their types come from {@link Flow}. */
interface UntypedStep extends Omit<Step, "output" | "compensate"> {
  readonly output: never;
  readonly compensate: (undo: unknown, input?: unknown, options?: object) => UntypedStep;
}

/** What all blocks of one workflow share while it is built. */
export class Draft {
  readonly names = new Set<string>();
  /** The tasks that steps and compensations refer to by object, not by name. */
  readonly tasks = new Set<Task>();
  readonly templates: TemplateCheck;
  /** How many `each` steps enclose the builder code that is running. */
  #eachDepth = 0;
  /** The blocks whose builder functions are running, the innermost last. */
  readonly #open: { readonly list: StepList; readonly what: string }[] = [];

  constructor(workflow: string) {
    this.templates = new TemplateCheck(workflow);
  }

  /** @throws BatonError invalid_argument: `added` would land in another block than the one whose function adds it */
  requireInnermost(list: StepList, added: string): void {
    const innermost = this.#open.at(-1);
    if (innermost?.list === list) return;
    const message = this.#open.some((block) => block.list === list)
      ? `cannot add ${added} to an outer flow inside ${innermost?.what}; use the flow that their function receives, or move it out of that function`
      : `cannot add ${added}: the function that received its flow has returned`;
    throw new BatonError("invalid_argument", message);
  }

  /**
   * Calls `add` with a new flow, and returns the steps that it adds.
   *
   * @param what describes the block in error messages
   */
  block(what: string, add: (flow: Flow) => unknown): StepDefinitions {
    const list = new StepList(this);
    this.#open.push({ list, what });
    try {
      const result = add(list);
      // An async function that awaits nothing has added all its steps, and is accepted. Only `inspect` shows a promise's state at once.
      if (types.isPromise(result) && /<pending>|<rejected>/.test(inspect(result))) {
        refuseAsync(what, result);
      }
    } finally {
      this.#open.pop();
    }
    return Object.fromEntries(list.definitions);
  }

  /** Runs code in which `item` and `index` are those of a new `each`. */
  withItem<Result>(work: (item: Reference<never>, index: Reference<number>) => Result): Result {
    const depth = (this.#eachDepth += 1);
    const { converted } = this.templates;
    const facts = { converted, isShadowed: () => this.#eachDepth > depth };
    try {
      const index = referenceTo<number>("index", { ...facts, schema: { type: "integer" } });
      return work(referenceTo<never>("item", facts), index);
    } finally {
      this.#eachDepth -= 1;
    }
  }

  step(name: string): Omit<UntypedStep, "compensate"> {
    const { converted } = this.templates;
    return {
      name,
      output: referenceTo<never>(`${name}.output`, { converted }),
      state: referenceTo(`${name}.state`, { converted }),
      error: referenceTo(`${name}.error`, { converted }),
    };
  }
}

/** @throws BatonError invalid_argument: the result of a function is a promise */
export function refuseAsync(what: string, result: unknown): void {
  if (!types.isPromise(result)) return;
  // The rest of the async function will fail too. Without this handler, that would be an unhandled rejection.
  result.catch(() => undefined);
  throw new BatonError(
    "invalid_argument",
    `${what} must not be async: steps are described, not awaited. Remove async and await; a step waits for the steps that it refers to`,
  );
}

class StepList implements Flow {
  readonly definitions = new Map<string, StepDefinition>();
  readonly #draft: Draft;

  constructor(draft: Draft) {
    this.#draft = draft;
  }

  task(name: string, task: Named, input?: unknown, options?: StepOptions): UntypedStep {
    if (isTask(task)) this.#draft.tasks.add(task);
    return this.#add(name, { task: nameOf(task), input: inputOf(input, options) }, options);
  }

  script(name: string, code: string, input?: unknown, options?: StepOptions): UntypedStep {
    return this.#add(name, { script: code, input: inputOf(input, options) }, options);
  }

  jq(name: string, filter: string, input?: unknown, options?: StepOptions): UntypedStep {
    return this.#add(name, { jq: filter, input: inputOf(input, options) }, options);
  }

  http(
    name: string,
    request: Readonly<Record<string, unknown>>,
    options?: StepOptions,
  ): UntypedStep {
    return this.#add(name, { http: request }, options);
  }

  container(
    name: string,
    container: Readonly<Record<string, unknown>>,
    options?: StepOptions,
  ): UntypedStep {
    return this.#add(name, { container }, options);
  }

  workflow(name: string, called: Named, input?: unknown, options?: StepOptions): UntypedStep {
    return this.#add(name, { workflow: nameOf(called), input: inputOf(input, options) }, options);
  }

  each(
    name: string,
    items: unknown,
    task: Task,
    input: (item: Reference<never>, index: Reference<number>) => unknown,
    options?: StepOptions,
  ): UntypedStep {
    const filled = this.#draft.withItem((item, index) => {
      const template = input(item, index);
      this.#draft.templates.check(`steps.${name}.input`, template);
      return template;
    });
    if (isTask(task)) this.#draft.tasks.add(task);
    return this.#add(name, { each: items, task: nameOf(task) }, options, { input: filled });
  }

  eachSteps(
    name: string,
    items: unknown,
    steps: (flow: Flow, item: Reference<never>, index: Reference<number>) => void,
    options?: StepOptions,
  ): UntypedStep {
    const inner = this.#draft.withItem((item, index) =>
      this.#block(name, (flow) => steps(flow, item, index)),
    );
    return this.#add(name, { each: items }, options, { steps: inner });
  }

  group(name: string, steps: (flow: Flow) => void, options?: StepOptions): UntypedStep {
    return this.#add(name, {}, options, { steps: this.#block(name, steps) });
  }

  switch(
    name: string,
    on: unknown,
    cases: Readonly<Record<string, (flow: Flow) => void>>,
    options?: StepOptions,
  ): UntypedStep {
    const blocks = Object.entries(cases).map(
      ([label, add]) => [label, this.#block(name, add)] as const,
    );
    return this.#add(name, { switch: on }, options, { cases: Object.fromEntries(blocks) });
  }

  loop(
    name: string,
    steps: (flow: Flow, iteration: Reference<number>) => unknown,
    { iterationsMax, keptMax, ...options }: StepOptions & LoopOptions = {},
  ): UntypedStep {
    const { templates } = this.#draft;
    const facts = { converted: templates.converted, schema: { type: "integer" } };
    let given: unknown;
    const inner = this.#block(name, (flow) => {
      given = steps(flow, referenceTo(`${name}.iteration`, facts));
      refuseAsync(`the steps of "${name}"`, given);
    });
    const condition = templates.condition(`steps.${name}.loop.while`, given);
    const loop = { while: condition, iterationsMax, keptMax };
    return this.#add(name, { loop }, options, { steps: inner });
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

  #block(name: string, add: (flow: Flow) => void): StepDefinitions {
    return this.#draft.block(`the steps of "${name}"`, add);
  }

  /** @param checked more fields, whose templates were checked in their own scope */
  #add(
    name: string,
    what: StepDefinition,
    { needs, if: condition, ...options }: StepOptions = {},
    checked: StepDefinition = {},
  ): UntypedStep {
    const { names, templates } = this.#draft;
    if (typeof name !== "string") {
      const got = isReference(name) ? "a reference" : shown(name);
      throw new BatonError("invalid_argument", `the name of a step must be a string, got ${got}`);
    }
    this.#draft.requireInnermost(this, `step "${name}"`);
    if (names.has(name)) {
      throw new BatonError(
        "invalid_argument",
        `two steps have the name "${name}"; step names must be unique`,
        { step: name },
      );
    }
    names.add(name);
    const field = `steps.${name}`;
    templates.check(field, { ...what, ...options });
    this.definitions.set(name, {
      ...what,
      ...checked,
      ...(needs !== undefined && { needs: namesOf(field, needs) }),
      ...(condition !== undefined && { if: templates.condition(`${field}.if`, condition) }),
      ...options,
    });
    const step: UntypedStep = {
      ...this.#draft.step(name),
      compensate: (...given) => {
        this.#compensate(name, ...given);
        return step;
      },
    };
    // A whole step can be used in an input, which must be JSON, so the method is hidden.
    return Object.defineProperty(step, "compensate", { enumerable: false });
  }

  #compensate(name: string, undo: unknown, input?: unknown, options?: object): void {
    this.#draft.requireInnermost(this, `the compensation of "${name}"`);
    const definition = this.definitions.get(name);
    if (definition?.compensate !== undefined) {
      throw new BatonError("invalid_argument", `step "${name}" has two compensations`);
    }
    const make = (branch: object = {}): object => {
      const done = { output: this.#draft.step(name).output, ...branch };
      const given = resultOf(undo, done);
      if (typeof given !== "object" || given === null) {
        const message = `the compensation of "${name}" must be a task, a workflow or a definition, got ${shown(given)}`;
        throw new BatonError("invalid_argument", message);
      }
      if (isTask(given)) this.#draft.tasks.add(given);
      const kind = isTask(given) ? "task" : "workflow";
      const compensate =
        "name" in given ? { [kind]: given.name, input: resultOf(input, done), ...options } : given;
      this.#draft.templates.check(`steps.${name}.compensate`, compensate);
      return compensate;
    };
    const compensate =
      definition?.each === undefined
        ? make()
        : this.#draft.withItem((item, index) => make({ item, index }));
    this.definitions.set(name, { ...definition, compensate });
  }
}

function nameOf(named: Named): string {
  if (isReference(named)) return named.toJSON();
  return typeof named === "string" ? named : named.name;
}

function namesOf(field: string, needs: NonNullable<StepOptions["needs"]>): readonly string[] {
  return Object.values(needs).map((step) => {
    if (typeof step?.name === "string") return step.name;
    const got = isReference(step) ? step.toJSON() : shown(step);
    throw new BatonError("invalid_argument", `${field}.needs must hold steps, got ${got}`);
  });
}

function inputOf(input: unknown, { needs = {} }: StepOptions = {}): unknown {
  return resultOf(input, { needs });
}

/** Returns a template as it is, or calls a function with the context to get the template. */
function resultOf(given: unknown, context: object): unknown {
  if (typeof given !== "function" || isReference(given)) return given;
  return Reflect.apply(given, undefined, [context]);
}
