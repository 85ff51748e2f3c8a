/**
 * Finds the mistakes in the order of a program's steps: cycles, steps that can never run, and dependencies that cannot be waited for.
 * They are reported when the definition is saved, because a run would otherwise hang or leave steps out. step-order.ts derives the
 * dependencies that are checked here.
 */
import type { Program, Step } from "./program.ts";
import { cyclesOf, isInside, unitOf, type Dependencies } from "./step-order.ts";

/** `field` follows the path of the step, such as `.needs`. A workflow can run despite a warning. */
type Problem = readonly [step: number, field: string, problem: string, kind?: "warning"];

export function* orderProblems(
  {
    steps,
    finallyFrom,
    dialect,
    isPart,
  }: Pick<Program, "steps" | "finallyFrom" | "dialect" | "isPart">,
  dependencies: readonly Dependencies[],
): Generator<Problem> {
  for (const cycle of cyclesOf(steps, dependencies)) {
    const names = cycle.map((number) => steps[number]?.name ?? "");
    const shown = names.length <= 10 ? names : [...names.slice(0, 9), "…"];
    yield [
      cycle[0] ?? 0,
      ".needs",
      `is a cycle, in which no step can start: ${[...shown, names[0]].join(" needs ")}`,
    ];
  }
  for (const [number, { action, needs = [], when = "succeeded", compensates }] of steps.entries()) {
    const end = needs.map((need) => steps[need]).find(isCertainEnd);
    if (end !== undefined && when === "succeeded") {
      yield [number, "", `can never run: it comes after ${end.name}, which ends the run`];
    }
    if (action.kind === "set" && isPart === true) {
      yield [
        number,
        ".set",
        "has no effect inside each: items share no variables. Use the outputs of the items",
        "warning",
      ];
    }
    // A translated workflow (`dialect` is set) states its whole order, and may refer to later steps, so `crossings` does not
    // apply to it. The test of `compensates` only saves work: a compensation has no `needs`, is in no block and comes after `finallyFrom`,
    // so `crossings` would find nothing.
    if (dialect === undefined && compensates === undefined)
      yield* crossings(steps, finallyFrom, number);
  }
}

/** Whether a step is an `end` without a condition, so that the run stops whenever it gets there. */
function isCertainEnd(step: Step | undefined): boolean {
  return step?.action.kind === "end" && step.if === undefined && step.when === undefined;
}

/**
 * Reports the steps that step `number` lists in `needs` or reads, but cannot wait for. A bad `needs` is an error, and a bad read is a
 * warning.
 */
function* crossings(
  steps: readonly Step[],
  finallyFrom: number,
  number: number,
): Generator<Problem> {
  const { action, needs = [], named = needs, reads = [] } = steps[number] ?? {};
  for (const need of named) {
    // A unit (a switch, a loop, or a group with rules of its own) is ordered as a whole. So `needs` cannot link a step inside it to a
    // step outside.
    const unit = [unitOf(steps, need, number), unitOf(steps, number, need)].find(
      (one) => one !== need && one !== number,
    );
    const names = `names ${steps[need]?.name}, which is`;
    if (unit !== undefined) {
      yield [
        number,
        ".needs",
        `${names} on the other side of ${steps[unit]?.name}, which is no plain group`,
      ];
    } else if (isInside(steps, need, number) || isInside(steps, number, need)) {
      yield [number, ".needs", `${names} around or inside this step`];
    }
  }
  for (const read of reads) {
    const { kind } = steps[read]?.action ?? {};
    // A block ends after its steps, so normally neither can read the other. Reads of an enclosing loop or switch are exempt (a step reads
    // its loop's `item`), and so is a loop that reads its own steps, as `while` does after each iteration.
    const isAround = isInside(steps, number, read) && kind !== "loop" && kind !== "switch";
    const isWithin = isInside(steps, read, number) && action?.kind !== "loop";
    if (isAround || isWithin || (read >= finallyFrom && number < finallyFrom)) {
      yield [
        number,
        "",
        `refers to ${steps[read]?.name}, which cannot have ended when this step starts`,
        "warning",
      ];
    }
  }
}
