/**
 * The steps of a graph's run and their states, for reading. The plan of a repair needs only this, so it can also judge a parent or child
 * run that is not locked. A decision needs more, and uses the subclass `RunDraft`.
 */
import type { DialectFacts } from "../../definitions/domain/dialect.ts";
import { graphOf, type ProgramGraph } from "../../runs/domain/program-graph.ts";
import { packStep, type Program, type Step } from "../../definitions/domain/program.ts";
import { StepStates, type RunState } from "../../runs/domain/run-state.ts";

type PlanFacts = Pick<DialectFacts, "id" | "dialect" | "areChildrenUndone">;

export class GraphRun<Facts extends PlanFacts = PlanFacts> {
  readonly program: Program;
  readonly graph: ProgramGraph;
  readonly facts: Facts;
  readonly state: RunState;
  readonly steps: StepStates;

  constructor(program: Program, facts: Facts, state: RunState) {
    this.program = program;
    this.graph = graphOf(program);
    this.facts = facts;
    this.state = state;
    this.steps = new StepStates(state.steps);
  }

  stepAt(number: number): Step {
    const step = this.program.steps[number];
    if (step === undefined) throw new Error(`the program has no step ${number}`);
    return step;
  }

  /** The number after the last step inside a step. The steps in a block have the numbers from the block's own up to this one. */
  endOf(step: number): number {
    return this.graph.end[step] ?? step;
  }

  /** Whether `step` is `outer` itself, or a step inside `outer`. */
  contains(outer: number, step: number): boolean {
    return step >= outer && step < this.endOf(outer);
  }

  /** The steps inside a step, at any depth. */
  stepsIn(outer: number): readonly number[] {
    return Array.from({ length: this.endOf(outer) - outer - 1 }, (_, at) => outer + 1 + at);
  }

  childrenOf(block: number): readonly number[] {
    return this.graph.children.get(block) ?? [];
  }

  /** The blocks that contain a step, the innermost first. */
  blocksAround(step: number): readonly number[] {
    const { block } = this.stepAt(step);
    return block === undefined ? [] : [block, ...this.blocksAround(block)];
  }

  /** The loops that contain a step, the innermost first. */
  loopsAround(step: number): readonly number[] {
    return this.blocksAround(step).filter((block) => this.stepAt(block).action.kind === "loop");
  }

  /** Whether a step starts jobs or child runs. Waits and blocks do not. */
  startsWork(step: number): boolean {
    const { action, compensates } = this.stepAt(step);
    return compensates === undefined && ["job", "run", "each"].includes(action.kind);
  }

  /** See `RunState.kept`. */
  isKept(step: number): boolean {
    return this.state.kept?.includes(step) === true && this.steps.get(step) === "succeeded";
  }

  isFinally(step: number): boolean {
    return step >= this.program.finallyFrom;
  }

  /** The latest execution of a step. */
  packed(step: number): number {
    return packStep({ step, execution: this.state.open[step] ?? 0 });
  }

  /** The steps that are running, including blocks, in the order of the program. */
  runningSteps(): readonly number[] {
    return Object.keys(this.state.open)
      .map(Number)
      .filter((step) => this.steps.get(step) === "running");
  }
}
