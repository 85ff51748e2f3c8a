/**
 * Compiles a definition into a program, or returns all problems with its meaning, such as unknown names and cycles. Graphs, durable
 * functions and translated Conductor definitions all pass through it. The CLI also calls it, to draw a workflow.
 *
 * The compiler numbers the steps, turns each into an action, records which steps its templates read, appends the compensations, and
 * checks the order. The `steps` of an `each` are compiled into a program of their own, a part. The compiler goes on after a problem, so
 * that the author sees all of them at once.
 *
 * A program is stored under the hash of its JSON. A change in the order or presence of its members gives the same definition another
 * hash.
 */
import { createHash } from "node:crypto";

import { ExpressionError, parseExpression } from "../../../base/expression/parse-expression.ts";
import {
  addNames,
  checkTemplate,
  namesIn,
  referenceProblems,
  referencesIn,
  type Reference,
} from "../../../base/expression/template-input.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { RUN_VARIABLES_CHARACTERS_MAX, STEP_NUMBERS } from "../../../base/limits.ts";
import type { SpecProblem } from "../../../base/names.ts";
import { plainKey } from "../../../engine/limits/domain/job-limit.ts";
import { nearestName } from "../../../base/nearest-name.ts";
import { orderProblems } from "./check-order.ts";
import type { StepDefinition, StepDefinitions, WorkflowDefinition } from "./definition.ts";
import { partInput } from "./part-input.ts";
import {
  PROGRAM_STEPS_MAX,
  RULES,
  type EachAction,
  type JobAction,
  type Program,
  type RunAction,
  type Step,
  type StepAction,
  FUNCTION_NAME,
  OUTLINE_CONDITION,
} from "./program.ts";
import { readUntil } from "./read-until.ts";
import { jobOf } from "./step-job.ts";
import { dependenciesOf, isInside, type Dependencies } from "./step-order.ts";
import { rulesOf } from "./event-rules.ts";
import { approvalSignal } from "./approval-signal.ts";

const ITERATIONS_MAX_DEFAULT = 1_000;
/** Names that templates can use in every step. */
const RUN_NAMES = ["input", "variables", "run", "links"];
const ITEM_NAMES = ["item", "index"];
/** Templates read these as literals, so no step can have such a name. */
const VALUE_NAMES = ["true", "false", "null"];
/** The properties of a step that templates can read. Only a running loop has the last three. */
const STEP_PROPERTIES = ["output", "state", "error", "iteration", "index", "item"];
/** After this many problems, messages omit "did you mean": each guess compares the name with those of all steps. */
const GUESSES_MAX = 100;

export type CompiledWorkflow =
  | {
      readonly kind: "program";
      readonly program: Program;
      /** The programs that this one contains, by hash: the parts of its `each` steps, and inline definitions of child workflows. */
      readonly parts: ReadonlyMap<string, Program>;
      /** Mistakes for which a new definition is refused. A stored definition may have them, so they do not keep it from compiling. */
      readonly warnings: readonly SpecProblem[];
    }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

export function compileWorkflow(definition: WorkflowDefinition): CompiledWorkflow {
  const compiler = new Compiler(new Map());
  const program = compiler.compile(definition);
  if (compiler.problems.length > 0) return { kind: "problems", problems: compiler.problems };
  return { kind: "program", program, parts: compiler.parts, warnings: compiler.warnings };
}

/** Names a program in the table of programs. */
export function hashOf(program: Program): string {
  return createHash("sha256").update(JSON.stringify(program)).digest("hex");
}

/** A step's definition with its location: its field path for messages, and the block and case that contain it. */
interface LocatedStep {
  readonly name: string;
  readonly definition: StepDefinition;
  readonly field: string;
  readonly block: number | undefined;
  readonly case: string | undefined;
}

class Compiler {
  readonly problems: SpecProblem[] = [];
  readonly warnings: SpecProblem[] = [];
  readonly parts: Map<string, Program>;
  readonly #located: LocatedStep[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #outerNames: ReadonlySet<string>;
  #isSaga = false;
  /** Of the workflow that is compiled, or of the one around a part. */
  #inputSchema: unknown;
  /** When a part is compiled: the references of its templates to the program around it. They become the part's input. */
  readonly outerReferences: Reference[] = [];

  /** @param outerNames for a part, the names that templates can use in the program around it */
  constructor(parts: Map<string, Program>, outerNames: Iterable<string> = []) {
    this.parts = parts;
    this.#outerNames = new Set(outerNames);
  }

  compile(definition: WorkflowDefinition, isInSaga = false, outerInputSchema?: unknown): Program {
    this.#inputSchema = definition.inputSchema ?? outerInputSchema;
    if (definition.function !== undefined) {
      // A durable function compiles to one step, which describes the job that runs its code. That job has no attempt timeout, because the
      // function's steps have their own. The condition marks the step as one that no graph runs.
      const run = { ...definition.function, attemptTimeoutMs: 0, if: OUTLINE_CONDITION };
      const program = this.compile({
        ...definition,
        function: undefined,
        steps: { function: run },
      });
      return {
        ...program,
        steps: program.steps.map((step) => ({ ...step, name: FUNCTION_NAME })),
        isFunction: true,
        ...(definition.pin === true && { isPinned: true }),
      };
    }
    this.#isSaga = isInSaga || hasCompensation(definition.steps);
    this.#numberSteps(definition.steps, "steps", undefined, undefined);
    const finallyFrom = this.#located.length;
    this.#numberSteps(definition.finally ?? {}, "finally", undefined, undefined);
    if (this.#located.length === 0) this.#problem("steps", "must have at least one step");
    if (this.#located.length > PROGRAM_STEPS_MAX) {
      this.#problem(
        "steps",
        `must be at most ${PROGRAM_STEPS_MAX} steps, got ${this.#located.length}`,
      );
      return { steps: [], finallyFrom: 0, output: null, outputReads: [] };
    }
    const { length } = JSON.stringify(definition.variables ?? {});
    if (length > RUN_VARIABLES_CHARACTERS_MAX) {
      const most = `at most ${RUN_VARIABLES_CHARACTERS_MAX} characters as JSON`;
      this.#problem("variables", `must have ${most}, got ${length}`);
    }
    const own = this.#located.map((located, number) => this.#step(located, number, finallyFrom));
    const steps = this.#withCompensations(own, finallyFrom);
    const dependencies = dependenciesOf({ steps, finallyFrom, dialect: definition.dialect });
    const program = {
      steps,
      finallyFrom,
      dialect: definition.dialect,
      isPart: this.#outerNames.size > 0,
    };
    for (const [step, field, problem, kind] of orderProblems(program, dependencies)) {
      const list = kind === "warning" ? this.warnings : this.problems;
      this.#problem(`${this.#located[step]?.field}${field}`, problem, list);
    }
    const limitProblem = checkTemplate(plainKey(definition.limit?.key ?? ""), ["input"]);
    if (limitProblem !== undefined) {
      this.#problem("limit.key", limitProblem.message.replace(/^input\S* /, ""));
    }
    const given = definition.output;
    const isRight = given === undefined || this.#checkTemplate(given, "output", false);
    // The default output is a template that is built from step names. If there are problems, a name may be invalid, and the template
    // would not parse.
    const output =
      isRight && this.problems.length === 0
        ? (given ?? defaultOutput(steps, finallyFrom, dependencies))
        : null;
    const outputReads = this.#stepsOf(namesIn(output));
    return {
      rules: RULES,
      steps: withLoopReads(steps, outputReads),
      finallyFrom,
      output,
      outputReads,
      ...(given === undefined && { isOutputDefault: true }),
      ...(definition.inputSchema !== undefined && { inputSchema: definition.inputSchema }),
      ...(outerInputSchema !== undefined && { outerInputSchema }),
      ...(definition.variables && { variables: definition.variables }),
      ...(definition.timeoutMs !== undefined && { timeoutMs: definition.timeoutMs }),
      ...(definition.failFast === true && { isFailFast: true }),
      ...(definition.limit !== undefined && { limit: definition.limit }),
      ...(definition.onFailure !== undefined && { onFailure: definition.onFailure }),
      ...(definition.onFailureInput && { onFailureInput: definition.onFailureInput }),
      ...(definition.onFailureCompute && { onFailureCompute: definition.onFailureCompute }),
      ...(definition.dialect && { dialect: definition.dialect }),
      ...(definition.origin !== undefined && { origin: definition.origin }),
      ...(this.#outerNames.size > 0 && { isPart: true }),
      ...(isInSaga && { isInSaga }),
      ...(rulesOf(definition).length > 0 && { eventRules: rulesOf(definition) }),
      ...(definition.retentionMs && { retentionMs: definition.retentionMs }),
      ...(definition.failedRetentionMs && { failedRetentionMs: definition.failedRetentionMs }),
      ...(definition.needsValidator === true && { needsValidator: true }),
    };
  }

  /** Gives each step its number, depth first: the steps of a block directly follow the block. */
  #numberSteps(
    steps: StepDefinitions,
    field: string,
    block: number | undefined,
    ofCase: string | undefined,
  ): void {
    for (const [name, definition] of Object.entries(steps)) {
      const number = this.#located.length;
      const located = { name, definition, field: `${field}.${name}`, block, case: ofCase };
      this.#located.push(located);
      const taken = [...RUN_NAMES, ...ITEM_NAMES, ...VALUE_NAMES];
      if (taken.includes(name) || this.#outerNames.has(name)) {
        this.#problem(located.field, `needs another name: ${name} is reserved in templates`);
      } else if (!/^[A-Za-z_][\w-]*$/.test(name)) {
        const expected = "letters, digits, _ and -, beginning with a letter or _";
        this.#problem(located.field, `needs a name of ${expected}, got ${JSON.stringify(name)}`);
      } else if (this.#numbers.has(name)) {
        this.#problem(located.field, `needs a unique name: another step is called ${name}`);
      }
      this.#numbers.set(name, number);
      // The steps of an `each` are a program of their own.
      if (definition.each === undefined && definition.steps !== undefined) {
        this.#numberSteps(definition.steps, `${located.field}.steps`, number, undefined);
      }
      for (const [label, inner] of Object.entries(definition.cases ?? {})) {
        this.#numberSteps(inner, `${located.field}.cases.${label}`, number, label);
      }
    }
  }

  #step(
    { name, definition, field, block, case: ofCase }: LocatedStep,
    number: number,
    finallyFrom: number,
  ): Step {
    const action = this.#action(definition, field, number);
    const reads = new Set(this.#readsOf(definition, action, field));
    if (definition.if !== undefined) {
      for (const read of this.#readsOfExpression(definition.if, `${field}.if`)) reads.add(read);
    }
    if (action.kind === "loop" && action.while !== undefined) {
      for (const read of this.#readsOfExpression(action.while, `${field}.loop.while`))
        reads.add(read);
    }
    const mayRead =
      action.kind === "pass" &&
      this.#checkTemplate(action.onDemand ?? {}, `${field}.onDemand`, false)
        ? this.#stepsOf(namesIn(action.onDemand ?? {}))
        : [];
    // The stored `needs` has only steps of the same block: those that the definition names, and those that are read or contain a step
    // that is read. The order of a run is derived from `named` and `reads` (step-order.ts).
    const named = this.#needs(definition, field, number, finallyFrom);
    const needs = new Set(named.filter((need) => this.#located[need]?.block === block));
    for (const read of reads) {
      const before = this.#siblingBefore(read, number);
      // No dependency crosses the boundary of `finally`, which starts only when the other steps have ended.
      if (before !== undefined && before >= finallyFrom === number >= finallyFrom)
        needs.add(before);
    }
    // step-order.ts uses `needs` where `named` is absent, so `named` is stored only if the two could give different orders. Without it, a
    // `needs` that names a step in another group would be lost, and the step would start too early. With `needsAny`, a step that is only
    // read would count as one of the alternatives, so the reader could start without that step's output.
    const isImplied = (need: number): boolean =>
      named.includes(need) || (reads.has(need) && definition.needsAny !== true);
    const saysSame = named.every((need) => needs.has(need)) && [...needs].every(isImplied);
    return {
      name,
      action,
      ...(needs.size > 0 && { needs: [...needs] }),
      ...(!saysSame && { named }),
      ...(definition.needsAny === true && { needsAny: true }),
      ...(definition.when !== undefined && { when: definition.when }),
      ...(definition.if !== undefined && { if: definition.if }),
      ...(definition.optional === true && { isOptional: true }),
      ...(definition.keyOnFailure && { keyOnFailure: definition.keyOnFailure }),
      ...(definition.outputAs && { outputAs: definition.outputAs }),
      ...(definition.attempts && action.kind !== "each" && { attempts: definition.attempts }),
      ...(definition.permissive === true && { isPermissive: true }),
      ...(block !== undefined && { block }),
      ...(ofCase !== undefined && { case: ofCase }),
      ...(reads.size > 0 && { reads: [...reads] }),
      ...(mayRead.length > 0 && { mayRead }),
    };
  }

  /** The steps that the templates of an action refer to. */
  #readsOf(
    definition: StepDefinition,
    action: StepAction,
    field: string,
    hasItem = definition.each !== undefined,
  ): readonly number[] {
    const isRight = this.#checkTemplates(definition, field, hasItem);
    // The input of a part consists of its references to this program. They are checked here, where those steps are known. If this program
    // is a part too, the check also adds the references that lead further out to `outerReferences`.
    if (isRight && definition.steps !== undefined && action.kind === "each") {
      this.#checkTemplate(templatesOf(action.action), field, true);
    }
    return isRight ? this.#stepsOf(namesIn(templatesOf(action))) : [];
  }

  /**
   * Appends a compensation step for each step that can be undone: one with `compensate`, or an `each` whose part has compensations.
   *
   * The original step also gets the reads of its compensation as dependencies. Otherwise a refund could need the output of a step that
   * had not run when the charge was made.
   */
  #withCompensations(steps: readonly Step[], finallyFrom: number): readonly Step[] {
    const added: Step[] = [];
    const own = steps.map((step, number): Step => {
      const { definition: { compensate, each } = {}, field = "" } = this.#located[number] ?? {};
      const items = step.action.kind === "each" ? step.action.action : undefined;
      const part = items?.kind === "run" && items.isUndoable === true ? items : undefined;
      const at = `${field}.compensate`;
      const action = compensate === undefined ? part : this.#work(compensate, at);
      if (action === undefined) return step;
      if (number >= finallyFrom) this.#problem(at, "cannot be in finally, which is never undone");
      const reads =
        compensate === undefined ? [] : this.#readsOf(compensate, action, at, each !== undefined);
      const others = reads.filter((read) => !isInside(steps, read, number));
      // The condition is part of the stored form, and so of the program's hash.
      const name = `${step.name}.compensate`;
      added.push({ name, action, if: "false", compensates: number, reads });
      return others.length === 0
        ? step
        : { ...step, reads: [...new Set([...(step.reads ?? []), ...others])] };
    });
    if (own.length + added.length > STEP_NUMBERS) {
      this.#problem("steps", `must be at most ${STEP_NUMBERS} steps and compensations together`);
    }
    return [...own, ...added];
  }

  /** The numbers of the steps that a step lists in `needs`. Reports unknown names, and names across the boundary of `finally`. */
  #needs(
    { needs = [], when }: StepDefinition,
    field: string,
    number: number,
    finallyFrom: number,
  ): readonly number[] {
    const found = new Set<number>();
    const given = typeof needs === "string" ? [needs] : needs;
    for (const [index, need] of given.entries()) {
      const at = `${field}.needs${typeof needs === "string" ? "" : `[${index}]`}`;
      const needed = this.#numbers.get(need);
      if (needed === undefined) {
        this.#problem(at, `names ${need}, which does not exist${this.#guess(need, [])}`);
        continue;
      }
      const isFinally = needed >= finallyFrom;
      if (isFinally !== number >= finallyFrom) {
        const phases = isFinally ? ["the end", "before it"] : ["before the end", "at the end"];
        this.#problem(at, `names ${need}, which runs ${phases[0]}; this step runs ${phases[1]}`);
      } else {
        found.add(needed);
      }
    }
    if (when === "failed" && given.length === 0) {
      this.#problem(`${field}.when`, "is failed, but the step needs no other that could fail");
    }
    return [...found];
  }

  /**
   * The step in the same block as `reader` that must end before `reader` can use the output of `read`: either `read` itself, or a block
   * that contains `read`. Returns undefined if `read` is outside the block of `reader`, or is `reader` or inside it.
   */
  #siblingBefore(read: number, reader: number): number | undefined {
    const block = this.#located[reader]?.block;
    for (
      let outer: number | undefined = read;
      outer !== undefined;
      outer = this.#located[outer]?.block
    ) {
      if (this.#located[outer]?.block === block) return outer === reader ? undefined : outer;
    }
    return undefined;
  }

  #action(definition: StepDefinition, field: string, number: number): StepAction {
    const { each, parallelMax, failuresMax, optionalIf, loop, wait, approval } = definition;
    if (each !== undefined) {
      const action = this.#work(definition, field);
      if (action === undefined) {
        this.#problem(field, "must have task, workflow or steps beside each, got none of them");
        return { kind: "pass" };
      }
      return {
        kind: "each",
        items: each,
        action,
        ...(parallelMax !== undefined && { parallelMax }),
        ...(failuresMax !== undefined && { failuresMax }),
        ...(optionalIf !== undefined && { optionalIf }),
      } satisfies EachAction;
    }
    if (definition.switch !== undefined) {
      return { kind: "switch", on: definition.switch, cases: Object.keys(definition.cases ?? {}) };
    }
    if (loop !== undefined) {
      const { items, iterationsMax = ITERATIONS_MAX_DEFAULT, keptMax = 1, outputs } = loop;
      return {
        kind: "loop",
        iterationsMax,
        keptMax,
        ...(outputs !== undefined && { outputs }),
        ...(items !== undefined && { items }),
        ...(loop.while !== undefined && { while: loop.while }),
      };
    }
    if (definition.steps !== undefined) return { kind: "group" };
    if (wait !== undefined) {
      const until = readUntil(wait.until ?? "");
      if ("problem" in until) this.#problem(`${field}.wait.until`, until.problem, this.warnings);
      return { kind: "wait", ...wait };
    }
    if (approval !== undefined) {
      const { timeoutMs, approvers, title, details } = approval;
      const signal = approvalSignal(this.#located[number]?.name ?? "");
      return {
        kind: "wait",
        signal,
        isApproval: true,
        ...(approvers !== undefined && { approvers }),
        ...(timeoutMs !== undefined && { forMs: timeoutMs }),
        ...((title ?? details) !== undefined && { request: { title, details } }),
      };
    }
    if (definition.set !== undefined) {
      return { kind: "set", variables: definition.setFrom ?? definition.set };
    }
    if (definition.end !== undefined) return { kind: "end", ...definition.end };
    const work = this.#work(definition, field);
    if (work !== undefined) return work;
    const { pass = null, compute, onDemand } = definition;
    const more = { ...(compute !== undefined && { compute }), ...(onDemand && { onDemand }) };
    return { kind: "pass", output: pass, ...more };
  }

  /** The job or the child run that a step starts. Returns undefined if the step describes neither. */
  #work(definition: StepDefinition, field: string): JobAction | RunAction | undefined {
    const { workflow, steps, delayMs, optionsFrom, input = null } = definition;
    const workflowVersion = definition.workflowVersion ?? definition.workflowVersionFrom;
    const options = {
      ...(definition.detached === true && { isDetached: true }),
      ...(definition.queues && { queues: definition.queues }),
    };
    const job = jobOf(definition);
    if (job !== undefined) {
      return {
        kind: "job",
        job,
        ...(delayMs !== undefined && { delayMs }),
        ...(optionsFrom !== undefined && { optionsFrom }),
      };
    }
    if (workflow !== undefined && definition.definitionFrom !== undefined) {
      const { definitionFrom: conductor } = definition;
      return { kind: "run", workflow: { conductor }, input, ...options };
    }
    if (workflow !== undefined && definition.definition !== undefined) {
      const compiler = new Compiler(this.parts);
      const program = compiler.compile(definition.definition);
      this.#addProblems(compiler, `${field}.definition`);
      if (program.eventRules)
        this.#problem(`${field}.definition`, "cannot have cancelOn or signalOn");
      const programHash = hashOf(program);
      this.parts.set(programHash, program);
      return { kind: "run", workflow: { programHash, name: workflow }, input, ...options };
    }
    if (workflow !== undefined) {
      const version = workflowVersion === undefined ? {} : { version: workflowVersion };
      return { kind: "run", workflow: { name: workflow, ...version }, input, ...options };
    }
    return steps === undefined ? undefined : this.#part(steps, field);
  }

  /**
   * Compiles the `steps` of an `each` into a part. Each item runs it as a child run, whose input has the values that the part refers to
   * in this program.
   */
  #part(steps: StepDefinitions, field: string): RunAction {
    const outer = [
      ...new Set([...RUN_NAMES, ...ITEM_NAMES, ...this.#numbers.keys(), ...this.#outerNames]),
    ];
    const compiler = new Compiler(this.parts, outer);
    const program = compiler.compile({ name: field, steps }, this.#isSaga, this.#inputSchema);
    this.#addProblems(compiler, field);
    const hash = hashOf(program);
    this.parts.set(hash, program);
    const isUndoable = program.steps.some(({ compensates }) => compensates !== undefined);
    const input = compiler.problems.length > 0 ? null : partInput(compiler.outerReferences);
    return {
      kind: "run",
      workflow: { programHash: hash },
      input,
      ...(isUndoable && { isUndoable }),
    };
  }

  /** Takes over the problems and warnings of a nested program, with `field` in front of their paths. */
  #addProblems(compiler: Compiler, field: string): void {
    for (const list of ["problems", "warnings"] as const) {
      for (const problem of compiler[list]) {
        this[list].push({
          field: `${field}.${problem.field}`,
          message: `${field}.${problem.message}`,
        });
      }
    }
  }

  /** Reports the problems in all templates of a step. @returns whether there were none */
  #checkTemplates(definition: StepDefinition, field: string, isForEach: boolean): boolean {
    const { task, workflow, input, each, loop, wait, set, end, pass } = definition;
    const templates: readonly (readonly [unknown, string, boolean])[] = [
      [task, "task", isForEach],
      [definition.http, "http", isForEach],
      [definition.container, "container", isForEach],
      [workflow, "workflow", isForEach],
      [definition.definitionFrom, "definitionFrom", isForEach],
      [input, "input", isForEach],
      [definition.tags, "tags", isForEach],
      [definition.optionsFrom, "optionsFrom", isForEach],
      [each, "each", false],
      [definition.switch, "switch", false],
      [loop?.items, "loop.items", false],
      [loop?.outputs, "loop.outputs", false],
      [wait?.until, "wait.until", false],
      [definition.approval?.title, "approval.title", false],
      [definition.approval?.details, "approval.details", false],
      [set, "set", false],
      [definition.setFrom, "setFrom", false],
      [end?.output, "end.output", false],
      [end?.reason, "end.reason", false],
      [pass, "pass", false],
    ];
    const checked = templates.map(
      ([template, name, hasItem]) =>
        template === undefined || this.#checkTemplate(template, `${field}.${name}`, hasItem),
    );
    return checked.every(Boolean);
  }

  /** @param hasItem whether the template is filled in for each item of a list, and so may use `item` and `index` */
  #checkTemplate(template: unknown, field: string, hasItem: boolean): boolean {
    const problems = referenceProblems(template, field, (reference) =>
      this.#referenceProblem(reference, hasItem),
    );
    this.problems.push(...problems);
    return problems.length === 0;
  }

  /** Returns what is wrong with one reference. It also collects references to the program around a part in `outerReferences`. */
  #referenceProblem(reference: Reference, hasItem: boolean): string | undefined {
    const { name, path } = reference;
    const isOwnItem = hasItem && ITEM_NAMES.includes(name);
    if (this.#outerNames.has(name) && !isOwnItem) this.outerReferences.push(reference);
    if (RUN_NAMES.includes(name)) return undefined;
    if (ITEM_NAMES.includes(name)) {
      if (hasItem || this.#outerNames.has(name)) return undefined;
      return `refers to ${name}, which only steps with each have`;
    }
    if (!this.#numbers.has(name) && !this.#outerNames.has(name)) {
      return `refers to ${name}, which does not exist${this.#guess(name, RUN_NAMES)}`;
    }
    const [property] = path;
    if (property === undefined || STEP_PROPERTIES.includes(String(property))) return undefined;
    const nearest = nearestName(String(property), STEP_PROPERTIES.slice(0, 3));
    const meant = nearest === undefined ? `output.${property}` : nearest;
    return `refers to ${name}.${property}, which steps do not have: did you mean ${name}.${meant}?`;
  }

  #guess(name: string, others: readonly string[]): string {
    if (this.problems.length >= GUESSES_MAX) return "";
    const nearest = nearestName(name, [...this.#numbers.keys(), ...others]);
    return nearest === undefined ? "" : `: did you mean ${nearest}?`;
  }

  #readsOfExpression(text: string, field: string): readonly number[] {
    try {
      const expression = parseExpression(text);
      const problems = referencesIn(expression).flatMap(
        (reference) => this.#referenceProblem(reference, false) ?? [],
      );
      for (const problem of problems) this.#problem(field, problem);
      const names = new Set<string>();
      addNames(expression, names);
      return this.#stepsOf(names);
    } catch (error) {
      if (!(error instanceof ExpressionError)) throw error;
      const isTemplate = text.includes("${");
      const help = isTemplate ? `write it without \${ and }` : error.message;
      this.#problem(field, `is not a valid condition: ${help}`);
      return [];
    }
  }

  #stepsOf(names: ReadonlySet<string>): readonly number[] {
    return [...names].flatMap((name) => this.#numbers.get(name) ?? []);
  }

  #problem(field: string, message: string, list = this.problems): void {
    list.push({ field, message: `${field} ${message}` });
  }
}

function hasCompensation(steps: StepDefinitions = {}): boolean {
  return Object.values(steps).some(
    ({ compensate, steps: inner, cases = {} }) =>
      compensate !== undefined ||
      [inner, ...Object.values(cases)].some((one) => hasCompensation(one)),
  );
}

/**
 * Makes a loop read its own steps, so that a run keeps their outputs for the output of the loop. That is left out if nothing reads the
 * loop, if it keeps no iterations, or if its definition says with `outputs` what it keeps.
 */
function withLoopReads(steps: readonly Step[], outputReads: readonly number[]): readonly Step[] {
  const read = new Set([...outputReads, ...steps.flatMap(({ reads = [] }) => reads)]);
  // An outer loop has a lower number than the loops in it. So one pass is enough: it marks them as read before their own check.
  return steps.map((step, number) => {
    const { action, reads = [] } = step;
    const isKept = action.kind === "loop" && action.outputs === undefined && action.keptMax > 0;
    if (!isKept || !read.has(number)) return step;
    const inner = steps.flatMap(({ block }, at) => (block === number ? [at] : []));
    for (const one of inner) read.add(one);
    return { ...step, reads: [...new Set([...reads, ...inner])] };
  });
}

/**
 * The output template of a workflow without `output`: the outputs of the steps that no step depends on, one alone or several by name. A
 * final group is replaced by its own final steps.
 */
function defaultOutput(
  steps: readonly Step[],
  finallyFrom: number,
  dependencies: readonly Dependencies[],
): unknown {
  const needed = new Set(dependencies.flatMap(({ all, any }) => [...all, ...any]));
  const lastGroups = new Set<number | undefined>([undefined]);
  const last = steps.filter(({ action, block }, number) => {
    if (number >= finallyFrom || !lastGroups.has(block) || needed.has(number)) return false;
    if (action.kind === "group") lastGroups.add(number);
    return action.kind !== "group";
  });
  const [only] = last;
  if (last.length === 1 && only !== undefined) return `\${${only.name}.output}`;
  return Object.fromEntries(last.map(({ name }) => [name, `\${${name}.output}`]));
}

/** Everything in an action that may hold references. */
export function templatesOf(action: StepAction): unknown {
  switch (action.kind) {
    case "job":
      return [
        action.job.task,
        readJson(action.job.input),
        action.job.tags ?? null,
        action.optionsFrom ?? null,
      ];
    case "run":
      if ("conductor" in action.workflow) return [action.workflow.conductor, action.input];
      return "programHash" in action.workflow
        ? action.input
        : [action.workflow.name, action.workflow.version ?? null, action.input];
    case "each":
      return [action.items, templatesOf(action.action)];
    case "group":
      return null;
    case "switch":
      return action.on;
    case "loop":
      return [action.items ?? null, action.outputs ?? null];
    case "wait":
      return action.request === undefined
        ? (action.until ?? null)
        : [action.request.title ?? null, action.request.details ?? null];
    case "set":
      return action.variables;
    case "end":
      return [action.output ?? null, action.reason ?? null];
    case "pass":
      return action.output ?? null;
  }
}
