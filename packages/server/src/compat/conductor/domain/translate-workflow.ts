/**
 * Makes a workflow of Baton of one of Conductor. Each task becomes a step of its name; what follows a task in its list needs its
 * step, and so forks and joins are only more of these needs. What Baton cannot do is refused with its reason.
 */
import { ExpressionError, parseExpression } from "../../../base/expression/parse-expression.ts";
import {
  canonicalJson,
  isJsonNumber,
  isNested,
  readJson,
  rounded,
} from "../../../base/json/exact-json.ts";
import { checkWorkName, type SpecProblem } from "../../../base/names.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../../engine/domain/new-job.ts";
import type { StepDefinition, WorkflowDefinition } from "../../../workflows/domain/definition.ts";
import type { Computation } from "../../../workflows/domain/program.ts";
import {
  allTasks,
  ConductorWorkflow,
  isAsync,
  stepNames,
  typeOf,
  type ConductorTask,
  type ConductorTaskDef,
  type Mock,
} from "./definition.ts";
import { childQueues } from "./domains.ts";
import { dynamicJoin, forkGiven } from "./dynamic-fork.ts";
import { parseJsonPath } from "./json-path.ts";
import {
  at,
  parsePath,
  translate,
  UnknownReference,
  type Path,
  type Roots,
  type Template,
} from "./references.ts";
import { caseOutput, eventOutput, isSystemType } from "./system-output.ts";
import { ownOptionsOf, WITHOUT_DEFINITION, withTemplate } from "./task-definition.ts";
import { durationMs, instantText } from "./wait-time.ts";

export type TranslatedWorkflow =
  | { readonly kind: "definition"; readonly definition: WorkflowDefinition }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

/**
 * @param origin the definition as it was sent, for those who look at runs
 * @param taskDefs by name: input templates, and how often tasks are tried that Conductor runs itself
 */
export function translateWorkflow(
  workflow: ConductorWorkflow,
  origin: unknown,
  taskDefs: ReadonlyMap<string, ConductorTaskDef> = new Map(),
): TranslatedWorkflow {
  const translator = new Translator(workflow, taskDefs);
  const definition = translator.definition(origin);
  if (translator.problems.length > 0) return { kind: "problems", problems: translator.problems };
  return { kind: "definition", definition };
}

/** What Conductor knows of a task and Baton does not, while the workflow runs. Anything else is null. */
const UNKNOWN_OF_TASK: ReadonlySet<string> = new Set([
  ...["retryCount", "pollCount", "iteration", "workerId", "callbackAfterSeconds"],
  ...["scheduledTime", "startTime", "endTime"],
]);

type Steps = Record<string, StepDefinition>;

const ITERATIONS_MAX = 100_000;
/** Iterations of a loop whose outputs other tasks see. */
const ITERATIONS_KEPT = 100;

const END_STATES: Readonly<Record<string, NonNullable<StepDefinition["end"]>["state"]>> = {
  COMPLETED: "succeeded",
  FAILED: "failed",
  TERMINATED: "cancelled",
};

class Translator {
  readonly problems: SpecProblem[] = [];
  readonly #workflow: ConductorWorkflow;
  readonly #names: ReadonlyMap<string, string>;
  readonly #tasks: ReadonlyMap<string, ConductorTask>;
  /** Tasks whose inputs are being looked up: a reference to one of these would never end. */
  readonly #open = new Set<string>();
  /** Loops around the tasks that are being translated: these see the iteration that runs. */
  readonly #loops = new Set<string>();

  readonly #taskDefs: ReadonlyMap<string, ConductorTaskDef>;

  constructor(workflow: ConductorWorkflow, taskDefs: ReadonlyMap<string, ConductorTaskDef>) {
    this.#workflow = workflow;
    this.#taskDefs = taskDefs;
    const tasks = allTasks(workflow.tasks);
    this.#names = stepNames(workflow.tasks);
    this.#tasks = new Map(tasks.map((task) => [task.taskReferenceName, task]));
    for (const [index, { taskReferenceName: reference }] of tasks.entries()) {
      if (tasks.findIndex((task) => task.taskReferenceName === reference) === index) continue;
      this.#problem(reference, "must be the reference name of one task, got several");
    }
  }

  definition(origin: unknown): WorkflowDefinition {
    const { name, description, tasks, variables, timeoutPolicy, timeoutSeconds } = this.#workflow;
    const { failureWorkflow, outputParameters } = this.#workflow;
    this.#checkName("name", name);
    const steps: Steps = {};
    const ends = this.#list(tasks, [], steps);
    let last = tasks.at(-1);
    while (last?.type === "DO_WHILE" && last.loopOver) last = last.loopOver.at(-1);
    let output: Template = null;
    // A TERMINATE has its own output, and no step can compute one behind it.
    if (!tasks.some((task) => typeOf(task) === "TERMINATE")) {
      output =
        Object.keys(outputParameters ?? {}).length > 0
          ? this.#translate("outputParameters", outputParameters)
          : last && this.outputOf(last);
    }
    this.#addHelpers(steps, ends);
    const hasTimeout = timeoutPolicy === "TIME_OUT_WF" && (timeoutSeconds ?? 0) > 0;
    return {
      name,
      ...(typeof description === "string" && { description }),
      ...(variables && { variables }),
      steps,
      output: output ?? null,
      ...(hasTimeout && { timeoutMs: Number(timeoutSeconds) * 1_000 }),
      failFast: true,
      ...(typeof failureWorkflow === "string" &&
        failureWorkflow !== "" && {
          onFailure: failureWorkflow,
          onFailureCompute: "conductor_failure",
        }),
      dialect: "conductor",
      origin,
    };
  }

  /** A template of what a task gives. */
  outputOf(task: ConductorTask): Template {
    const output = `\${${this.#nameOf(task)}.output}`;
    if (task.mock !== undefined || isAsync(task)) return output;
    switch (typeOf(task)) {
      case "SWITCH":
      case "DECISION": {
        const selectedCase = this.#caseOf(task, this.#inputOf(task)).value;
        return caseOutput(task, selectedCase);
      }
      case "START_WORKFLOW":
        return { workflowId: at(output, ["runId"]) };
      case "EVENT":
        return this.#event(task);
      case "TERMINATE":
        return at(this.#inputOf(task), ["workflowOutput"]) ?? {};
      case "FORK_JOIN":
      case "FORK":
      case "FORK_JOIN_DYNAMIC":
      case "SET_VARIABLE":
      case "NOOP":
        return {};
      default:
        return output;
    }
  }

  /** Adds the steps of tasks that run one after the other. @returns the steps that the next one needs */
  #list(tasks: readonly ConductorTask[], before: readonly string[], steps: Steps): string[] {
    let last = [...before];
    // Those of the task around this list stand before that one.
    const outer = this.#helpers;
    this.#helpers = {};
    for (const [index, task] of tasks.entries()) {
      const name = this.#nameOf(task);
      const previous = tasks[index - 1];
      const type = typeOf(task);
      if (
        type.startsWith("FORK") &&
        (tasks[index + 1] === undefined || !isJoin(tasks[index + 1]))
      ) {
        this.#problem(task.taskReferenceName, "must be followed by a JOIN");
      }
      const step =
        type === "JOIN" && previous !== undefined && typeOf(previous) === "FORK_JOIN_DYNAMIC"
          ? dynamicJoin(this.#nameOf(previous))
          : this.#step(task, steps, last);
      this.#addHelpers(steps, last);
      steps[name] = {
        ...step,
        ...((step.wait ?? step.workflow) !== undefined && this.#attemptsOf(task)),
        ...(step.task !== undefined && isSystemType(type) && { outputAs: type }),
        ...(step.needs === undefined && last.length > 0 && { needs: last }),
        ...(task.optional === true && { optional: true }),
        ...(task.permissive === true && { permissive: true }),
      };
      last = [name];
      for (const branch of type === "FORK_JOIN" || type === "FORK" ? (task.forkTasks ?? []) : []) {
        this.#list(branch, last, steps);
      }
      // Nothing runs behind it.
      if (type === "TERMINATE") break;
    }
    this.#helpers = outer;
    return last;
  }

  #block(tasks: readonly ConductorTask[]): Steps {
    const steps: Steps = {};
    this.#list(tasks, [], steps);
    return steps;
  }

  /** @param steps those of its list so far, to which helpers of the step are added. @param last what these need */
  #step(task: ConductorTask, steps: Steps, last: readonly string[]): StepDefinition {
    const type = typeOf(task);
    const reference = task.taskReferenceName;
    const input = this.#inputOf(task);
    if (task.mock !== undefined) return mockedStep(task.mock);
    switch (type) {
      case "DYNAMIC": {
        const parameter = task.dynamicTaskNameParam ?? "";
        const name = at(input, [parameter]);
        if (typeof name === "string") return { ...optionsOf(task), task: name, input };
        this.#problem(reference, `needs the name of a task in its input ${parameter}`);
        return { pass: null };
      }
      case "SUB_WORKFLOW":
        return this.#subWorkflow(task, input);
      case "START_WORKFLOW":
        return this.#startWorkflow(task, input);
      case "EVENT": {
        // The servers run it: see event-worker.ts.
        const call = {
          ...optionsOf({ ...task, taskDefinition: this.#definitionOf(task) }),
          queue: SYSTEM_QUEUE,
          task: EVENT_TASK,
          input: this.#event(task),
        };
        return this.#awaited(task, call, steps, last);
      }
      case "EXCLUSIVE_JOIN":
        return this.#exclusiveJoin(task);
      case "FORK_JOIN":
      case "FORK":
      case "NOOP":
        return { pass: {} };
      case "FORK_JOIN_DYNAMIC":
        return this.#dynamicFork(task, input, steps, last);
      case "JOIN":
        return this.#join(task, steps);
      case "SWITCH":
      case "DECISION":
        return this.#switch(task, input, steps, last);
      case "DO_WHILE":
        return this.#loop(task, input);
      case "WAIT":
        return { wait: { ...this.#waitTime(task, input, steps, last), signal: reference } };
      case "HUMAN":
        return { wait: { signal: reference } };
      case "TERMINATE": {
        const state = END_STATES[textAt(input, "terminationStatus") ?? ""];
        const reason = at(input, ["terminationReason"]);
        if (state === undefined) {
          const expected = Object.keys(END_STATES).join(", ");
          this.#problem(reference, `needs a terminationStatus of ${expected}`);
          return { pass: null };
        }
        return {
          end: {
            state,
            output: at(input, ["workflowOutput"]) ?? {},
            ...(typeof reason === "string" && { reason }),
          },
        };
      }
      case "SET_VARIABLE":
        return { set: asObject(input) };
      case "HTTP":
        return this.#http(task, input, steps, last);
      case "INLINE":
        if (task.evaluatorType === "value-param" || at(input, ["evaluatorType"]) === "value-param")
          return { pass: { result: at(input, [textAt(input, "expression") ?? ""]) } };
        return this.#script(task, textAt(input, "expression") ?? task.expression ?? "", input);
      case "LAMBDA": {
        const code = textAt(input, "scriptExpression") ?? task.scriptExpression ?? "";
        return this.#script(task, `(function () { ${code} })()`, input);
      }
      case "JSON_JQ_TRANSFORM": {
        const filter = at(input, ["queryExpression"]);
        if (typeof filter !== "string") this.#problem(reference, "needs a queryExpression");
        return { ...this.#systemOptions(task), task: "jq", input: { filter, input, all: true } };
      }
      default: {
        // Unknown types are run by workers that poll for them, as in Conductor.
        const name = type === "SIMPLE" || type === "USER_DEFINED" ? (task.name ?? type) : type;
        this.#checkName(`${reference}.name`, name);
        const taskDefinition = this.#definitionOf(task);
        return { ...optionsOf({ ...task, taskDefinition }), task: name, input };
      }
    }
  }

  #subWorkflow(task: ConductorTask, input: Template): StepDefinition {
    const { name, version, workflowDefinition, taskToDomain } = task.subWorkflowParam ?? {};
    const workflow = this.#translate(task.taskReferenceName, name ?? task.name ?? "");
    const step = {
      workflow: typeof workflow === "string" ? workflow : "",
      input,
      ...childQueues(taskToDomain),
    };
    if (workflowDefinition === undefined || workflowDefinition === null) {
      return { ...step, ...((version ?? 0) > 0 && { workflowVersion: Number(version) }) };
    }
    if (typeof workflowDefinition === "string") {
      const definitionFrom = this.#translate(task.taskReferenceName, workflowDefinition);
      return { ...step, definitionFrom };
    }
    const inner = ConductorWorkflow.safeParse(workflowDefinition);
    if (!inner.success) {
      this.#problem(task.taskReferenceName, "needs a valid workflowDefinition");
      return step;
    }
    const translator = new Translator(inner.data, this.#taskDefs);
    const definition = translator.definition(workflowDefinition);
    this.problems.push(...translator.problems);
    return { ...step, definition };
  }

  #startWorkflow(task: ConductorTask, input: Template): StepDefinition {
    const start = at(input, ["startWorkflow"]);
    const workflow = at(start, ["name"]);
    const version = rounded(at(start, ["version"]));
    if (typeof workflow === "string") {
      const more = typeof version === "number" && version > 0 && { workflowVersion: version };
      return {
        workflow,
        input: at(start, ["input"]) ?? {},
        detached: true,
        ...childQueues(at(start, ["taskToDomain"])),
        ...more,
      };
    }
    this.#problem(task.taskReferenceName, "needs startWorkflow with the name of a workflow");
    return { pass: null };
  }

  /** The output of an EVENT, which is also what is published. */
  #event(task: ConductorTask): Template {
    const { name, version } = this.#workflow;
    if (!task.sink) this.#problem(task.taskReferenceName, "needs a sink such as conductor");
    const run = { workflowId: "${run.id}", correlationId: "${run.correlationId}" };
    const facts = { ...run, name, version: version ?? 1 };
    return eventOutput(task, asObject(this.#inputOf(task)), facts);
  }

  /** Gives the output of the first of its tasks that has run. */
  #exclusiveJoin({ joinOn, defaultExclusiveJoinTask }: ConductorTask): StepDefinition {
    const members = [...(joinOn ?? []), ...(defaultExclusiveJoinTask ?? [])].flatMap(
      (reference) => this.#tasks.get(reference) ?? [],
    );
    const input = members.map((member) => ({
      state: `\${${this.#nameOf(member)}.state}`,
      output: this.outputOf(member),
    }));
    return { pass: input, compute: "conductor_exclusive_join" };
  }

  #join(task: ConductorTask, steps: Steps): StepDefinition {
    const members = (task.joinOn ?? []).flatMap((reference) => {
      const member = this.#tasks.get(reference);
      if (member === undefined) {
        this.#problem(task.taskReferenceName, `joins ${reference}, which does not exist`);
      }
      return member ?? [];
    });
    const needs = members.map((member) => this.#nameOf(member)).filter((name) => name in steps);
    return {
      ...(needs.length > 0 && { needs }),
      ...(members.some(({ permissive }) => permissive === true) && { when: "succeeded" }),
      // Conductor leaves out tasks without an output.
      pass: Object.fromEntries(
        members
          .map((member) => [member.taskReferenceName, this.outputOf(member)] as const)
          .filter(([, output]) => typeof output === "string" || !isEmpty(output)),
      ),
    };
  }

  #dynamicFork(
    task: ConductorTask,
    input: Template,
    steps: Steps,
    last: readonly string[],
  ): StepDefinition {
    const { name: workflowType, version } = this.#workflow;
    const given = forkGiven(task, input, {
      ...{ workflowId: "${run.id}", correlationId: "${run.correlationId}" },
      ...{ input: "${input}", variables: "${variables}", workflowType, version: version ?? 1 },
    });
    if (given === undefined) {
      const both = "dynamicForkTasksParam and dynamicForkTasksInputParamName, or forkTaskInputs";
      this.#problem(task.taskReferenceName, `needs ${both}`);
      return { pass: null };
    }
    const name = this.#nameOf(task);
    steps[`${name}__forked`] = {
      ...{ pass: given, compute: "conductor_fork", onDemand: this.#outputsBefore(task) },
      ...(last.length > 0 && { needs: last }),
    };
    const item = { input: "${item.input}", optionalIf: "item.optional == true" };
    // Workers and people know a branch by its reference.
    const job = { ...item, tags: ["${item.ref}"], optionsFrom: "${item.options}" };
    steps[`${name}__system`] = {
      ...{ ...job, queue: SYSTEM_QUEUE, maxAttempts: 1 },
      each: `\${${name}__forked.output.system}`,
      task: "${item.name}",
    };
    steps[`${name}__workflows`] = {
      ...item,
      each: `\${${name}__forked.output.workflows}`,
      workflow: "${item.name}",
      workflowVersionFrom: "${item.version}",
    };
    steps[`${name}__given`] = {
      ...item,
      each: `\${${name}__forked.output.given}`,
      workflow: "",
      definitionFrom: "${item.definition}",
    };
    steps[`${name}__variables`] = { set: {}, setFrom: `\${${name}__forked.output.variables}` };
    return { ...job, each: `\${${name}__forked.output.tasks}`, task: "${item.name}" };
  }

  /** By reference name, as references see the tasks. */
  #outputsBefore(task: ConductorTask): Readonly<Record<string, unknown>> {
    const tasks = [...this.#tasks.values()];
    return Object.fromEntries(
      tasks
        .slice(
          0,
          tasks.findIndex((one) => one.taskReferenceName === task.taskReferenceName),
        )
        .map(({ taskReferenceName: one }) => [one, { output: at(...this.#root(one, ["output"])) }]),
    );
  }

  #switch(
    task: ConductorTask,
    input: Template,
    steps: Steps,
    last: readonly string[],
  ): StepDefinition {
    const cases = Object.entries(task.decisionCases ?? {});
    if (cases.length === 0) this.#problem(task.taskReferenceName, "needs decisionCases");
    const { value, code } = this.#caseOf(task, input);
    if (code !== undefined) {
      steps[`${this.#nameOf(task)}__case`] = {
        ...this.#script(task, code, input),
        ...(last.length > 0 && { needs: last }),
      };
    }
    return {
      switch: value,
      cases: {
        default: this.#block(task.defaultCase ?? []),
        ...Object.fromEntries(cases.map(([label, tasks]) => [label, this.#block(tasks)])),
      },
    };
  }

  /** A template of the case, and the code of the step that computes it, where it is more than an input. */
  #caseOf(
    task: ConductorTask,
    input: Template,
  ): { readonly value: Template; readonly code?: string } {
    const isDecision = typeOf(task) === "DECISION";
    const isScript = isDecision
      ? typeof task.caseExpression === "string"
      : task.evaluatorType !== "value-param";
    const expression = isDecision ? (task.caseExpression ?? task.caseValueParam) : task.expression;
    if (typeof expression !== "string" || expression === "") {
      this.#problem(task.taskReferenceName, "needs an expression");
      return { value: null };
    }
    if (!isScript) return { value: at(input, [expression]) };
    // What only names an input needs no script.
    const simple = /^\s*\$\.(\w+)\s*;?\s*$/.exec(expression)?.[1];
    if (simple !== undefined) return { value: at(input, [simple]) };
    return { value: `\${${this.#nameOf(task)}__case.output}`, code: expression };
  }

  #loop(task: ConductorTask, input: Template): StepDefinition {
    const name = this.#nameOf(task);
    const { loopCondition, loopOver, items } = task;
    const steps: Steps = {};
    this.#loops.add(task.taskReferenceName);
    const last = this.#list(loopOver ?? [], [], steps);
    this.#loops.delete(task.taskReferenceName);
    if (last.length === 0) this.#problem(task.taskReferenceName, "needs loopOver");
    const list = items ? this.#translate(task.taskReferenceName, items) : at(input, ["_items"]);
    const keepLastN = rounded(at(input, ["keepLastN"]));
    const isFew = typeof keepLastN === "number" && keepLastN < ITERATIONS_KEPT;
    const bodies = Object.fromEntries(
      allTasks(loopOver ?? []).map((body) => [body.taskReferenceName, this.outputOf(body)]),
    );
    const loop = {
      iterationsMax: ITERATIONS_MAX,
      keptMax: isFew ? keepLastN : ITERATIONS_KEPT,
      outputs: Object.fromEntries(Object.entries(bodies).filter(([, output]) => !isEmpty(output))),
      ...(list !== null && { items: list }),
    };
    if (typeof loopCondition !== "string" || loopCondition === "") {
      if (list === null) this.#problem(task.taskReferenceName, "needs a loopCondition");
      return { loop, steps };
    }
    const simple = this.#simpleCondition(task, loopCondition, input);
    if (simple !== undefined) return { loop: { ...loop, while: simple }, steps };
    const own = { [task.taskReferenceName]: this.#runningLoop(name) };
    const scope = Object.assign({}, asObject(input), bodies, own);
    steps[`${name}__condition`] = { ...this.#script(task, loopCondition, scope), needs: last };
    return { loop: { ...loop, while: `${name}__condition.output == true` }, steps };
  }

  /** A condition about the number of the iteration and the loop's inputs needs no script. */
  #simpleCondition(task: ConductorTask, code: string, input: Template): string | undefined {
    const choice = /^if\s*\((.*)\)\s*\{\s*true;?\s*\}\s*else\s*\{\s*false;?\s*\};?$/s;
    const condition = choice.exec(code.trim())?.[1] ?? code.trim().replace(/;$/, "");
    let isSimple = true;
    const expression = condition
      .replaceAll(/\$(?:\.\w+|\[\s*(?:'[^']*'|"[^"]*"|\d+)\s*\])+/g, (reference) => {
        const [first, ...path] = parsePath(reference.slice(1).replaceAll(/\s/g, ""));
        if (first === task.taskReferenceName && path.join() === "iteration") {
          return `${this.#nameOf(task)}.iteration`;
        }
        const value = at(input, [first ?? "", ...path]);
        const inner = typeof value === "string" ? /^\$\{([^}]*)\}$/.exec(value)?.[1] : undefined;
        if (value === null || isNested(value)) isSimple = false;
        return inner ?? JSON.stringify(value);
      })
      .replaceAll(/([=!])==/g, "$1=");
    if (!isSimple) return undefined;
    try {
      parseExpression(expression);
      return expression;
    } catch (error) {
      if (error instanceof ExpressionError) return undefined;
      throw error;
    }
  }

  #waitTime(
    task: ConductorTask,
    input: Template,
    steps: Steps,
    last: readonly string[],
  ): StepDefinition["wait"] {
    const [duration, until] = [textAt(input, "duration"), textAt(input, "until")];
    if (duration === undefined && until === undefined) return {};
    if (duration !== undefined && until !== undefined) {
      this.#problem(task.taskReferenceName, "must have duration or until, got both");
    }
    if ((duration ?? until)?.includes("${") === true) {
      const name = `${this.#nameOf(task)}__until`;
      const given = duration === undefined ? { until } : { duration };
      steps[name] = {
        ...{ pass: given, compute: "conductor_wait" },
        ...(last.length > 0 && { needs: last }),
      };
      return { until: `\${${name}.output}` };
    }
    const forMs = duration === undefined ? undefined : durationMs(duration);
    if (duration === undefined) return { until: instantText(until ?? "") };
    if (forMs === undefined) {
      const got = JSON.stringify(duration);
      this.#problem(task.taskReferenceName, `needs a duration such as 1 h 30 m, got ${got}`);
    }
    return { forMs: forMs ?? 0 };
  }

  #http(
    task: ConductorTask,
    input: Template,
    steps: Steps,
    last: readonly string[],
  ): StepDefinition {
    const request = at(input, ["http_request"]) ?? input;
    const member = (name: string): Template => at(request, [name]);
    const [uri, headers, accept] = [member("uri"), member("headers"), member("accept")];
    if (typeof uri !== "string") this.#problem(task.taskReferenceName, "needs a uri");
    const [body, type] = [member("body"), member("contentType")];
    const call: StepDefinition = {
      ...this.#systemOptions(task),
      task: "http",
      input: {
        url: uri,
        headerLists: true,
        lenient: true,
        method: member("method") ?? "GET",
        headers:
          typeof headers === "string"
            ? headers
            : {
                accept: Array.isArray(accept) ? accept.join() : (accept ?? "application/json"),
                ...(type !== null && { "content-type": type }),
                ...asObject(headers),
              },
        ...(body !== null && { body }),
      },
    };
    return this.#awaited(task, call, steps, last);
  }

  /** With `asyncComplete`, the call is a step of its own, and that of the task waits behind it. */
  #awaited(
    task: ConductorTask,
    call: StepDefinition,
    steps: Steps,
    last: readonly string[],
  ): StepDefinition {
    if (!isAsync(task)) return call;
    const name = `${this.#nameOf(task)}__call`;
    steps[name] = { ...call, ...(last.length > 0 && { needs: last }) };
    return { wait: { signal: task.taskReferenceName }, needs: [name] };
  }

  /** The task whose input is looked at. */
  #current = "";

  #inputOf(task: ConductorTask): Template {
    this.#current = task.taskReferenceName;
    return this.#translate(task.taskReferenceName, this.#parametersOf(task));
  }

  #parametersOf({ name, taskDefinition, inputParameters }: ConductorTask): object {
    const definition = taskDefinition ?? this.#taskDefs.get(name ?? "");
    return withTemplate(inputParameters ?? {}, definition?.inputTemplate ?? {});
  }

  #translate(field: string, value: unknown): Template {
    try {
      return translate(value, this.#roots);
    } catch (error) {
      if (!(error instanceof UnknownReference)) throw error;
      this.#problem(field, `has a reference that Baton cannot resolve: ${error.message}`);
      return null;
    }
  }

  readonly #roots: Roots = {
    root: (name, path) => this.#root(name, path),
    search: (template, jsonPath) => this.#search(template, jsonPath),
  };

  /** Steps that compute what the task needs whose input is looked at. */
  #helpers: Steps = {};
  #helperCount = 0;

  #search(input: Template, jsonPath: string): Template {
    if (!jsonPath.includes("${") && parseJsonPath(jsonPath) === undefined) {
      throw new UnknownReference(`${jsonPath} uses unsupported JSONPath syntax`);
    }
    return this.#compute({ value: input, path: jsonPath }, "json_path");
  }

  /** Adds a step that computes a value. @returns a template of it */
  #compute(input: Template, compute: Computation): Template {
    this.#helperCount += 1;
    const name = `path__${this.#helperCount}`;
    this.#helpers[name] = { pass: input, compute };
    return `\${${name}.output}`;
  }

  /** Adds the steps for what was searched since the last call. @param last what they need */
  #addHelpers(steps: Steps, last: readonly string[]): void {
    for (const [name, helper] of Object.entries(this.#helpers)) {
      steps[name] = { ...helper, ...(last.length > 0 && { needs: last }) };
    }
    this.#helpers = {};
  }

  #root(name: string, path: Path): readonly [Template, Path] {
    if (name === "workflow") return this.#ofWorkflow(path);
    // For those who end the task from outside.
    if (name === "CPEWF_TASK_ID") return [`\${run.id}.${this.#current}`, []];
    const task = this.#tasks.get(name);
    // Conductor gives null for what does not exist.
    if (task === undefined) return [null, []];
    const [property, ...rest] = path;
    switch (property) {
      case "output":
        if (this.#loops.has(name)) return [this.#runningLoop(this.#nameOf(task)), rest];
        return [this.outputOf(task), typeOf(task) === "HTTP" ? headerPath(rest) : rest];
      case "input": {
        if (this.#open.has(name))
          throw new UnknownReference(`the input of ${name} refers to itself`);
        this.#open.add(name);
        try {
          return [translate(this.#parametersOf(task), this.#roots), rest];
        } finally {
          this.#open.delete(name);
        }
      }
      case "status":
        return [
          this.#compute({ state: `\${${this.#nameOf(task)}.state}` }, "conductor_status"),
          [],
        ];
      case "reasonForIncompletion":
        return [`\${${this.#nameOf(task)}.error.message}`, []];
      case "taskId":
        return [`\${run.id}.${name}`, []];
      case "referenceTaskName":
        return [name, []];
      case "taskDefName":
        return [task.name ?? null, []];
      case "taskType":
        return [typeOf(task), []];
      case "workflowInstanceId":
      case "correlationId":
        return this.#ofWorkflow([property === "correlationId" ? property : "workflowId"]);
      case undefined:
        return [null, []];
      default:
        if (!UNKNOWN_OF_TASK.has(String(property))) return [null, []];
        throw new UnknownReference(`${name}.${property} is neither output nor input`);
    }
  }

  /** What the tasks in a loop see of it. */
  #runningLoop(name: string): Template {
    return {
      iteration: `\${${name}.iteration}`,
      loopItem: `\${${name}.item}`,
      loopIndex: `\${${name}.index}`,
    };
  }

  #ofWorkflow([property, ...rest]: Path): readonly [Template, Path] {
    const { name, version } = this.#workflow;
    switch (property) {
      case "input":
        return ["${input}", rest];
      case "variables":
        return ["${variables}", rest];
      case "workflowId":
        return ["${run.id}", []];
      case "correlationId":
        return ["${run.correlationId}", []];
      case "secrets":
        // Filled in when a worker gets the job, and never kept.
        return [`\${secret.${rest.join(".")}}`, []];
      case "workflowType":
        return [name, []];
      case "version":
        return [version ?? 1, []];
      case "schemaVersion":
        return [2, []];
      case "status":
        return ["RUNNING", []];
      case "parentWorkflowId":
      case "parentWorkflowTaskId":
        throw new UnknownReference(`workflow.${property} is not known while a workflow runs`);
      case undefined:
      default:
        // As in Conductor.
        return [null, []];
    }
  }

  /** Scripts of Conductor see their inputs as `$`. */
  #script(task: ConductorTask, code: string, input: Template): StepDefinition {
    return {
      ...this.#systemOptions(task),
      task: "script",
      input: {
        code: `const $ = input; ${code}`.replaceAll("${", () => "$${"),
        input,
        timeoutMs: 4_000,
      },
    };
  }

  /** Of a task that Conductor runs itself: it is tried once, unless its definition says more. */
  #systemOptions(task: ConductorTask): StepDefinition {
    const taskDefinition = this.#definitionOf(task);
    const delay = (task.retryCount ?? 0) > 0 && { retry: WITHOUT_DEFINITION.retry };
    return {
      queue: SYSTEM_QUEUE,
      maxAttempts: 1,
      ...delay,
      ...optionsOf({ ...task, taskDefinition }),
    };
  }

  /** Of a task that waits, or runs a workflow. */
  #attemptsOf(task: ConductorTask): StepDefinition {
    const { maxAttempts = 1, retry = {}, attemptTimeoutMs = 0 } = this.#systemOptions(task);
    // Waiting once more would not repeat the call.
    const count = isAsync(task) ? 1 : maxAttempts;
    if (count === 1 && attemptTimeoutMs === 0) return {};
    return { attempts: { count, retry, timeoutMs: attemptTimeoutMs } };
  }

  /** That of a SIMPLE task is looked up when it runs. */
  #definitionOf(task: ConductorTask): ConductorTaskDef | null | undefined {
    if (typeOf(task) === "SIMPLE") return task.taskDefinition;
    return task.taskDefinition ?? this.#taskDefs.get(task.name ?? "");
  }

  #nameOf({ taskReferenceName }: ConductorTask): string {
    return this.#names.get(taskReferenceName) ?? taskReferenceName;
  }

  #checkName(field: string, name: string): void {
    const problem = checkWorkName(field, name);
    if (problem !== undefined) this.problems.push(problem);
  }

  readonly #told = new Set<string>();

  #problem(field: string, message: string): void {
    const text = `${field} ${message}`;
    // The output of a task is looked at by all that may refer to it.
    if (this.#told.has(text)) return;
    this.#told.add(text);
    this.problems.push({ field, message: text });
  }
}

function mockedStep({ status, output }: Mock): StepDefinition {
  if (status !== "COMPLETED") return { end: { state: "failed", reason: `The task is ${status}.` } };
  // No references: it stands as it is.
  return { pass: readJson(JSON.stringify(output).replaceAll("${", () => "$${")) };
}

/** A member that is a text; numbers and booleans stand as texts too. */
function textAt(template: Template, name: string): string | undefined {
  const value = at(template, [name]);
  if (typeof value === "string") return value;
  return isJsonNumber(value) || typeof value === "boolean" ? canonicalJson(value) : undefined;
}

/** Servers write names of headers as they like: here they are as in `Content-Type`. */
function headerPath(path: Path): Path {
  const [response, headers, name, ...rest] = path;
  if (response !== "response" || headers !== "headers" || name === undefined) return path;
  const usual = String(name)
    .toLowerCase()
    .replaceAll(/(^|-)[a-z]/g, (found) => found.toUpperCase());
  return [response, headers, usual, ...rest];
}

function isJoin(task: ConductorTask | undefined): boolean {
  return task !== undefined && typeOf(task) === "JOIN";
}

/** Of a task that a worker runs: what the definition of the task does not say. */
function optionsOf({ startDelay, ...task }: ConductorTask): StepDefinition {
  return {
    ...ownOptionsOf(task),
    ...((startDelay ?? 0) > 0 && { delayMs: Number(startDelay) * 1_000 }),
  };
}

function isEmpty(output: Template): boolean {
  return isNested(output) && Object.keys(output).length === 0;
}

function asObject(value: unknown): Readonly<Record<string, unknown>> {
  return isNested(value) ? Object.fromEntries(Object.entries(value)) : {};
}
