/**
 * Stores and reads the values of a graph's run, such as outputs and lists, and fills in the templates that refer to them.
 *
 * Every decision writes the run's whole state. So only small values are kept there, and the others in rows of `baton.run_value`. A decision
 * has no I/O: when it needs a row that it was not given, it throws `UnknownValue`, and its caller reads the row and decides again.
 */
import { sharedGetter } from "@baton/sdk/internal";

import {
  evaluateExpression,
  type ExpressionContext,
  type RequireField,
} from "../../../base/expression/evaluate-expression.ts";
import { ExpressionError, parseExpression } from "../../../base/expression/parse-expression.ts";
import { templateInput, type TemplateOptions } from "../../../base/expression/template-input.ts";
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { containsOpaque, isOpaque, OPAQUE_WORDS } from "../../../base/json/opaque-json.ts";
import { RUN_GATHERED_BYTES_MAX } from "../../../base/limits.ts";
import {
  valueKey,
  type KnownValues,
  type SavedValue,
  type ValueRef,
} from "../../runs/domain/decision.ts";
import type { DialectFacts } from "../../definitions/domain/dialect.ts";
import { fitPartInput } from "../../definitions/domain/part-input.ts";
import { shownState, type ProgramGraph } from "../../runs/domain/program-graph.ts";
import {
  approvalOf,
  isOutputKept,
  requiresFields,
  RULES_OF_0075,
  type Program,
} from "../../definitions/domain/program.ts";
import { TOP, type RunState, type StepStates } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { fieldRequirement } from "./missing-fields.ts";

/** Larger values are stored in separate rows. */
export const INLINE_CHARACTERS_MAX = 1_024;
/**
 * In programs with more steps, outputs that were read move to rows of their own, and so do those beyond as many: the state must
 * not grow with each step.
 */
const INLINE_STEPS_MAX = 64;
/** What reading a row counts for in the budget besides its size, because the decision starts over for each row. */
const ROW_CHARACTERS = 50_000;

const defineLinks = sharedGetter("links");
const defineInput = sharedGetter("input");
const defineRun = sharedGetter("run");
const defineOutput = sharedGetter("output");

/** The decision needs rows that were not read yet. */
export class UnknownValue extends Error {
  readonly refs: readonly ValueRef[];

  constructor(refs: readonly ValueRef[]) {
    super("a value is not known yet");
    this.refs = refs;
  }
}

interface ValuesOfRun {
  readonly program: Program;
  readonly graph: ProgramGraph;
  readonly facts: DialectFacts;
  readonly state: RunState;
  readonly steps: StepStates;
}

export class RunValues {
  readonly saved: SavedValue[] = [];
  /** The characters that this decision has read and filled in, for its budget. */
  characters = 0;
  readonly #run: ValuesOfRun;
  readonly #known: KnownValues;
  /** Whether the run had value rows before this decision. If not, there is nothing to ask the caller for, except a large input. */
  readonly #hadRows: boolean;
  /** By {@link valueKey}: what this decision has read or saved. Each is parsed once. */
  readonly #rows = new Map<string, { readonly text?: string; value?: unknown }>();

  constructor(run: ValuesOfRun, known: KnownValues) {
    this.#run = run;
    this.#known = known;
    this.#hadRows = run.state.hasRows === true;
  }

  /** What the templates of a step can refer to. */
  contextOf(step: number): ExpressionContext {
    return this.context(this.#run.program.steps[step]?.reads ?? []);
  }

  /**
   * The names that a template can use. Large values are getters, so a row is read only if the template needs it.
   *
   * @param reads the steps that the template refers to
   */
  context(reads: readonly number[]): ExpressionContext {
    const { program, facts, state } = this.#run;
    // The run of an item sees the names of its parent, which has passed them as the item's input.
    const outer = program.isPart === true ? asRecord(this.#input()) : undefined;
    const context = outer ? { ...outer } : { variables: state.variables };
    defineLinks(context, () => ({ ...asRecord(outer?.["links"]), ...this.#links() }));
    if (outer === undefined) {
      defineInput(context, () => this.#input());
      defineRun(context, () => {
        const { id, startedMs, correlationId = null } = facts;
        return { id, startedAt: new Date(startedMs).toISOString(), correlationId };
      });
    }
    for (const read of reads) {
      const value = this.#view(read, reads);
      // An assignment would treat a step called `__proto__` differently.
      Object.defineProperty(context, program.steps[read]?.name ?? "", {
        value,
        enumerable: true,
        configurable: true,
      });
    }
    return context;
  }

  /** The placeholders of approval links, by the names of their steps. */
  #links(): Readonly<Record<string, string>> {
    const { program, facts, state } = this.#run;
    const approvals = program.steps.filter(approvalOf);
    return Object.fromEntries(
      approvals.map(({ name }) => [name, facts.approvalUrl(name, state.executions)]),
    );
  }

  /** A template with its references filled in. @throws StepProblem */
  fill(template: unknown, context: ExpressionContext, isPlainData = true): unknown {
    return this.#fill(template, context, { isPlainData });
  }

  /** Like {@link fill}, but a missing field also fails a text that is one reference. @throws StepProblem */
  fillRequired(template: unknown, context: ExpressionContext): unknown {
    return this.#fill(template, context, { isPlainData: true, isWholeRequired: true });
  }

  /** Like {@link fill}, for a template that `partInput` has made. @throws StepProblem */
  fillPartInput(template: unknown, context: ExpressionContext): unknown {
    return this.fill(this.#requireField() ? fitPartInput(template, context) : template, context);
  }

  #fill(template: unknown, context: ExpressionContext, given: TemplateOptions): unknown {
    const { payloadBytesMax: charactersMax, dialect } = this.#run.facts;
    const isAbsentNull = dialect.isAbsentNull || this.#run.program.rules === RULES_OF_0075;
    const options = {
      ...given,
      charactersMax,
      isAbsentNull,
      requireField: this.#requireField(),
    };
    const filled = templateInput(template, context, options);
    if (filled.kind === "input") return filled.input;
    this.characters += ROW_CHARACTERS;
    throw new StepProblem("invalid_reference", filled.problem.message);
  }

  #requireField(): RequireField | undefined {
    const { program, facts } = this.#run;
    if (facts.dialect.isAbsentNull || !requiresFields(program)) return undefined;
    return fieldRequirement(program.inputSchema ?? program.outerInputSchema);
  }

  /** A value as JSON text, which counts for the budget. */
  write(value: unknown): string {
    const text = JSON.stringify(value);
    this.characters += text.length;
    return text;
  }

  /** The value of a condition. @throws StepProblem */
  isTrue(condition: string, context: ExpressionContext): boolean {
    try {
      const value = evaluateExpression(parseExpression(condition), context, this.#requireField());
      if (typeof value === "boolean" || value === null) return value === true;
      requireReadable(condition, value);
      const problem = `must be true or false, got ${JSON.stringify(value).slice(0, 100)}`;
      throw new StepProblem("invalid_condition", `${condition}: ${problem}`);
    } catch (error) {
      if (!(error instanceof ExpressionError)) throw error;
      throw new StepProblem("invalid_condition", `${condition}: ${error.message}`);
    }
  }

  /** Whether others see the output of a step. */
  hasOutput(step: number): boolean {
    const { program, facts, steps } = this.#run;
    const state = steps.get(step);
    // The steps inside a running switch can read which case it has chosen.
    if (state === "running") return program.steps[step]?.action.kind === "switch";
    if (state === "failed") return program.steps[step]?.isPermissive === true;
    return state === "succeeded" || (state === "ignored" && facts.dialect.hasOutputWhenIgnored);
  }

  isRead(step: number): boolean {
    return (this.#run.graph.readers[step]?.length ?? 0) > 0;
  }

  /** Stores the output of a step if a template reads it, or if no job or child run has it for views. @param output JSON text */
  keep(step: number, output: string | undefined): void {
    const { program, state } = this.#run;
    const own = program.steps[step];
    const isKept = output !== undefined && own !== undefined && isOutputKept(own);
    if (!this.isRead(step) && !isKept) return;
    if (output !== undefined && !this.fitsState(output, state.values)) {
      // A value in the state has priority over the row. If the small output of an earlier execution stayed, later steps would get that
      // instead of the new output.
      delete state.values[step];
      this.save({ step, what: "output", value: output });
    } else {
      state.values[step] = { value: output === undefined ? null : readJson(output) };
    }
  }

  /** Whether a value may be kept in the state instead of a row. @param others the values of its kind that the state has, by step */
  fitsState(text: string, others: object): boolean {
    if (text.length > INLINE_CHARACTERS_MAX) return false;
    const isLong = this.#run.program.steps.length > INLINE_STEPS_MAX;
    return !isLong || Object.keys(others).length < INLINE_STEPS_MAX;
  }

  /** Stores the output of one branch of an `each`. @param output absent if the branch has none, or has failed */
  keepBranch(step: number, branch: number, output: string | undefined): void {
    if (!this.isRead(step)) return;
    // Returning here is an optimisation, because a missing row reads as null. But if the run has rows, an earlier execution may have left
    // an output for this branch. It is overwritten, or later steps would see that old result for an item that has failed.
    if (output === undefined && this.#run.state.hasRows !== true) return;
    this.save({ step, what: "output", branch, value: output ?? "null" });
  }

  keepList(step: number, list: readonly unknown[]): void {
    const { state, facts } = this.#run;
    const text = this.write(list);
    if (text.length <= INLINE_CHARACTERS_MAX) {
      state.lists[step] = list;
    } else {
      this.save({ step, what: "list", value: text });
      state.listedAtMs = { ...state.listedAtMs, [step]: facts.nowMs };
    }
  }

  listOf(step: number): readonly unknown[] {
    const { lists, open, listedAtMs } = this.#run.state;
    // Servers cache large lists by this version. It changes with each execution, so that a rerun does not go through the old list.
    const version = `${open[step]} ${listedAtMs?.[step]}`;
    return asList(lists[step] ?? this.read({ step, what: "list", version }));
  }

  /**
   * Called when a step has succeeded. In a long program, it moves the outputs that no unfinished step reads from the state to rows. They
   * are not deleted, because a rerun may need them.
   */
  moveReadBy(step: number): void {
    const { program, graph, state, steps } = this.#run;
    if (program.steps.length <= INLINE_STEPS_MAX) return;
    for (const read of program.steps[step]?.reads ?? []) {
      const kept = state.values[read];
      if (kept === undefined || !("value" in kept)) continue;
      const isReadAgain = graph.readers[read]?.some(
        (reader) => reader === TOP || !["succeeded", "skipped"].includes(steps.get(reader)),
      );
      if (isReadAgain) continue;
      delete state.values[read];
      this.save({ step: read, what: "output", value: JSON.stringify(kept.value) });
    }
  }

  save(value: SavedValue): void {
    this.#run.state.hasRows = true;
    this.saved.push(value);
    this.#rows.set(valueKey(value), { text: value.value });
  }

  /**
   * The value of a row, or null if there is none.
   *
   * @param others rows that are worth reading with it, which saves restarts of the decision
   * @throws UnknownValue, StepProblem
   */
  read(ref: ValueRef, others: () => readonly ValueRef[] = () => []): unknown {
    const key = valueKey(ref);
    const own = this.#rows.get(key);
    if (own !== undefined)
      return (own.value ??= own.text === undefined ? null : readJson(own.text));
    // A run without rows must not ask for one. `decide` may be working on its state without a copy, so a second call would apply the events
    // twice.
    if (!this.#hadRows && ref.what !== "input") return null;
    const known = this.#known(ref);
    if (known === undefined) {
      const unknown = others().filter((one) => valueKey(one) !== key && !this.#known(one));
      throw new UnknownValue([ref, ...unknown]);
    }
    this.characters += ROW_CHARACTERS + known.characters;
    if (!("value" in known)) throw this.#tooLarge(ref.step, known.characters);
    this.#rows.set(key, { value: known.value });
    return known.value;
  }

  /** The outputs of a step's branches, or of the iterations that it keeps. */
  branchesOf(step: number, branchCount: number): readonly unknown[] {
    const ref = { step, what: "branches", branchCount } as const;
    const outputs = [...asList(this.read(ref))];
    let characters = this.#hadRows ? (this.#known(ref)?.characters ?? 0) : 0;
    // The outputs that this decision has saved are not in rows yet, so they are laid over those that were read. Otherwise the next step
    // would see null for the items that have ended last.
    for (const { step: saved, what, branch, value } of this.saved) {
      if (saved !== step || what !== "output" || branch === undefined) continue;
      characters += value.length;
      if (characters > RUN_GATHERED_BYTES_MAX) throw this.#tooLarge(step, characters);
      outputs[branch] = readJson(value);
    }
    return outputs;
  }

  #tooLarge(step: number, characters: number): StepProblem {
    const { name } = this.#run.program.steps[step] ?? {};
    const size = `at most ${RUN_GATHERED_BYTES_MAX} bytes, got ${characters} or more`;
    return new StepProblem("output_too_large", `the outputs of ${name} must have ${size}`);
  }

  #input(): unknown {
    const { input: text, startedMs } = this.#run.facts;
    // Servers cache a large input by this version. A restart or repeat can replace the input, and changes the version too.
    const version = `${startedMs} ${this.#run.state.executionsBefore}`;
    const ref = { step: 0, what: "input", version } as const;
    if (text !== undefined && !this.#rows.has(valueKey(ref)))
      this.#rows.set(valueKey(ref), { text });
    return this.read(ref);
  }

  /** What the steps in a loop see under its name. */
  iterationOf(step: number): unknown {
    const { count, iteration = 0 } = this.#run.state.loops[step] ?? {};
    const item = count === undefined ? null : this.listOf(step)[iteration - 1];
    return { state: "running", iteration, index: iteration - 1, item: item ?? null };
  }

  /** What a template sees under the name of a step. @param reads all steps that the template sees, whose rows are fetched together */
  #view(step: number, reads: readonly number[]): unknown {
    const { program, steps, state: run } = this.#run;
    const state = shownState(program, steps, step);
    if (run.loops[step] !== undefined && state === "running") return this.iterationOf(step);
    const error = run.errors[step] ?? null;
    const kept = this.hasOutput(step) ? run.values[step] : { value: null };
    if (kept !== undefined && "value" in kept) return { state, output: kept.value, error };
    const inRows = (): readonly ValueRef[] =>
      reads
        .filter((read) => this.hasOutput(read) && run.values[read] === undefined)
        .map((read) => ({ step: read, what: "output" }));
    let gathered: readonly unknown[] | undefined;
    const output = (): unknown => {
      if (kept === undefined) return this.read({ step, what: "output" }, inRows);
      const outputs = gathered ?? this.branchesOf(step, kept.branchCount);
      return (gathered ??= Array.from(
        { length: kept.branchCount },
        (_, at) => outputs[at] ?? null,
      ));
    };
    return Object.assign(defineOutput({ state }, output), { error });
  }
}

/** A context with more names. A spread would call the getters of the context, and so read all its large values. */
export function withNames(context: ExpressionContext, names: ExpressionContext): ExpressionContext {
  const descriptors = [context, names].map((one) => Object.getOwnPropertyDescriptors(one));
  return Object.defineProperties({}, { ...descriptors[0], ...descriptors[1] });
}

export function asRecord(value: unknown): Readonly<Record<string, unknown>> {
  return isJsonObject(value) ? value : {};
}

/** Refuses an opaque value (a large or encrypted one) where the run must look at its content. @throws StepProblem */
export function requireReadable(what: string, value: unknown): void {
  if (isJsonObject(value) && isOpaque(value)) throw unreadable(what);
}

function unreadable(what: string): StepProblem {
  return new StepProblem(
    "opaque_value",
    `the server cannot read ${what}, because the value is ${OPAQUE_WORDS}`,
  );
}

/** @throws StepProblem */
export function asText(value: unknown): string {
  if (containsOpaque(value)) throw unreadable("what the template gives");
  return typeof value === "string" ? value : JSON.stringify(value);
}

function asList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
