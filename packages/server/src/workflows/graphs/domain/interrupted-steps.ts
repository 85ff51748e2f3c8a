/**
 * The running steps that a rerun or a skip of a graph would stop. Stopping a job does not take back the request that it has sent, so a rerun
 * of a running charge can charge twice, and a skip of it can ship unpaid. A caller that can answer must decide about each such step. A plain
 * repair goes through with a warning.
 */
import { RefusedChange } from "../../runs/domain/decision.ts";
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import { canAnswer, decisionsOf } from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { stepsText } from "../../runs/domain/unresolved.ts";
import { waitsForEnd } from "./commands.ts";
import type { GraphRun } from "./graph-run.ts";
import { keyOf, stepAddressOf } from "./keys.ts";

export interface Interruption {
  /** The steps for which the caller may send decisions. */
  readonly askedNames: readonly string[];
  readonly undecided: readonly PlannedStep[];
  readonly warnings: readonly string[];
}

export const NO_INTERRUPTION: Interruption = { askedNames: [], undecided: [], warnings: [] };

/** Call it before the repair changes the run. @throws RefusedChange */
export function interruptionOf(run: GraphRun, command: Repair): Interruption {
  if (command.kind !== "rerun" && command.kind !== "skipped") return NO_INTERRUPTION;
  if (waitsForEnd(run, command)) return deferredInterruption(run, command);
  const steps = interruptedSteps(run, command.step, command.kind === "rerun");
  if (steps.length === 0) return NO_INTERRUPTION;
  const askedNames = steps.map((step) => run.stepAt(step).name);
  if (!canAnswer(command)) {
    const names = stepsText(askedNames.map((step) => ({ step })));
    const danger =
      command.kind === "rerun"
        ? "They run again under new idempotency keys, so they may take effect twice."
        : "The run goes on whether or not they take effect.";
    const warning = `These steps were running when a repair stopped them: ${names}. ${danger}`;
    return { ...NO_INTERRUPTION, warnings: [warning] };
  }
  const decisionFor = decisionsOf(command);
  const [action, unfit] = command.kind === "rerun" ? ["rerun", "happened"] : ["skip", "again"];
  const undecided = steps.flatMap((step): PlannedStep[] => {
    const { name, action: work } = run.stepAt(step);
    // A pattern does not count. The `*` in a repeated command was meant for other steps, before this one started.
    const decision = decisionFor({ name, isAsked: false, hasSucceeded: false });
    if (decision?.answer === unfit)
      throw new RefusedChange(
        `Step ${name} is running, and the answer ${unfit} contradicts a ${action}. Give another answer, or wait for the step's end.`,
      );
    if (decision?.result !== undefined)
      throw new RefusedChange(`Step ${name} is in a graph, and takes no result. Leave it out.`);
    if (decision !== undefined) return [];
    const idempotencyKey = work.kind === "job" ? keyOf(run, stepAddressOf(run, step)) : undefined;
    const question = { action: "decide", danger: "running", hasSucceeded: false } as const;
    return [{ step: name, isNewKey: false, idempotencyKey, ...question }];
  });
  return { askedNames, undecided, warnings: [] };
}

/** A wait or a block has no effect of its own, and a running compensation is never stopped by a repair. */
function interruptedSteps(run: GraphRun, named: number, isRerun: boolean): readonly number[] {
  const later = stepsFrom(run.program, isRerun ? [named] : []);
  return run.runningSteps().filter((step) => {
    const { action, compensates } = run.stepAt(step);
    const isStopped = later.has(step) || (step >= named && step < run.endOf(named));
    return isStopped && compensates === undefined && ["job", "run", "each"].includes(action.kind);
  });
}

/** A repair that waits for the run to stop interrupts nothing now. But a second waiting rerun would later repeat the work of the first. */
function deferredInterruption(run: GraphRun, command: Repair): Interruption {
  if (command.kind !== "rerun" || !run.state.deferred?.some(({ kind }) => kind === "rerun"))
    return NO_INTERRUPTION;
  const fact = "Another rerun is already waiting for the run to stop";
  if (canAnswer(command))
    throw new RefusedChange(`${fact}. Wait until it has run, and check the run then.`);
  return { ...NO_INTERRUPTION, warnings: [`${fact}. Both run, so steps may take effect twice.`] };
}
