/** Which steps of a durable function are undone, and in which order. Servers plan it for all SDKs, and `testFunction` for itself. */
import { compensationOf, isDone, isInDoubt, type StepFacts } from "./step-effects.ts";

export interface PlanRequest {
  /** The function has succeeded. */
  readonly isKept: boolean;
  /** An operator asks for this step alone, and so permits it to run again. */
  readonly undo?: string | undefined;
}

export interface PlannedUndo {
  readonly step: string;
  readonly isRecovery: boolean;
}

interface Recorded extends StepFacts {
  readonly number: number;
  readonly isIdempotent?: boolean | undefined;
  readonly losers?: readonly string[] | undefined;
}

/** In the reverse order of their effects. @param steps by name, with those that a repair has discarded */
export function planCompensations(
  steps: ReadonlyMap<string, Recorded>,
  { isKept, undo }: PlanRequest,
): PlannedUndo[] {
  const all = [...steps.values()].sort((a, b) => b.number - a.number);
  const losers = new Set(all.flatMap((step) => step.losers ?? []));
  return all.flatMap((one) => {
    const { name: step, state } = one;
    const isUnwanted = undo === undefined ? !isKept || losers.has(step) : step === undo;
    const undone = steps.get(compensationOf(step));
    if (one.isUndoable !== true || !isUnwanted || (undone && isDone(undone))) return [];
    const compensation = { step, isRecovery: false };
    if (state === "succeeded") return compensation;
    if (!isInDoubt(one)) return [];
    const isRecovered = steps.get(`${step}.recover`)?.state === "succeeded";
    if (one.isUndoneByKey === true || isRecovered) return compensation;
    const mayRun = one.isIdempotent === true || undo !== undefined;
    return mayRun ? [{ step, isRecovery: true }, compensation] : [];
  });
}
