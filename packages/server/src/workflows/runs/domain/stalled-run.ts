/** Decides whether a run without a job or a child run is waiting as intended, or is stalled. */
import type { Program } from "../../definitions/domain/program.ts";
import type { Wait } from "../../functions/domain/function-state.ts";
import { StepStates } from "./run-state.ts";

/** A step of a function counts as failing from this many attempts on. */
const STEP_ATTEMPTS_MIN = 3;
/** A failing step is listed when it has had this many attempts in all runs together. So an outage shows sooner than one unlucky run. */
const LISTED_ATTEMPTS_MIN = 10;

export interface RestingRun {
  /** It waits for a permit of its limit. */
  readonly isWaiting: boolean;
  readonly hasTimer: boolean;
  readonly isTimerOverdue: boolean;
  /** The letters of its steps' states. */
  readonly steps: string | null;
  /** The open waits of a function. Null for a graph. */
  readonly waits: Readonly<Record<string, Wait>> | null;
}

export interface RunSymptom {
  readonly kind: "runs_stalled" | "steps_failing";
  readonly message: string;
  readonly step?: string;
  /** For `steps_failing`: how many attempts the step has had in this run. */
  readonly attempts?: number | undefined;
}

/** Leaves out the failing steps that have had too few attempts in these runs together. */
export function worthListing<
  Run extends RunSymptom & { readonly namespace: string | null; readonly workflow: string },
>(runs: readonly Run[]): readonly Run[] {
  const alike = Map.groupBy(runs, ({ kind, namespace, workflow, step }) =>
    JSON.stringify([kind, namespace, workflow, step]),
  );
  return [...alike.values()].flatMap((own) =>
    own.reduce((sum, { attempts = Infinity }) => sum + attempts, 0) >= LISTED_ATTEMPTS_MIN
      ? own
      : [],
  );
}

/** @returns undefined if the run waits for a time, a signal or an approval */
export function symptomOf(run: RestingRun, program: Program): RunSymptom | undefined {
  const kind = "runs_stalled";
  if (run.isTimerOverdue) return { kind, message: "Its timer is overdue." };
  const waits = Object.values(run.waits ?? {});
  const retried = waits.find(
    (one) => one.kind === "step" && (one.attempts ?? 0) >= STEP_ATTEMPTS_MIN,
  );
  if (retried !== undefined)
    return {
      kind: "steps_failing",
      step: retried.name,
      attempts: retried.attempts,
      message: `Its step ${retried.name} has had ${retried.attempts} attempts.`,
    };
  if (run.hasTimer) return undefined;
  if (run.isWaiting)
    return { kind, message: "It waits for its limit, although no run uses that limit." };
  const states = new StepStates(run.steps ?? "");
  const awaitsPerson =
    waits.some((one) => one.kind === "signal" || one.kind === "approval") ||
    program.steps.some(
      ({ action }, step) =>
        states.get(step) === "running" && action.kind === "wait" && action.signal !== undefined,
    );
  if (awaitsPerson) return undefined;
  return { kind, message: "It has no job, child run or timer, and waits for no signal." };
}
