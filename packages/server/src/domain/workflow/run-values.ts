/** The values of a run: outputs, lists and variables, and the templates that refer to them. */
import { evaluateExpression, type ExpressionContext } from "../expression/evaluate-expression.ts";
import { ExpressionError, parseExpression } from "../expression/parse-expression.ts";
import { templateInput } from "../expression/template-input.ts";
import {
  valueKey,
  type KnownValues,
  type RunFacts,
  type SavedValue,
  type ValueRef,
} from "./decision.ts";
import type { ProgramGraph } from "./program-graph.ts";
import { isOutputKept, type Program } from "./program.ts";
import { TOP, type KeptIteration, type RunState, type StepStates } from "./run-state.ts";
import { StepProblem } from "./step-problem.ts";

/** Larger values stand in rows of their own. */
const INLINE_CHARACTERS_MAX = 1_024;
/**
 * In programs with more steps, outputs that were read move to rows of their own, and so do those beyond as many: the state must
 * not grow with each step.
 */
const INLINE_STEPS_MAX = 64;

/** Values stand in rows that were not read yet. */
export class UnknownValue extends Error {
  readonly refs: readonly ValueRef[];

  constructor(refs: readonly ValueRef[]) {
    super("a value is not known yet");
    this.refs = refs;
  }
}

export class RunValues {
  readonly saved: SavedValue[] = [];
  readonly #program: Program;
  readonly #graph: ProgramGraph;
  readonly #facts: RunFacts;
  readonly #state: RunState;
  readonly #steps: StepStates;
  readonly #known: KnownValues;
  /** Before this decision: what it saves itself is not in a row yet. */
  readonly #hadRows: boolean;
  #input: { readonly value: unknown } | undefined;

  constructor(
    program: Program,
    graph: ProgramGraph,
    facts: RunFacts,
    state: RunState,
    steps: StepStates,
    known: KnownValues,
  ) {
    this.#program = program;
    this.#graph = graph;
    this.#facts = facts;
    this.#state = state;
    this.#steps = steps;
    this.#known = known;
    this.#hadRows = state.hasRows === true;
  }

  /** What the templates of a step can refer to. */
  contextOf(step: number): ExpressionContext {
    return this.context(this.#program.steps[step]?.reads ?? []);
  }

  /** @param reads steps */
  context(reads: readonly number[]): ExpressionContext {
    const { id, startedMs, correlationId = null } = this.#facts;
    if (this.#program.isPart === true) return this.#withSteps(asRecord(this.#readInput()), reads);
    const readInput = (): unknown => this.#readInput();
    const linksOf = (): unknown => this.#links();
    const context: Record<string, unknown> = {
      // By the names of approval steps.
      get links() {
        return linksOf();
      },
      // Most templates do not need the whole input, which may be large.
      get input() {
        return readInput();
      },
      variables: this.#state.variables,
      get run() {
        return { id, startedAt: new Date(startedMs).toISOString(), correlationId };
      },
    };
    return this.#withSteps(context, reads);
  }

  #links(): Readonly<Record<string, string>> {
    const approvals = this.#program.steps.filter(
      ({ action }) => action.kind === "wait" && action.isApproval === true,
    );
    return Object.fromEntries(approvals.map(({ name }) => [name, this.#facts.approvalUrl(name)]));
  }

  #withSteps(context: Record<string, unknown>, reads: readonly number[]): ExpressionContext {
    // All at once: a decision begins anew when it lacks some.
    const unknown = reads.flatMap((read) => this.#unknownOutput(read) ?? []);
    if (unknown.length > 0) throw new UnknownValue(unknown);
    for (const read of reads) {
      const name = this.#program.steps[read]?.name;
      if (name !== undefined) context[name] = this.#view(read);
    }
    return context;
  }

  /** A template with its references filled in. @throws StepProblem */
  fill(template: unknown, context: ExpressionContext): unknown {
    const filled = templateInput(template, context, { charactersMax: this.#facts.payloadBytesMax });
    if (filled.kind === "input") return filled.input;
    throw new StepProblem("invalid_reference", filled.problem.message);
  }

  /** The value of a condition. @throws StepProblem */
  isTrue(condition: string, context: ExpressionContext): boolean {
    try {
      const value = evaluateExpression(parseExpression(condition), context);
      if (typeof value === "boolean" || value === null) return value === true;
      const problem = `must be true or false, got ${JSON.stringify(value).slice(0, 100)}`;
      throw new StepProblem("invalid_condition", `${condition}: ${problem}`);
    } catch (error) {
      if (!(error instanceof ExpressionError)) throw error;
      throw new StepProblem("invalid_condition", `${condition}: ${error.message}`);
    }
  }

  /** Whether others see the output of a step. In Conductor, they also see that of an optional or permissive task that failed. */
  hasOutput(step: number): boolean {
    const state = this.#steps.get(step);
    if (state === "failed") return this.#program.steps[step]?.isPermissive === true;
    return state === "succeeded" || (state === "ignored" && this.#program.dialect === "conductor");
  }

  isRead(step: number): boolean {
    return (this.#graph.readers[step]?.length ?? 0) > 0;
  }

  /** @param output JSON text */
  keep(step: number, output: string | undefined): void {
    const own = this.#program.steps[step];
    const isKept = output !== undefined && own !== undefined && isOutputKept(own);
    if (!this.isRead(step) && !isKept) return;
    if (output !== undefined && !this.#isForState(output)) {
      delete this.#state.values[step];
      this.#save({ step, what: "output", branch: undefined, value: output });
    } else {
      this.#state.values[step] = { value: output === undefined ? null : JSON.parse(output) };
    }
  }

  #isForState(output: string): boolean {
    if (output.length > INLINE_CHARACTERS_MAX) return false;
    const isLong = this.#program.steps.length > INLINE_STEPS_MAX;
    return !isLong || Object.keys(this.#state.values).length < INLINE_STEPS_MAX;
  }

  /** What a loop keeps of an iteration. @param slot its place among those that are kept */
  keepIteration(step: number, slot: number, outputs: KeptIteration): KeptIteration {
    const value = JSON.stringify(outputs);
    if (value.length <= INLINE_CHARACTERS_MAX) return outputs;
    this.#save({ step, what: "output", branch: slot, value });
    return slot;
  }

  /** What {@link keepIteration} was given. */
  iterationsOf(step: number, kept: readonly KeptIteration[]): readonly unknown[] {
    if (!kept.some((one) => typeof one === "number")) return kept;
    const rows = this.#branchesOf(step);
    return kept.map((one) => (typeof one === "number" ? rows[one] : one));
  }

  /** @param output absent: it has none, or failed */
  keepBranch(step: number, branch: number, output: string | undefined): void {
    if (!this.isRead(step)) return;
    // An earlier execution of the step may have left one.
    if (output === undefined && this.#state.hasRows !== true) return;
    this.#save({ step, what: "output", branch, value: output ?? "null" });
  }

  keepList(step: number, list: readonly unknown[]): void {
    const text = JSON.stringify(list);
    if (text.length <= INLINE_CHARACTERS_MAX) this.#state.lists[step] = list;
    else this.#save({ step, what: "list", branch: undefined, value: text });
  }

  listOf(step: number): readonly unknown[] {
    const list = this.#state.lists[step] ?? this.#fromRow({ step, what: "list" });
    return Array.isArray(list) ? list : [];
  }

  /** A step succeeded: what it alone had still to read is not likely to be read again. */
  moveReadBy(step: number): void {
    if (this.#program.steps.length <= INLINE_STEPS_MAX) return;
    for (const read of this.#program.steps[step]?.reads ?? []) {
      const kept = this.#state.values[read];
      if (kept === undefined || !("value" in kept)) continue;
      const isReadAgain = this.#graph.readers[read]?.some(
        (reader) => reader === TOP || !["succeeded", "skipped"].includes(this.#steps.get(reader)),
      );
      if (isReadAgain) continue;
      delete this.#state.values[read];
      this.#save({
        step: read,
        what: "output",
        branch: undefined,
        value: JSON.stringify(kept.value),
      });
    }
  }

  #save(value: SavedValue): void {
    this.#state.hasRows = true;
    this.saved.push(value);
  }

  #readInput(): unknown {
    this.#input ??= { value: JSON.parse(this.#facts.input) };
    return this.#input.value;
  }

  /** What others see of a step. */
  #view(step: number): unknown {
    const state = this.#steps.get(step);
    const loop = this.#state.loops[step];
    if (loop !== undefined && state === "running") {
      const item = loop.count === undefined ? null : this.listOf(step)[loop.iteration - 1];
      return { state, iteration: loop.iteration, index: loop.iteration - 1, item: item ?? null };
    }
    const output = this.hasOutput(step) ? this.#outputOf(step) : null;
    return { state, output, error: this.#state.errors[step] ?? null };
  }

  #outputOf(step: number): unknown {
    const kept = this.#state.values[step];
    if (kept === undefined) return this.#fromRow({ step, what: "output" });
    if ("value" in kept) return kept.value;
    const outputs = this.#branchesOf(step);
    return Array.from({ length: kept.branchCount }, (_, branch) => outputs[branch] ?? null);
  }

  #branchesOf(step: number): readonly unknown[] {
    const rows = this.#fromRow({ step, what: "branches" });
    const read: readonly unknown[] = Array.isArray(rows) ? rows : [];
    const outputs = [...read];
    for (const { step: saved, branch, value } of this.saved) {
      if (saved === step && branch !== undefined) outputs[branch] = JSON.parse(value);
    }
    return outputs;
  }

  /** The row in which the output of a step stands, if that was not read yet. */
  #unknownOutput(step: number): ValueRef | undefined {
    if (!this.#hadRows || !this.hasOutput(step)) return undefined;
    const kept = this.#state.values[step];
    if (kept !== undefined && "value" in kept) return undefined;
    const ref: ValueRef = { step, what: kept === undefined ? "output" : "branches" };
    if (this.#known.has(valueKey(ref))) return undefined;
    return kept === undefined && this.#savedNow(ref) !== undefined ? undefined : ref;
  }

  #savedNow(ref: ValueRef): SavedValue | undefined {
    return this.saved.findLast(
      ({ step, what, branch }) => step === ref.step && what === ref.what && branch === undefined,
    );
  }

  #fromRow(ref: ValueRef): unknown {
    // Of this very decision.
    const saved = this.#savedNow(ref);
    if (saved !== undefined) return JSON.parse(saved.value);
    if (!this.#hadRows) return null;
    const key = valueKey(ref);
    if (!this.#known.has(key)) throw new UnknownValue([ref]);
    return this.#known.get(key) ?? null;
  }
}

function asRecord(value: unknown): Record<string, unknown> {
  return typeof value === "object" && value !== null ? { ...value } : {};
}
