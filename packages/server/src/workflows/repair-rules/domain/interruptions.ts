/**
 * The rule for running steps that a rerun or a skip would stop. Stopping a job does not take back the request that it has sent, so a rerun
 * of a running charge can charge twice, and a skip of it can ship unpaid. So the operator must decide about each such step.
 */
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { decisionsOf } from "./decisions.ts";

export interface RunningStep {
  readonly step: string;
  readonly idempotencyKey: string | undefined;
}

export interface Interruption {
  /** The steps for which the caller may send decisions. */
  readonly askedNames: readonly string[];
  readonly undecided: readonly PlannedStep[];
}

export const NO_INTERRUPTION: Interruption = { askedNames: [], undecided: [] };

/** The questions of a rerun or a skip that stops these steps. @throws RefusedChange */
export function interrupting(command: Repair, steps: readonly RunningStep[]): Interruption {
  const decisionFor = decisionsOf(command);
  const [action, unfit] = command.kind === "rerun" ? ["rerun", "happened"] : ["skip", "again"];
  const undecided = steps.flatMap(({ step, idempotencyKey }): PlannedStep[] => {
    // A pattern does not count. The `*` in a repeated command was meant for other steps, before this one started.
    const decision = decisionFor({ name: step, isAsked: false, hasSucceeded: false });
    if (decision?.answer === unfit)
      throw new RefusedChange(
        `Step ${step} is running, and the answer ${unfit} contradicts a ${action}. Give another answer, or wait for the step's end.`,
      );
    if (decision?.result !== undefined)
      throw new RefusedChange(`Step ${step} is running, and takes no result. Leave it out.`);
    if (decision !== undefined) return [];
    const question = { action: "decide", danger: "running", hasSucceeded: false } as const;
    return [{ step, isNewKey: false, idempotencyKey, ...question }];
  });
  return { askedNames: steps.map(({ step }) => step), undecided };
}
