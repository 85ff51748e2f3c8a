/**
 * The compiler and the decider with all that surrounds them in memory: rows, jobs, child runs and their messages.
 *
 * It is for the resets of a repair. Its operator lets every effect that a reset meets run again under its old key, so that no step is held.
 * graph-repairs.ci.test.ts and test/repairs judge the questions.
 */
import assert from "node:assert/strict";

import { readJson } from "../../src/base/json/exact-json.ts";
import type { Move, Sight, World } from "../../../torture/src/model/world.ts";
import { dialectOf } from "../../src/compat/conductor/legacy/dialect.ts";
import { compileWorkflow } from "../../src/workflows/definitions/domain/compile-workflow.ts";
import { decide } from "../../src/workflows/graphs/domain/decide.ts";
import { hasLeftovers, hasOnlyDoubts } from "../../src/workflows/graphs/domain/compensate.ts";
import { GraphRun } from "../../src/workflows/graphs/domain/graph-run.ts";
import { surveyGraph } from "../../src/workflows/graphs/domain/graph-survey.ts";
import type { Instruction } from "../../src/workflows/runs/domain/retry-plan.ts";
import { trackKeys } from "../../src/workflows/graphs/domain/keys.ts";
import {
  RefusedChange,
  UnchangedRun,
  valueKey,
  type Budget,
  type Decided,
  type RunEvent,
  type KnownValue,
  type RunEnd,
  type StartedChild,
  type ValueRef,
} from "../../src/workflows/runs/domain/decision.ts";
import type { WorkflowDefinition } from "../../src/workflows/definitions/domain/definition.ts";
import type { Program } from "../../src/workflows/definitions/domain/program.ts";
import {
  initialState,
  readState,
  runningStep,
  StepStates,
  writeState,
  type Repair,
} from "../../src/workflows/runs/domain/run-state.ts";
import { NO_HISTORY, stepNumber, viewSteps } from "../../src/workflows/graphs/domain/view-steps.ts";

interface Place {
  readonly run: Run;
  readonly step: number;
  readonly branch: number | undefined;
}

interface Run {
  readonly id: string;
  readonly program: Program;
  input: string;
  readonly rows: Map<string, Map<number, string>>;
  readonly mailbox: RunEvent[];
  state: string;
  parent: Place | undefined;
  isAwaited: boolean;
  end: RunEnd | undefined;
}

export class DeciderWorld implements World {
  /** Leaves messages undelivered until a later move. */
  isLagging = () => false;
  /** Told of each job that ends. @returns whether it is in doubt */
  onEnd = (_job: { readonly input: string; readonly key: string }, _state: string) => false;
  /** A run holds a step, or has dropped a repair because an operator must decide first. The reference interpreter knows neither. */
  hasAsked = false;
  readonly #parts: ReadonlyMap<string, Program>;
  readonly #budget: Budget;
  readonly #runs: Run[] = [];
  readonly #root: Run;
  #jobs: (Place & { input: string; key: string; isCancelled: boolean })[] = [];
  readonly #dead = new Map<string, Place>();
  #waiters: { run: Run; step: number; signal: string }[] = [];
  #isPaused = false;
  readonly #paused = new Set<Run>();

  constructor(
    definition: WorkflowDefinition,
    input: unknown,
    budget: Budget = { characters: Infinity, changes: Infinity },
  ) {
    const compiled = compileWorkflow(definition);
    assert(compiled.kind === "program", JSON.stringify(compiled));
    this.#parts = compiled.parts;
    this.#budget = budget;
    this.#root = this.#add(compiled.program, JSON.stringify(input), undefined);
    this.#deliver();
  }

  look(): Sight {
    const { program, end } = this.#root;
    const jobs = this.#jobs.map(({ input, isCancelled }) => ({ input, isCancelled }));
    const steps = viewSteps(program, stateOf(this.#root), NO_HISTORY);
    const output = end?.state === "succeeded" ? readJson(end.output ?? "null") : null;
    return {
      jobs: jobs.sort((a, b) => (a.input === b.input ? 0 : a.input < b.input ? -1 : 1)),
      states: Object.fromEntries(
        steps.filter((step) => !step.compensates).map(({ name, state }) => [name, state]),
      ),
      end: end && { state: end.state, output },
    };
  }

  /** Of all runs of the tree. */
  unresolved() {
    return this.#runs.flatMap((run) =>
      (stateOf(run).unresolved ?? []).map((one) => ({
        ...one,
        undo: () => {
          this.#command(run, { kind: "resolved", name: one.step, action: "undo" });
          this.#deliver();
        },
      })),
    );
  }

  play(move: Move): boolean {
    const isAccepted = this.#play(move);
    this.#deliver();
    return isAccepted;
  }

  #play(move: Move): boolean {
    const root = this.#root;
    const number = (name: string) => stepNumber(root.program, name) ?? assert.fail(name);
    if (move.kind === "end") {
      const job = this.#jobs.find(({ input }) => input === move.job) ?? assert.fail(move.job);
      this.#jobs = this.#jobs.filter((one) => one !== job);
      if (move.state === "failed") this.#dead.set(job.input, job);
      const state = move.state === "failed" ? "dead" : move.state;
      const { step, branch } = job;
      job.run.mailbox.push({
        kind: "ended",
        step,
        branch,
        state,
        isInDoubt: this.onEnd(job, state),
        result: JSON.stringify(move.result),
      });
      return true;
    }
    if (move.kind === "redrive") {
      return this.#redrive(this.#dead.get(move.job) ?? assert.fail(move.job));
    }
    if (move.kind === "retry") return this.#command(root, { kind: "retried" });
    if (move.kind === "restart") return this.#command(root, { kind: "restarted" });
    if (move.kind === "skip")
      return this.#command(root, { kind: "skipped", step: number(move.step) });
    if (move.kind === "rerun") return this.#command(root, { ...move, step: number(move.step) });
    if (root.end !== undefined) return false;
    if (move.kind === "signal") {
      const { name: signal, payload } = move;
      const waiter = this.#waiters.find((one) => one.signal === signal);
      const isForItem = waiter && signal.startsWith("approval:");
      return this.#command(isForItem ? waiter.run : root, { kind: "signalled", signal, payload });
    }
    if (move.kind === "timeout")
      return this.#command(root, { kind: "due", step: 0, what: "run_timeout" });
    if (move.kind === "force")
      return this.#command(root, { kind: "cancelled", reason: undefined, isForced: true });
    if (move.kind === "cancel")
      return this.#command(root, { kind: "cancelled", reason: undefined });
    this.#isPaused = move.kind === "pause";
    for (const run of this.#runs) run.mailbox.push({ kind: "resumed" });
    return true;
  }

  #redrive({ run, step, branch }: Place): boolean {
    const wasAwaited = run.isAwaited;
    if (run.program.isInSaga && !wasAwaited && !hasLeftovers(stateOf(run))) return false;
    if (!this.#command(run, { kind: "redriven", step, branch })) return false;
    const isGood = (run.end?.state ?? "succeeded") === "succeeded";
    if (run.program.isPart && !wasAwaited && isGood && run.parent) this.#redrive(run.parent);
    return true;
  }

  #command(run: Run, happening: RunEvent): boolean {
    try {
      this.#decide(run, happening);
      return true;
    } catch (error) {
      if (error instanceof UnchangedRun) return true;
      if (!(error instanceof RefusedChange)) throw error;
      return false;
    }
  }

  #deliver(): void {
    while (!this.isLagging()) {
      const run = this.#runs.find(({ mailbox }) => mailbox.length > 0);
      const happening = run?.mailbox.shift();
      if (run !== undefined && happening !== undefined) {
        if (run.end === undefined) this.#decide(run, happening);
      } else if (!this.#handSignal() && !this.#release()) return;
    }
  }

  #release(): boolean {
    const run = [...this.#paused].find((one) => !this.#isRunPaused(one));
    run?.mailbox.push({ kind: "resumed" });
    return run !== undefined && this.#paused.delete(run);
  }

  #handSignal(): boolean {
    this.#waiters = this.#waiters.filter(({ run, step }) => {
      const state = stateOf(run);
      return runningStep(state, new StepStates(state.steps), step) !== undefined;
    });
    if (this.#waiters.length === 0 || this.#root.end !== undefined) return false;
    const { signals } = stateOf(this.#root);
    const waiter = this.#waiters.find(({ signal }) => (signals[signal]?.length ?? 0) > 0);
    if (waiter === undefined) return false;
    const { run, signal } = waiter;
    run.mailbox.push({ kind: "signalled", signal, payload: signals[signal]?.[0] });
    this.#root.mailbox.push({ kind: "handed", signal });
    return true;
  }

  #isRunPaused(run: Run): boolean {
    if (run.parent === undefined) return this.#isPaused;
    const parent = run.parent.run;
    return (
      run.program.isPart === true &&
      run.isAwaited &&
      this.#isRunPaused(parent) &&
      !stateOf(parent).ending
    );
  }

  #decide(run: Run, happening: RunEvent): void {
    const { kind } = happening;
    const isOwn =
      kind === "retried" || kind === "rerun" || kind === "skipped" || kind === "redriven";
    if (isOwn) {
      const instructions = this.#repeatAll(run, happening, happening);
      this.#carryOut(run, this.#decision(run, { ...happening, instructions }));
    } else if (kind === "continued" || kind === "repeated") {
      const answers = this.#repeatAll(run, happening, { kind: "retried" });
      this.#carryOut(run, this.#decision(run, happening, { answers, plan: "asked" }));
    } else this.#carryOut(run, this.#decision(run, happening));
  }

  /** Tries a repair in a paused run, to see which steps it holds. */
  #repeatAll(run: Run, happening: RunEvent, repair: Repair): Instruction[] {
    const isAll = happening.kind === "repeated" || stateOf(run).repeat !== undefined;
    const graph = new GraphRun(
      run.program,
      { id: run.id, dialect: dialectOf(run.program) },
      stateOf(run),
    );
    const { steps } = surveyGraph(graph, repair);
    const entered = steps
      .filter(({ children }) => children !== undefined)
      .map(({ name: step, isRerun }): Instruction =>
        isRerun ? { step, answer: "again" } : { step, answer: "keep", children: "entered" },
      );
    const trial = happening === repair ? { ...repair, instructions: entered } : happening;
    const { held = {} } = this.#decision(
      run,
      trial,
      { answers: entered, plan: "asked" },
      true,
    ).state;
    const isHit = (step: number) =>
      [step, ...graph.loopsAround(step)].some((one) => held[one]?.asks);
    const again = steps.filter(
      ({ state, children, address }) =>
        state === "succeeded" && !children && (isAll || isHit(address.step)),
    );
    return [...entered, ...again.map(({ name: step }) => ({ step, answer: "again" }) as const)];
  }

  #decision(run: Run, happening: RunEvent, given: object = {}, isTrial = false): Decided {
    const known = new Map<string, KnownValue>();
    const facts = {
      ...{ id: run.id, input: run.input, startedMs: 0, nowMs: 0, payloadBytesMax: 1_000_000 },
      ...{ isPaused: isTrial || this.#isRunPaused(run), isWaiting: false, approvalUrl: () => "" },
      ...{ dialect: dialectOf(run.program), budget: this.#budget },
    };
    for (;;) {
      const state = Object.assign(storedState(run), given);
      const answer = decide(run.program, facts, state, [happening], (ref) =>
        known.get(valueKey(ref)),
      );
      if (answer.kind === "decided") return answer;
      for (const ref of answer.values) known.set(valueKey(ref), read(run, ref));
    }
  }

  #carryOut(run: Run, decided: Decided): void {
    if (!decided.state.ending && this.#isRunPaused(run)) this.#paused.add(run);
    run.state = writeState(decided.state);
    const isHeld = Object.values(decided.state.held ?? {}).some(
      ({ asks, resume }) => asks ?? resume !== "pending",
    );
    this.hasAsked ||= isHeld || run.state.includes("could repeat or lose an effect");
    run.end = decided.end;
    for (const { step, what, branch = -1, value } of decided.values) {
      const key = `${step} ${what}`;
      run.rows.set(key, (run.rows.get(key) ?? new Map<number, string>()).set(branch, value));
    }
    for (const started of decided.runs) this.#startChild(run, started);
    for (const step of decided.stopped) {
      for (const job of this.#jobs)
        if (job.run === run && job.step === step) job.isCancelled = true;
      for (const { parent, mailbox } of this.#runs) {
        if (parent?.run !== run || parent.step !== step) continue;
        mailbox.push({
          kind: "cancelled",
          reason: undefined,
          isForced: decided.state.isForced === true,
        });
      }
    }
    for (const { step, branch, job, idempotencyKey: key = "" } of decided.jobs) {
      this.#jobs.push({ run, step, branch, input: job.input, key, isCancelled: false });
    }
    for (const wait of decided.awaited) this.#waiters.push({ run, ...wait });
    if (decided.timers.some(({ what }) => what === "wake")) run.mailbox.push({ kind: "woken" });
    if (run.end !== undefined && run === this.#root) this.#isPaused = false;
    report(run);
  }

  #startChild(
    run: Run,
    { step, branch, workflow, input, keyed, mayExist, ...started }: StartedChild,
  ): void {
    const placed =
      mayExist && !started.earlier?.isRequired
        ? this.#runs.findLast(
            (one) => one.parent?.run === run && stateOf(one).placeId === keyed?.placeId,
          )
        : undefined;
    const isRepeated = placed !== undefined && stateOf(placed).key === keyed?.key;
    const earlier = isRepeated
      ? ({ childId: placed.id, order: "repeated", isRequired: false } as const)
      : started.earlier;
    const child = this.#runs.findLast(({ id, parent }) => {
      if (earlier === undefined || "childId" in earlier) return id === earlier?.childId;
      return parent?.run === run && parent.step === earlier.step && parent.branch === branch;
    });
    if (child === undefined) {
      assert(earlier?.isRequired !== true && "programHash" in workflow);
      const program = this.#parts.get(workflow.programHash) ?? assert.fail("no such part");
      const added = this.#add(program, input, { run, step, branch });
      const state = initialState(program, keyed);
      added.state = writeState(
        placed ? { ...state, hasRows: true, keys: trackKeys(state) } : state,
      );
      for (const [name, rows] of placed?.rows ?? [])
        if (name.endsWith("received")) added.rows.set(name, new Map(rows));
      return;
    }
    Object.assign(child, { parent: { run, step, branch }, isAwaited: true });
    if (isRepeated) {
      child.input = input;
      child.mailbox.splice(
        0,
        Infinity,
        { kind: "repeated" },
        ...child.mailbox.filter(({ kind }) => kind !== "cancelled"),
      );
    }
    if (child.end === undefined) return;
    if (earlier?.order === "continued" && child.end.state === "succeeded") return report(child);
    child.end = undefined;
    // Reopening deletes its timers, but anything else can reach it before the command.
    child.mailbox.splice(0, Infinity, { kind: "woken" });
    child.mailbox.push({ kind: earlier?.order ?? "continued" });
  }

  #add(program: Program, input: string, parent: Place | undefined): Run {
    const run: Run = {
      ...{ id: String(this.#runs.length), program, input, parent, isAwaited: true, end: undefined },
      ...{
        state: writeState(initialState(program)),
        rows: new Map(),
        mailbox: [{ kind: "started" }],
      },
    };
    this.#runs.push(run);
    return run;
  }
}

/** As the server reads it from its row: a new object, which the decider may change. */
function storedState({ state, program }: Run) {
  return readState(readJson(state) as object, program);
}

const lastRead = new WeakMap<Run, { text: string; state: ReturnType<typeof storedState> }>();

/** For looking only. */
function stateOf(run: Run) {
  const known = lastRead.get(run);
  if (known?.text === run.state) return known.state;
  const state = storedState(run);
  lastRead.set(run, { text: run.state, state });
  return state;
}

function read({ rows }: Run, { step, what, branch = -1 }: ValueRef): KnownValue {
  const found =
    rows.get(`${step} ${what === "branches" ? "output" : what}`) ?? new Map<number, string>();
  const outputs: unknown[] = [];
  for (const [at, text] of found) if (at >= 0) outputs[at] = readJson(text);
  return {
    value: what === "branches" ? outputs : readJson(found.get(branch) ?? "null"),
    characters: 0,
  };
}

function report(run: Run): void {
  const { end, parent, id: childId } = run;
  if (end === undefined || parent === undefined || !run.isAwaited) return;
  run.isAwaited = false;
  const { step, branch } = parent;
  const state = end.state === "failed" ? "dead" : end.state;
  parent.run.mailbox.push({
    kind: "ended",
    step,
    branch,
    state,
    childId,
    hasOnlyDoubts: hasOnlyDoubts(stateOf(run), end.error?.code),
    result: end.output,
    error: end.error,
  });
}
