/** Finds the running steps that a rerun or a skip of a graph would stop. repair-rules/domain/interruptions.ts has the rule for them. */
import { RefusedChange } from "../../runs/domain/decision.ts";
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import {
  interrupting,
  NO_INTERRUPTION,
  type Interruption,
} from "../../repair-rules/domain/interruptions.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { waitsForEnd } from "./commands.ts";
import type { GraphRun } from "./graph-run.ts";
import { keyOf, stepAddressOf } from "./keys.ts";

/** Call it before the repair changes the run. @throws RefusedChange */
export function interruptionOf(run: GraphRun, command: Repair): Interruption {
  if (command.kind !== "rerun" && command.kind !== "skipped") return NO_INTERRUPTION;
  if (waitsForEnd(run, command)) return deferredInterruption(run, command);
  const steps = interruptedSteps(run, command.step, command.kind === "rerun");
  return interrupting(
    command,
    steps.map((step) => {
      const { name, action } = run.stepAt(step);
      const hasKey = action.kind === "job";
      return {
        step: name,
        idempotencyKey: hasKey ? keyOf(run, stepAddressOf(run, step)) : undefined,
      };
    }),
  );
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
  throw new RefusedChange(
    "Another rerun is already waiting for the run to stop. Wait until it has run, and check the run then.",
  );
}
