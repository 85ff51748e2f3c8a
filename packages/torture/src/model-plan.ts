/**
 * Plans a generated run: its definition, the commands that it gets, and what the reference interpreter expects of each round.
 *
 * Real servers end jobs in any order, so a plan must have the same outcome in every order. Without the feature "races", two things
 * depend on the order. A failed compensation in an item or child workflow stops the parent, so only those of the root run fail. And an
 * `each` that fails cancels its running items, so there are two kinds of plans:
 *
 * - **Stepwise**: every `each` runs one item at a time, or tolerates all failures. Each end of the run is compared.
 * - **Retried**: items are cancelled, and so is the run, but nothing reacts to a failure. The run is retried until it succeeds, and
 *   must then have done what a run without failures does.
 */
import assert from "node:assert/strict";

import type { StepDefinition, StepDefinitions, WorkflowDefinition } from "@baton/server/internal";

import { jobEnd, type Luck } from "./model-task.ts";
import { generateWorkflow, MODEL_INPUT, type Choose } from "./model/generate-workflow.ts";
import { ReferenceWorld } from "./model/reference-world.ts";
import type { Move, Sight } from "./model/world.ts";
import { randomOf } from "./random.ts";

export type Command = Extract<Move, { kind: "redrive" | "rerun" | "skip" }> | { kind: "retry" };

/** What a run has done in a round. */
export interface Outcome extends Omit<Sight, "jobs"> {
  /** The state and the input of each job, sorted. */
  readonly jobs: readonly string[];
}

/** From the start of the run, or from a command, to the next end. */
export interface Round {
  readonly command: Command | undefined;
  readonly isAccepted: boolean;
  readonly luck: Luck;
  /** Exactly as many signals "go" as its steps take. */
  readonly signalCount: number;
  /** The approval steps that wait in it. */
  readonly approvals: readonly string[];
  readonly expected: Outcome;
}

export interface Plan {
  readonly definition: WorkflowDefinition;
  /** A retried plan has one round, without failures. */
  readonly isRetried: boolean;
  /** The decision of each approval step. It is the same in all rounds, because a call may arrive late. */
  readonly decisions: ReadonlyMap<string, boolean>;
  readonly rounds: readonly Round[];
}

export const FAILURE_RATE = 0.2;
/** In the first round. Most generated workflows are smaller. */
const JOBS_MIN = 5;
const COMMANDS_MAX = 4;
/** No generated list is longer. */
const ITEMS_MAX = 3;
/** Attempts that are lost with a worker are repeated. A planned failure is fatal. */
const ATTEMPTS_MAX = 100;
const MOVES_MAX = 100_000;

/** The same seed and number give the same plan. @param tag of all its jobs */
export function planRun(seed: number, number: number, tag: string): Plan {
  const random = randomOf(seed, number);
  const choose: Choose = (count) => Math.floor(random() * count);
  const isRetried = choose(3) === 0;
  for (;;) {
    const plan = planOnce(choose, isRetried, tag);
    // An invalid condition fails a run whatever its jobs do.
    const { end, jobs = [] } = plan.rounds[0]?.expected ?? {};
    if (jobs.length >= JOBS_MIN && (!isRetried || end?.state === "succeeded")) return plan;
  }
}

function planOnce(choose: Choose, isRetried: boolean, tag: string): Plan {
  const features = isRetried ? [] : (["compensate", "reactions"] as const);
  const steps = new Map<string, StepDefinition>();
  const generated = generateWorkflow(choose, ["crossing", "signals", ...features]);
  const definition = mapSteps(generated, isRetried, (name, step, isInRoot) => {
    steps.set(name, step);
    const isSafe = !isInRoot && name.endsWith(".compensate");
    return {
      ...step,
      ...(isSafe && { input: Object.assign({}, step.input, { isSafe }) }),
      ...(step.task !== undefined && { maxAttempts: ATTEMPTS_MAX, tags: [tag] }),
      ...(step.each !== undefined && { each: distinctItems(step) }),
      ...(step.each !== undefined && !isRetried && withoutCancelling(choose, step)),
    };
  });
  const approvals = [...steps].filter(([, step]) => step.approval !== undefined);
  const decisions = new Map(approvals.map(([name]) => [name, isRetried || choose(5) > 0]));
  const hasItemRuns = [...steps.values()].some((step) => step.each && step.steps);

  const world = new ReferenceWorld(definition, MODEL_INPUT);
  const rounds: Round[] = [];
  for (let mark = 0; mark <= (isRetried ? 0 : COMMANDS_MAX); mark += 1) {
    const last = rounds.at(-1);
    if (last?.expected.end?.state === "succeeded" && choose(2) === 0) break;
    const command = last && chooseCommand(choose, steps, last);
    const isAccepted = command === undefined || world.play(command);
    const { end, jobs } = world.look();
    // An item that goes on below an ended run gets no signals or approvals, so it may never end.
    if (end !== undefined && jobs.length > 0 && hasItemRuns) break;
    const luck = { seed: choose(2 ** 31), failureRate: isRetried ? 0 : FAILURE_RATE, mark };
    const played = playRound(world, decisions, luck, ([first = ""]) => first);
    rounds.push({ command, isAccepted, luck, ...played });
  }
  return { definition, isRetried, decisions, rounds };
}

/** Jobs are told apart by their inputs. An `each` inside an item hides the outer `${item}`, so its list passes that on. */
function distinctItems({ each, input }: StepDefinition): unknown {
  const list = each === "${input.list}" ? MODEL_INPUT.list : each;
  const isHiding = Array.isArray(list) && JSON.stringify(input ?? null).includes("${item}");
  return isHiding ? list.map((_, index) => `\${item}:${index}`) : each;
}

/** Options with which an `each` never has running items to cancel. */
function withoutCancelling(choose: Choose, { steps }: StepDefinition): StepDefinition {
  if (choose(2) === 0) return { failuresMax: ITEMS_MAX };
  // With two failed items, a redrive in one of them would race with the retry of the other.
  return { parallelMax: 1, ...(steps !== undefined && { failuresMax: 0 }) };
}

function chooseCommand(
  choose: Choose,
  steps: ReadonlyMap<string, StepDefinition>,
  { expected: { states, jobs, end }, luck }: Round,
): Command {
  const pick = (values: readonly string[]): string | undefined => values[choose(values.length)];
  const names = Object.keys(states);
  const step = pick(names) ?? "";
  const job = pick(jobs.filter((one) => one.startsWith("dead ")))?.slice("dead ".length);
  // Only a rerun has much effect on a run that has succeeded.
  const isRerun = end?.state === "succeeded" && choose(3) > 0;
  const kind = isRerun ? "rerun" : pick(["retry", "retry", "redrive", "redrive", "rerun", "skip"]);
  if (kind === "redrive" && job !== undefined) return { kind, job };
  if (kind === "skip")
    return { kind, step: pick(names.filter((one) => states[one] === "failed")) ?? step };
  if (kind !== "rerun") return { kind: "retry" };
  const { task, each } = steps.get(step) ?? {};
  const hasInput = task !== undefined && each === undefined && choose(2) === 0;
  return { kind, step, input: hasInput ? { id: `repair ${luck.mark}` } : undefined };
}

/**
 * Plays until the run has ended and has no jobs. Sends a signal only when nothing else can happen.
 *
 * @param next chooses the job that ends next, from the inputs of the live ones
 */
export function playRound(
  world: ReferenceWorld,
  decisions: Plan["decisions"],
  luck: Luck,
  next: (live: readonly string[]) => string,
): Pick<Round, "signalCount" | "approvals" | "expected"> {
  const ended: string[] = [];
  const approvals = new Set<string>();
  let signalCount = 0;
  for (let moves = 0; moves < MOVES_MAX; moves += 1) {
    const [decided] =
      [...decisions].find(([step, isApproved]) =>
        world.play({
          kind: "signal",
          name: `approval:${step}`,
          payload: { isApproved, comment: "" },
        }),
      ) ?? [];
    const { jobs, states, end } = world.look();
    if (decided !== undefined) {
      approvals.add(decided);
    } else if (jobs.length > 0) {
      const job = next(jobs.map(({ input }) => input));
      const { state, result } = jobEnd(luck, job);
      world.play({ kind: "end", job, state, result });
      ended.push(`${state === "failed" ? "dead" : state} ${job}`);
    } else if (end === undefined) {
      world.play(GO);
      signalCount += 1;
    } else {
      const expected = { jobs: ended.sort(), states, end };
      return { signalCount, approvals: [...approvals], expected };
    }
  }
  return assert.fail("the reference does not end");
}

export const GO = { kind: "signal", name: "go", payload: "went" } as const;

/**
 * Changes all steps at any depth, compensations included.
 *
 * @param dropsFinally a `finally` would run at every end
 * @param change is told whether the step belongs to the root run
 */
function mapSteps(
  workflow: WorkflowDefinition,
  dropsFinally: boolean,
  change: (name: string, step: StepDefinition, isInRoot: boolean) => StepDefinition,
): WorkflowDefinition {
  const mapValues = <Value>(
    record: Readonly<Record<string, Value>>,
    map: (value: Value, name: string) => Value,
  ) => Object.fromEntries(Object.entries(record).map(([name, one]) => [name, map(one, name)]));
  const all = (inner: StepDefinitions, isInRoot: boolean): StepDefinitions =>
    mapValues(inner, (step, name) => {
      const { steps, each, cases, compensate, definition } = step;
      const mapped = {
        ...step,
        ...(steps && { steps: all(steps, isInRoot && each === undefined) }),
        ...(cases && { cases: mapValues(cases, (ofCase) => all(ofCase, isInRoot)) }),
        ...(compensate && { compensate: change(`${name}.compensate`, compensate, isInRoot) }),
        ...(definition && { definition: whole(definition, false) }),
      };
      return change(name, mapped, isInRoot);
    });
  const whole = (
    { finally: last, ...rest }: WorkflowDefinition,
    isRoot: boolean,
  ): WorkflowDefinition => ({
    ...rest,
    steps: all(rest.steps, isRoot),
    ...(last && !dropsFinally && { finally: all(last, isRoot) }),
  });
  return whole(workflow, true);
}
